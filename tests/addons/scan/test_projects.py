"""`scan`, `prove` and the git hooks search for every value of a project, wherever `run` gets it from."""

import os
import re
import shlex
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path

import pytest

from harness import team
from harness.command_line import CommandLine
from harness.parts import require
from harness.servers.gnome_keyring import GnomeKeyring

from .hooked_repository import Repository

pytestmark = pytest.mark.external

TOKEN, LIVE, OWN = "Vx8Rm2Kq9TzLw4aaMadeUp", "Hs5Dw2Fg6Jc9TeK3MadeUp", "Zq81mmTTa0291MadeUp"
MANIFEST = '[project]\nname = "shop"\nservice = "local.shop"\n[secrets]\n'


class ScannedProject(Repository):
    """A repository with a project, whose secrets may come from any source."""

    def share_token(self, folder: str = ".") -> None:
        self.write(f"{folder}/.env", f"API_TOKEN={TOKEN}\n")
        self.in_folder(folder).fw("team init me")
        self.in_folder(folder).fw("import --store team --yes")

    def find(self, *words: str, env: Mapping[str, str] | None = None) -> set[tuple[str, str]]:
        """Return the file and the entry of each finding."""
        done = self.fw("scan --json", *(words or ["."]), env=env, status=(0, 20))
        found = done.json()["found"]
        assert done.status == (20 if found else 0), done
        return {(Path(each["path"]).name, entry["name"]) for each in found for entry in each["entries"]}


@pytest.fixture
def shop(tmp_path: Path) -> ScannedProject:
    require("git")
    made = ScannedProject(tmp_path / "shop")
    made.write(".gitignore", ".env*\n")
    made.git("init --quiet")
    made.fw("set other --service x.y", stdin=OWN)
    return made


@pytest.mark.long
@pytest.mark.parametrize("folder", [".", "services/api"])
def test_scan_finds_a_team_secret_from_any_directory_and_the_hooks_block_it(shop: ScannedProject, folder: str) -> None:
    shop.share_token(folder)
    shop.write("docs/leak.txt", TOKEN)
    for words, cwd in ((["."], "."), (["shop"], ".."), ([".."], "docs"), (["--only", "API_*", "shop"], "..")):
        assert shop.in_folder(cwd).find(*words) == {("leak.txt", "api-token")}, words
    assert shop.find("--except", "API_TOKEN", ".") == set()
    for words in (("prove", "."), ("scan", "--sarif", ".")):
        done = shop.fw(*words, status=20)
        assert b"API_TOKEN" in done.out, done
    shop.install()
    done = shop.commit(status=1)
    assert "API_TOKEN" in done.err, done.err
    assert TOKEN not in done.err, done.err
    shop.git("commit --quiet --no-verify --message leak")
    shop.git("init --quiet --bare ../remote")
    done = shop.git("push --quiet ../remote HEAD", status=1)
    assert b"API_TOKEN" in done.out, done


@pytest.mark.long
@pytest.mark.parametrize("cwd", [".", ".."])
def test_rotate_and_revoke_commands_that_scan_suggests_for_a_team_secret_work_as_printed(
    shop: ScannedProject, cwd: str
) -> None:
    shop.share_token()
    shop.write("leak.txt", TOKEN)
    shop.commit()
    for verb, more, status in (("rotate", [], 20), ("secret revoke", ["--done"], 21)):
        advice = re.search(rf"`fw ({verb} .*?)`", shop.in_folder(cwd).fw("scan", shop.directory, status=status).err)
        assert advice is not None
        shop.in_folder(cwd).fw(*shlex.split(advice[1]), *more, stdin=LIVE)
    assert shop.fw("get API_TOKEN").text == f"{LIVE}\n"
    assert shop.find() == set()


@pytest.mark.long
def test_hook_lets_a_non_member_commit_but_blocks_a_member_if_the_team_file_is_damaged(
    shop: ScannedProject, tmp_path: Path
) -> None:
    shop.share_token()
    shop.install()
    stranger = {name: value for name, value in shop.env.items() if not name.startswith(("XDG_", "FACTORYWAGER_"))}
    member, shop.env = shop.env, stranger | {"HOME": str(tmp_path / "stranger")}
    (tmp_path / "stranger").mkdir()
    done = shop.commit()
    assert "1 secret skipped" in done.err, done.err
    done = shop.fw("scan .", status=21)
    assert "API_TOKEN" in done.err, done.err
    assert "fw team add" in done.err, done.err
    shop.env = member
    shop.write("factorywager.team", "damaged\n")
    done = shop.commit(status=1)
    assert "cannot search the source team" in done.err, done.err
    shop.fw("scan .", status=21)
    shop.fw("scan . --except API_TOKEN")


