"""What a migration leaves, and what it says about it."""

import re

import pytest

from factorywager.cli.statuses import EXIT_FOUND
from factorywager.formats.document import DUPLICATES_STAY_REMARK
from harness.command_line import CommandLine


def test_migrate_never_replaces_a_1password_dotenvx_or_shell_reference(command: CommandLine) -> None:
    file = command.directory / ".env"
    kept = "API_TOKEN=op://Private/api/token\nB_TOKEN=encrypted:BDqDBibm4wsYqMpCjTQ6BsDHmMadg9K3\nC_TOKEN=${HOME}\n"
    for options in (["--secrets"], ["--all"], ["--only", "API_TOKEN"], ["--map", "API_TOKEN=x"]):
        file.write_text(f"{kept}DB_PASSWORD=made-up\n")
        status = EXIT_FOUND if "API_TOKEN" in options[-1] else 0
        done = command.fw("migrate --replace --force --json --service com.example.a", *options, status=status)
        assert kept in file.read_text(), options
        document = done.json()
        why = {one["variable"]: one["why"] for one in document["left"]}
        assert why["API_TOKEN"] == "a reference of 1Password (op://)"
        assert why["B_TOKEN"] == "encrypted by dotenvx"
        assert why["C_TOKEN"] == "built from ${HOME}, which this file does not set"
    listed = command.fw("list --service com.example.a --json").json()
    assert [entry["name"] for entry in listed] == ["db-password"]


