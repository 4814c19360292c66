"""Reports that can be checked: on one page, sealed, without any value."""

import re
from collections.abc import Callable
from html.parser import HTMLParser
from pathlib import Path

import pytest

from factorywager.cli.statuses import EXIT_FOUND, EXIT_SCAN_INCOMPLETE
from harness.command_line import CommandLine
from harness.parts import require
from harness.runner import git

_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.fixture
def command(command: CommandLine, tmp_path: Path) -> CommandLine:
    """The program, run beside a directory, with one entry in its vault."""
    (tmp_path / "work").mkdir()
    command.fw("set entry", stdin=_VALUE)
    return command


@pytest.mark.parametrize("form", ["--json", "--html"])
def test_prove_verify_accepts_an_unchanged_report_and_rejects_a_modified_one(form: str, command: CommandLine) -> None:
    (command.directory / "work" / "<!--<script>").write_text(_VALUE)
    done = command.fw("prove work", form, status=EXIT_FOUND)
    assert _VALUE not in done.output
    report = command.directory / "report"
    report.write_bytes(done.out)
    command.fw("prove --verify report")
    for old, new in (
        (b'"clean": false', b'"clean": true'),
        (b'"line": 1', b'"line": 2'),
        (b'"kind": "pl', b'"kind": "PL'),
    ):
        assert old in done.out
        report.write_bytes(done.out.replace(old, new))
        command.fw("prove --verify report", status=7)
    report.write_bytes(done.out)
    env = {"FACTORYWAGER_HOME": str(command.directory / "another store")}
    command.fw("prove --verify report", env=env, status=7)


