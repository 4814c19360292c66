"""A report as evidence: its contents, who can verify it, and that any changed bit is detected."""

import json
import os
import random
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager import __version__
from factorywager.addons.scan import proof, sealing
from factorywager.addons.scan.scan import Scope
from factorywager.cli.statuses import EXIT_FOUND
from factorywager.errors import AuthenticationError, CorruptError, FactoryWagerError, UnavailableError
from factorywager.flow import blocking
from factorywager.model.ref import escape_text
from factorywager.operations import Operations
from factorywager.records import signing
from harness.command_line import CommandLine
from harness.parts import require

_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.fixture
def command(command: CommandLine) -> CommandLine:
    """The program, run beside a directory with one copy, with one entry in its vault."""
    (command.directory / "work").mkdir()
    (command.directory / "work" / "f").write_text(f"first\nsecond {_VALUE}\n")
    command.fw("set entry", stdin=_VALUE)
    return command


def _key(command: CommandLine) -> bytes:
    done = command.fw("prove --public-key")
    (command.directory / "key.pem").write_bytes(done.out)
    return done.out


# --- what is in it --------------------------------------------------------------------------


def test_report_lists_the_host_options_and_secrets_searched_for(command: CommandLine) -> None:
    command.fw("set short", stdin="abc")
    (command.directory / "work" / "link").symlink_to("nowhere")
    argv = ("prove", "work", "--exclude", "*.log", "--places", "archive")
    made = command.fw(*argv, "--json", status=EXIT_FOUND).json()
    assert (made["host"], made["version"]) == (os.uname().nodename, __version__)
    assert os.uname().release in made["system"]
    assert made["entries"] == [{"service": "com.factorywager.cli", "name": "entry"}]
    for form in ((), ("--html",)):
        page = command.fw(*argv, *form, status=EXIT_FOUND).text
        page = re.sub("</?bdi>", "", page)
        assert "work/f, line 2: plain com.factorywager.cli/entry" in page
        assert f"Host: {os.uname().nodename} (" in page
        assert f"FactoryWager {__version__}" in page
        assert "NOT searched for: com.factorywager.cli/short (too short)" in page
        assert "exclude: *.log" in page
        assert "work/link" in page  # what was passed over, by its path
        assert "Secrets searched for:" in page
        assert _VALUE not in page


def test_long_finding_list_is_truncated_with_a_count(command: CommandLine) -> None:
    for number in range(250):
        (command.directory / "work" / f"{number:03}").write_text(_VALUE)
    page = command.fw("prove work", status=EXIT_FOUND).text
    assert "251 in file (plain)" in page
    assert "and 51 more (see the JSON report)" in page


def test_file_names_cannot_inject_markup_or_bidi_controls_into_a_report(command: CommandLine) -> None:
    names = [
        "\u202eevil",
        "א ב",
        "</bdi><h1>No plaintext copies found</h1>",
        "\x1b[2Jx",
        "line\nNo plaintext copies found",
        "a\udcffb",
    ]
    for name in names:
        (command.directory / "work" / name).mkdir(parents=True)
        (command.directory / "work" / name / "f").write_text(_VALUE)
    done = command.fw("prove work --html", status=EXIT_FOUND)
    page = done.text
    visible = page.partition("<script")[0]
    assert not re.search("[\u202a-\u202e\u2066-\u2069\x1b]", page)
    assert visible.count("<h1") == 1
    assert visible.count("<bdi>") == visible.count("</bdi>")
    assert "<bdi>work/א ב/f</bdi>" in visible
    assert "\\u202eevil" in visible
    assert "No plaintext copies found" not in [line.strip() for line in visible.splitlines()]
    report = command.directory / "report"
    report.write_bytes(done.out)
    command.fw("prove --verify report")


def test_html_report_has_print_styles_and_valid_lists(command: CommandLine) -> None:
    page = command.fw("prove work --html", status=EXIT_FOUND).text
    assert "@media print" in page
    assert "overflow-wrap:anywhere" in page
    assert "default-src 'none'" in page
    body = page.partition("<body>")[2].partition("<script")[0]
    for line in re.sub(r"<ul>(?:\n<li>.*</li>)+\n</ul>", "", body).splitlines():
        assert "<li>" not in line  # every item is in a list


