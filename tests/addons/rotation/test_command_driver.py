"""The `command` driver runs the user's own rotation program, as in docs/reference/rotation.md."""

import os
import re
from pathlib import Path

import pytest

from addons.rotation.campaign import campaign, drawn, rotations, store, stored
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import ArgumentValueError, ConflictError, CorruptError, PlatformError
from factorywager.flow.blocking import run
from factorywager.testing import DriverConformance

pytestmark = pytest.mark.external

_GUIDE = Path(__file__).parents[3] / "docs/reference/rotation.md"


@pytest.fixture
def program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The guide's program; what it knows of is a file beside it, which accepts one value."""
    (text,) = re.findall(r"```python\n(#!.*?)```", _GUIDE.read_text(), re.S)
    path = tmp_path / "rotate-door"
    path.write_text(text)
    path.chmod(0o755)
    (tmp_path / "door").write_text("first")
    monkeypatch.chdir(tmp_path)
    return path


class GuidesDoor:
    """The value that the guide's program accepts."""

    driver = "command"
    overlap = False

    def __init__(self, program: Path) -> None:
        self.options = {"command": str(program)}

    def renew(self) -> str:
        Path("door").write_text("made-up")
        return "made-up"

    def accepts(self, value: str) -> bool:
        return Path("door").read_text() == value


@pytest.mark.long
def test_example_program_from_the_docs_rotates_and_undoes(program: Path) -> None:
    ref = store("login", "first")
    mine = rotations()
    journal = run(mine.rotate(RotationTask(ref, "command", {"command": str(program)})))
    assert stored(ref) == Path("door").read_text() != "first"
    run(mine.undo(journal))
    assert stored(ref) == Path("door").read_text() == "first"


@pytest.mark.long
class TestTheGuidesProgram(DriverConformance):
    @pytest.fixture
    def target(self, program: Path) -> GuidesDoor:
        return GuidesDoor(program)


@pytest.mark.long
@pytest.mark.timeout(1500)  # each rotation starts the program a dozen times
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(program: Path, undo: bool) -> None:
    steps = drawn()
    assert campaign(GuidesDoor(program), undo=undo, steps=steps) == len(steps)


@pytest.mark.parametrize(
    ("script", "kind", "message"),
    [
        ("exit 3", PlatformError, "describe` exited with status 3"),
        ("echo hello", CorruptError, "list of `verbs`"),
        ('echo \'{"verbs": ["dance"]}\'', CorruptError, "lists an unknown verb"),
        ('[ $1 = install ] && exit 1; echo \'{"verbs": ["install"]}\'', ConflictError, "rejected the new value"),
        ('[ $1 = install ] && exit 2; echo \'{"verbs": ["install"]}\'', PlatformError, "the target is unknown"),
        ('echo \'{"verbs": ["install", "mint"]}\'; [ $1 != mint ]', PlatformError, "the target is unknown"),
    ],
)
def test_rotate_keeps_the_old_value_if_the_program_fails(
    program: Path, script: str, kind: type[Exception], message: str
) -> None:
    program.write_text(f"#!/bin/sh\n{script}\n")
    ref = store("login", "first")
    mine = rotations()
    with pytest.raises(kind, match=message):
        run(mine.rotate(RotationTask(ref, "command", {"command": str(program)})))
    assert stored(ref) == "first"
    assert bool(run(mine.journals())) == ("the target is unknown" in message)


def test_rotate_fails_if_the_program_is_not_set_or_missing(tmp_path: Path) -> None:
    ref = store("login", "first")
    mine = rotations()
    with pytest.raises(ArgumentValueError, match="needs a command"):
        run(mine.rotate(RotationTask(ref, "command", {})))
    with pytest.raises(PlatformError, match="cannot run"):
        run(mine.rotate(RotationTask(ref, "command", {"command": os.fspath(tmp_path / "nothing")})))


def test_a_failed_revocation_leaves_the_rotation_unfinished(program: Path) -> None:
    program.write_text("""#!/bin/sh\necho '{"verbs": ["install", "revoke"]}'; [ $1 != revoke ]\n""")
    mine = rotations()
    with pytest.raises(PlatformError, match="revoke` exited with status 1"):
        run(mine.rotate(RotationTask(store("login", "first"), "command", {"command": str(program)})))
    assert run(mine.journals())[0].is_unfinished


def test_length_is_rejected_if_the_program_creates_the_values(program: Path) -> None:
    program.write_text(
        """#!/bin/sh\ncase $1 in describe) echo '{"verbs": ["mint", "install"]}';; mint) printf new;; esac\n"""
    )
    task = RotationTask(store("login", "first"), "command", {"command": str(program)})
    with pytest.raises(ArgumentValueError, match="cannot follow `length`"):
        run(rotations().check_writable(task._replace(options={**task.options, "length": 64})))

    run(rotations().rotate(task))
    assert stored(task.ref) == "new"
