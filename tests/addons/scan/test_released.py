"""What version 1.3 left behind: sealed reports and a baseline still mean what they meant.

``released/`` has what its commands printed for the folder of `_leaky`, and the keys that it kept in the store::

    scan leaky --unknown --json > baseline.json
    prove leaky --json > report.json
    prove leaky --html > report.html
    get proof-key --service com.factorywager.scan        # and fingerprint-key
"""

import json
from base64 import b64encode
from pathlib import Path
from urllib.parse import quote
from zipfile import ZipFile

import pytest

from harness.command_line import CommandLine
from harness.runner import git

_RELEASED = Path(__file__).parent / "released"
_VALUE = 'made-up/0123"456 789'
_TOKEN = "ghp_" + "a1B2c3D4e5F6" * 3


def _leaky(directory: Path) -> None:
    """Copies of a value, in each way in which version 1.3 found one."""
    directory.mkdir()
    (directory / "notes").write_text(f"one\n{_VALUE}\n")
    (directory / "settings.json").write_text(json.dumps({"token": _VALUE, "github": _TOKEN}))
    (directory / "link").write_text(f"https://user:{quote(_VALUE, safe='')}@db.example/\n")
    (directory / "header").write_text(f"Authorization: Basic {b64encode(f'user:{_VALUE}'.encode()).decode()}\n")
    (directory / "script").write_text("curl -H " + _VALUE.replace('"', '\\"') + "\n")
    (directory / "encoded").write_text(
        f"https://user:{''.join(f'%{each:02x}' for each in _VALUE.encode())}@db.example\n"
    )
    with ZipFile(directory / "packed.zip", "w") as archive:
        archive.writestr("inner", _VALUE)
    for line in ("init --quiet --template=", "add notes", "commit --quiet --message=one"):
        git(directory, line)


@pytest.fixture
def store(command: CommandLine) -> CommandLine:
    """A store with the entry and the keys of then."""
    command.fw("set token", stdin=_VALUE)
    for name, key in json.loads((_RELEASED / "keys.json").read_text()).items():
        line = ("set", name, "--internal", "--service", "com.factorywager.scan")
        command.fw(*line, stdin=key)
    return command


@pytest.mark.parametrize("form", ["json", "html"])
def test_report_from_release_1_3_verifies_unless_it_was_modified(form: str, store: CommandLine) -> None:
    path = _RELEASED / f"report.{form}"
    done = store.fw("prove --verify", str(path))
    assert "Valid seal: found 8 plaintext copies" in done.err
    forged = store.directory / "forged"
    forged.write_bytes(path.read_bytes().replace(b'"line": 2', b'"line": 3', 1))
    store.fw("prove --verify forged", status=7)
    forged.write_bytes(path.read_bytes().replace(b'"clean":', b'"signature": "00", "clean":', 1))
    store.fw("prove --verify forged", status=7)


def test_verify_warns_that_an_old_html_reports_visible_text_is_not_sealed(store: CommandLine) -> None:
    page = (_RELEASED / "report.html").read_bytes()
    (store.directory / "page").write_bytes(page.replace(b"8 copies are left", b"No plaintext copies found", 1))
    done = store.fw("prove --verify page --json")
    assert "sealed only the embedded report, not the visible text" in done.err
    assert len(done.json()["scan"]["found"]) == 8


def test_only_the_store_that_sealed_a_report_can_verify_it(command: CommandLine) -> None:
    done = command.fw("prove --verify", str(_RELEASED / "report.json"), status=7)
    assert "this store has never sealed a report" in done.err


@pytest.mark.long
def test_baseline_from_release_1_3_accepts_its_recorded_findings_but_not_new_ones(store: CommandLine) -> None:
    _leaky(store.directory / "leaky")
    baseline = ("--baseline", str(_RELEASED / "baseline.json"))
    done = store.fw("scan leaky --unknown --json", *baseline).json()
    assert (done["found"], done["accepted"]) == ([], 9)
    (store.directory / "leaky" / "notes").write_text(f"{b64encode(_VALUE.encode()).decode()}\n\n\n{_VALUE}\n")
    (found,) = store.fw("scan leaky --json", *baseline, status=20).json()["found"]
    assert (found["path"], found["line"], found["kind"]) == ("leaky/notes", 1, "base64")


def test_baseline_from_release_1_3_is_rejected_if_its_key_is_not_in_the_store(command: CommandLine) -> None:
    done = command.fw("scan . --baseline", str(_RELEASED / "baseline.json"), status=2)
    assert "created by version 1.3 with a key that is not in this store" in done.err
    assert "fw scan --write-baseline" in done.err