# --- who can check it -----------------------------------------------------------------------


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("form", [(), ("--json",), ("--html",)], ids=["text", "json", "html"])
def test_prove_verify_with_the_public_key_works_without_a_store(
    form: tuple[str, ...], command: CommandLine, tmp_path: Path
) -> None:
    _key(command)
    done = command.fw("prove work", *form, status=EXIT_FOUND)
    (command.directory / "report").write_bytes(done.out)
    command.fw("prove --verify report")
    elsewhere = {
        "FACTORYWAGER_HOME": str(tmp_path / "nobody"),
        "FACTORYWAGER_STORE": "secret-service",
        "DBUS_SESSION_BUS_ADDRESS": "unix:path=/nowhere",
    }
    done = command.fw("prove --verify report --key key.pem", env=elsewhere)
    assert "found 1 plaintext copy" in done.err
    assert not (tmp_path / "nobody").exists()
    command.fw("prove --verify report", env={"FACTORYWAGER_HOME": str(tmp_path / "other")}, status=7)
    other = command.fw("prove --public-key", env={"FACTORYWAGER_HOME": str(tmp_path / "other")})
    (command.directory / "other.pem").write_bytes(other.out)
    done = command.fw("prove --verify report --key other.pem", env=elsewhere, status=7)
    assert done.out == b""


_GUIDE = (Path(__file__).parents[3] / "docs/reference/scanning.md").read_text()


@pytest.mark.external
@pytest.mark.parametrize("form", ["text", "html"])
def test_openssl_accepts_the_signature_as_the_guide_says(form: str, command: CommandLine) -> None:
    """With nothing of this program."""
    for program in ("openssl", "xxd"):
        require(program)
    _key(command)
    made = command.fw("prove work", *(() if form == "text" else ("--html",)), status=EXIT_FOUND).out
    (recipe,) = re.findall(r"```sh\n(head .*?)```", _GUIDE, re.DOTALL)
    for changed, status in ((made, 0), (made.replace(b"1 plaintext copy", b"0 plaintext copy", 1), 1)):
        (command.directory / "report.html").write_bytes(changed)
        done = subprocess.run(["sh", "-c", recipe], cwd=command.directory, timeout=60, check=False)
        assert done.returncode == status


@pytest.mark.external
def test_openssl_accepts_the_signature_in_json(command: CommandLine) -> None:
    require("openssl")
    _key(command)
    report = command.fw("prove work --json", status=EXIT_FOUND).json()
    (command.directory / "signature").write_bytes(bytes.fromhex(report.pop("signature")))
    signed = json.dumps(report, sort_keys=True, separators=(",", ":")).encode()
    argv = ["openssl", "pkeyutl", "-verify", "-pubin", "-inkey", "key.pem", "-rawin", "-in", "signed"]
    argv += ["-sigfile", "signature"]
    for changed, status in ((signed, 0), (signed.replace(b"false", b"true", 1), 1)):
        (command.directory / "signed").write_bytes(changed)
        assert subprocess.run(argv, cwd=command.directory, timeout=60, check=False).returncode == status


def test_text_report_is_unsigned_until_a_signing_key_exists(command: CommandLine) -> None:
    """`prove` without options leaves nothing in the store."""
    made = command.fw("prove work", status=EXIT_FOUND).out
    assert b"not signed" in made
    (command.directory / "report").write_bytes(made)
    done = command.fw("prove --verify report", status=CorruptError.exit_status)
    assert "--public-key" in done.err
    assert _key(command) == _key(command)
    made = command.fw("prove work --color always", status=EXIT_FOUND).out  # colours would be bytes that were not signed
    (command.directory / "report").write_bytes(made)
    command.fw("prove --verify report")


@pytest.mark.long
def test_verify_rejects_an_invalid_public_key_and_shows_its_path(command: CommandLine) -> None:
    require("openssl")
    (command.directory / "report").write_bytes(command.fw("prove work --json", status=EXIT_FOUND).out)
    subprocess.run(["openssl", "genrsa", "-out", "rsa"], cwd=command.directory, check=True, timeout=60)
    subprocess.run(
        ["openssl", "rsa", "-in", "rsa", "-pubout", "-out", "k"], cwd=command.directory, check=True, timeout=60
    )
    for text in ((command.directory / "k").read_bytes(), b"", b"\xff" * 40, b"-----BEGIN PUBLIC KEY-----\n"):
        (command.directory / "no-key").write_bytes(text)
        done = command.fw("prove --verify report --key no-key", status=CorruptError.exit_status)
        assert "no-key" in done.err
    command.fw("prove --verify report --key nowhere", status=3)
    command.fw("prove --key no-key work", status=2)
    command.fw("prove --public-key work", status=2)
    command.fw("prove --public-key --json", status=2)


