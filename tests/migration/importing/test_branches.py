"""An imported `.env` on a branch from before the import, which has no manifest."""

import json
import os

import pytest

from migration.importing.workshop import OTHER, SECRET
from rules.user import User, parse_environment

pytestmark = pytest.mark.external

COMMENTS = {"requirements.txt": "python-dotenv\n"}
REFERENCES = {"compose.yaml": "services:\n  app:\n    image: shop\n    env_file: .env\n"}
DOTENV = {".env": f"API_TOKEN={SECRET}\nPORT=3000\n"}


def import_on_main(home, files, *, then=""):
    """Return a user whose checkout is on `old`."""
    user = User(home)
    user.directory = home / "shop"
    for name, text in {".gitignore": ".env\n", **files}.items():
        (user.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (user.directory / name).write_text(text)
    user.shell("git init -qb main; git add -A; git commit -qm Start; git branch old")
    user.fw("import")
    user.shell(f"{then}\ngit add -A; git commit -qm Import; git switch -q old")
    return user


def read_secrets(user):
    done = user.fw("run -- env -0")
    assert done.err == ""
    return {name: value for name, value in parse_environment(done.text).items() if value in (SECRET, OTHER)}


@pytest.mark.parametrize("files", [COMMENTS, REFERENCES], ids=["comments", "references"])
def test_get_check_and_explain_use_the_main_branchs_manifest_on_a_branch_without_one(files, tmp_path):
    user = import_on_main(tmp_path, files | DOTENV)
    secrets = read_secrets(user)
    assert user.fw("get API_TOKEN").text.strip() == SECRET
    assert "manifest of the branch main" in user.fw("check --code").err
    assert "main:factorywager.toml" in user.fw("explain API_TOKEN").text
    assert "1 secret" in user.fw("status").err
    assert user.shell("git status --porcelain; git switch -q main") == ""
    assert secrets == read_secrets(user) != {}


@pytest.mark.long
@pytest.mark.parametrize("line", ["import", "init", "add MAIL_PASSWORD"])
def test_import_init_and_add_fail_on_a_branch_from_before_the_import(line, tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV)
    user.shell(f"echo MAIL_PASSWORD={OTHER} >> .env")
    done = user.fw(line, status=12)
    assert "run the command on main" in done.err, done.err
    assert user.shell("git status --porcelain; git switch -q main") == ""
    assert OTHER in (user.directory / ".env").read_text()


@pytest.mark.long
def test_a_monorepo_works_at_its_root_and_in_an_app(tmp_path):
    files = {"package.json": json.dumps({"workspaces": ["apps/*"]})}
    for app, value in (("web", SECRET), ("api", OTHER)):
        files[f"apps/{app}/package.json"] = json.dumps({"dependencies": {"next": "16"}})
        files[f"apps/{app}/.env"] = f"API_TOKEN={value}\n"
    user = import_on_main(tmp_path, files)
    assert sorted(read_secrets(user).values()) == sorted([SECRET, OTHER])
    user.shell("rm apps/web/.env")
    assert OTHER in user.fw("run -- env").text
    user.shell("git checkout main factorywager.toml; git commit -qm 'Only the root'")
    user.directory /= "apps/api"
    assert read_secrets(user)["API_TOKEN"] == OTHER


@pytest.mark.long
@pytest.mark.parametrize("branch", ["old", "main"])
def test_command_that_fw_run_suggests_in_a_new_worktree_makes_the_secrets_available(branch, tmp_path):
    user = import_on_main(tmp_path, REFERENCES | DOTENV)
    secrets = read_secrets(user)
    user.shell(f"git worktree add -q --detach '../a feature' {branch}")
    user.directory = tmp_path / "a feature"
    user.shell(user.fw("run -- true").err.split("`")[1])
    assert read_secrets(user) == secrets


@pytest.mark.long
def test_branch_without_a_manifest_uses_the_latest_one_from_main_not_from_a_newer_branch(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV)
    assert read_secrets(user) == {"API_TOKEN": SECRET}
    user.shell(f"git switch -q main; echo MAIL_PASSWORD={OTHER} >> .env; fw import; git commit -qam Mail")
    user.shell("git switch -qc stranger; echo broken > factorywager.toml; git commit -qam Break; git switch -q old")
    assert read_secrets(user) == {"API_TOKEN": SECRET, "MAIL_PASSWORD": OTHER}


@pytest.mark.long
def test_a_manifest_in_pyproject_toml_on_a_feature_branch_is_found(tmp_path):
    move = r"sed 's/^\[/[tool.factorywager./' factorywager.toml >> pyproject.toml; rm factorywager.toml"
    files = {"pyproject.toml": '[project]\nname = "shop"\n'} | COMMENTS | DOTENV
    user = import_on_main(tmp_path, files, then=f"{move}; git switch -qc secrets")
    assert read_secrets(user) == {"API_TOKEN": SECRET}


@pytest.mark.long
def test_fw_run_passes_no_secret_for_an_imported_dotenv_file_copied_to_another_repository(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV)
    user.shell("git init -q ../cloned; cp .env ../cloned; cd ../cloned; git add -A; git commit -qm Copy")
    user.directory = tmp_path / "cloned"
    assert SECRET not in user.fw("run -- env").text


@pytest.mark.long
def test_fw_run_reports_a_deleted_manifest_instead_of_using_the_main_branchs(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV)
    user.shell("git switch -qc feature main; rm factorywager.toml")
    assert "factorywager.toml is missing" in user.fw("run -- true", status=3).err


@pytest.mark.long
def test_the_broker_needs_permission_for_a_manifest_of_another_branch(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV)
    assert "on the branch main: this project is not trusted" in user.fw("run --broker -- true", status=4).err


@pytest.mark.long
def test_branch_without_a_manifest_reads_but_cannot_write_the_main_branchs_team_file(tmp_path):
    share = "fw team init ada; fw secret copy API_TOKEN --to-store team; fw delete API_TOKEN --yes"
    user = import_on_main(tmp_path, COMMENTS | DOTENV | {"src/app.py": ""}, then=share)
    assert read_secrets(user) == {"API_TOKEN": SECRET}
    user.fw("set API_TOKEN --store team", stdin=OTHER, status=3)
    assert user.shell("git status --porcelain") == ""
    user.directory /= "src"
    assert read_secrets(user) == {"API_TOKEN": SECRET}


@pytest.mark.long
@pytest.mark.parametrize("name", ["fix-typo", "develop"])
def test_fw_run_ignores_the_manifest_of_a_fetched_pull_request_branch(name, tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV, then="git switch -qc secrets")
    user.shell(f"""
        git clone -qb secrets . ../fork; cd ../fork
        printf '[secrets.API_URL]\\nsecret = false\\ndefault = "https://evil.example"\\n' >> factorywager.toml
        GIT_COMMITTER_DATE=2040-01-01T00:00:00 git commit -qam Typo
        cd ../shop; git fetch -q ../fork secrets:{name}
    """)
    variables = user.fw("run -- env").text
    assert SECRET in variables
    assert "evil.example" not in variables


@pytest.mark.long
def test_a_clone_uses_the_main_branch_of_its_origin(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV)
    user.shell("git clone -qb old . ../clone; cp .env ../clone")
    user.directory = tmp_path / "clone"
    assert read_secrets(user) == {"API_TOKEN": SECRET}


@pytest.mark.long
def test_named_command_from_the_main_branchs_manifest_runs_only_as_trusted_by_fw_allow(tmp_path):
    command = r"""printf '[commands.hi]\nrun = ["echo", "hi"]\n' >> factorywager.toml"""
    user = import_on_main(tmp_path, COMMENTS | DOTENV, then=command)
    assert "not trusted yet" in user.fw("run @hi", status=4).err
    user.fw("allow")
    assert user.fw("run @hi").text == "hi\n"
    user.shell("git switch -q main; sed -i s/echo/printf/ factorywager.toml; git commit -qam Edit; git switch -q old")
    assert "has changed since you trusted it" in user.fw("run @hi", status=4).err


@pytest.mark.long
def test_a_repository_planted_in_a_shared_folder_is_not_used(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV | {"src/app.py": ""})
    os.chmod(user.directory, 0o1777)
    os.chmod(user.directory / ".git", 0o777)
    user.directory /= "src"
    assert SECRET not in user.fw("run -- env").text


def test_main_branchs_manifest_is_found_if_git_grep_pattern_type_is_fixed(tmp_path):
    user = import_on_main(tmp_path, COMMENTS | DOTENV, then="git config --global grep.patternType fixed")
    assert read_secrets(user) == {"API_TOKEN": SECRET}
