"""After `vault init --move-projects`, every command still agrees with `fw run`. With the real GNOME Keyring."""

import pytest

from . import situations
from .table import check_table

pytestmark = pytest.mark.long

MOVE = "vault init --mode sealed --move-projects --yes"


@pytest.fixture
def store():
    return "secret-service"


class MovedAfterImport:
    def enter(world):
        world.user.fw(MOVE)
        assert world.user.fw("list --store vault --all --count").text.strip() != "0"


class MovedBeforeImport:
    def before_import(world):
        world.user.fw(MOVE)

    def after_import(world):
        assert world.user.fw("list --store vault --all --count").text.strip() != "0"


class MovedAndBack:
    def enter(world):
        world.user.fw(MOVE)
        world.user.fw(f"{MOVE} --undo")
        assert world.user.fw("list --store vault --all --count").text.strip() == "0"


@pytest.mark.parametrize(
    "chosen",
    [
        *((situations.ModeFiles, each) for each in (MovedAfterImport, MovedBeforeImport, MovedAndBack)),
        *((getattr(situations, name), MovedAfterImport) for name in ("Protected", "MonorepoApp", "TeamFounder")),
        (situations.ShellHook, MovedBeforeImport),
        (MovedAfterImport, situations.Protected),
    ],
    ids=lambda chosen: "-".join(each.__name__ for each in chosen),
)
def test_every_command_agrees_with_run_after_the_move(chosen, user, store, tmp_path):
    check_table(chosen, user, store, tmp_path)
