"""Each format is read back by the programs that it is for: they get the value, or `export` warns that they will not."""

import json
import os
import re
import subprocess
from base64 import b64decode
from collections.abc import Mapping
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from factorywager.errors import ArgumentValueError
from factorywager.running.exports import github
from factorywager.running.exports.registry import EXPORTS
from harness.command_line import CommandLine
from harness.parts import require

from .awkward_values import ONE_LINE, VALUES
from .readers import EXPANDING, OF_SHELLS, PYTHON, READERS

_HARD = st.text(st.sampled_from("ab1_ $\\{}'\"`#n%~:-=!(\n\té\u0301"), max_size=8)
# the readers that take a value for another, by the beginning of what is said of it
_DIFFERENT = {
    "Next.js": EXPANDING,
    "shells": OF_SHELLS,
    "only": READERS.keys() - PYTHON.keys(),
}


def _writable(form: str, values: Mapping[str, str]) -> dict[str, str]:
    written = {}
    for name, value in values.items():
        try:
            EXPORTS[form].write({name: value})
        except ArgumentValueError as error:
            assert str(error).startswith(f"cannot export {name}: ")  # noqa: PT017 - only some are refused
        else:
            written[name] = value
    return written


def _check_dotenv(values: Mapping[str, str]) -> None:
    """Every reader gets every value, but for those that a remark names."""
    by_doubt: dict[str | None, dict[str, str]] = {}
    for name, value in _writable("dotenv", values).items():
        by_doubt.setdefault(EXPORTS["dotenv"].find_caveat(value), {})[name] = value
    for doubt, own in by_doubt.items():
        different = _DIFFERENT[doubt.split()[0].rstrip(",")] if doubt else ()
        for reader, read in READERS.items():
            if reader not in different and not (reader == "systemd" and any("$" in value for value in own.values())):
                got = read(EXPORTS["dotenv"].write(own))
                assert {name: got.get(name, "") for name in own} == own, reader


def _check_expanding(values: Mapping[str, str]) -> None:
    values = _writable("dotenv-expand", values)
    for reader, read in EXPANDING.items():
        got = read(EXPORTS["dotenv-expand"].write(values))
        assert {name: got.get(name) for name in values} == values, reader


@pytest.mark.long
def test_every_dotenv_reader_gets_the_exact_values_or_export_warns() -> None:
    _check_dotenv(VALUES)
    assert _writable("dotenv", VALUES).keys() == VALUES.keys() - {"DOLLAR"}  # python-dotenv replaces ${HOME}


@pytest.mark.long
def test_next_vite_and_bun_read_the_exact_values_from_the_dotenv_expand_format() -> None:
    _check_expanding(VALUES)
    assert _writable("dotenv-expand", VALUES).keys() == VALUES.keys()


@pytest.mark.long
@settings(max_examples=20, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_HARD, min_size=10, max_size=30))
def test_dotenv_readers_get_any_text_unchanged_or_export_warns(texts: list[str]) -> None:
    values = {f"V{at}": text for at, text in enumerate(texts)}
    _check_dotenv(values)
    _check_expanding(values)


def test_export_warns_of_a_dollar_sign_and_suggests_dotenv_expand(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.DB]\n[secrets.OTHER]\n')
    command.fw("set DB", stdin="pa$word1")
    command.fw("set OTHER", stdin="made-up")
    done = command.fw("export --secrets --format dotenv")
    assert done.out == b"DB='pa$word1'\nOTHER=made-up\n"
    assert "DB: Next.js, Vite and Bun will expand the $ in this value; use `--format dotenv-expand` only" in done.err
    done = command.fw("export --secrets --format dotenv-expand")
    assert (done.out, done.err) == (b"DB='pa\\$word1'\nOTHER=made-up\n", "")
    command.fw("set DB --yes", stdin="ab${HOME}cd")
    done = command.fw("export --secrets --format dotenv", status=2)
    assert done.out == b""
    assert "DB: a .env file cannot contain ${…}, which python-dotenv would expand" in done.err


