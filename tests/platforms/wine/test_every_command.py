"""Every command on Windows: each ends as documented there, with Windows' paths and Windows' rules about files."""

import json
import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from factorywager.cli.command_tree import SECTIONS
from factorywager.cli.registry import NAMES
from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine
from harness.runner import git

pytestmark = pytest.mark.long  # Windows starts slowly

STORE = {"FACTORYWAGER_STORE": "credential-manager"}
VALUE = "made-up-value-4711"
LEAKED = "made-up-leak-0815"  # no other test may store it, because they all share Credential Manager
TESTS = Path(__file__).parents[2]


def _env(service: str) -> Mapping[str, str]:
    return {**STORE, "FACTORYWAGER_SERVICE": f"com.example.{service}"}


def _in_one_process(wine: Wine, *lines: list[str], env: Mapping[str, str] | None = None) -> list[int]:
    """The exit statuses of several command lines, which share a start of the interpreter."""
    code = (
        "import json, os, sys\n"
        "from factorywager.cli.main import main\n"
        "statuses = []\n"
        "for line in json.loads(sys.argv[1]):\n"
        "    try: statuses.append(main(line))\n"
        "    except SystemExit as ended: statuses.append(ended.code or 0)\n"
        "print('\\n' + json.dumps(statuses))\n"
    )
    path = {"PYTHONPATH": wine.path(TESTS.parent / "src")}
    done = wine.python("-c", code, json.dumps(lines), env={**path, **(env or {})})
    assert done.status == 0, done
    statuses: list[int] = json.loads(done.out.splitlines()[-1])
    return statuses


def test_help_works_for_every_command(wine: Wine, windows: WindowsCommandLine) -> None:
    listed = windows.fw("help --all")
    first = [name for names in SECTIONS.values() for name in names]
    assert [name for name in first if f"\n  {name} " not in listed.text.replace("\r", "")] == []
    assert set(_in_one_process(wine, *[[*name.split(), "--help"] for name in NAMES])) == {0}


def test_token_jwt_and_db_commands_exit_with_the_expected_status(wine: Wine) -> None:
    env = _env("guide")
    assert _in_one_process(
        wine,
        ["store-token", VALUE],
        ["get-token"],
        ["generate-jwt"],
        ["store-db", "localhost", "5432", "me", "made up", "data"],
        ["get-db", "--json"],
        ["list", "--all", "--all-writers"],
        ["delete", "tier-api-token"],
        ["get-token"],
        ["completion", "bash"],
        ["version"],
        env=env,
    ) == [0, 0, 0, 0, 0, 0, 0, 3, 0, 0]


