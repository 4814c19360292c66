"""The pages under docs/start, followed word for word by people who have just installed the program."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml

from harness.mocks.issuers import GitHub
from harness.pages.journey import PAGES, README, effort, follow, parts
from harness.shell import Question, Shell

from . import projects
from .projects import SECRET

Machine = Callable[..., Shell]
PRODUCTION = "sk_live_MadeUpProduction9Xc4bY"


def _assert_short(text: str, line: str, limit: int = 3) -> None:
    """It is not far from the installation to the running program."""
    commands, questions = effort(text, line)
    assert commands <= limit
    assert questions <= 1


@pytest.mark.external
def test_library_guide_example_stores_and_reuses_a_users_token(machine: Machine, tmp_path: Path) -> None:
    text = parts("../guides/library.md")["Keep a token in a Python tool"]
    program = tmp_path / "ada" / "shipit.py"
    shown = follow(text, machine("ada"), secret="ada-made-up-17", edit=lambda _, block: program.write_text(block))
    assert shown == "deploying as ada\n"
    _assert_short(text, "python shipit.py deploy")


def _import_and_start(line: str, shell: Shell, until: str | None = None, status: int = 0) -> None:
    """tests/project/test_pages.py compares the guide's output, which is that of another project."""
    assert f"| `{line}` |" in parts("../guides/import.md")["Start your app"]
    assert line in shell.type("fw import", [Question("[Y/n/choose]: ", "y")]).text
    # Under Wine, a server keeps the shell until it closes, so the app comes last.
    assert "STRIPE_KEY" in shell.type("fw list").text

    shown = follow(f"```sh\n{line}\n```", shell, until={line: until} if until else {}, statuses={line: status})
    assert f"port 3000, key {SECRET}\n" in shown


@pytest.mark.long
def test_node_guide_moves_a_projects_secrets_out_of_its_dotenv_file(machine: Machine, tmp_path: Path) -> None:
    projects.node(tmp_path / "ada" / "shop")
    _import_and_start("fw run -- npm start", machine("ada", "shop"))


@pytest.mark.long
def test_django_guide_moves_a_projects_secrets_out_of_its_dotenv_file(
    machine: Machine, setting: str, tmp_path: Path
) -> None:
    projects.django(tmp_path / "ada" / "shop")
    line = "fw run -- python manage.py runserver"
    status = int(setting == "powershell")  # it counts Ctrl-C as a failure
    _import_and_start(line, machine("ada", "shop"), "Quit the server with", status)


@pytest.mark.long
@pytest.mark.settings("bash", "powershell", "darwin")  # the tests have no Compose for Windows
def test_docker_compose_guide_moves_a_projects_secrets_out_of_its_dotenv_file(machine: Machine, tmp_path: Path) -> None:
    projects.compose(tmp_path / "ada" / "shop")
    _import_and_start("fw run -- docker compose up", machine("ada", "shop"))


@pytest.mark.long
def test_a_team_of_two_shares_a_project(machine: Machine, tmp_path: Path) -> None:
    page = parts("../guides/teams.md")
    alice, bob = machine("alice"), machine("bob")
    projects.repository(tmp_path / "alice" / "shop", tmp_path / "remotes" / "shop.git")
    with (tmp_path / "alice" / "shop" / ".env").open("a") as file:
        file.write("DB_PASSWORD=Zq81mmTTa0291kkP\n")
    making, adding = page["Add a member"].split("Alice adds him")
    follow(making, bob)
    shutil.move(tmp_path / "bob" / "bob.pub", tmp_path / "alice" / "shop")
    for line in ("cd shop", "fw import --yes"):
        assert alice.type(line).status == 0
    follow(page["Create a team file"] + adding, alice)
    _hand_over(alice, bob)
    starting = page["Start the app as a new member"]
    assert f"port 8000, key {SECRET}\n" in follow(starting, bob)
    _assert_short(making + starting, "fw run -- npm start")


def _hand_over(author: Shell, colleague: Shell) -> None:
    for line in ("git add .", 'git commit -m "Share"', "git push"):
        assert author.type(line).status == 0, line
    for line in ("git clone https://git.example.com/shop.git", "cd shop"):
        assert colleague.type(line).status == 0, line


@pytest.mark.long
def test_teams_guide_lets_a_colleague_run_the_app_without_a_team_file(machine: Machine, tmp_path: Path) -> None:
    text = parts("../guides/teams.md")["Without a team file"]
    alice, nina = machine("alice"), machine("nina")
    projects.repository(tmp_path / "alice" / "shop", tmp_path / "remotes" / "shop.git")
    for line in ("cd shop", "fw import --only STRIPE_KEY"):
        assert alice.type(line).status == 0, line
    _hand_over(alice, nina)
    follow(text, nina, secret=SECRET)
    assert f"port 8000, key {SECRET}\n" in nina.type("fw run -- npm start").text


