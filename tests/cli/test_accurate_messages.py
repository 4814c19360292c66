"""Messages and hints describe what happened, under the names that the user knows."""

from pathlib import Path

import pytest

from factorywager.cli.output import describe_error
from factorywager.errors import AuthenticationError
from harness.command_line import CommandLine
from harness.terminal import at_terminal

pytestmark = pytest.mark.external


@pytest.fixture
def imported(command: CommandLine) -> CommandLine:
    (command.directory / ".env").write_text("PORT=3000\nAPI_TOKEN=q8Zr4Lm2Xv9Tb7Kd1Wn5\n")
    command.fw("import")
    return command


def test_setup_without_a_terminal_says_how_to_pipe_a_value(imported: CommandLine) -> None:
    imported.fw("delete API_TOKEN")
    done = imported.fw("setup", stdin="example-value", status=8)
    assert "pipe one value at a time into `fw setup API_TOKEN`" in done.err
    assert "--no-input" not in done.err
    assert "prompts are disabled" in imported.fw("setup --no-input", status=8).err
    imported.fw("setup API_TOKEN", stdin="example-value")


def test_setup_reports_that_it_copied_the_example_file(imported: CommandLine) -> None:
    (imported.directory / ".env").unlink()
    (imported.directory / ".env.example").write_text("PORT=3000\nAPI_TOKEN=\n")
    said = imported.fw("setup").err
    assert "Copied .env.example to .env; check its settings." in said
    assert said.endswith("\nNo required values are missing.\n")


def test_setup_and_explain_report_that_a_non_secret_variable_comes_from_the_dotenv_file(imported: CommandLine) -> None:
    done = imported.fw("setup PORT", status=2)
    assert "PORT is a setting in .env" in done.err
    assert imported.fw("explain PORT").out.startswith(b"PORT comes from .env:3.")
    for name in ("explain", "setup"):
        assert "NOPE is not declared in the manifest" in imported.fw(name, "NOPE", status=2).err


def test_export_includes_non_secret_settings_with_and_without_the_secrets_flag(imported: CommandLine) -> None:
    assert imported.fw("export --format dotenv").out == b"PORT=3000\n"
    assert b"PORT" in imported.fw("export --secrets").out
    for form in ("json", "dotenv"):
        assert b"PORT" in imported.fw("export --secrets --format", form).out


def test_scan_reports_when_nothing_was_scanned(imported: CommandLine) -> None:
    done = imported.fw("scan nope", status=21)
    assert done.err.endswith("Nothing was scanned (1 path skipped, see --verbose).\n")


def test_revoke_and_rotate_status_show_a_secret_by_its_env_variable_name(imported: CommandLine) -> None:
    assert "`fw rotate API_TOKEN --leaked`" in imported.fw("revoke API_TOKEN").err
    imported.fw("rotate API_TOKEN --driver generated")
    assert imported.fw("rotate --status").out.splitlines()[1].startswith(b"API_TOKEN ")


def test_audit_show_error_for_a_missing_log_mentions_no_store(command: CommandLine) -> None:
    assert command.fw("audit show", status=3).err.startswith("error: no audit log found\n")


def test_error_text_does_not_append_a_native_code_that_the_message_already_contains() -> None:
    error = AuthenticationError("TOKEN could not be read: rejected (code: UNAUTHENTICATED)", native="UNAUTHENTICATED")
    assert describe_error(error) == str(error) == error.message


def test_setup_names_the_placeholders_that_it_copied(imported: CommandLine) -> None:
    (imported.directory / ".env").unlink()
    example = "PORT=3000\nDEBUG=true\nCLIENT_ID={CLIENT_ID}\nHOST='<your-host>'\nAPI_TOKEN=changeme\n"
    (imported.directory / ".env.example").write_text(example)
    assert "check its settings, and replace the placeholder in CLIENT_ID, HOST." in imported.fw("setup").err
    assert "Check" not in imported.fw("setup").err


@pytest.mark.parametrize("password", ["", "dev:Hq7Lm2Xv9Tb4Kd@"])
def test_run_warns_of_a_plaintext_url_only_if_it_has_a_password(command: CommandLine, password: str) -> None:
    base, production = command.directory / ".env", command.directory / ".env.production"
    base.write_text("MONGODB_URL=mongodb://127.0.0.1/dev\nAPI_TOKEN=q8Zr4Lm2Xv9Tb7Kd1Wn5\n")
    production.write_text("MONGODB_URL=mongodb://shop:Zx3Lk7Qa9Wn5Rt@db.example.com/shop\n")
    command.fw("import .env .env.production")
    production.unlink()  # as in a teammate's clone
    base.write_text(base.read_text().replace("//127", f"//{password}127"))
    done = command.fw("run -- true")
    assert ("plaintext value of MONGODB_URL" in done.err) == bool(password)


def test_list_shows_that_a_deployment_lacks_developments_secret(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=q8Zr4Lm2Xv9Tb7Kd1Wn5\n")
    (command.directory / ".env.production").write_text("API_TOKEN=Wq7Hn2Xc9Lp4Rt6Yb1Zd\n")
    command.fw("import .env .env.production")
    command.fw("set MAIL_TOKEN", stdin="example-value")
    terminal = at_terminal(command, "list", "--profile", "production")
    assert terminal.end() == 0
    assert [row.split()[:3] for row in terminal.screen.splitlines()[:3]] == [
        ["NAME", "default", "production"],
        ["API_TOKEN", "set", "set"],
        ["MAIL_TOKEN", "set", "missing"],
    ]


@pytest.mark.parametrize("line", ["secret migrate - --declare --all", "import - --all"])
def test_import_from_stdin_warns_of_an_overriding_dotenv_line(imported: CommandLine, line: str) -> None:
    with (imported.directory / ".env").open("a") as file:
        file.write("STRIPE_KEY=old-Rk3vQ9xLm2Rt7YwB\n")
    done = imported.fw(line, stdin="STRIPE_KEY=Wq7Hn2Xc9Lp4Rt6Yb1Zd\n")
    assert "STRIPE_KEY is set in .env:" in done.err, done.err


def test_migrate_warns_if_a_new_manifest_uses_the_shared_service(command: CommandLine) -> None:
    done = command.fw("secret migrate - --declare --all", stdin="STRIPE_KEY=Wq7Hn2Xc9Lp4Rt6Yb1Zd\n")
    assert "the new manifest uses the shared service" in done.err, done.err


def test_check_error_for_a_world_readable_vault_key_file_does_not_repeat_the_store_name(imported: CommandLine) -> None:
    imported.fw("set MAIL_TOKEN", stdin="example-value")  # both are read in one call
    (key,) = Path(imported.env["FACTORYWAGER_HOME"]).glob("*.key")
    key.chmod(0o644)
    done = imported.fw("check", status=4)
    assert f"/api-token): {key} is accessible to other users" in done.output
