"""A key that logs in to a real SSH server is rotated, with the options of its line."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from addons.rotation.campaign import campaign, drawn, held_off, rotations, store, stored
from addons.rotation.ssh_server import _OPTIONS, Server
from factorywager.addons.rotation.drivers import ssh
from factorywager.addons.rotation.key_pairs import public_ssh_key
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import ArgumentValueError, ConflictError, CorruptError, PlatformError
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.testing import DriverConformance
from harness.process import eventually

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("sshd")]

# SetEnv above: a shell that sshd starts reads the developer's own ~/.bashrc otherwise, which may take a second


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    server = Server(tmp_path_factory.mktemp("sshd"))
    yield server
    server.process.stop()


@pytest.mark.long
class TestConformance(DriverConformance):
    @pytest.fixture
    def target(self, server: Server) -> Server:
        return server


def test_rotate_fails_for_a_key_with_a_forced_command(server: Server) -> None:
    """The forced command runs at every login, so the driver logs in only once."""
    first = server.renew()
    runs = server.folder / "runs"
    server.keys.write_text(server.keys.read_text().replace("restrict,", f'restrict,command="echo deployed >> {runs}",'))
    lines, ref, mine = server.keys.read_text(), store("key", first), rotations()
    with pytest.raises(ConflictError, match="restricts this key to a forced command"):
        run(mine.rotate(RotationTask(ref, "ssh", server.options)))
    assert runs.read_text() == "deployed\n"
    assert (server.keys.read_text(), stored(ref), run(mine.journals())) == (lines, first, [])


@pytest.mark.long
def test_rotate_replaces_the_key_and_undo_restores_it(server: Server) -> None:
    first = server.renew()
    ref = store("key", first)
    mine = rotations()
    journal = run(mine.rotate(RotationTask(ref, "ssh", server.options, overlap=3600)))
    second = stored(ref)
    assert server.accepts(first)
    assert server.accepts(second)
    journal = run(mine.resume(journal, waits=False))
    assert journal.stage == Stage.DONE
    assert not server.accepts(first)
    kept = server.keys.read_text()
    assert kept.startswith("# made up\n" + _OPTIONS)
    assert kept.count("\n") == 2
    run(mine.undo(journal))
    assert stored(ref) == first
    assert server.accepts(first)
    assert not server.accepts(second)


@pytest.mark.long
def test_rotating_a_leaked_key_closes_open_ssh_sessions(server: Server) -> None:
    ref = store("key", server.renew())
    with server.session(stored(ref)) as session:
        journal = run(rotations().rotate(RotationTask(ref, "ssh", server.options, leaked=True)))
        assert session.wait(timeout=60) == 255  # ssh's own status: the connection is gone
    assert journal.stage == Stage.DONE
    assert server.accepts(stored(ref))


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(server: Server, undo: bool) -> None:
    steps = drawn()
    assert campaign(server, undo=undo, steps=steps) == len(steps)


@pytest.mark.long
def test_connection_limit_is_not_treated_as_a_rejected_key(server: Server) -> None:
    @contextmanager
    def busy() -> Iterator[None]:
        with ExitStack() as stack:
            while server.greets(stack.enter_context(socket.create_connection(("127.0.0.1", server.port), 60))):
                pass
            yield
        eventually(serves, "the server takes connections again", within=60)

    def serves() -> bool:
        with socket.create_connection(("127.0.0.1", server.port), 60) as connection:
            return server.greets(connection)

    held_off(server, busy)


@pytest.mark.long
def test_rotate_fails_for_an_invalid_host_or_a_rejected_key(server: Server) -> None:
    first = server.renew()
    mine = rotations()
    with pytest.raises(ArgumentValueError, match="server that the key logs in to"):
        run(mine.rotate(RotationTask(store("key", first), "ssh", {"host": "-oProxyCommand=x@y"})))
    unknown = {**server.options, "option": "UserKnownHostsFile=/dev/null"}
    with pytest.raises(PlatformError, match="Host key verification failed"):
        run(mine.rotate(RotationTask(store("key", first), "ssh", unknown)))
    server.renew()
    with pytest.raises(ConflictError, match="rejects the stored key"):
        run(mine.rotate(RotationTask(store("key", first), "ssh", server.options)))
    with pytest.raises(CorruptError, match="expected the secret to be an SSH private key"):
        public_ssh_key(b"made-up")
    assert run(mine.journals()) == []


@pytest.mark.parametrize("shell", ["sh", "bash"])
@pytest.mark.parametrize("script", ["_ADD", "_REMOVE"])
def test_authorized_keys_is_unchanged_if_the_disk_is_full(tmp_path: Path, script: str, shell: str) -> None:
    """A partly written file must not replace the one that everybody logs in with."""
    keys = tmp_path / "authorized_keys"
    before = "".join(f"ssh-ed25519 {each} made up\n" for each in ("old", "valid", *map(str, range(500))))
    keys.write_text(before)
    words = {"_ADD": ["new", "valid"], "_REMOVE": ["old", "valid"]}[script]
    full = "trap '' XFSZ; ulimit -f 1; " + getattr(ssh, script)
    argv = [shell, "-c", full, "sh", str(keys), *words]
    done = subprocess.run(argv, capture_output=True, timeout=60, check=False)
    assert done.returncode != 0
    assert keys.read_text() == before
    assert [path.name for path in tmp_path.iterdir()] == ["authorized_keys"]


@pytest.mark.parametrize("script", ["_ADD", "_REMOVE"])
def test_editing_authorized_keys_keeps_its_symlink_and_permissions(tmp_path: Path, script: str) -> None:
    """For example, the file is kept with the user's other dotfiles."""
    (tmp_path / "kept").mkdir()
    file, link = tmp_path / "kept" / "keys", tmp_path / "authorized_keys"
    file.write_text("ssh-ed25519 old made up\nssh-ed25519 valid made up\n")
    file.chmod(0o640)
    link.symlink_to("kept/keys")
    words = {"_ADD": ["new", "valid"], "_REMOVE": ["old", "valid"]}[script]
    subprocess.run(["sh", "-c", getattr(ssh, script), "sh", str(link), *words], timeout=60, check=True)
    assert ("new" in file.read_text()) == (script == "_ADD")
    assert ("old" in file.read_text()) == (script == "_ADD")
    assert link.is_symlink() is True
    assert file.stat().st_mode & 0o777 == 0o640
    assert [path.name for path in file.parent.iterdir()] == ["keys"]
