"""A name that matches nothing, and options that contradict each other, are rejected rather than ignored."""

import pytest

from harness.command_line import CommandLine


@pytest.mark.parametrize("verb", ["scan", "prove"])
def test_scan_and_prove_exit_with_3_if_the_only_option_matches_no_secret(verb: str, command: CommandLine) -> None:
    command.fw("set api-token", stdin="made_up_7Qb2aZ93kQ")
    (command.directory / "leak").write_text("made_up_7Qb2aZ93kQ")
    done = command.fw(verb, "--only", "api-tokne", "leak", status=3)
    assert done.out == b""
    assert "no secret matches api-tokne, so nothing was searched" in done.err
    command.fw(verb, "--only", "api-*", "leak", status=20)


@pytest.mark.parametrize(
    ("line", "pair"),
    [
        ("scan --staged src", "--staged and PATHS"),
        ("scan --install-hook --hook pre-push", "--install-hook and --hook"),
        ("prove --verify x --fwignore", "--verify and --fwignore"),
        ("prove --verify x src", "--verify and PATHS"),
        ("adopt --all --service s", "--service and --all"),
        ("adopt --all name", "--all and NAME"),
        ("rule add --host a.test NAME", "--host and NAME"),
    ],
)
def test_options_that_contradict_each_other_are_refused(line: str, pair: str, command: CommandLine) -> None:
    done = command.fw(line, status=2)
    assert done.err.startswith(f"error: {pair.replace(' and ', ' cannot be used with ')}")


@pytest.mark.parametrize(
    ("line", "option"),
    [
        ("scan --staged --places journal", "--places"),
        ("scan --install-hook src", "PATHS"),
        ("scan --install-hook --sarif", "--sarif"),
        ("scan --sarif --json leak", "--json"),
        ("prove --html --json leak", "--json"),
        ("prove --verify report --unknown", "--unknown"),
        ("list --all --service s", "--service"),
        ("get token --copy --no-newline", "--no-newline"),
        ("get-db --show --url", "--show"),
        ("export --all --secrets", "--secrets"),
        ("migrate --only API_TOKEN --all", "--all"),
        ("migrate --undo --keep", "--keep"),
    ],
)
def test_option_without_effect_is_rejected(line: str, option: str, command: CommandLine) -> None:
    done = command.fw(line, status=2)
    assert "cannot be used with" in done.err
    assert option in done.err


@pytest.mark.parametrize(
    ("line", "warning"),
    [
        ("migrate --except NOWHERE", "excluded variable not found: NOWHERE"),
        ("scan clean --except nowhere", "cannot exclude nowhere: it does not match any secret"),
    ],
)
def test_exclusion_that_matches_nothing_is_warned_of(line: str, warning: str, command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made-up-7Qb2aZ93kQ\n")
    (command.directory / "clean").touch()
    command.fw("migrate")
    done = command.fw(line)
    assert f"warning: {warning}" in done.err, done.err


@pytest.mark.parametrize("verb", ["scan", "prove", "migrate", "adopt"])
def test_scan_prove_migrate_and_adopt_exit_with_2_for_an_empty_string_argument(verb: str, command: CommandLine) -> None:
    """`prove "$FOLDER"` without that variable would search something else than was meant."""
    done = command.fw(verb, "", status=2)
    assert "the value is empty" in done.err


@pytest.mark.parametrize("line", ["vault status", "vault init", "vault rekey", "vault lock"])
def test_vault_commands_warn_that_the_store_option_has_no_effect(line: str, command: CommandLine) -> None:
    command.fw("set x", stdin="made-up")
    status = 12 if line in ("vault init", "vault lock") else 0  # the vault exists, and has no passphrase
    done = command.fw(line, "--store", "memory", status=status)
    command.fw(line, status=status)
    assert "warning: --store has no effect: this command always uses the vault" in done.err


@pytest.mark.parametrize("line", ["set {} github", "migrate --map API_TOKEN={}"])
def test_set_and_migrate_reject_a_token_given_as_a_name_without_echoing_it(line: str, command: CommandLine) -> None:
    token = "ghp_" + "a1B2c3D4e5F6" * 3
    (command.directory / ".env").write_text("API_TOKEN=made-up\n")
    done = command.fw(line.format(token), status=2)
    assert token not in done.err
    assert "this looks like a secret value" in done.err
    assert command.fw("list --all --names").out == b""


@pytest.mark.parametrize(
    "line", ["set API_TOKEN=hunter2", "set api-token=hunter2", "migrate --map A=API_TOKEN=hunter2"]
)
def test_set_and_migrate_reject_name_equals_value_as_a_name_without_echoing_the_value(
    line: str, command: CommandLine
) -> None:
    (command.directory / ".env").write_text("A=made-up\n")
    done = command.fw(line, stdin="made-up", status=2)
    assert "hunter2" not in done.err
    assert "expected a name, not NAME=VALUE" in done.err
    command.fw("set cn=admin,dc=example", stdin="made-up")