@pytest.mark.external
def test_terraform_reads_the_exact_values_from_the_tfvars_format(tmp_path: Path) -> None:
    (terraform,) = require("terraform")
    values = {
        name.lower(): value for name, value in {**VALUES, "USER": "CORP\\bob", "CONTROLS": "\b\f\x1b\x7f"}.items()
    }
    names = ", ".join(f"{name} = var.{name}" for name in values)
    (tmp_path / "main.tf").write_text("".join(f'variable "{name}" {{}}\n' for name in values))
    (tmp_path / "values.tfvars").write_text(EXPORTS["tfvars"].write(values))
    done = subprocess.run(
        [terraform, "console", "-var-file=values.tfvars"],
        input=f"base64encode(jsonencode({{{names}}}))", cwd=tmp_path, capture_output=True, text=True, timeout=60,
        env={"PATH": os.environ["PATH"], "HOME": str(tmp_path), "CHECKPOINT_DISABLE": "1"}, check=True,
    )  # fmt: skip
    assert json.loads(b64decode(done.stdout.strip().strip('"'))) == values
    with pytest.raises(ArgumentValueError, match="not NFC-normalized"):  # it would compose them
        EXPORTS["tfvars"].write({"A": "e\u0301"})


def _by_gitlab(report: str) -> dict[str, str]:
    """As GitLab keeps a report's lines (`ParseDotenvArtifactService`), and its runner replaces variables in them
    (`Variables.Get`, with Go's `os.Expand`)."""
    kept = {}
    for line in report.splitlines(keepends=True):
        found = re.search(r"^(.*?)=(.*)$", line)
        assert found is not None
        kept[found[1].strip()] = found[2].strip("\0\t\n\v\f\r ")
    replaced = re.compile(r"\$(?:\{([^}]*)\}|([*#$@!?0-9-]|[A-Za-z_][A-Za-z0-9_]*))")
    return {
        name: replaced.sub(lambda found: "$" if found[2] == "$" else kept.get(found[1] or found[2], ""), value)
        for name, value in kept.items()
    }


def test_gitlab_s_dotenv_parser_reads_the_exact_values_from_the_gitlab_format() -> None:
    values = _writable("gitlab", VALUES)
    assert values.keys() == ONE_LINE.keys() - {"SPACES", "SPACE"}
    assert _by_gitlab(EXPORTS["gitlab"].write(values)) == values


def _by_github(text: str) -> dict[str, str]:
    """As the runner reads the file (`SetEnvFileCommand`), where every value has a delimiter."""
    lines, read = text.split("\n"), {}
    while lines[0]:
        name, _, delimiter = lines.pop(0).partition("<<")
        end = lines.index(delimiter)
        read[name], lines = "\n".join(lines[:end]), lines[end + 1 :]
    return read


def test_github_s_env_file_parser_reads_the_exact_values_from_the_github_format() -> None:
    assert _by_github(github.format_variables(VALUES, "fw-0123")) == VALUES


def test_the_docker_format_rejects_a_line_too_long_for_kubectl() -> None:
    assert EXPORTS["docker"].write({"A": "a" * 65533})
    with pytest.raises(ArgumentValueError, match="A: "):
        EXPORTS["docker"].write({"A": "a" * 65534})


def test_a_template_is_filled_byte_for_byte(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "x"\n[secrets.H]\nsecret = false\ndefault = "h"\n'
    )
    for text in ("{{ H }}", "{{ H }}\n", "{{ H }}\n\n"):
        (command.directory / "t").write_text(text)
        command.fw("inject t -o out")
        wanted = text.replace("{{ H }}", "h").encode()
        printed = wanted.removesuffix(b"\n") + b"\n"
        assert (command.fw("inject t").out, (command.directory / "out").read_bytes()) == (printed, wanted)
