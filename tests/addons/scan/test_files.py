"""Secrets in files: the scan reports where they are, and what it could not search."""

import base64
import os
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan import scanner
from factorywager.addons.scan.scan import ScanReport

pytestmark = pytest.mark.external

_VALUE = 'made up: S3cr3t/+ "ä" $x'
_TOKEN = "madeup_0123456789abcdefghijklmnop"
_KEY = "-----BEGIN KEY-----\n" + "\n".join(base64.b64encode(bytes([n] * 48)).decode() for n in range(20)) + "\n"

Search = Callable[..., ScanReport]


def _where(report: ScanReport) -> list[tuple[str, int | None, str]]:
    return [(Path(each.target.path).name, each.line, each.kind) for each in report.findings]


@pytest.mark.parametrize(
    ("kind", "form"),
    [
        ("plain", "{}"), ("json", '\\"{}\\u003c\\u00e4'), ("shell", "\\ {}\\$"), ("percent", "%20{}%24"),
        ("html", "&quot;{}&#x3c;&auml;"), ("quoted-printable", "=22{}=3C=C3=A4"), ("doubled-quotes", '-""{}<ä'),
        ("url", "https://me:%22{}%3C%C3%A4@example.com/x"),
    ],
)  # fmt: skip
def test_escaped_secret_is_reported_with_its_notation_and_line(
    kind: str, form: str, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    begin, end = {"plain": ("", ""), "shell": (" ", "$"), "percent": (" ", "$"), "doubled-quotes": ('-"', "<ä")}.get(
        kind, ('"', "<ä")
    )
    keep(entry=f"{begin}{_TOKEN}{end}")
    (tmp_path / "file").write_text(f"first\nx={form.format(_TOKEN)}!\nlast\n")
    assert _where(search(tmp_path)) == [("file", 2, kind)]


@pytest.mark.parametrize("value", [_VALUE, _TOKEN, _KEY, "sécret", "p@ss:w/rd%41", f"\"ä {_TOKEN[:24]}/'$"])
def test_encoded_secret_is_reported_with_its_encoding_and_line(
    value: str, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=value)
    raw = value.encode()
    forms = {
        "hex": raw.hex().encode(), "base64": base64.b64encode(raw), "utf-16": value.encode("utf-16-be"),
        "percent": "".join(f"%{byte:02X}" for byte in raw).encode(),
    }  # fmt: skip
    for at, (kind, form) in enumerate(forms.items()):
        (tmp_path / kind).write_bytes(b"first\n" * at + b"x=" + form + b"!\nlast\n")
    wanted = [(kind, None if kind == "utf-16" else at, kind) for at, kind in enumerate(forms, 1)]
    assert sorted(_where(search(tmp_path))) == sorted(wanted)


def test_near_match_of_a_secret_is_not_reported(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    """Several encoded forms share an anchor, and some anchors ignore case; the whole form has to match."""
    value = f"a$ {_TOKEN[:20]} /b"
    keep(one=value, two=f"{value}/longer")
    near = [value.upper(), value.replace("a$", "a%25"), value.replace(" ", ""), value.replace("/b", "/c")]
    (tmp_path / "near").write_text("\n".join(near))
    assert search(tmp_path).findings == []


@pytest.mark.parametrize("columns", [64, 76])
@pytest.mark.parametrize("value", [_VALUE, _TOKEN, _KEY])
@pytest.mark.parametrize("before", range(0, 60, 7))
def test_wrapped_base64_is_found_wherever_its_lines_break(
    before: int, value: str, columns: int, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=value)
    text = base64.b64encode(b"." * before + value.encode() + b"behind it").decode()
    (tmp_path / "wrapped").write_text("\r\n".join(text[at : at + columns] for at in range(0, len(text), columns)))
    assert [kind for _, _, kind in _where(search(tmp_path))] == ["base64"]


def test_a_key_that_was_indented_is_found(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_KEY)
    (tmp_path / "values.yaml").write_text("key: |\n" + "".join(f"    {line}\n" for line in _KEY.splitlines()))
    assert _where(search(tmp_path)) == [("values.yaml", 2, "plain")]


def test_passwords_in_urls_and_headers_are_labeled_url_and_basic_auth(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry="p@ss:w/rd%41")
    header = base64.b64encode(b"someone:p@ss:w/rd%41").decode()
    lines = ["postgres://me:p%40ss%3Aw%2Frd%2541@db/x", f"Authorization: Basic {header}", f"data: {header}"]
    (tmp_path / "f").write_text("\n".join(lines))
    assert _where(search(tmp_path)) == [("f", 1, "url"), ("f", 2, "basic-auth"), ("f", 3, "base64")]


@pytest.mark.parametrize("spill", range(-40, 41, 5))
def test_secret_across_a_buffer_boundary_is_found_once(
    spill: int, keep: Callable[..., None], search: Search, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scanner, "_BUFFER_SIZE", 4096)
    keep(entry=_VALUE, key=_KEY)
    with (tmp_path / "large").open("wb") as file:
        for number in range(12):
            file.write(b"line\n" * 819 + b"." * (spill + 41))
            file.write(_VALUE.encode() if number % 2 else base64.b64encode(_KEY.encode()))
            file.write(b"\n")
    found = search(tmp_path).findings
    assert [each.kind for each in found] == ["base64", "plain"] * 6
    assert [each.line for each in found] == [819 * (number + 1) + number + 1 for number in range(12)]


def test_value_stored_under_two_names_gives_one_finding_that_lists_both_names(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(one=_TOKEN, two=_TOKEN)
    (tmp_path / "f").write_text(_TOKEN)
    (finding,) = search(tmp_path).findings
    assert [ref.name for ref in finding.refs] == ["one", "two"]


def test_short_values_and_configuration_are_skipped_and_reported(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(short="ab12ü", **{"db-host": "localhost", "other": "localhost2"})
    (tmp_path / "f").write_text("ab12ü localhost")
    report = search(tmp_path)
    assert report.findings == []
    assert {(left.ref.name, left.why) for left in report.left_out} == {
        ("short", "too short"),
        ("db-host", "configuration"),
    }
    assert [ref.name for each in search(tmp_path, only=["db-*"]).findings for ref in each.refs] == ["db-host"]
    assert search(tmp_path, only=["db-*"], excepted=["*host"]).findings == []


def test_symlinks_and_special_files_are_skipped_with_a_reason(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_TOKEN)
    (tmp_path / "deep").mkdir()
    (tmp_path / "deep" / "loop").symlink_to(tmp_path, target_is_directory=True)
    (tmp_path / "dangling").symlink_to("nowhere")
    os.mkfifo(tmp_path / "pipe")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(tmp_path / "socket"))
        (tmp_path / "deep" / "found").write_text(_TOKEN)
        report = search(tmp_path, tmp_path / "never")
    assert _where(report) == [("found", 1, "plain")]
    assert sorted((Path(each.path).name, each.why) for each in report.skipped) == [
        ("dangling", "a symbolic link"),
        ("loop", "a symbolic link"),
        ("never", "no such file or directory"),
        ("pipe", "not a regular file"),
        ("socket", "not a regular file"),
    ]


def test_directory_given_twice_is_searched_once(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_TOKEN)
    (tmp_path / "f").write_text(_TOKEN)
    (tmp_path / "link").symlink_to(".")
    assert _where(search(tmp_path, f"{tmp_path}/link", f"{tmp_path}/../{tmp_path.name}")) == [("f", 1, "plain")]


def test_file_is_searched_once_even_if_other_arguments_include_it(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_TOKEN)
    below = tmp_path / "below"
    below.mkdir()
    (below / "f").write_text(_TOKEN)
    (below / "link").symlink_to("f")
    file = below / "f"
    for paths in (
        (file, file),
        (file, tmp_path),
        (tmp_path, file),
        (below, file, f"{below}/../below/f", below / "link"),
    ):
        report = search(*paths)
        assert (_where(report), report.searched) == ([("f", 1, "plain")], {"file": 1}), paths
    (tmp_path / ".fwignore").write_text("f\n")
    assert _where(search(tmp_path)) == []
    assert _where(search(tmp_path, file)) == [("f", 1, "plain")]  # although a rule leaves it out of its directory


def test_secret_in_a_file_or_folder_name_is_found_and_masked_in_the_report(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_TOKEN)
    below = tmp_path / f"a {_TOKEN}"
    below.mkdir()
    (below / f"{_TOKEN}.txt").write_text(_TOKEN)
    (below / "link").symlink_to("nowhere")
    report = search(tmp_path, tmp_path / f"no-{_TOKEN}")
    assert [each.target.path.removeprefix(f"{tmp_path}/") for each in report.findings] == [
        "a *** (its name)",
        "a ***/***.txt",
        "a ***/***.txt (its name)",
    ]
    assert _TOKEN not in str(report)
    assert [each.path for each in report.unsearched] == [f"{tmp_path}/no-***"]


def test_files_with_non_utf8_names_are_searched(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_TOKEN)
    Path(os.fsdecode(os.fsencode(tmp_path) + b"/\xff\xfe")).write_text(_TOKEN)
    assert len(search(tmp_path).findings) == 1


def test_findings_are_capped_at_100_per_file_and_the_rest_counted(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_TOKEN)
    (tmp_path / "f").write_text(f"{_TOKEN}\n" * 1000)
    found = search(tmp_path).findings
    assert len(found) == 100
    assert found[-1].more == 900
