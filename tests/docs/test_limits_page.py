"""The page of limits has the numbers that the code enforces."""

import re
from importlib import import_module
from operator import attrgetter
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[2] / "docs/reference/platforms.md"
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}

# The beginning of a row, and the constant.
CONSTANTS = {
    "name or service of a new secret": "model.ref:MAX_NAME_LENGTH",
    "value from standard input": "cli.terminal.secret_input:MAX_INPUT_SIZE",
    "generated value": "project.manifest.effective:_MAX_GENERATED_LENGTH",
    "reference": "model.reference:MAX_REFERENCE_LENGTH",
    "vault passphrase": "stores.vault.passphrase_file:_MAX_PASSPHRASE_SIZE",
    "environment variable or argument": "system.launch:MAX_TEXT_LENGTH",
    "`--timeout`": "cli.options:MAX_TIMEOUT",
    "value in the vault": "stores.vault.entries:MAX_VALUE_SIZE",
    "output of a store": "stores.programs:_MAX_OUTPUT_SIZE",
    "matching one value": "project.patterns:TIME_LIMIT",
    "request body": "addons.broker.http.forwarding:_MAX_SIGNED_BODY",
}


@pytest.mark.parametrize("row", CONSTANTS)
def test_the_page_has_the_enforced_limit(row: str) -> None:
    ((number, unit),) = re.findall(rf"^\| {re.escape(row)}[^|]*\| ([\d,]+) (\w+) \|$", PAGE.read_text(), re.M)
    module, _, name = CONSTANTS[row].partition(":")
    assert int(number.replace(",", "")) * UNITS.get(unit, 1) == attrgetter(name)(
        import_module(f"factorywager.{module}")
    )
