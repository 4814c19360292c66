"""The shell hook replaces and removes the values that it has loaded, but not those that the user has set since."""

import pytest

from factorywager.model.settings import HOOK_STATE
from factorywager.project.nested_runs.hook_state import HookState, hash_value, load_hook_key
from harness.command_line import CommandLine

pytestmark = pytest.mark.external

_MANIFEST = """\
[project]
name = "shop"
[secrets]
LOADED = { secret = false, default = "new", deliver = "shell" }
EDITED = { secret = false, default = "new", deliver = "shell" }
"""


@pytest.mark.parametrize("is_reload", [True, False], ids=["reload", "unload"])
def test_an_update_leaves_an_edited_variable_alone(command: CommandLine, is_reload: bool) -> None:
    if is_reload:
        (command.directory / "factorywager.toml").write_text(_MANIFEST)
        command.fw("allow")
    hashes = dict.fromkeys(["LOADED", "EDITED"], hash_value("old", load_hook_key()))
    state = HookState(str(command.directory.resolve()), "outdated", hashes)

    done = command.fw("hook bash --update", env={HOOK_STATE: state.serialize(), "LOADED": "old", "EDITED": "mine"})

    assert b"LOADED" in done.out
    assert b"EDITED" not in done.out
    assert f": {'loaded' if is_reload else 'unloaded'} LOADED" in done.err
    assert "kept your own EDITED" in done.err
