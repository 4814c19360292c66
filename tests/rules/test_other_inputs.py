"""Secrets and keys that come from a pipe, or from a file that is no dotenv file, reach the app."""

import re

import pytest

from .changed_values import NEW, OLD, OTHER, each_loader, import_shop, share_with_bob, start_app
from .situations import write_project
from .user import User

pytestmark = pytest.mark.external

PEM = "-----BEGIN PRIVATE KEY-----\nTWFkZSB1cCBmb3IgYSB0ZXN0LCBhbmQgbm90IGEga2V5\n-----END PRIVATE KEY-----"


@pytest.fixture
def ann(tmp_path):
    return User(tmp_path / "ann")


def test_import_from_stdin_sets_up_a_separate_project_per_folder(ann):
    for name, value in (("shop", NEW), ("blog", OTHER)):
        write_project(ann, ann.home / name, {"README": ""})
        done = ann.fw("import -", stdin=f"API_TOKEN={value}\n")
        assert "standard input" not in done.err
    assert ann.fw("run -- printenv API_TOKEN").text == f"{OTHER}\n"
    ann.directory = ann.home / "shop"
    assert ann.fw("run -- printenv API_TOKEN").text == f"{NEW}\n"


def test_an_exporter_that_prints_nothing_fails_the_import(ann):
    write_project(ann, ann.home / "shop", {"README": ""})
    ann.fw("import -", stdin="\n", status=3)


def test_import_of_piped_fw_export_output_skips_the_internal_factorywager_variables(ann):
    import_shop(ann)
    exported = ann.fw("export --secrets").text
    assert "FACTORYWAGER_" in exported
    write_project(ann, ann.home / "blog", {"README": ""})
    ann.fw("import -", stdin=exported)
    assert "FACTORYWAGER_" not in (ann.directory / "factorywager.toml").read_text()
    assert ann.fw("run -- printenv API_TOKEN").text == f"{OLD}\n"


@each_loader
@pytest.mark.long
@pytest.mark.smoke
def test_import_from_a_pipe_adds_secrets_to_an_already_imported_project(ann, loader):
    import_shop(ann, loader)
    ann.shell(f"""fw import <(echo '{{"MAIL_PASSWORD": "{NEW}", "NEW_TOKEN": "{OTHER}"}}')""")
    values, warnings = start_app(ann)
    assert (values["API_TOKEN"], values["MAIL_PASSWORD"], values["NEW_TOKEN"], warnings) == (OLD, NEW, OTHER, "")


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("mise.local.toml", f'[env]\nAPI_TOKEN = "{NEW}"\n'),
        ("compose.yaml", f"services:\n  app:\n    environment:\n      - API_TOKEN={NEW}\n"),
    ],
    ids=["mise", "compose"],
)
def test_fw_run_passes_a_secret_imported_from_a_mise_or_compose_file(ann, file, text):
    write_project(ann, ann.home / "shop", {file: text})
    ann.fw("import", file)
    assert ann.fw("run -- printenv API_TOKEN").text == f"{NEW}\n"


@pytest.mark.long
def test_the_advice_for_an_escaped_key_keeps_its_line_breaks(ann):
    line = 'PRIVATE_KEY="{}"\n'.format(PEM.replace("\n", "\\n"))
    write_project(ann, ann.home / "shop", {".gitignore": ".env\n", "Gemfile": 'gem "dotenv"\n', ".env": line})
    done = ann.fw("import", status=20)
    assert "quotes" not in done.err
    (ann.home / "key.pem").write_text(PEM)
    (ann.directory / ".env").write_text("PRIVATE_KEY=\n")
    for command in re.findall(r"`(fw [^`]+)`", done.err):
        ann.shell(command.replace("FILE", "~/key.pem"))
    assert ann.fw("run -- printenv PRIVATE_KEY").text == f"{PEM}\n"


@pytest.mark.long
def test_factorywager_profile_in_a_dotenv_file_is_ignored_with_a_warning(ann):
    file = import_shop(ann, staging=f"API_TOKEN={NEW}\n")
    file.write_text(f"{file.read_text()}FACTORYWAGER_PROFILE=staging\n")
    values, warnings = start_app(ann)
    assert values["API_TOKEN"] == OLD
    assert "ignores FACTORYWAGER_PROFILE in .env" in warnings
    assert "ignores FACTORYWAGER_PROFILE in .env" in ann.fw("check").err
    assert "ignores" not in ann.fw("run -- true", env={"FACTORYWAGER_PROFILE": "staging"}).err


@pytest.mark.long
def test_a_team_key_comes_from_a_pipe_or_a_link(ann):
    import_shop(ann)
    job = share_with_bob(ann)
    ann.shell("ssh-keygen -qt ed25519 -N '' -f ~/ci; fw team add ci ~/ci.pub; git commit -qam Add")
    job.shell(f"git pull -q; fw allow; cp .env.example .env; ln -s {ann.home}/ci ~/link")
    for path in (f"<(cat {ann.home}/ci)", "~/link"):
        assert job.shell(f"FACTORYWAGER_TEAM_IDENTITY_FILE={path} fw get API_TOKEN").strip() == OLD
        job.shell(f"FACTORYWAGER_TEAM_IDENTITY_FILE={path} fw team list")
        assert "pipe" not in job.start("bash", "-c", f"FACTORYWAGER_TEAM_IDENTITY_FILE={path} fw status").err
    done = job.start("bash", "-c", "FACTORYWAGER_TEAM_IDENTITY_FILE=<(true) fw team list")
    assert done.status == 2
    assert "empty pipe" in done.err
    job.shell("rm -r ~/.local")  # with the key of this user
    nested = job.start("bash", "-c", "FACTORYWAGER_TEAM_IDENTITY_FILE=~/link fw run -- fw team list")
    assert "`fw run` does not pass it on" in nested.err


@pytest.mark.long
def test_a_vaults_passphrase_comes_from_a_pipe(ann):
    fw = "FACTORYWAGER_VAULT_PASSPHRASE_FILE=<(echo correct horse {} staple) fw"
    ann.shell(f"{fw.format('battery')} store init --mode passphrase; fw store lock")
    ann.shell(f"echo {NEW} | {fw.format('battery')} set token; fw store lock")
    wrong = ann.start("bash", "-c", f"{fw.format('wrong')} get token")  # which reads it again, for a byte order mark
    assert "passphrase" in wrong.err
    assert "pipe" not in wrong.err
    assert ann.shell(f"{fw.format('battery')} get token").strip() == NEW
    backup = "store backup folder/ --to k.pub --install-timer cron --dry-run"
    ann.shell("ssh-keygen -qt ed25519 -N '' -f k")
    timer = ann.start("bash", "-c", f"{fw.format('battery')} {backup}")
    assert "a timer cannot enter" in timer.err