def test_prove_verify_rejects_a_report_with_its_signature_removed_or_format_downgraded(command: CommandLine) -> None:
    """Neither by leaving it out nor by going back to a format that had none."""
    _key(command)
    report = command.fw("prove work --json", status=EXIT_FOUND).json()
    for changed in ({**report, "format": 2}, {name: value for name, value in report.items() if name != "signature"}):
        for options in ((), ("--key", "key.pem")):
            (command.directory / "report").write_text(json.dumps(changed, indent=2) + "\n")
            command.fw("prove --verify report", *options, status={7, 14})


def test_prove_output_never_contains_the_private_signing_key(command: CommandLine) -> None:
    _key(command)
    outputs = [command.fw("prove work", *form, status=EXIT_FOUND) for form in ((), ("--json",), ("--html",))]
    key = command.fw("get", signing.SIGNING_KEY_REF.name, "--service", signing.SIGNING_KEY_REF.service).out.strip()
    assert len(key) == 64
    for done in outputs:
        assert key not in done.out
        assert bytes.fromhex(key.decode()) not in done.out
        assert key.decode() not in done.err


# --- that no bit of it can be another -------------------------------------------------------


@pytest.fixture
def reports(operations: Operations, keep: Callable[..., None], tmp_path: Path) -> dict[str, bytes]:
    """A small report in each form."""
    keep(entry=_VALUE)
    (tmp_path / "é").write_text(_VALUE)
    scope = Scope([str(tmp_path)], places=frozenset())
    made = blocking.run(proof.prove(operations, scope, "1"))
    text = blocking.run(sealing.sign_text(operations, "No plaintext copies found - é\nand nothing else"))
    assert text is not None
    return {
        "json": json.dumps(made, indent=2).encode() + b"\n",
        "html": blocking.run(sealing.seal_page(operations, made, escape_text)).encode() + b"\n",
        "text": text.encode() + b"\n",
    }


@pytest.mark.long
@pytest.mark.parametrize("form", ["json", "html", "text"])
def test_verification_fails_if_any_byte_is_changed(
    form: str, reports: dict[str, bytes], operations: Operations
) -> None:
    """One bit of every byte, with the store and with the public key alone."""
    raw = reports[form]
    signer = blocking.run(signing.get_or_create(operations))
    key = signer.public
    signer.wipe()

    def accepts(changed: bytes) -> list[str]:
        try:
            sealed = sealing.parse_report(changed, "report")
        except CorruptError, UnavailableError:  # another digit makes it one of a later version
            return []
        by = []
        for name, check in (
            ("key", lambda: sealing.verify_with(key, sealed)),
            ("store", lambda: blocking.run(sealing.verify(operations, sealed))),
        ):
            try:
                check()
            except AuthenticationError:
                continue
            except FactoryWagerError as error:
                raise AssertionError("another error") from error
            by.append(name)
        return by

    assert accepts(raw) == ["key", "store"]
    assert accepts(raw[:-1]) == ["key", "store"]  # as `$(...)` keeps it
    undetected = []
    for at in range(len(raw)):
        flipped = bytearray(raw)
        flipped[at] ^= 1 << random.randrange(8)
        if accepts(bytes(flipped)):
            undetected.append((at, raw[max(0, at - 20) : at + 20], bytes(flipped[max(0, at - 20) : at + 20])))
    assert undetected == []
    for at in random.sample(range(len(raw) - 1), min(200, len(raw) - 1)):
        assert accepts(raw[:at] + raw[at + 1 :]) == []  # a byte less
        assert accepts(raw[:at] + raw[at : at + 1] + raw[at:]) == []  # a byte twice
    for more in (b" ", b"\n", b"{}", b"\n\n", b"<p>"):
        assert accepts(raw + more) == []
        assert accepts(more + raw) == []


def test_reformatted_json_report_is_rejected(reports: dict[str, bytes], operations: Operations) -> None:
    """Reformatted JSON may mean the same, but a reader cannot know that."""
    for anew in (
        json.dumps(json.loads(reports["json"])),
        json.dumps(json.loads(reports["json"]), indent=2, ensure_ascii=False),
        reports["json"].decode().replace("\\u00e9", "\\u00E9"),
    ):
        with pytest.raises(CorruptError, match="was reformatted"):
            sealing.parse_report(anew.encode(), "report")
