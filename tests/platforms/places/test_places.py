"""In real, not mocked, container-like sandboxes, every command succeeds or fails with an error that says what to do."""

import sys
from pathlib import Path

import pytest

from harness.runner import Result
from harness.sandbox import Sandbox

_VALUE = "made-up-value"

_TMPFS = 'mount -t tmpfs -o "mode=0700,{}" tmpfs "$BOX"'

# place: the lines that make it, the environment there, the status of what has to write in the user's home
_PLACES = {
    "no bus": (_TMPFS.format("size=4m"), {"HOME": "$BOX"}, 0),
    "no HOME and no passwd entry": ("true", {}, 10),
    "a HOME that is no absolute path": ("true", {"HOME": "somewhere"}, 10),
    "a HOME that cannot be written": ('mount -t tmpfs -o mode=0555 tmpfs "$BOX"', {"HOME": "$BOX"}, 4),
    "a read-only file system": (_TMPFS.format("ro"), {"HOME": "$BOX"}, 4),
    "a full disk": (
        _TMPFS.format("size=64k") + '\nhead -c 100000 /dev/zero > "$BOX/ballast" 2>/dev/null || true',
        {"HOME": "$BOX"},
        16,
    ),
    "a bus that is not there": (
        _TMPFS.format("size=4m"),
        {"HOME": "$BOX", "DBUS_SESSION_BUS_ADDRESS": "unix:path=/nonexistent"},
        0,
    ),
}

_WRITE = (["set", "new"], ["doctor"], ["migrate", "{env}"], ["vault", "init"])
_READ = (
    ["demo"],
    ["get", "new"],
    ["list"],
    ["list", "--all-writers"],
    ["delete", "new"],
    ["vault", "status"],
    ["adopt"],
)


def _fill(text: str, box: Path) -> str:
    return text.replace("$BOX", str(box))


def _check(line: list[str], done: Result) -> None:
    """Nothing ends in a traceback or a bug; every error says what to do; no value is shown."""
    assert "Traceback" not in done.err, done.err
    assert done.status in {0, *range(2, 18)}, (line, done)
    assert _VALUE not in done.err
    if done.status and line[0] != "doctor":
        assert "error: " in done.err, line
        assert "hint: " in done.err, (line, done.err)


@pytest.fixture
def env_file(tmp_path: Path) -> Path:
    file = tmp_path / "made-up.env"
    file.write_text(f"TIER_API_TOKEN={_VALUE}\n")
    return file


@pytest.fixture
def box(tmp_path: Path) -> Path:
    box = tmp_path / "box"
    box.mkdir()
    return box


@pytest.mark.long
@pytest.mark.parametrize("place", _PLACES)
def test_every_command_succeeds_or_gives_a_hint_in_a_restricted_sandbox(place: str, box: Path, env_file: Path) -> None:
    prepare, env, status = _PLACES[place]
    sandbox = Sandbox(box, prepare, {name: _fill(value, box) for name, value in env.items()})
    lines = [[word.format(env=env_file) for word in line] for line in (*_WRITE, *_READ)]
    for line, done in zip(lines, sandbox.run(*lines), strict=True):
        _check(line, done)
        if line in lines[: len(_WRITE) - 1]:  # `vault init` comes after the first entry, which makes one
            assert done.status == status, (line, done)
        if line == ["demo"]:  # it writes in a temporary folder only
            assert done.status == (10 if status == 10 else 0), done
    assert env_file.read_text() == f"TIER_API_TOKEN={_VALUE}\n"


@pytest.mark.long
@pytest.mark.parametrize(
    ("restrict", "status", "said"),
    [
        ('mount -o remount,ro "$BOX"', 4, "is on a read-only file system"),
        ('head -c 9000000 /dev/zero > "$BOX/ballast" 2>/dev/null || true', 16, "no space left"),
    ],
    ids=["read-only", "full"],
)
def test_existing_vault_is_readable_on_a_read_only_or_full_disk(
    restrict: str, status: int, said: str, box: Path, env_file: Path
) -> None:
    # the vault is made by the same uid that reads it
    make = f"{_TMPFS.format('size=1m')}\nprintf one | unshare --user --map-user=54321 --map-group=54321"
    make += ' "$PYTHON" -m factorywager set old --quiet --store vault'
    sandbox = Sandbox(box, f"{make}\n{restrict}", {"HOME": str(box), "PYTHON": sys.executable})
    lines = [["get", "old"], ["list", "--json"], ["set", "old"], ["set", "large"], ["get", "old", "-n"]]
    read, listed, *written, again = sandbox.run(*lines)
    for line, done in zip(lines, [read, listed, *written, again], strict=True):
        _check(line, done)
    assert read.status == 0, read.err
    assert read.out == b"one\n", read.err
    assert b'"old"' in listed.out
    assert {done.status for done in written} == {status}, written
    assert said in written[0].err
    assert again.status == 0
    assert again.out == b"one"


@pytest.mark.long
def test_commands_work_without_proc(box: Path, env_file: Path) -> None:
    sandbox = Sandbox(box, f"{_TMPFS.format('size=4m')}\nmount -t tmpfs tmpfs /proc", {"HOME": str(box)}, named=True)
    lines = [[word.format(env=env_file) for word in line] for line in (*_WRITE, *_READ)]
    for line, done in zip(lines, sandbox.run(*lines), strict=True):
        _check(line, done)
        if line in lines[: len(_WRITE) - 1]:
            assert done.status == 0, (line, done)


@pytest.mark.external
def test_a_requested_secret_service_is_not_replaced_by_the_vault(box: Path) -> None:
    sandbox = Sandbox(box, _TMPFS.format("size=4m"), {"HOME": str(box), "FACTORYWAGER_STORE": "secret-service"})
    for line, done in zip((["set", "x"], ["get", "x"]), sandbox.run(["set", "x"], ["get", "x"]), strict=True):
        _check(line, done)
        assert done.status == 10
        assert "no D-Bus session bus" in done.err


@pytest.mark.long
def test_container_gets_the_vault_fallback_and_doctor_suggests_a_volume(box: Path) -> None:
    sandbox = Sandbox(box, _TMPFS.format("size=4m"), {"HOME": str(box), "container": "podman"})
    stored, doctor = sandbox.run(["set", "x"], ["doctor"])
    assert (
        "warning: no system keyring is available (no D-Bus session bus found); using the encrypted vault in"
        in stored.err
    )
    assert doctor.status == 0
    assert b"detected from $container" in doctor.out
    assert b"point FACTORYWAGER_HOME at a volume" in doctor.out
