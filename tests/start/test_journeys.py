"""The pages under docs/start, followed word for word by people who have just installed the program."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from harness.issuers import GitHub
from harness.journey import PAGES, effort, follow, parts
from harness.shell import Shell

from . import projects
from .projects import SECRET

Machine = Callable[..., Shell]


def _assert_short(text: str, line: str) -> None:
    """It is not far from the installation to the running program."""
    commands, questions, words = effort(text, line)
    assert commands <= 3
    assert questions <= 1
    assert words <= 300


def test_a_python_tool_keeps_its_user_s_token(machine: Machine, tmp_path: Path) -> None:
    text = parts("tool.md")[""]
    program = tmp_path / "ada" / "shipit.py"
    shown = follow(text, machine("ada"), secret="ada-made-up-17", edit=lambda _, block: program.write_text(block))
    assert shown == "deploying as ada\n"
    _assert_short(text, "python shipit.py deploy")


# Part of the page, the project, the line that starts it, and what it shows if it runs until Ctrl-C.
_PROJECTS = [
    ("Node", projects.node, "fw run -- npm start", None),
    ("Django", projects.django, "fw run -- python manage.py runserver", "Quit the server with CONTROL-C."),
    ("docker compose", projects.compose, "fw run -- docker compose up", None),
]


@pytest.mark.long
@pytest.mark.parametrize(("title", "make", "line", "until"), _PROJECTS, ids=[each[0] for each in _PROJECTS])
def test_a_project_leaves_its_env_file(
    title: str, make: Callable[[Path], None], line: str, until: str | None, machine: Machine, tmp_path: Path
) -> None:
    page, folder = parts("project.md"), tmp_path / "ada" / "shop"
    make(folder)

    shell = machine("ada", "shop")
    assert line in follow(page[""], shell)  # the page shows what the program says
    shown = follow(page[title], shell, until={line: until} if until else {})
    assert f"port 3000, key {SECRET}\n" in shown
    _assert_short(page[""] + page[title], line)


@pytest.mark.long
def test_a_team_of_two_shares_a_project(machine: Machine, tmp_path: Path) -> None:
    page = parts("team.md")
    alice, nina = machine("alice"), machine("nina")
    projects.repository(tmp_path / "alice" / "shop", tmp_path / "remotes" / "shop.git")
    follow(page["Nina makes a key"], nina)
    assert alice.type("mv ../nina/nina.pub shop && cd shop").status == 0
    follow(page["Alice shares the secrets"], alice)
    assert f"port 8000, key {SECRET}\n" in follow(page["Nina starts the program"], nina)
    hers = [text for title, text in page.items() if not title or title.startswith("Nina")]
    _assert_short("".join(hers), "fw run -- npm start")


@pytest.mark.long
def test_a_colleague_s_machine_runs_the_program(machine: Machine, tmp_path: Path) -> None:
    text = parts("team.md")["Without a shared file"]
    alice, nina = machine("alice"), machine("nina")
    projects.repository(tmp_path / "alice" / "shop", tmp_path / "remotes" / "shop.git")
    for line in ("cd shop", "fw import --only STRIPE_KEY", "git add .", 'git commit -m "Declare"', "git push"):
        assert alice.type(line).status == 0, line
    assert f"port 8000, key {SECRET}\n" in follow(text, nina, secret=SECRET)
    _assert_short(text, "fw run -- npm start")


def test_together_the_pages_are_short() -> None:
    assert sum(len(page.read_text().split()) for page in PAGES.glob("*.md")) < 2000


@pytest.mark.long
def test_a_leaked_token_is_replaced_and_revoked(machine: Machine, tmp_path: Path, github: GitHub) -> None:
    page, home = parts("leaked.md"), tmp_path / "ada"
    old, new = (f"ghp_MadeUp{word}MadeUpMadeUpMadeUpMadeUp12Ab" for word in ("Old", "New"))
    github.valid.add(old)
    copies = [home / ".bash_history", home / "shop" / "deploy.log"]
    shell = machine("ada", "shop")
    for copy in copies:
        copy.write_text(f"curl -H 'Authorization: Bearer {old}' https://api.github.com\n")
    follow(page[""], shell, secret=old)
    rotate = "fw rotate github-token --leaked"
    here = page["Replace and revoke it"].replace(f"\n{rotate}\n", f"\n{rotate} --at {github.url}\n")
    assert here.count(f"--at {github.url}\n") == here.count("\nfw ")  # no test sends anything to GitHub
    follow(here, shell, secret=new)
    assert github.valid == set()
    assert shell.type("fw get github-token").text == f"{new}\n"
    shown = follow(page["Remove the copies"], shell, statuses={"fw scan --earlier": 20})
    assert all(copy.name in shown for copy in copies)
    follow(page["See what is left"], shell)
    commands, _, words = effort("".join(page.values()), "fw scan --earlier")
    assert commands <= 3
    assert words <= 300


@pytest.mark.long
def test_a_new_laptop_has_what_the_old_one_had(machine: Machine, tmp_path: Path) -> None:
    page = parts("laptop.md")
    old, new = machine("ada", "shop"), machine("adas-new")
    projects.node(tmp_path / "ada" / "shop")
    _imported(old)
    assert old.type("cd").status == 0
    follow(page["On the old laptop"], old, secret="made up of words")
    assert new.type("cp -r ../ada/moving.age ../ada/shop .").status == 0
    follow(page["On the new laptop"], new, secret="made up of words")
    assert f"port 3000, key {SECRET}\n" in new.type("cd shop && fw run -- npm start").text
    commands, _, words = effort("".join(page.values()), "fw vault restore moving.age")
    assert commands == 2
    assert words <= 150


@pytest.mark.long
def test_whoever_leaves_keeps_the_values_and_nothing_else(machine: Machine, tmp_path: Path) -> None:
    page, home = parts("leave.md"), tmp_path / "ada"
    projects.node(home / "shop")
    shell = machine("ada", "shop")
    before = (home / "shop" / ".env").read_text()
    _imported(shell)
    follow(page[""], shell)
    assert (home / "shop" / ".env").read_text() == before
    _imported(shell)
    assert shell.type("fw migrate --forget && echo '# later' >> .env").status == 0
    follow(page["After 30 days"], shell)
    assert (home / "shop" / ".env").read_text() == f"{before}# later\n"
    assert shell.type("fw allow").status == 0
    follow(page["Take everything with you"], shell)
    assert "sk_" in (home / "shop" / "all.json").read_text()
    (home / "bin").mkdir()
    (home / "bin" / "pipx").write_text("#!/bin/sh\necho $*\n")
    (home / "bin" / "pipx").chmod(0o755)
    assert follow(page["Uninstall"], shell) == f"{home}/shop/factorywager.toml\n"


def _imported(shell: Shell) -> None:
    assert shell.type("fw import --only STRIPE_KEY").status == 0


@pytest.mark.long
def test_a_job_in_ci_has_its_values_from_the_environment(machine: Machine, tmp_path: Path) -> None:
    shell = machine("runner", "shop")
    projects.node(tmp_path / "runner" / "shop")
    (tmp_path / "runner" / "shop" / "Makefile").write_text("deploy:\n\t@node server.js\n")
    _imported(shell)
    for line in ("fw delete stripe-key --yes", "rm .env", "export CI=true STRIPE_KEY=" + SECRET):
        assert shell.type(line).status == 0
    text = parts("ci.md")[""]
    masked = shell.type("fw run --mask -- make deploy").text
    assert masked == "port 8000, key [masked:STRIPE_KEY]\n"
    follow(text, shell)
