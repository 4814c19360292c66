"""The page of limits has the numbers that the code enforces."""

from __future__ import annotations

import re
from importlib import import_module
from operator import attrgetter
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[2] / "docs/reference/limits.md"
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}

# The beginning of a row, and the constant.
CONSTANTS = {
    "name or service of a new secret": "model.ref:LONGEST_NAME",
    "value from standard input": "cli.terminal.secret_input:LONGEST",
    "generated value": "project.manifest.effective:_LONGEST_MADE",
    "reference": "model.reference:LONGEST",
    "vault passphrase": "stores.vault.passphrase_file:_LONGEST_PASSPHRASE",
    "environment variable or argument": "transports.launch:LONGEST_TEXT",
    "`--timeout`": "cli.options:LONGEST_TIMEOUT",
    "value in the vault": "stores.vault.entries:LONGEST_VALUE",
    "output of a store": "stores.programs:_LONGEST",
    "`factorywager.toml`": "project.manifest.tree:LARGEST",
    "nesting in a manifest": "project.manifest.tree:_DEEPEST",
    "broker rule": "project.manifest.requests:_LONGEST",
    "matching one value": "project.patterns:TIME_LIMIT",
    "`.env` file": "project.value_files:LONGEST",
    "nesting in a JSON": "formats.document:DEEPEST",
    "values in such a file": "formats.document:MOST_VALUES",
    "key in such a file": "formats.document:LONGEST_KEY",
    "file of a `file` source": "project.sources.file_source:_LONGEST",
    "template": "running.commands.inject:_LONGEST",
    "all `compose` values": "model.filters:_LONGEST",
    "team file": "stores.team.file:LONGEST",
    "`stores.toml`": "stores.command.provider:_LONGEST",
    "baseline": "scan.baseline:_BASELINE.longest",
    "report": "scan.sealing:_REPORT.longest",
    "`.fwignore`": "scan.exclusions:LONGEST",
    "HTTP headers": "broker.streams:LONGEST_HEAD",
    "request body": "broker.forwarding:_LONGEST_SIGNED",
}


@pytest.mark.parametrize("row", CONSTANTS)
def test_the_page_has_the_enforced_limit(row: str) -> None:
    ((number, unit),) = re.findall(rf"^\| {re.escape(row)}[^|]*\| ([\d,]+) (\w+) \|$", PAGE.read_text(), re.M)
    module, _, name = CONSTANTS[row].partition(":")
    assert int(number.replace(",", "")) * UNITS.get(unit, 1) == attrgetter(name)(
        import_module(f"factorywager.{module}")
    )