@pytest.mark.parametrize("page", [README, PAGES.parent / "installation.md"], ids=lambda page: page.name)
def test_the_installation_steps_warn_of_powershell_s_alias(page: Path) -> None:
    assert "`Format-Wide`" in page.read_text().partition("\n## Install")[2].partition("\n## ")[0]


@pytest.mark.long
@pytest.mark.settings("bash")
def test_the_everyday_commands_store_and_read_a_secret(machine: Machine) -> None:
    text = parts("../guides/personal-passwords.md")["Store and read a secret"]
    follow(text, machine("ada"), secret="hf_example8Hq2Zx9L")


@pytest.mark.long
def test_rotate_guide_replaces_and_revokes_a_leaked_github_token(
    machine: Machine, setting: str, tmp_path: Path, github: GitHub
) -> None:
    page, home = parts("../guides/rotate.md"), tmp_path / "ada"
    old, new = (f"ghp_MadeUp{word}MadeUpMadeUpMadeUpMadeUp12Ab" for word in ("Old", "New"))
    github.valid.add(old)
    copies = [home / ".bash_history", home / "shop" / "deploy.log"]
    shell = machine("ada", "shop")
    for copy in copies:
        copy.write_text(f"curl -H 'Authorization: Bearer {old}' https://api.github.com\n")
    if setting == "darwin":  # unlike the real Keychain, its mock keeps the values in plaintext
        (home / ".fwignore").write_text("Library/Keychains/\n")
    storing, replacing = page["Replace a leaked token"].split("Create a new token")
    follow(storing, shell, secret=old)
    rotate = "fw rotate github-token --leaked"
    here = replacing.replace(f"$ {rotate}\n", f"$ {rotate} --at {github.url}\n")
    assert here.count(f"--at {github.url}\n") == here.count("$ fw ")  # no test sends anything to GitHub
    follow(here.replace("https://api.github.com", github.url), shell, secret=new)
    assert github.valid == set()
    assert shell.type("fw get github-token").text == f"{new}\n"
    scanning, checking = page["Remove the leaked copies"].split("Delete the copies")
    shown = follow(scanning, shell, statuses={"fw scan --earlier ~": 20})
    assert all(copy.name in shown for copy in copies)
    follow(checking, shell)
    assert effort("".join(page.values()), "fw scan --earlier ~").commands <= 3


@pytest.mark.long
def test_backup_guide_moves_the_secrets_to_a_new_laptop(machine: Machine, tmp_path: Path) -> None:
    saving, restoring = parts("../guides/backup.md")["Move to a new laptop"].split("On the new laptop")
    old, new = machine("ada", "shop"), machine("adas-new")
    projects.node(tmp_path / "ada" / "shop")
    _imported(old)
    assert old.type("cd ..").status == 0
    follow(saving, old, secret="made up of words")
    shutil.copy(tmp_path / "ada" / "moving.age", tmp_path / "adas-new")
    shutil.copytree(tmp_path / "ada" / "shop", tmp_path / "adas-new" / "shop")
    follow(restoring, new, secret="made up of words")
    assert new.type("cd shop").status == 0
    assert f"port 3000, key {SECRET}\n" in new.type("fw run -- npm start").text
    assert effort(saving + restoring, "fw store restore moving.age").commands == 2


@pytest.mark.long
def test_leave_guide_restores_the_dotenv_file_and_exports_the_secrets(machine: Machine, tmp_path: Path) -> None:
    page, home = parts("leave.md"), tmp_path / "ada"
    projects.node(home / "shop")
    shell = machine("ada", "shop")
    before = (home / "shop" / ".env").read_text()
    _imported(shell)
    follow(page["Put the secrets back"], shell)
    assert (home / "shop" / ".env").read_text() == before
    _imported(shell)
    assert shell.type("fw secret migrate --forget").status == 0
    with (home / "shop" / ".env").open("a") as file:
        file.write("# later\n")
    assert shell.type("fw import --undo --all").status == 0
    assert (home / "shop" / ".env").read_text() == f"{before}# later\n"
    assert shell.type("fw allow").status == 0
    follow(page["Export to a password manager"], shell)
    assert "sk_" in (home / "shop" / "all.json").read_text()


@pytest.mark.long
@pytest.mark.settings("bash", "darwin")
def test_uninstalling_leaves_only_the_manifest(machine: Machine, setting: str, tmp_path: Path) -> None:
    home, shell = tmp_path / "ada", machine("ada", "shop")
    assert shell.type("echo made-up-8Hq2Zx9L | fw set token --service com.vendor.cli").status == 0
    assert _uninstall(shell, home, "sh") == f"{home}/shop/factorywager.toml\n"
    if setting == "darwin":  # another program's entry in the Keychain; the vault goes with its folder
        assert shell.type("fw get token --service com.vendor.cli").text == "made-up-8Hq2Zx9L\n"


