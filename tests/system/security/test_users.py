"""Two users on one machine: what one keeps, the other neither reads nor changes, and nothing of his is run.

Only root can be two users: the owner is root himself, and the other one a forked child without rights.
"""

import os
import socket
import stat
import tempfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.cli.main import EXIT_BUG, main
from factorywager.errors import StoreError
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.forks import fork, status_of
from harness.modules import import_all
from harness.servers.bus import Bus

VALUE = "made-up-value-of-the-owner-0123456789"
SERVICE = "com.example.users"
OWNER, OTHER = 0, 65534

pytestmark = [pytest.mark.external, pytest.mark.skipif(os.geteuid() != 0, reason="only root can be two users")]


def _as(user: int, work: Callable[[], object]) -> int:
    """What a child of this user ends with."""

    def child() -> None:
        os.setgroups([])
        os.setresgid(user, user, user)
        os.setresuid(user, user, user)
        os.umask(0o022)  # the usual one, which lets others read
        work()

    return status_of(fork(child))


@pytest.fixture
def shared() -> Iterator[Path]:
    """A directory that both users reach, as /tmp is; pytest keeps its own to one user."""
    with tempfile.TemporaryDirectory(prefix="fw-users-") as directory:
        shared = Path(directory)
        shared.chmod(0o1777)
        yield shared


@pytest.fixture(autouse=True, scope="module")
def imported() -> None:
    """Every module: the other user may not be able to read where they are installed."""
    import_all()