@pytest.mark.long
def test_hook_uses_the_team_identity_file_that_was_set_when_it_was_installed(
    shop: ScannedProject, tmp_path: Path
) -> None:
    team.have_key(shop.in_folder(tmp_path))
    shop.share_token()
    shop.install()
    del shop.env["FACTORYWAGER_TEAM_IDENTITY_FILE"]
    shop.write("leak.txt", TOKEN)
    shop.commit(status=1)


@pytest.mark.long
def test_scan_searches_for_the_secrets_of_every_profile_and_monorepo_app(shop: ScannedProject) -> None:
    shop.write("package.json", '{"workspaces": ["apps/*"]}')
    for app in ("web", "api"):
        shop.write(f"apps/{app}/package.json", '{"dependencies": {"next": "15"}}')
    shop.write("apps/web/.env.local", f"API_TOKEN={TOKEN}\n")
    shop.write("apps/api/.env.production", f"STRIPE_KEY={LIVE}\n")
    shop.fw("team init me")
    shop.fw("import --store team --yes apps/web/.env.local apps/api/.env.production")
    shop.write("apps/web/leak.txt", f"{TOKEN} {LIVE}")
    for folder in (".", "apps/web"):
        assert shop.in_folder(folder).find() == {("leak.txt", "api-token"), ("leak.txt", "stripe-key")}
    assert b"STRIPE_KEY (" in shop.fw("scan .", status=20).out


def test_secrets_from_the_environment_are_found_and_settings_are_not(shop: ScannedProject) -> None:
    shop.write("factorywager.toml", MANIFEST + "API_TOKEN = {}\nEMPTY = {}\nLINK = {}\nHOST = { secret = false }\n")
    shop.write("leak.txt", f"{TOKEN} shop.example.com fw://local.shop/api-token")
    variables = {"API_TOKEN": TOKEN, "EMPTY": "", "HOST": "shop.example.com", "LINK": "fw://local.shop/api-token"}
    assert shop.find(env=variables) == {("leak.txt", "api-token")}
    shop.fw("run --", sys.executable, "-m", "factorywager", "scan", ".", env=variables | {"LINK": LIVE}, status=20)
    assert shop.find("--service", "x.y", ".", env=variables) == set()
    shop.commit()
    assert "replace it where the environment variable is set" in shop.fw("scan .", env=variables, status=20).err
    assert b"at its source" in shop.fw("prove .", env=variables, status=20).out


def test_secrets_from_the_team_file_and_the_personal_store_are_each_reported_once(shop: ScannedProject) -> None:
    shop.share_token()
    shop.write("blog/factorywager.toml", '[project]\nservice = "x.y"\n[secrets]\nOTHER = {}\n')
    shop.write("leak.txt", f"{TOKEN} {OWN}")
    findings = shop.fw("scan --json .", status=20).json()["found"]
    entries = [(entry["name"], entry.get("source", "")) for finding in findings for entry in finding["entries"]]
    assert sorted(entries) == [("api-token", "team"), ("other", "")]


def test_a_placeholder_behind_the_broker_is_not_searched_for(shop: ScannedProject) -> None:
    shop.write("factorywager.toml", MANIFEST + "API_TOKEN = {}\n")
    shop.write("leak.txt", TOKEN)
    assert shop.find(env={"API_TOKEN": TOKEN, "FACTORYWAGER_BROKER_ENV": "{}"}) == set()


def test_only_option_pattern_matches_an_undeclared_secret_by_variable_or_stored_name(shop: ScannedProject) -> None:
    shop.write("factorywager.toml", MANIFEST)
    shop.fw("set old-token --service local.shop", stdin=TOKEN)
    shop.write("leak.txt", f"{TOKEN} {OWN}")
    assert shop.find("--only", "OLD_*", ".") == shop.find("--only", "old-*", ".") == {("leak.txt", "old-token")}