@pytest.mark.settings("powershell")
def test_uninstalling_on_windows_leaves_only_the_manifest(machine: Machine, tmp_path: Path) -> None:
    """PowerShell runs on Linux here, with all of the program's folders in one place, as on Windows."""
    home = tmp_path / "ada"
    names = ("LOCALAPPDATA", "XDG_DATA_HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME")
    shell = machine("ada", "shop", has_hook=False, **dict.fromkeys(names, str(home / "AppData" / "Local")))
    assert _uninstall(shell, home, "powershell") == "shop/factorywager.toml\n"


def _uninstall(shell: Shell, home: Path, language: str) -> str:
    """Import a project, and follow the section "Uninstall". Its uv is a mock, so `fw` can show that all is gone."""
    projects.node(home / "shop")
    _imported(shell)
    projects.write_program(home, "uv", "exit 0")
    steps = parts("leave.md")["Uninstall"].replace("--service local.shop", "--service local.shop --yes")
    shown = follow(steps, shell, language=language)
    assert shell.type("factorywager get STRIPE_KEY").status == 3
    return shown


def _imported(shell: Shell) -> None:
    assert shell.type("factorywager import --only STRIPE_KEY").status == 0


@pytest.mark.long
def test_ci_guide_job_takes_secrets_from_env_variables_and_masks_them(machine: Machine, tmp_path: Path) -> None:
    folder = tmp_path / "runner" / "shop"
    projects.node(tmp_path / "ada" / "shop")
    _imported(machine("ada", "shop"))
    shutil.copytree(tmp_path / "ada" / "shop", folder, ignore=shutil.ignore_patterns(".env"))
    projects.write_program(folder.parent, "make", "node server.js")
    shell = machine("runner", "shop", CI="true", STRIPE_KEY=SECRET)
    assert shell.type("fw run --mask -- make deploy").text == "port 8000, key [masked:STRIPE_KEY]\n"
    follow(parts("ci.md")[""], shell)


def _import_with_production(shell: Shell, folder: Path) -> None:
    projects.repository(folder, folder.parents[1] / "remotes" / "shop.git")
    (folder / ".env.production").write_text(f"STRIPE_KEY={PRODUCTION}\n")
    assert shell.type("fw import --yes .env .env.production").status == 0


@pytest.mark.long
@pytest.mark.settings("bash")
def test_only_gitlab_s_deployment_key_reads_production(machine: Machine, tmp_path: Path) -> None:
    (block,) = re.findall(r"^```yaml\n(.*?)^```", parts("ci.md")["GitLab"], re.M | re.S)
    pipeline = yaml.safe_load(block)
    ada = machine("ada", "shop")
    _import_with_production(ada, tmp_path / "ada" / "shop")
    for line in (
        "fw team init ada && fw team push STRIPE_KEY --yes",
        'for key in ci deploy; do ssh-keygen -q -t ed25519 -N "" -f ~/$key && fw team add $key ~/$key.pub; done',
        "fw team restrict production deploy && fw team push STRIPE_KEY --profile production --yes",
        "git add . && git commit -m Share && git push",
    ):
        assert ada.type(line).status == 0, line

    key_file, received = tmp_path / "runner" / "key", tmp_path / "runner" / "received"
    runner = machine("runner", CI="true", FACTORYWAGER_TEAM_IDENTITY_FILE=str(key_file), **pipeline["variables"])
    projects.write_program(tmp_path / "runner", "make", f'printenv STRIPE_KEY >> "{received}"')
    assert runner.type("git clone https://git.example.com/shop.git && cd shop").status == 0
    _install, *setup = pipeline["default"]["before_script"]
    statuses = []
    for job, key in (("test", "ci"), ("deploy", "ci"), ("deploy", "deploy")):
        key_file.write_text((tmp_path / "ada" / key).read_text().rstrip())  # as pasted, without a final newline
        key_file.chmod(0o644)  # as GitLab's runner writes a File variable
        statuses.append(runner.type(" && ".join(setup + pipeline[job]["script"])).status)
    assert statuses == [0, 4, 0]
    assert received.read_text().split() == [SECRET, PRODUCTION]


@pytest.mark.long
@pytest.mark.settings("bash")
def test_deploy_guide_command_keeps_the_servers_dotenv_file_if_the_export_fails(
    machine: Machine, tmp_path: Path
) -> None:
    blocks = re.findall(r"^```sh\n(.*?)^```", parts("../guides/deploy.md")["Your own server"], re.M | re.S)
    line = "; ".join(block.strip() for block in blocks)
    shell, env_file = machine("ada", "shop"), tmp_path / "server" / "shop" / ".env"
    _import_with_production(shell, tmp_path / "ada" / "shop")
    env_file.parent.mkdir(parents=True)
    projects.write_program(tmp_path / "ada", "ssh", f'cd "{tmp_path}/server" && exec sh -c "$2"')
    assert shell.type(line).status == 0
    assert env_file.stat().st_mode & 0o777 == 0o600
    (tmp_path / "ada" / "shop" / "factorywager.toml").write_text("[")
    assert shell.type(line).status == 1
    assert f"STRIPE_KEY={PRODUCTION}\n" in env_file.read_text()
