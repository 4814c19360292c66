"""Command lines of Windows: for a batch file, no argument is read as a command or a variable (CVE-2024-24576)."""

from pathlib import Path

import pytest

from factorywager.errors import PlatformError
from factorywager.system.windows_programs import build_command_line, find_executable


# what Rust's standard library makes of them (library/std/src/sys/args/windows.rs, make_bat_command_line)
@pytest.mark.parametrize(
    ("word", "written"),
    [
        ("plain", "plain"),
        ("", '""'),
        ("a b", '"a b"'),
        ("x&calc", '"x&calc"'),
        ('"&calc&"', '"""&calc&"""'),
        ("%PATH%", '"%%cd:~,%PATH%%cd:~,%"'),
        ("end\\", '"end\\\\"'),
        ('a\\"b', '"a\\\\""b"'),
    ],
)
def test_an_argument_of_a_batch_file_is_escaped_for_cmd(word: str, written: str) -> None:
    line = build_command_line(r"C:\made up\x.cmd", ["x", word])
    assert line == rf'cmd.exe /e:ON /v:OFF /d /c ""C:\made up\x.cmd" {written}"'


def test_percent_signs_in_a_batch_files_path_are_escaped() -> None:
    assert (
        build_command_line(r"C:\%PATH%\x.cmd", ["x"]) == r'cmd.exe /e:ON /v:OFF /d /c ""C:\%%cd:~,%PATH%%cd:~,%\x.cmd""'
    )


@pytest.mark.parametrize("ending", ["cmd", "BAT", "cmd. ."])  # Windows drops dots and spaces at a name's end
@pytest.mark.parametrize("sign", ["\n", "\r", "\0"])
def test_an_unquotable_argument_is_rejected_by_position(ending: str, sign: str) -> None:
    with pytest.raises(PlatformError, match="argument 2 ") as caught:
        build_command_line(f"x.{ending}", ["x", "get", f"made-up{sign}& calc"])
    assert "made-up" not in str(caught.value)


# Microsoft's examples in "Parsing C command-line arguments", the other way round
@pytest.mark.parametrize(
    ("words", "written"),
    [
        (["a b c", "d", "e"], '"a b c" d e'),
        (['ab"c', "\\", "d"], 'ab\\"c \\ d'),
        (["a\\\\b", "d e", "f g", "h"], 'a\\\\b "d e" "f g" h'),
        (['a\\"b', "c", "d"], 'a\\\\\\"b c d'),
        (["a\\\\b c", "d", ""], '"a\\\\b c" d ""'),
        (["a b\\", "a\nb"], '"a b\\\\" "a\nb"'),
    ],
)
def test_an_argument_of_an_exe_is_quoted_by_windows_rules(words: list[str], written: str) -> None:
    assert build_command_line("x.exe", ["x", *words]) == f"x {written}"


@pytest.mark.parametrize(("path", "most"), [("x.cmd", 8_191), ("x.exe", 32_766)])
def test_a_line_that_is_too_long_is_refused(path: str, most: int) -> None:
    line = build_command_line(path, ["x", "a" * 100])
    assert len(build_command_line(path, ["x", "a" * (100 + most - len(line))])) == most
    with pytest.raises(PlatformError, match=f"longer than {most:,} characters"):
        build_command_line(path, ["x", "a" * (101 + most - len(line))])


def test_find_executable_finds_a_command_with_or_without_its_extension(tmp_path: Path) -> None:
    for name in ("bw", "bw.CMD", "op.EXE"):  # npm leaves a script for Unix shells beside the batch file
        (tmp_path / name).touch()
    places = ["", f'"{tmp_path}"']
    assert find_executable("bw", {}, places) == str(tmp_path / "bw.CMD")
    assert find_executable("op.EXE", {}, places) == str(tmp_path / "op.EXE")
    assert find_executable("op", {"PATHEXT": ".EXE"}, places) == str(tmp_path / "op.EXE")
    assert find_executable("none", {}, places) is None
