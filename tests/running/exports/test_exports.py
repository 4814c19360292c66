"""The programs themselves read back the values that were written, whatever these hold."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from factorywager.errors import ArgumentValueError
from factorywager.running.exports import github
from factorywager.running.exports.registry import EXPORTS
from harness.parts import require

from .awkward_values import ONE_LINE, VALUES, in_shell

_TEXT = st.text(st.characters(codec="utf-8", exclude_characters="\0\r"), max_size=30)

_SHOW = "import json,os; print(json.dumps({n: os.environ.get(n) for n in os.environ['NAMES'].split()}))"


_SHELLS = {"bash": "sh", "zsh": "sh", "dash": "sh", "fish": "fish", "nushell": "nushell"}


def _in_shell(argv: list[str], script: str, names: list[str]) -> dict[str, str | None]:
    """The variables that a shell exports to a child after it has evaluated a script."""
    environment = {"PATH": os.defpath, "NAMES": " ".join(names), "HOME": "/nonexistent", "LC_ALL": "C.UTF-8"}
    call = "^" if argv[0].endswith("/nu") else ""
    done = subprocess.run(
        [*argv, f'{script}\n{call}"{sys.executable}" -I -c "{_SHOW}"'],
        env=environment, capture_output=True, check=True, timeout=60,
    )  # fmt: skip
    assert done.stderr == b""
    return json.loads(done.stdout)  # type: ignore[no-any-return]


@pytest.mark.external
@pytest.mark.parametrize(("shell", "form"), list(_SHELLS.items()))
def test_each_shell_format_sets_and_unsets_the_exact_values_in_the_real_shell(shell: str, form: str) -> None:
    argv = in_shell(shell)
    script = EXPORTS[form].write(VALUES)
    assert _in_shell(argv, script, list(VALUES)) == VALUES
    unset = EXPORTS[form].unset
    assert unset is not None
    assert set(_in_shell(argv, script + unset(VALUES), list(VALUES)).values()) == {None}


@pytest.mark.long
@settings(max_examples=25, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_TEXT, min_size=1, max_size=20))
def test_sh_and_fish_formats_round_trip_any_text(texts: list[str]) -> None:
    values = {f"V{at}": text for at, text in enumerate(texts)}
    for shell, form in (("bash", "sh"), ("fish", "fish")):
        assert _in_shell(in_shell(shell), EXPORTS[form].write(values), list(values)) == values


@pytest.mark.long
@given(st.dictionaries(st.from_regex(r"[A-Z_][A-Z0-9_]{0,8}", fullmatch=True), _TEXT, max_size=8))
def test_json_and_yaml_exports_round_trip_any_text(values: Mapping[str, str]) -> None:
    assert json.loads(EXPORTS["json"].write(values)) == values
    assert (yaml.safe_load(EXPORTS["yaml"].write(values)) or {}) == values


@pytest.mark.external
def test_kubectl_reads_the_exact_values_from_the_docker_format(tmp_path: Path) -> None:
    from base64 import b64decode

    (kubectl,) = require("kubectl")
    file = tmp_path / "env"
    file.write_text(EXPORTS["docker"].write(ONE_LINE))
    done = subprocess.run(
        [kubectl, "create", "secret", "generic", "s", f"--from-env-file={file}", "--dry-run=client", "-o", "json"],
        capture_output=True, check=True, timeout=60, env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)},
    )  # fmt: skip
    data = json.loads(done.stdout)["data"]
    assert {name: b64decode(value).decode() for name, value in data.items()} == ONE_LINE


@pytest.mark.parametrize(("form", "name"), [("docker", "SEVERAL"), ("gitlab", "SEVERAL"), ("gitlab", "SPACES")])
def test_a_value_that_a_format_cannot_hold_is_rejected_by_name(form: str, name: str) -> None:
    with pytest.raises(ArgumentValueError, match=f"{name}: ") as caught:
        EXPORTS[form].write({"OTHER": "made-up", name: VALUES[name]})
    assert "BEGIN" not in str(caught.value)


def test_powershell_is_given_printable_ascii_only() -> None:
    """It reads a program's output in the console's code page, line by line
    (about_Character_Encoding)."""
    for line, value in zip(EXPORTS["powershell"].write(VALUES).splitlines(), VALUES.values(), strict=True):
        assert line.isascii()
        assert line.isprintable()
        said = re.fullmatch(r"\$env:[A-Z_]+ = (?:'(.*)'|\(\[Regex\]::Unescape\('(.*)'\)\))", line)
        assert said is not None
        plain, escaped = said.groups()
        if escaped is not None:  # Regex.Unescape: \uXXXX is a unit of UTF-16, \\ a backslash
            plain = re.sub(r"\\(?:u(.{4})|(.))", lambda found: found[2] or chr(int(found[1], 16)), escaped)
            plain = plain.encode("utf-16", "surrogatepass").decode("utf-16")
        assert plain.replace("''", "'") == value


def test_the_github_format_escapes_masks_and_delimits_multiline_values() -> None:
    assert github.format_masks({"A": "50%\nb\r", "B": ""}) == "::add-mask::50%25%0Ab%0D\n"
    text = github.format_variables({"A": "1\n2", "B": ""}, "delimiter-0123")
    assert text == "A<<delimiter-0123\n1\n2\ndelimiter-0123\nB<<delimiter-0123\n\ndelimiter-0123\n"
    with pytest.raises(ArgumentValueError, match="A: "):
        github.format_variables({"A": "1\nx\n2"}, "x")


@pytest.mark.parametrize("value", ["%s", '{"private_key": "%s"}'])
def test_github_masks_a_key_on_one_line_with_its_newlines_restored(value: str) -> None:
    stored = value % r"-----BEGIN PRIVATE KEY-----\nTWFkZSB1cA==\n-----END PRIVATE KEY-----\n"
    assert github.format_masks({"KEY": stored}).splitlines() == [
        f"::add-mask::{stored}",
        "::add-mask::-----BEGIN PRIVATE KEY-----%0ATWFkZSB1cA==%0A-----END PRIVATE KEY-----",
    ]
