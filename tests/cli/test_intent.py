"""A command that changes a project's values says what its changes mean."""

from factorywager.cli import registry
from factorywager.cli.options import CommonOptions, DryRunOptions

# They change files, settings or FactoryWager's own entries. A group's name stands for its other commands.
CHANGES_NO_VALUE = {
    *("status", "doctor", "init", "add", "project remove", "allow", "deny", "inject", "integrate", "scan", "prove"),
    *("push", "demo", "bench", "agent", "rule", "lease", "audit", "vault unlock", "vault lock", "vault rekey"),
    *("vault repair", "vault backup", "team init", "team key", "team add", "team remove", "team repair"),
    *("team restrict", "team trust"),
}


def test_every_command_that_changes_secrets_overrides_get_intent():
    options = {name: registry.load(name).Options for name in registry.NAMES}
    silent = {
        name
        for name, each in options.items()
        if issubclass(each, DryRunOptions) and each.get_intent is CommonOptions.get_intent
    }
    assert {name for name in silent if not {name, name.split()[0]} & CHANGES_NO_VALUE} == set()