def test_migrate_reports_each_skipped_variable_with_its_reason(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_KEY=changeme\nVITE_KEY=a\nPORT=1\nDB_PASSWORD=made-up\n")
    done = command.fw("migrate --secrets --dry-run")
    assert "Skipped API_KEY: a placeholder" in done.err
    document = command.fw("migrate --secrets --dry-run --json").json()
    assert [(one["variable"], one["why"].partition(":")[0]) for one in document["left"]] == [
        ("API_KEY", "a placeholder"),
        ("VITE_KEY", "public"),
        ("PORT", "configuration"),
    ]


def test_migrate_does_not_print_nothing_to_migrate_if_a_secret_remains(command: CommandLine) -> None:
    (command.directory / ".env").write_text("PGPASSWORD=made-up\nDB_PASSWORD=${OTHER:-made-up}\n")
    done = command.fw("migrate", status=EXIT_FOUND)
    assert "Skipped DB_PASSWORD: " in done.err
    assert "Nothing to migrate" not in done.err
    command.fw("migrate --secrets --dry-run", status=EXIT_FOUND)  # the text of the default stays in the file
    (command.directory / ".env").write_text("PGPASSWORD=made-up\n")
    command.fw("migrate --secrets --except PGPASSWORD")
    command.fw("migrate --secrets --force")


def test_an_example_file_has_nothing_to_migrate(command: CommandLine) -> None:
    text = "DB_PASSWORD=password\nAPI_KEY=your_api_key_here\nTOKEN=<your-token>\nURL=postgres://user:password@db/x\n"
    text += "JWT_SECRET=supersecret\nDB_PASS=password123\nKEY=xxxx-xxxx\nAWS_ACCESS_KEY_ID=AKIAIOSFODNN7EXAMPLE\n"
    text += "AWS_SECRET_ACCESS_KEY=wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY\n"
    (command.directory / ".env.example").write_text(text)
    done = command.fw("migrate --secrets --json .env.example")
    assert done.json()["entries"] == []


def test_migrate_reports_a_probable_secret_that_was_not_selected(command: CommandLine) -> None:
    (command.directory / ".env").write_text("A_TOKEN=made-up-1\nB_TOKEN=made-up-2\nC_TOKEN=${X:-made-up-3}\nPORT=1\n")
    done = command.fw("migrate --only A_TOKEN")
    assert "Not selected, but probably secret: B_TOKEN\n" in done.err
    assert "Skipped C_TOKEN: " in done.err
    assert "PORT" not in done.err
    done = command.fw("migrate --from-env", env={"MADE_UP_API_TOKEN": "made-up-4", "DATABASE_USER": "wager"})
    assert "Not selected, but probably secret: MADE_UP_API_TOKEN" in done.err
    assert "PWD" not in done.err
    assert "made-up-4" not in done.err


@pytest.mark.long
def test_second_migrate_reports_that_every_secret_is_already_a_reference(command: CommandLine) -> None:
    (command.directory / ".env").write_text("A_TOKEN=made-up-1\nPORT=1\n")
    first = command.fw("migrate --replace")
    assert "Replaced the secrets in .env with references" in first.err
    assert first.err.index("will get the reference") < first.err.index("Replaced the secrets")
    for options in ([], ["--secrets"], ["--replace"], ["--dry-run"]):
        done = command.fw("migrate", *options)
        assert "already a reference.\n" in done.err
        assert "warning" not in done.err
    done = command.fw("migrate --all --except PORT --replace")
    assert "Nothing was changed." in done.err


def test_a_second_migrate_reports_a_remaining_duplicate_line_again(command: CommandLine) -> None:
    (command.directory / ".env").write_text("A_TOKEN=made-up-1\nA_TOKEN=made-up-2\n")
    command.fw("migrate --replace", status=EXIT_FOUND)
    done = command.fw("migrate", status=EXIT_FOUND)
    assert "Skipped A_TOKEN: duplicate lines with different values" in done.err


@pytest.mark.long
@pytest.mark.parametrize(
    ("file", "text"),
    [
        (".env", "A_TOKEN={}\nA_TOKEN={}\n"),
        (".npmrc", "//registry.example/:_authToken={}\n//registry.example/:_authToken={}\n"),
        (".git-credentials", "https://bob:{}@example.com\nhttps://bob:{}@example.com\n"),
        (".pgpass", "db:5432:shop:bob:{}\ndb:5432:shop:bob:{}\n"),
        (".my.cnf", "[client]\npassword={}\npassword={}\n"),
        (".pg_service.conf", "[shop]\npassword={}\npassword={}\n"),
        (".netrc", "machine example.com login bob password {}\n" * 2),
        ("a.yaml", "token: {}\ntoken: {}\n"),
        ("a.json", '{{"token": "{}", "token": "{}"}}\n'),
    ],
)
def test_migrate_reports_a_different_secret_left_on_a_duplicate_line_for_the_same_key(
    file: str, text: str, command: CommandLine
) -> None:
    for values, status in ((("made-up-1", "made-up-2"), EXIT_FOUND), (("made-up-3", "made-up-3"), 0)):
        (command.directory / file).write_text(text.format(*values))
        for options in (["--dry-run"], ["--replace"], []):  # the last finds references
            done = command.fw(
                "migrate", file, *options, "--json", "--service", f"com.example.status-{status}", status=status
            )
            left = [one["looks_like"] for one in done.json()["left"] if one["why"] == DUPLICATES_STAY_REMARK]
            assert any(left) == (status == EXIT_FOUND), options


def test_a_secret_in_a_shell_array_is_skipped_and_reported(command: CommandLine) -> None:
    (command.directory / "a.sh").write_text("plugins=(git)\nTOKENS=(made-up-1 'made-up-2')\nB_TOKEN=$(pass show b)\n")
    done = command.fw("migrate a.sh --json", status=EXIT_FOUND)
    left = {one["variable"]: one["looks_like"] for one in done.json()["left"]}
    assert left == {"plugins": None, "TOKENS": "name", "B_TOKEN": None}


@pytest.mark.long
def test_the_same_note_for_many_values_is_printed_once(command: CommandLine) -> None:
    secret = "apiVersion: v1\nkind: Secret\ndata:\n" + "".join(f"  k{n}: bWFkZSB1cA==\n" for n in range(60))
    (command.directory / "s.yaml").write_text(secret)
    done = command.fw("migrate --replace s.yaml")
    assert done.err.count("decoded from base64") == 1
    (command.directory / "a.csv").write_text("name,value,notes\n" + "".join(f"n{n},made-up,\n" for n in range(60)))
    done = command.fw("migrate --all a.csv --service com.example.csv")
    assert len(done.err.splitlines()) < 10, done.err


def test_delete_warns_if_a_migrated_file_refers_to_the_entry(
    command: CommandLine,
) -> None:
    file, before = command.directory / ".env", "A_TOKEN=made-up-1\nA_TOKEN_2=made-up-2\n"
    file.write_text(before)
    shared = ("--service", "com.factorywager.cli")
    command.fw("migrate --replace", *shared)
    said = f"{file} refers to com.factorywager.cli/a-token; "
    for options in (["--dry-run", *shared], [*shared]):
        done = command.fw("delete a-token", *options)
        assert done.err.count(said) == 1, done.err
    (shown,) = re.findall(r"`fw import --undo (\S+)`", done.err)
    command.fw("import --undo", shown)
    assert file.read_text() == before
    command.fw("migrate --replace --force", *shared)
    file.write_text("A_TOKEN=\nA_TOKEN_2=fw://com.factorywager.cli/a-token-2\n")  # it refers to the other one only
    assert "refers to" not in command.fw("delete a-token", *shared).err


@pytest.mark.parametrize(
    ("file", "text", "line"),
    [
        (".env", "A_TOKEN=made-up-1\n# DB_PASSWORD=Xk29vqLw7Tz\n", 2),
        (".env", "A_TOKEN=made-up-1 # before: Xk29vqLw7Tz\n# cron: curl -u bob:Xk29vqLw7Tz https://example.com\n", 2),
        (".npmrc", ";//registry.example/:_authToken=npm_Xk29vqLw7TzXk29vqLw7TzQm41bRs8d2Nf0P\nuser=made-up\n", 1),
        ("a.yaml", "# token: Xk29vqLw7TzPq81\ntoken: made-up-1\n", 1),
        ("a.sh", "A_TOKEN=made-up-1\nPGPASSWORD=Xk29vqLw7Tz psql\n", 2),
        ("a.toml", "# password = 'Xk29vqLw7TzPq81'\ntoken = 'made-up-1'\n", 1),
        (".my.cnf", "[client]\n#password=Xk29vqLw7TzPq81\npassword=made-up-1\n", 2),
    ],
)
def test_a_secret_in_a_comment_is_skipped_and_reported(file: str, text: str, line: int, command: CommandLine) -> None:
    (command.directory / file).write_text(text)
    for options in (["--dry-run"], ["--replace"], []):
        done = command.fw("migrate", file, *options, status=EXIT_FOUND)
        said = done.err.count(f"Skipped line {line}: contains a secret in a comment")
        assert said == 1, done.err
        assert "Xk29" not in done.err + done.text
    (command.directory / file).write_text(text.replace("Xk29vqLw7Tz", "changeme"))
    command.fw("migrate", file, "--force")


def test_a_secret_in_a_value_with_variable_expansion_is_reported(command: CommandLine) -> None:
    """`docker compose config` puts the default into the container, as Spring does into its application."""
    (command.directory / "compose.yaml").write_text(
        "services:\n  web:\n    environment:\n"
        "      DB_PASSWORD: ${DB_PASSWORD:-Kq9vT2xLw8Zr01}\n"
        "      DATABASE_URL: postgresql://app:Kq9vT2xLw8Zr02@${DB_HOST}/shop\n"
        "      API_TOKEN: ${API_TOKEN:?must be set}\n"
        "      JWT_SECRET: arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/jwt-Kq9vT2\n"
    )
    done = command.fw("migrate --secrets --json compose.yaml", status=EXIT_FOUND)
    lines = [one["variable"] for one in done.json()["left"] if one["variable"].startswith("line ")]
    assert lines == ["line 4", "line 5"]
    assert b"Kq9vT2" not in done.out


def test_a_value_that_contains_another_secret_is_moved_too(command: CommandLine) -> None:
    """It would stay in the file otherwise.  Common words are in other values by chance."""
    (command.directory / ".env").write_text(
        "DB_PASSWORD=Kq9vT2xLw8Zr01\nHEALTH=check --as app/Kq9vT2xLw8Zr01\nADMIN_PASSWORD=production\n"
        "STAGE=production-eu\n"
    )
    command.fw("import")
    text = (command.directory / ".env").read_text()
    assert "\nSTAGE=production-eu\n" in text
    assert "Kq9vT2xLw8Zr01" not in text
    assert command.fw("run -- printenv HEALTH").out == b"check --as app/Kq9vT2xLw8Zr01\n"


def test_an_unmovable_value_that_contains_a_secret_is_reported(command: CommandLine) -> None:
    (command.directory / "app.yaml").write_text(
        "password: Kq9vT2xLw8Zr01\ncheck: ${TOOL} --as app/Kq9vT2xLw8Zr01\nother: plain\n"
    )
    done = command.fw("migrate --secrets --json --replace app.yaml", status=EXIT_FOUND)
    assert "check" in [one["variable"] for one in done.json()["left"] if one["looks_like"]]


@pytest.mark.external
def test_migrate_warns_that_secrets_of_a_committed_file_remain_in_git_history(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=Kq9vT2xLw8Zr01\n")
    assert "still in the git history" not in command.fw("migrate --replace").err
    command.fw("import --undo")
    for line in ("init -q", "add -f .env", "commit -qm a"):
        command.git(line)
    assert (
        "still in the git history of .env. Run `fw scan` to see which ones to rotate"
        in command.fw("migrate --replace").err
    )


@pytest.mark.parametrize("name", ["import", "migrate"])
def test_a_mistyped_variable_gets_a_suggestion(name: str, command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made-up-1234567\n")
    done = command.fw(name, "--only", "API_TOKN", status=3)
    assert done.err.splitlines()[-1] == "hint: did you mean API_TOKEN?"


def test_migrate_prints_readable_reasons_but_keeps_the_original_labels_in_json(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made-up-1234567\nVITE_NAME=shop\n")
    done = command.fw("migrate --dry-run")
    assert b"name suggests a secret" in done.out
    assert "Skipped VITE_NAME: public (exposed to the browser)." in done.err
    document = command.fw("migrate --dry-run --json").json()
    assert document["entries"][0]["looks_like"] == "name"
    assert document["left"][0]["why"] == "public: it becomes part of web pages"
