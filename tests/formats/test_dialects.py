"""A remark warns where Node, Bun or docker compose read a .env file unlike python-dotenv. All of them are run."""

import json
import os
import subprocess
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from factorywager.errors import CorruptError
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.registry import by_name
from harness.parts import require
from harness.plugin.repeats import often

from .compose import Compose
from .node import node

pytestmark = pytest.mark.external

_VALUES = st.one_of(
    st.text("ab #$\\{}'\"`n", max_size=8),
    st.builds("'{}'".format, st.text('ab #$\\{}n"`', max_size=8)),
    st.builds('"{}"'.format, st.text("ab #$\\{}n'`", max_size=8)),
    st.sampled_from(["${A}", "$A", "x${A:-y}", "a#b", "a #b", '"a\\nb"', "'it\\'s'", "`x`", "a\\b", '"\\t"', " # x"]),
    st.sampled_from(
        ["${A:-${B}}", "${A-x}", "${A:+x}", "${A:?x}", "$$", "${1A}", "${A b}", "${A:-a #b}", '"${A:-x y}"']
    ),
    st.text("ab \t\v\f\r\x1c\x85\xa0\u2028\u3000\u200b\ufeff#='\"`\u2019\u201c$", max_size=6),
)
_LINES = st.builds(
    "{}X{}{}{}\n".format,
    st.sampled_from(["", "export ", "export\t", "\t", "\xa0", "\ufeff"]),
    st.sampled_from(["=", " = ", "\t=", "=\t", "\xa0=", "=\xa0", "=\u2028"]),
    _VALUES,
    st.sampled_from(["", " ", "\t", "\t#c", " # c", "#c", "\r"]),
)


def found_in(text: str) -> FoundValue | None:
    """The one variable of the text, if it has just one."""
    try:
        found_values = by_name("dotenv").read(text.encode(), ".env", {})
    except CorruptError:
        return None
    return found_values[0] if [found.key for found in found_values] == ["X"] else None


@pytest.mark.long
@settings(max_examples=300)
@given(_LINES)
def test_dotenv_line_is_read_as_node_does_or_gets_a_warning(line: str) -> None:
    found = found_in(line)
    if found is not None and node().ask("dotenv", line).get("X", "") != found.value:
        assert any("Node" in remark for remark in found.remarks)


@pytest.mark.parametrize(
    "value",
    [
        "-----BEGIN PRIVATE KEY-----\nMIIBmade=\nup==\n-----END PRIVATE KEY-----",
        '{\n  "a": "it\'s",\n  "b": "C:\\\\x ${HOME} $HOME \\n"\n}',
    ],
)
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("comment", ["", " # why"])
def test_a_value_of_several_lines_in_backticks_is_what_node_reads(value: str, end: str, comment: str) -> None:
    text = f"A=1\nexport KEY=`{value}`{comment}\nDB_PASSWORD=x\n".replace("\n", end)
    found_values = {found.key: found for found in by_name("dotenv").read(text.encode(), ".env", {"HOME": "no"})}
    assert {key: found.value for key, found in found_values.items()} == {"A": "1", "KEY": value, "DB_PASSWORD": "x"}
    if end == "\n":
        assert node().ask("dotenv", text) == {"A": "1", "KEY": value, "DB_PASSWORD": "x"}
    assert found_values["KEY"].remarks == (
        "only Node, Bun and npm's dotenv accept backtick quotes; python-dotenv and docker compose "
        "cannot read this value",
    )
    after = rewrite_values(text.encode(), [(found_values["KEY"], "fw://a/b")])
    assert by_name("dotenv").read_values(after, ".env", {}) == {"A": "1", "KEY": "fw://a/b", "DB_PASSWORD": "x"}


# each of them parted without a remark once
PARTED = {
    "a space that is none": ("X=\xa0a\n", ("Node", "Bun")),
    "another": ("X=\u3000a\n", ("Node", "Bun", "docker compose")),
    "a form feed": ("X=\fa\n", ("Node",)),
    "a separator": ("X=\x1ca\n", ("Bun", "docker compose")),
    "one before the name": ("\xa0X=a\n", ("Node", "Bun")),
    "one after the name": ("X\xa0=a\n", ("Node",)),
    "a byte-order mark": ("\ufeffX=a\n", ("Node",)),
    "a tab after export": ("export\tX=a\n", ("Node",)),
    "a tab before a comment": ("X=a\t#c\n", ("docker compose",)),
    "a carriage return": ('X="a\rb"\n', ("docker compose",)),
    "a dollar in single quotes": ("X='a$NOBODY'\n", ("Bun",)),
    "braces in single quotes": ("X='a${NOBODY:-b}'\n", ("Node", "docker compose")),
}


@pytest.mark.parametrize(("text", "tools"), PARTED.values(), ids=PARTED)
def test_warning_names_each_tool_that_reads_the_value_differently(
    text: str, tools: tuple[str, ...], compose: Compose, tmp_path: Path
) -> None:
    found = found_in(text)
    assert found is not None
    readings = {"Node": node().ask("dotenv", text), "Bun": bun(tmp_path, text), "docker compose": compose.read(text)}
    for tool, reading in readings.items():
        if tool in tools:
            assert (reading or {}).get("X", "") != found.value, tool
            assert any(tool in remark for remark in found.remarks), tool