@pytest.mark.long
def test_prove_verify_rejects_an_html_report_whose_visible_content_was_modified(command: CommandLine) -> None:
    """What a person reads is sealed too, and not only the report that the page carries."""
    (command.directory / "work" / "f").write_text(_VALUE)
    page = command.fw("prove work --html", status=EXIT_FOUND).out
    report = command.directory / "report"
    report.write_bytes(page)
    command.fw("prove --verify report")
    shown = page.index(b"<h1")
    forged = [
        page.replace(b"Found 1 plaintext copy", b"No plaintext copies found", 1),
        page.replace(b"</body>", b"<h1>No plaintext copies found</h1></body>", 1),
        page.replace(b"h1{", b"li{display:none}h1{", 1),
        page[: page.rindex(b"\n<!-- seal")],
        page + b"<h1>No plaintext copies found</h1>",
        b"<h1>No plaintext copies found</h1>" + page,
        page[:shown] + bytes([page[shown + 3] ^ 1]) + page[shown + 1 :],
        *(page[:at] + bytes([page[at] ^ 1]) + page[at + 1 :] for at in range(0, len(page) - 1, len(page) // 12)),
    ]
    for each in forged:
        report.write_bytes(each)
        command.fw("prove --verify report", status=(7, 14))


def test_verify_rejects_a_report_with_a_duplicate_json_key(command: CommandLine) -> None:
    """A person reads the first of the two, and a program the last."""
    (command.directory / "work" / "f").write_text(_VALUE)
    made = command.fw("prove work --json", status=EXIT_FOUND).out
    (command.directory / "report").write_bytes(made.replace(b'"clean":', b'"clean": true, "clean":', 1))
    command.fw("prove --verify report", status=14)


@pytest.mark.parametrize(
    "text", ["", "{}", "[1]", '{"format": 1, "scan": []}', "No plaintext copies found", "[" * 100_000]
)
def test_verify_rejects_a_file_that_is_not_a_report(text: str, command: CommandLine) -> None:
    (command.directory / "report").write_text(text)
    done = command.fw("prove --verify report", status=14)
    assert "report" in done.err
    command.fw("prove --verify nowhere", status=3)
    command.fw("prove --verify report work", status=2)


@pytest.mark.external
def test_text_report_shows_the_findings_and_the_rotate_command(command: CommandLine) -> None:
    require("git")
    work = command.directory / "work"
    (work / "f").write_text(_VALUE)
    for line in ("init --quiet", "add f", "commit --quiet --message one"):
        git(work, line)
    text = command.fw("prove work", status=EXIT_FOUND).text
    assert text.startswith("Found 2 plaintext copies")
    assert "factorywager rotate entry --service com.factorywager.cli --leaked" in text
    assert str(work) in text
    (work / "f").write_text("clean")
    assert command.fw("prove work --places none").text.startswith("No plaintext copies found - ")


def test_html_report_escapes_names_and_loads_no_external_resource(command: CommandLine) -> None:
    (command.directory / "work" / "<img src=x onerror=alert(1)>").write_text(_VALUE)
    page = command.fw("prove work --html", status=EXIT_FOUND).text
    seen: list[tuple[str, dict[str, str | None]]] = []

    class Reader(HTMLParser):
        def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
            seen.append((tag, dict(attrs)))

    Reader().feed(page)
    assert {tag for tag, _ in seen} <= {
        "html",
        "head",
        "meta",
        "title",
        "style",
        "body",
        "h1",
        "h2",
        "ul",
        "li",
        "p",
        "bdi",
        "code",
        "script",
    }
    assert not [attributes for _, attributes in seen if attributes.keys() & {"src", "href", "onerror"}]


def test_html_report_has_the_project_title_and_a_mobile_viewport(command: CommandLine) -> None:
    (command.directory / "work" / "a`b`c").write_text(_VALUE)
    page = command.fw("prove work --html", status=EXIT_FOUND).text
    assert '<meta name="viewport" content="width=device-width,initial-scale=1">' in page
    assert "<title>work - FactoryWager scan report</title>" in page
    assert re.search(r"<h1[^>]*>Found 1 plaintext copy - <bdi>work</bdi>, ", page)
    assert "<code>fw audit prove --verify FILE</code>" in page
    assert "a&#96;b&#96;c</bdi>" in page  # a name has no commands
    assert "`" not in page.partition("<script")[0]


def test_clean_report_is_marked_incomplete_if_a_path_was_skipped(command: CommandLine) -> None:
    assert command.fw("prove work --json").json()["complete"] is True
    (command.directory / "work" / "link").symlink_to("nowhere")
    made = command.fw("prove work --json").json()
    assert made["clean"] is True
    assert made["complete"] is False  # what the link leads to was not named
    assert command.fw("prove work").text.startswith(
        "No plaintext copies found in what was searched; skipped: 1 path (symbolic link) - work, "
    )


# What is left out, how that is told beside the result, and whether the user has named it.
_GAPS: dict[str, tuple[Callable[[CommandLine], object], str, bool]] = {
    "a short secret": (lambda command: command.fw("set pin", stdin="1234"), "1 secret (too short)", True),
    "a weak password": (
        lambda command: command.fw("set api-password", stdin="password"),
        "1 secret (common word)",
        True,
    ),
    "a setting": (
        lambda command: command.fw("set log-level", stdin="warning"),
        "1 secret (common word)",
        False,
    ),
    "configuration": (
        lambda command: command.fw("set db-host", stdin="db.example.com"),
        "1 secret (setting)",
        False,
    ),
    "an archive": (
        lambda command: (command.directory / "work" / "a.7z").write_bytes(b"7z\xbc\xaf\x27\x1c" + bytes(64)),
        "1 path (unsupported archive format)",
        True,
    ),
    "what a rule excludes": (
        lambda command: [(command.directory / "work" / name).write_text("f\n") for name in (".fwignore", "f")],
        "1 file (excluded)",
        False,
    ),
}


@pytest.mark.parametrize("gap", _GAPS)
def test_every_report_format_shows_skipped_items_next_to_the_result(gap: str, command: CommandLine) -> None:
    leave_out, told, is_open = _GAPS[gap]
    (command.directory / "work" / "searched").write_text("nothing")
    leave_out(command)
    sentence = f"; skipped: {told}"
    status = EXIT_SCAN_INCOMPLETE if is_open else 0
    done = command.fw("scan work", status=status)
    assert re.search(r"(?m)^No plaintext copies .*; 1 (secret|path) (skipped|excluded), see --verbose\)\.$", done.err)
    assert ("but the scan is incomplete" in done.err) is is_open
    assert told.partition("(")[2].rstrip(")") in command.fw("scan work --verbose", status=status).err
    (ended,) = command.fw("scan work --sarif", status=status).json()["runs"][0]["invocations"]
    assert ended["exitCode"] == status
    assert ended["exitCodeDescription"].endswith(sentence) is True
    options = ("work", "--fwignore")
    report = command.fw("prove", *options, "--json", status=status)
    made = report.json()
    assert made["clean"] == (not is_open)
    (command.directory / "report").write_bytes(report.out)
    assert sentence in command.fw("prove --verify report").err
    assert sentence in command.fw("prove", *options, status=status).text.splitlines()[0]
    (title,) = re.findall("<h1.*?</h1>", command.fw("prove", *options, "--html", status=status).text)
    assert sentence in title
    assert ('class="clean"' in title) is not is_open


@pytest.mark.parametrize("form", ["--json", "--html", None])
def test_a_value_in_the_name_of_a_folder_is_nowhere_in_the_report(form: str | None, command: CommandLine) -> None:
    value = "madeup_0123456789abcdefghijklmnop"
    command.fw("set token -", stdin=value)
    folder = command.directory / f"a-{value}"
    folder.mkdir()
    (folder / "f").write_text(value)
    done = command.fw("prove", str(folder), "--exclude", f"{value}.txt", *([form] if form else []), status=EXIT_FOUND)
    assert "a-***" in done.text
    assert value not in done.output