def test_scan_does_not_report_a_value_whose_source_is_the_dotenv_file(shop: ScannedProject) -> None:
    shop.write("factorywager.toml", MANIFEST + 'DEV_KEY = {}\n[dotenv]\nfiles = [".env"]\n')
    shop.write(".env", f"DEV_KEY={TOKEN}\n")
    assert shop.find() == shop.find(env={"DEV_KEY": TOKEN}) == set()


def test_secret_in_its_own_source_file_is_reported_only_once_that_file_is_staged(shop: ScannedProject) -> None:
    source = '[sources.local]\nkind = "file"\npath = "keys.env"\n'
    shop.write("factorywager.toml", MANIFEST + 'API_TOKEN = { chain = ["local"] }\n' + source)
    shop.write("keys.env", f"API_TOKEN={TOKEN}\n")
    shop.write("leak.txt", TOKEN)
    assert shop.find() == {("leak.txt", "api-token")}
    shop.git("add keys.env")
    assert shop.find("--staged") == {("keys.env", "api-token")}


def test_secret_from_a_command_source_is_not_fetched_so_scan_exits_with_21_and_the_hook_passes(
    shop: ScannedProject,
) -> None:
    source = '[sources.tool]\nkind = "command"\ncommand = ["touch", "ran"]\n'
    shop.write("factorywager.toml", MANIFEST + 'API_TOKEN = { chain = ["tool"] }\n' + source)
    shop.fw("allow")
    done = shop.fw("scan .", status=21)
    assert "API_TOKEN" in done.err
    assert (shop.directory / "ran").exists() is False
    shop.git("add --all")
    shop.fw("scan --hook pre-commit")


def test_unreadable_source_fails_the_hook_only_if_the_active_profile_uses_it(shop: ScannedProject) -> None:
    rest = '[profiles.production]\nchain = ["sealed"]\n[sources.sealed]\nkind = "file"\npath = "prod.env.age"\n'
    shop.write("factorywager.toml", MANIFEST + "API_TOKEN = {}\n" + rest)
    shop.write("prod.env.age", "age-encryption.org/v1\n")
    shop.git("add --all")
    shop.fw("scan .", status=21)
    for profile, status in (("", 0), ("production", 21)):
        shop.fw("scan --hook pre-commit", env={"FACTORYWAGER_PROFILE": profile}, status=status)


def test_invalid_manifest_makes_the_scan_incomplete_unless_excluded(shop: ScannedProject) -> None:
    shop.write("fixtures/factorywager.toml", "[project")
    done = shop.fw("scan .", status=21)
    assert "invalid manifest" in done.err, done.err
    assert shop.find("--exclude", "fixtures", ".") == set()
    shutil.move(shop.directory / "fixtures/factorywager.toml", shop.directory)
    shop.write("leak.txt", OWN)
    assert shop.find("--only", "other", ".") == {("leak.txt", "other")}


@pytest.mark.long
@pytest.mark.parametrize("has_vault", [False, True])
def test_scan_uses_both_keyring_and_vault_and_the_hook_fails_if_the_keyring_is_unavailable(
    keyring: GnomeKeyring, tmp_path: Path, has_vault: bool
) -> None:
    keyring.start()
    shop = ScannedProject(tmp_path / "shop")
    del shop.env["FACTORYWAGER_HOME"]
    shop.write("leak.txt", f"{TOKEN} {OWN}")
    if has_vault:
        shop.fw("set old --store vault", stdin=OWN)
    shop.fw("set new", stdin=TOKEN)
    assert {name for _, name in shop.find()} == ({"new", "old"} if has_vault else {"new"})
    shop.git("init --quiet")
    shop.install()
    shop.write("leak.txt", TOKEN)
    shop.env = {name: os.environ[name] for name in ("HOME", "PATH")}
    done = shop.commit(status=1)
    assert "keyring" in done.err, done.err


def test_scan_in_a_job_with_an_empty_store_searches_for_the_job_s_variables(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(f"{MANIFEST}API_TOKEN = {{}}\n")
    (command.directory / "clean.txt").write_text("nothing\n")
    (command.directory / "leak.txt").write_text(TOKEN)
    command.env["CI"] = "true"
    command.fw("scan clean.txt", status=21)
    command.env["API_TOKEN"] = TOKEN
    command.fw("scan clean.txt")
    command.fw("scan leak.txt", status=20)