def _corpus(directory: Path) -> None:
    below = directory / "below"
    below.mkdir(parents=True)
    (below / "notes.txt").write_bytes(f"first\r\nsecond\x1a {LEAKED}\r\n".encode())  # no control-Z ends a file here
    (below / "left out.txt").write_text(LEAKED)
    (directory / ".fwignore").write_text("below/left*\n")
    with zipfile.ZipFile(directory / "packed.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("inner/old.txt", LEAKED)
    packed = (directory / "packed.zip").read_bytes()
    (directory / "setup.exe").write_bytes(b"MZ" + bytes(9 << 20) + packed)  # it unpacks itself
    (directory / "large.bin").write_bytes(b"\0" * (9 << 20) + LEAKED.encode())  # longer than the buffer


def test_scan_and_prove_find_leaked_values_in_files_and_archives(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    env = _env("scan")
    corpus = tmp_path / "corpus"
    _corpus(corpus)
    windows.fw("set token", stdin=LEAKED, env=env)
    done = windows.fw("scan --json", wine.path(corpus), env=env, status=20)
    top = wine.path(corpus)
    found = {(each["path"], each["line"]) for each in done.json()["found"]}
    assert (f"{top}\\below\\notes.txt", 2) in found
    assert any(path == f"{top}\\large.bin" for path, _ in found)
    assert any("packed.zip" in path and "inner/old.txt" in path for path, _ in found)
    assert any("setup.exe" in path and "inner/old.txt" in path for path, _ in found)
    assert len(found) == 4
    done = windows.fw("prove --json", wine.path(corpus), env=env, status=20)
    assert len(done.json()["scan"]["found"]) == 5  # it follows no .fwignore unasked
    report = tmp_path / "report.json"
    report.write_bytes(done.out)
    windows.fw("prove --verify", wine.path(report), env=env)
    report.write_bytes(done.out.replace(b'"clean": false', b'"clean": true'))
    windows.fw("prove --verify", wine.path(report), env=env, status=7)


def test_scan_finds_a_secret_in_a_git_packfile_that_has_no_index(wine: Wine, tmp_path: Path) -> None:
    """There is no git under Wine, so the search of what git does not read is called by itself."""
    (tmp_path / "file").write_bytes(f"\x1a {VALUE}\r\n".encode())
    git(tmp_path, "init -q")
    blob = git(tmp_path, "hash-object -w file")
    pack = git(tmp_path, "pack-objects --stdout -q", stdin=blob.out)
    (tmp_path / ".git/objects/pack/tmp_pack_x").write_bytes(pack.out)
    code = (
        "import sys\n"
        "from factorywager.flow.blocking import run\n"
        "from factorywager.model import Ref, Secret\n"
        "from factorywager.operations import Operations\n"
        "from factorywager.addons.scan import repository, scan\n"
        "from factorywager.stores.memory import MemoryStore\n"
        "operations = Operations(MemoryStore(), timeout=60)\n"
        "run(operations.set(Ref('com.example.pack', 'entry'), Secret(sys.argv[2])))\n"
        "scan._search_places = lambda scope, *both: repository.search_packs(sys.argv[1], *both)\n"
        "print(*(each.target.path for each in run(scan.scan(operations, scan.Scope([], ()))).findings))\n"
    )
    env = {"PYTHONPATH": wine.path(TESTS.parent / "src")}
    done = wine.python("-c", code, wine.path(tmp_path / ".git"), VALUE, env=env)
    assert done.out.strip().endswith(b"\\tmp_pack_x!blob 1"), done


def test_prove_searches_the_folders_of_windows_and_is_complete(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    home, project = tmp_path / "ada", tmp_path / "shop"
    roaming = tmp_path / "redirected"
    copies = [roaming / "Sublime Text/Local/Session.sublime_session", home / "AppData/Local/clink/clink_history"]
    for copy in copies:
        copy.parent.mkdir(parents=True)
        copy.write_text(VALUE)
    project.mkdir()
    env = {**_env("places"), "PYTHONPATH": wine.path(TESTS.parent / "src")}
    windows.fw("set token", stdin=VALUE, env=env)
    code = (
        "import os, sys\n"
        "os.environ.update(USERPROFILE=sys.argv.pop(), APPDATA=sys.argv.pop(), LOCALAPPDATA='')\n"
        "from factorywager.cli.main import program\n"
        "program()\n"
    )
    line = ["-c", code, "prove", "--json", "--places", "all", "--service", "com.example.places"]  # the store is shared
    done = wine.python(*line, wine.path(project), wine.path(roaming), wine.path(home), env=env)
    assert done.status == 20, done
    report = done.json()
    assert sorted(each["place"] for each in report["scan"]["found"]) == ["editor", "history"]
    assert report["complete"] is True, json.dumps(report["scan"])
    assert report["scan"]["passed_over"] == [], json.dumps(report["scan"])
    assert not {"process", "journal"} & set(report["plan"]["places"])


def test_scan_reports_that_the_journal_and_git_are_unavailable(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    # 21: a place that was named could not be searched
    done = windows.fw("scan --json --places journal", wine.path(tmp_path), env=_env("none"), status=21)
    (unsearched,) = done.json()["unsearched"]
    assert unsearched["path"] == "journal"
    done = windows.fw("scan --staged", env=_env("scan"), status=2)
    assert "hint:" in done.err, done
    assert "git" in done.err, done
    done = windows.fw("scan --install-hook", env=_env("scan"), status=17)
    assert "hint: install git" in done.err, done


def test_read_into_reads_a_whole_pipe_and_honours_its_deadline(wine: Wine) -> None:
    """Pipes, by which `scan` reads git, and `bench` its workers: Windows' select knows none."""
    code = (
        "import subprocess, sys\n"
        "from factorywager.flow import Deadline\n"
        "from factorywager.system.files.descriptor import read_into\n"
        "say = 'import sys; sys.stdout.buffer.write(bytes(range(256)) * 4096); sys.stdout.flush(); sys.stdin.read()'\n"
        "child = subprocess.Popen([sys.executable, '-c', say], stdin=subprocess.PIPE, stdout=subprocess.PIPE)\n"
        "into, got = memoryview(bytearray(4 << 20)), b''\n"
        "while len(got) < 1 << 20: got += into[:read_into(child.stdout.fileno(), into, Deadline(60))]\n"
        "assert got == bytes(range(256)) * 4096\n"
        "assert read_into(child.stdout.fileno(), into, Deadline(0.2)) is None\n"
        "child.stdin.close(); child.wait()\n"
        "print('whole')\n"
    )
    done = wine.python("-c", code, env={"PYTHONPATH": wine.path(TESTS.parent / "src")})
    assert done.out.strip() == b"whole", done


def test_bench_reports_timings_and_removes_its_entries(windows: WindowsCommandLine) -> None:
    done = windows.fw("bench --json --rounds 1", env=_env("bench"))
    medians = {result["key"]: result["median"] for result in done.json()["results"]}
    assert medians.keys() >= {"library.get", "library.get_many_50", "python.process", "library.process"}
    assert min(medians.values()) > 0
    assert b"com.factorywager.bench" not in windows.fw("list --all", env=STORE).out


def test_adopt_imports_python_keyring_entries(wine: Wine, windows: WindowsCommandLine) -> None:
    env = _env("adopt")
    code = (
        "from keyring.backends.Windows import WinVaultKeyring\n"
        f"WinVaultKeyring().set_password('com.example.adopt', 'theirs', {VALUE!r})"
    )
    assert wine.python("-c", code).status == 0
    windows.fw("adopt", env=env)
    assert windows.fw("get -n theirs", env=env).out == VALUE.encode()


# Of these Wine keeps, in the mode of the file beneath: whether it is read-only, and whether others may read it.
_KEPT = 0o204


@pytest.mark.parametrize("mode", [0o604, 0o640, 0o444])
def test_migrate_and_undo_keep_the_access_list_and_attributes(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path, mode: int
) -> None:
    env = {**_env(f"migrate{mode:o}"), "FACTORYWAGER_HOME": wine.path(tmp_path / "home")}
    file = tmp_path / "project" / ".env"
    file.parent.mkdir()
    before = f"# mine\r\nAPI_TOKEN={VALUE}\r\n".encode()
    file.write_bytes(before)
    file.chmod(mode)

    windows.fw("migrate --replace --all", wine.path(file), env=env)
    assert VALUE.encode() not in file.read_bytes()
    assert file.read_bytes().startswith(b"# mine\r\nAPI_TOKEN=")
    assert b"fw://" in file.read_bytes()
    assert file.stat().st_mode & _KEPT == mode & _KEPT
    windows.fw("migrate --undo", wine.path(file), env=env)
    assert file.read_bytes() == before
    assert file.stat().st_mode & _KEPT == mode & _KEPT
    assert [path.name for path in file.parent.iterdir()] == [".env"]  # no draft is left


def test_vault_init_history_restore_and_rekey_work(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    home = {"FACTORYWAGER_STORE": "vault", "FACTORYWAGER_HOME": wine.path(tmp_path / "home")}
    windows.fw("vault init", env=home)
    for value in (b"first", b"second"):
        windows.fw("set token", stdin=value, env=home)
    assert _in_one_process(
        wine,
        ["vault", "status"],
        ["history", "token"],
        ["restore", "token", "1"],
        ["vault", "rekey"],
        ["vault", "lock"],
        ["vault", "unlock"],
        env=home,
    )[:4] == [0, 0, 0, 0]
    assert windows.fw("get -n token", env=home).out == b"first"