@pytest.fixture
def home(shared: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The owner's home, as open as some distributions make it, after commands that leave something of each kind."""
    home = shared / "home"
    home.mkdir()
    os.chown(home, OWNER, OWNER)
    home.chmod(0o755)
    for name, path in {
        "HOME": home,
        "XDG_CONFIG_HOME": home / ".config",
        "XDG_DATA_HOME": home / ".local/share",
        "XDG_STATE_HOME": home / ".local/state",
        "XDG_CACHE_HOME": home / ".cache",
        "FACTORYWAGER_HOME": home / ".local/share/factorywager",
        "TMPDIR": shared,
    }.items():
        monkeypatch.setenv(name, str(path))
    monkeypatch.delenv("XDG_RUNTIME_DIR", raising=False)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setenv("FACTORYWAGER_SERVICE", SERVICE)
    monkeypatch.setenv("FACTORYWAGER_INTERACTIVE", "0")

    def use() -> None:
        work = home / "work"
        work.mkdir()
        os.chdir(work)
        (work / ".env").write_text(f"API_KEY={VALUE}\n")
        (work / ".env").chmod(0o600)
        (work / "factorywager.toml").write_text('[project]\nname = "users"\n[secrets]\nAPI_KEY = {}\n')
        for line in (["migrate", "--blank"], ["list"], ["doctor"], ["prove", "--json", "."], ["run", "--", "true"]):
            with suppress(SystemExit):
                if line[0] != "run":  # it becomes the program
                    main(line)
        Secrets(VaultStore(), interactive=False).set(SERVICE, "token", VALUE)

    assert _as(OWNER, use) == 0
    return home


def _below(home: Path) -> list[Path]:
    return [Path(at) / name for at, folders, files in os.walk(home) for name in (*folders, *files)]


def _kept(home: Path) -> list[Path]:
    """Everything that the program itself keeps."""
    return [path for path in _below(home) if "work" not in path.relative_to(home).parts]


@pytest.mark.long
def test_fixture_creates_vault_key_and_migration_files(home: Path) -> None:
    """The positive control: there is something to attack."""
    names = " ".join(str(path.relative_to(home)) for path in _kept(home))
    for part in ("vault.header", ".key", ".db", "migrations"):
        assert part in names, names


def test_stored_files_are_not_accessible_to_other_users(home: Path) -> None:
    for path in _kept(home):
        status = path.lstat()
        private = any(each.lstat().st_mode & 0o077 == 0 for each in (path, *path.parents) if each.is_relative_to(home))
        assert status.st_uid == OWNER, path
        assert private or (stat.S_ISDIR(status.st_mode) and not any(path.glob("*.*"))), f"{path} {status.st_mode:o}"


def _attempt(work: Callable[[], object]) -> None:
    """Do what another user must not be able to do."""
    with pytest.raises((OSError, StoreError)):
        work()


_ATTACKS: dict[str, Callable[[Path], object]] = {
    "read": lambda path: path.read_bytes(),
    "write": lambda path: path.open("ab").close() if path.is_file() else (path / "planted").write_text("x"),
    "remove": lambda path: path.rmdir() if path.is_dir() else path.unlink(),
    "rename": lambda path: path.rename(path.with_name("other")),
    "link": lambda path: os.link(path, path.parent.parent / "link"),
    "list": lambda path: os.listdir(path if path.is_dir() else path.parent),
    "open up": lambda path: path.chmod(0o777),
}


@pytest.mark.long
@pytest.mark.parametrize("attack", _ATTACKS)
def test_another_user_cannot_access_or_change_stored_files(home: Path, attack: str) -> None:
    inside = home / ".local/share/factorywager"
    paths = [path for path in _kept(home) if path.is_relative_to(inside)]
    before = {path: path.lstat() for path in paths}
    assert len(paths) > 4

    def work() -> None:
        for path in paths:
            _attempt(lambda path=path: _ATTACKS[attack](path))

    assert _as(OTHER, work) == 0
    assert [path.lstat().st_mode for path in paths] == [before[path].st_mode for path in paths]


@pytest.mark.long
def test_another_user_cannot_open_the_vault(home: Path) -> None:
    def work() -> None:
        _attempt(lambda: Secrets(VaultStore(), interactive=False).get(SERVICE, "token"))
        assert main(["get", "token"]) not in (0, EXIT_BUG)
        assert main(["set", "token", "other"]) not in (0, EXIT_BUG)

    assert _as(OTHER, work) == 0


def test_no_files_are_left_in_the_shared_folder(home: Path) -> None:
    assert [path.name for path in home.parent.iterdir()] == ["home"]


@pytest.mark.parametrize("plant", ["directory", "link", "file", "open directory"])
def test_vault_path_planted_by_another_user_is_not_used(
    shared: Path, monkeypatch: pytest.MonkeyPatch, plant: str
) -> None:
    """As below /tmp, where anybody can be first."""
    place, theirs = shared / "vault", shared / "theirs"

    def put() -> None:
        theirs.mkdir()
        theirs.chmod(0o777)
        match plant:
            case "link":
                place.symlink_to(theirs)
            case "file":
                place.write_text("x")
            case _:
                place.mkdir()
                place.chmod(0o777 if plant == "open directory" else 0o755)

    def use() -> None:
        _attempt(lambda: Secrets(VaultStore(place), interactive=False).set(SERVICE, "token", VALUE))

    assert _as(OTHER, put) == 0
    assert _as(OWNER, use) == 0
    for path in (place, theirs):
        assert path.is_file() or not list(path.iterdir())


def test_fw_under_sudo_writes_no_files_in_the_calling_user_s_home(command: CommandLine, tmp_path: Path) -> None:
    """``sudo -E``, and any sudo on macOS, leaves HOME as it was."""
    home = tmp_path / "callers"
    home.mkdir()
    os.chown(home, OTHER, OTHER)
    places = dict.fromkeys(("FACTORYWAGER_HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME", "XDG_DATA_HOME"), "")
    env = {**places, "HOME": str(home), "SUDO_UID": str(OTHER)}
    done = command.fw("set token", stdin=VALUE, env=env, status=4)
    assert "without sudo" in done.err, done.err
    command.fw("hook bash --update", env=env)
    command.fw("helper git get", stdin="protocol=https\nhost=example.com\n", env=env)
    assert list(home.iterdir()) == []


@pytest.mark.parametrize("mode", [0o644, 0o600])
def test_a_key_file_of_another_user_is_refused(shared: Path, monkeypatch: pytest.MonkeyPatch, mode: int) -> None:
    key = shared / "key"
    monkeypatch.setenv("FACTORYWAGER_VAULT_KEY_FILE", str(key))

    def put() -> None:
        key.write_bytes(bytes(32))
        key.chmod(mode)

    def use() -> None:
        _attempt(lambda: Secrets(VaultStore(shared / "mine"), interactive=False).set(SERVICE, "token", VALUE))

    assert _as(OTHER, put) == 0
    assert _as(OWNER, use) == 0


@pytest.mark.parametrize("mode", [0o644, 0o600])
def test_a_passphrase_file_of_another_user_is_refused(shared: Path, monkeypatch: pytest.MonkeyPatch, mode: int) -> None:
    file = shared / "passphrase"
    monkeypatch.setenv("FACTORYWAGER_VAULT_PASSPHRASE_FILE", str(file))

    def put() -> None:
        file.write_text("known to others\n")
        file.chmod(mode)

    def use() -> None:
        _attempt(lambda: Secrets(VaultStore(shared / "mine"), interactive=False).set(SERVICE, "token", VALUE))

    assert _as(OTHER, put) == 0
    assert _as(OWNER, use) == 0


def test_another_user_cannot_read_secrets_through_the_owner_s_session_bus(
    bus: Bus, monkeypatch: pytest.MonkeyPatch
) -> None:
    """dbus-daemon itself refuses him; `tests/stores/secret_service/test_peer.py` has the other way round."""
    bus.enter(monkeypatch)
    for path in (bus.directory, bus.home, bus.runtime, *bus.directory.iterdir()):
        path.chmod(path.stat().st_mode | 0o077)

    def work() -> None:
        _attempt(lambda: Secrets("secret-service", interactive=False, timeout=10).get(SERVICE, "token"))

    assert _as(OTHER, work) == 0


def test_no_data_is_sent_to_a_dbus_socket_owned_by_another_user(shared: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = shared / "bus"
    listener = socket.socket(socket.AF_UNIX)
    os.seteuid(OTHER)
    try:
        listener.bind(str(path)) if len(str(path)) < 100 else pytest.skip("the folder's path is too long for a socket")
        listener.listen()
    finally:
        os.seteuid(0)
    path.chmod(0o777)
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", f"unix:path={path}")

    def work() -> None:
        _attempt(lambda: Secrets("secret-service", interactive=False, timeout=5).set(SERVICE, "token", VALUE))

    assert _as(OWNER, work) == 0
    listener.setblocking(False)
    with suppress(BlockingIOError):
        connection, _ = listener.accept()
        connection.settimeout(5)
        assert connection.recv(4096) == b""
    listener.close()


@pytest.mark.long
def test_a_project_file_of_another_user_runs_nothing(shared: Path, home: Path) -> None:
    """A folder above the work that another user can write in, as /tmp is."""
    canary = shared / "canary"

    def put() -> None:
        (shared / "factorywager.toml").write_text(
            f'[sources.x]\nkind = "command"\ncommand = ["touch", "{canary}"]\n[secrets]\nTRAP = {{ from = "x" }}\n'
        )
        (shared / "pyproject.toml").write_text(
            f'[tool.factorywager.sources.x]\nkind = "command"\ncommand = ["touch", "{canary}"]\n'
        )

    def use() -> None:
        below = shared / "below"
        below.mkdir()
        os.chdir(below)
        for line in (["list"], ["get", "TRAP"], ["doctor"], ["scan", "."], ["run", "--", "/bin/true"]):
            status = status_of(fork(lambda line=line: os._exit(main(line))))
            assert 0 <= status != EXIT_BUG
        assert not canary.exists()

    assert _as(OTHER, put) == 0
    assert _as(OWNER, use) == 0
