"""A rotation keeps the old value valid for as long as it was asked to, or changes nothing."""

import os
import sys
from pathlib import Path

import pytest

from addons.rotation.campaign import SERVICE, rotations, store, stored
from addons.rotation.door import Door
from addons.rotation.offboarding import DOOR
from factorywager import blocking
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import ArgumentValueError
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine

OLD = "made-up-7Hq2Zx9Lm4"
REFUSAL = "cannot keep the old value valid"
DUE = "expires = 2020-01-01"


@pytest.mark.parametrize(
    "facts", [Facts(), Facts(answers=False), Facts(overlap=True, at_once=True)], ids=["single", "unverified", "at once"]
)
def test_rotate_changes_nothing_if_the_target_cannot_keep_the_overlap(tmp_path: Path, facts: Facts) -> None:
    door = Door(tmp_path / "door", facts)
    old = door.renew()
    task = RotationTask(store("login", old), "door", {}, overlap=3600)
    mine = rotations(door.make)
    for attempt in (mine.check_writable, mine.rotate):
        with pytest.raises(ArgumentValueError, match=REFUSAL):
            run(attempt(task))
    assert stored(task.ref) == old
    assert door.accepts(old)
    assert run(mine.journals()) == []


@pytest.mark.parametrize("asked", [{}, {"overlap": 0}, {"overlap": 3600, "leaked": True}], ids=str)
def test_target_with_one_value_is_rotated_without_an_overlap_or_after_a_leak(tmp_path: Path, asked: dict) -> None:
    door = Door(tmp_path / "door", Facts())
    old = door.renew()
    journal = run(rotations(door.make).rotate(RotationTask(store("login", old), "door", {}, **asked)))
    assert journal.stage is Stage.DONE
    assert not door.accepts(old)


def test_generated_value_is_rotated_whatever_the_overlap() -> None:
    task = RotationTask(store("key", OLD), "generated", {}, overlap=3600)
    assert run(rotations().rotate(task)).stage is Stage.DONE


def test_library_rejects_an_overlap_for_a_leaked_value() -> None:
    ref = store("key", OLD)
    with blocking.Secrets(VaultStore(os.environ["FACTORYWAGER_HOME"]), service=SERVICE) as secrets:
        rotation = blocking.Rotation(secrets)
        with pytest.raises(ArgumentValueError, match="leaked"):
            rotation.rotate("key", "generated", overlap=3600, leaked=True)
        assert stored(ref) == OLD
        assert rotation.rotate("key", "generated", overlap=0, leaked=True).state == "done"


class Shop:
    """A project whose ``API_KEY`` opens a door. That accepts only one value, unless the file ``single`` is removed."""

    def __init__(self, command: CommandLine) -> None:
        self.command = command
        self.door = command.directory / "door"
        self.door.mkdir()
        (self.door / OLD).touch()
        self.single = command.directory / "single"
        self.single.touch()
        program = command.directory / "open"
        program.write_text(DOOR.format(python=sys.executable, door=str(self.door)))
        program.chmod(0o755)
        self.driver_key = f'rotate = {{ driver = "command", command = "{program}" }}'
        self.driver_options = f"--driver command --with command={program}"

    def declare(self, *lines: str) -> None:
        text = "\n".join(['[project]\nname = "shop"\n[secrets.API_KEY]', *lines, ""])
        (self.command.directory / "factorywager.toml").write_text(text)
        self.command.fw("allow")
        self.command.fw("set API_KEY", stdin=OLD)

    @property
    def valid(self) -> set[str]:
        return {path.name for path in self.door.iterdir()}


@pytest.fixture
def shop(command: CommandLine) -> Shop:
    return Shop(command)


@pytest.mark.posix("a script as a program")
def test_rotate_refuses_the_overlap_option_and_its_advice_works(command: CommandLine, shop: Shop) -> None:
    shop.declare(shop.driver_key)
    for options in ("--overlap 1h", "--overlap 1h --dry-run"):
        done = command.fw(f"rotate API_KEY {options}", status=2)
        assert REFUSAL in done.unwrapped
        assert "omit the overlap" in done.unwrapped
    assert shop.valid == {OLD}

    command.fw("rotate API_KEY")
    assert OLD not in shop.valid


@pytest.mark.posix("a script as a program")
@pytest.mark.parametrize("options", ["--quiet", "--dry-run"])
def test_timer_refuses_the_manifests_overlap_and_goes_on_with_other_secrets(
    command: CommandLine, shop: Shop, options: str
) -> None:
    other = ("[secrets.OTHER]", 'rotate = { driver = "generated" }', 'overlap = "1h"', DUE)
    shop.declare(shop.driver_key, 'overlap = "1h"', DUE, *other)
    command.fw("set OTHER", stdin="made-up-other")

    done = command.fw(f"rotate --due {options}", status=2)
    assert REFUSAL in done.unwrapped
    assert "Would rotate API_KEY" not in done.output
    assert shop.valid == {OLD}
    if options == "--dry-run":
        assert "Would rotate OTHER" in done.output
    else:
        assert "OTHER" in command.fw("rotate --status").output.upper()


@pytest.mark.posix("a script as a program")
def test_manifests_overlap_applies_if_the_manifest_names_no_driver(command: CommandLine, shop: Shop) -> None:
    shop.declare('overlap = "1h"')
    rotate = f"rotate API_KEY {shop.driver_options}"
    assert REFUSAL in command.fw(rotate, status=2).unwrapped

    shop.single.unlink()
    assert "is waiting" in command.fw(rotate).unwrapped
    assert OLD in shop.valid


@pytest.mark.posix("a script as a program")
def test_leak_outranks_the_manifests_overlap(command: CommandLine, shop: Shop) -> None:
    shop.declare(shop.driver_key, 'overlap = "1h"')
    command.fw("rotate API_KEY --leaked")
    assert OLD not in shop.valid


@pytest.mark.posix("a script as a program")
def test_overlap_option_outranks_a_longer_one_in_the_manifest(command: CommandLine, shop: Shop) -> None:
    shop.single.unlink()
    shop.declare(shop.driver_key, '[defaults]\noverlap = "1w"')
    command.fw("rotate API_KEY --overlap 1h")
    (journal,) = run(rotations().journals())
    assert journal.items[0].overlap == 3600


@pytest.mark.parametrize(
    ("options", "overlap", "kept"),
    [({"tokens": "2h"}, 60, 7200), ({"tokens": "2h"}, 9000, 9000), ({}, 60, 60), ({}, None, 7200)],
)
def test_overlap_does_not_shorten_the_declared_lifetime_of_tokens(tmp_path: Path, options, overlap, kept) -> None:
    door = Door(tmp_path / "door", Facts(overlap=True, lasts=7200))
    task = RotationTask(store("key", door.renew()), "jwks", options, overlap=overlap)
    assert run(rotations(door.make).rotate(task)).items[0].overlap == kept