def bun(directory: Path, text: str) -> dict[str, str]:
    (program,) = require("bun")
    (directory / "values").write_bytes(text.encode())
    done = subprocess.run(
        [program, f"--env-file={directory / 'values'}", "-e", "console.log(JSON.stringify(process.env))"],
        cwd=directory,
        env={"PATH": os.environ["PATH"], "HOME": str(directory)},
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    )
    read: dict[str, str] = json.loads(done.stdout)
    return read


@pytest.mark.long
@settings(max_examples=200)
@given(_VALUES)
@example("\r`=")  # two variables
def test_dotenv_value_is_read_as_node_does_or_gets_a_warning(written: str) -> None:
    found = found_in(f"X={written}\n")
    if found is not None and node().ask("dotenv", f"X={written}\n").get("X", "") != found.value:
        assert any("Node" in remark for remark in found.remarks)


@pytest.fixture(scope="module")
def compose(tmp_path_factory: pytest.TempPathFactory) -> Compose:
    return Compose(tmp_path_factory.mktemp("compose"))


def check_compose(compose: Compose, written: str) -> None:
    found = found_in(f"X={written}\n")
    if found is None:
        return
    seen = compose.read(f"X={written}\n")
    if seen is None or seen.get("X", "") != found.value:
        assert any("docker compose" in remark for remark in found.remarks)


@pytest.mark.long
@settings(max_examples=max(60, often(400)))
@given(_VALUES)
def test_dotenv_value_is_read_as_docker_compose_does_or_gets_a_warning(compose: Compose, written: str) -> None:
    check_compose(compose, written)


def test_values_that_docker_compose_reads_identically_get_no_warning(compose: Compose) -> None:
    lines = {**SAME, "REPLACED": "${SINGLE}b", "DEFAULT": "${NOBODY:-x}", "KEPT": "'$HOME'", "LONG": '"one\ntwo"'}
    text = "".join(f"{name}={written}\n" for name, written in lines.items())
    found_values = by_name("dotenv").read(text.encode(), ".env", {})
    assert not [remark for found in found_values for remark in found.remarks if "compose" in remark]
    assert compose.read(text) == {found.key: found.value for found in found_values}


DIFFERENT = {
    "HASH": ("a#b", ("Node", "Bun")),
    "BRACES": ("${NOBODY_SET_IT}x", ("Node",)),
    "DOLLAR": ("a$NOBODY_SET_IT", ("Bun",)),
    "BACKTICKS": ("`x y`", ("Node", "Bun")),
    "TAB": ('"a\\tb"', ("Node", "Bun")),
}
SAME = {"PLAIN": "a", "SPACED": "a b", "COMMENT": "a # b", "SINGLE": "'a # b'", "DOUBLE": '"a\\nb"', "NONE": ""}


def test_dotenv_value_is_read_as_bun_does_or_gets_a_warning(tmp_path: Path) -> None:
    (bun,) = require("bun")
    lines = {**SAME, **{name: written for name, (written, _) in DIFFERENT.items()}}
    file = tmp_path / "values"
    file.write_text("".join(f"{name}={written}\n" for name, written in lines.items()))
    done = subprocess.run(
        [bun, f"--env-file={file}", "-e", "console.log(JSON.stringify(process.env))"],
        cwd=tmp_path,
        env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)},
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    )
    seen = json.loads(done.stdout)
    nodes = node().ask("dotenv", file.read_text())
    for found in by_name("dotenv").read(file.read_bytes(), "any.env", {}):
        others = DIFFERENT.get(found.key, ("", ()))[1]
        assert (seen.get(found.key, "") != found.value) == ("Bun" in others), found.key
        assert (nodes.get(found.key, "") != found.value) == ("Node" in others), found.key
        assert all(any(tool in remark for remark in found.remarks) for tool in others), found.key
        if found.key in SAME:
            assert not found.remarks


@pytest.mark.parametrize(
    ("text", "remark"),
    [
        ("A=1\nA=2\n", "lines 1, 2"),
        ("A=1\nA=2\n", "stay in the file"),
        ("A=${NOBODY}\n", "no value for ${NOBODY}"),
        ("B=1\nA=x${B}\n", "changes with it"),
    ],
)
def test_duplicate_and_interpolated_variables_get_a_warning(text: str, remark: str) -> None:
    (found,) = [found for found in by_name("dotenv").read(text.encode(), ".env", {}) if found.key == "A"]
    assert any(remark in one for one in found.remarks)


@pytest.mark.long
@settings(max_examples=150)
@given(st.text("ab \t=:'\"#;\\n[]\xa0", max_size=8), st.sampled_from(["", "\n\t\ty = c", "\n\t\t[z]", "\n\n\t\td"]))
def test_ini_value_is_read_as_git_does_or_gets_a_warning(value: str, rest: str) -> None:
    (git,) = require("git")
    text = f"[s]\n\tx = {value}{rest}\n"
    try:
        found_values = {found.key: found for found in by_name("ini").read(text.encode(), "config", {})}
    except CorruptError:
        return
    done = subprocess.run(
        [git, "config", "--file", "-", "--get", "s.x"],
        input=text.encode(),
        capture_output=True,
        timeout=60,
        check=False,
    )
    if done.returncode or done.stdout.decode().removesuffix("\n") != found_values["s.x"].value:
        assert any("git" in remark for remark in found_values["s.x"].remarks)
