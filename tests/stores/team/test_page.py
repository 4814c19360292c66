"""Alice types the team examples of the manual at a terminal, while Bob changes secrets in his own clone."""

import os
import re
import shlex
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.pages.journey import follow, parts
from harness.shell import Shell
from harness.team import SOMEBODY

GUIDE = parts("../guides/teams.md")
DEPLOY_GUIDE = parts("../guides/deploy.md")
AT_A_TERMINAL, IN_A_SCRIPT = GUIDE["Change a secret"].split("In a script")

_GIT_CONFIG = "[user]\nname = Made Up\nemail = made-up@example.com\n[init]\ndefaultBranch = main\n"
_COMMIT = "git add . && git commit -m change && git push origin main"


@pytest.fixture
def shells() -> Iterator[list[Shell]]:
    """Alice's and Bob's, each in its own home directory."""
    with TemporaryDirectory(prefix="fw") as root, ExitStack() as stack:
        path, opened = f"{Path(sys.executable).parent}:{os.environ['PATH']}", []
        for home in (Path(root, "alice"), Path(root, "bob")):
            home.mkdir()
            (home / ".gitconfig").write_text(_GIT_CONFIG)
            env = {"HOME": str(home), "PATH": path, "LANG": "C.UTF-8", "FACTORYWAGER_STORE": "vault"}
            opened.append(stack.enter_context(closing(Shell(env, home))))
        yield opened


def _type(shell: Shell, *lines: str) -> None:
    for line in lines:
        shown, status = shell.type(line)
        assert status == 0, f"$ {line}\n{shown}"


def _create_team(alice: Shell, bob: Shell) -> None:
    _type(alice, "git init --bare ../shop.git", "git clone ../shop.git", "cd shop", "echo '.env*' > .gitignore")
    _type(alice, r"printf 'STRIPE_KEY=sk_test_earlier\nDB_PASSWORD=Zq81mmTTa0291kkP\n' > .env", "fw import --yes")
    follow(GUIDE["Create a team file"], alice)
    making, adding = GUIDE["Add a member"].split("Alice adds him")
    follow(making, bob)
    _type(bob, "mv bob.pub ../alice/shop")
    follow(adding, alice)
    _type(alice, _COMMIT)


def _prepare_production(alice: Shell) -> None:
    _type(alice, r"printf 'STRIPE_KEY=Lv3Ty7Np1Ws5Qe9d\nDB_PASSWORD=Hb62rrKKc7480ffM\n' > .env.production.local")
    follow(
        DEPLOY_GUIDE["Prepare the profile"].replace("fw import", "fw import --yes"),
        alice,
        edit=lambda _, settings: _type(alice, f"printf '%s\\n' {shlex.join(settings.split())} > .env.production"),
    )


@pytest.mark.long
def test_commands_of_the_team_reference_work(shells: list[Shell]) -> None:
    alice, bob = shells
    page = parts("../reference/team.md")
    _create_team(alice, bob)
    _type(alice, "mkdir ~/.ssh", "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519")
    for title in ("Rename a secret", "Delete a secret", "Push and pull"):
        follow(page[title], alice)
    follow(IN_A_SCRIPT, alice)
    follow(page["Member keys"], alice)
    _type(alice, _COMMIT, "rm factorywager.team")
    follow(page["Recovery"], alice)
    _type(alice, "git checkout HEAD~1")
    follow(page["Older checkouts"], alice)
    assert alice.type("fw get STRIPE_KEY").text == "sk_test_example\n"


@pytest.mark.long
@pytest.mark.parametrize("is_alone", [False, True], ids=["a teammate", "a second key"])
def test_backup_guide_steps_replace_the_team_key_of_a_lost_laptop(shells: list[Shell], is_alone: bool) -> None:
    alice, other = shells
    section = parts("../guides/backup.md")["If you lose your laptop"]
    removing, renewing, adding = re.split("Once every team|Your teammate adds", section)
    _create_team(alice, other)
    _type(alice, "fw store backup ~/backups/ --sheet > ~/sheet.txt", "cd ../..", "mkdir new", "cp alice/.gitconfig new")
    _type(alice, "HOME=$PWD/new", "cd", "fw store restore ../alice/backups --key ../alice/sheet.txt")
    _type(alice, "git clone ../shop.git", "cd shop")
    if is_alone:
        _type(alice, "ssh-keygen -q -t ed25519 -N '' -f ~/key", "fw team add spare ~/key.pub")
        _type(other, "cd ../new", "HOME=$PWD", "export FACTORYWAGER_TEAM_IDENTITY_FILE=~/key", "cd shop")
    else:
        _type(other, "git clone ../shop.git", "cd shop")
    follow(removing, other)
    follow(renewing, alice)
    _type(alice, "mv alice.pub ~")
    _type(other, "mv ../../new/alice.pub .")
    follow(adding, other)
    _type(other, "printf replaced | fw set --store team STRIPE_KEY", _COMMIT)
    _type(alice, "git pull", "fw setup")
    assert alice.type("fw run -- printenv STRIPE_KEY").text == "replaced\n"
    _type(alice, "cd ../../alice", "HOME=$PWD", "cd shop", "git pull")  # the lost laptop
    assert alice.type("fw get --store team STRIPE_KEY").status == 4


@pytest.mark.long
def test_commands_of_the_team_guide_work(shells: list[Shell]) -> None:
    alice, bob = shells
    _create_team(alice, bob)
    follow(AT_A_TERMINAL, alice, secret="second")
    _type(alice, _COMMIT)

    _type(bob, "git clone ../shop.git", "cd shop")
    _type(bob, r"printf 'PORT=1\nSTRIPE_KEY=second\nDB_PASSWORD=Bo81mmTTa0291kkP\n' > .env")
    follow(GUIDE["If you already have a .env"], bob)
    _type(bob, "printf bobs | fw set DB_PASSWORD")
    _type(bob, "fw team push DB_PASSWORD --yes", _COMMIT)
    _type(alice, "git pull")
    follow(GUIDE["Get your teammates' changes"], alice)

    _type(bob, "printf bobs | fw set STRIPE_KEY", "fw team push STRIPE_KEY --yes", _COMMIT)
    _type(alice, "printf third | fw set STRIPE_KEY", "git pull")
    follow(GUIDE["When your copy differs from the team's"], alice, statuses={"fw team push": 22})

    _prepare_production(alice)
    _type(alice, f"echo {SOMEBODY} > server.pub")
    _type(alice, "ssh-keygen -q -t ed25519 -N '' -f ~/carol", "fw team add carol ~/carol.pub")
    follow(GUIDE["Restrict a profile"], alice)
    follow(GUIDE["Remove a member"], alice)


@pytest.mark.long
def test_deploy_guide_commands_give_a_server_access_to_the_teams_production_secrets(shells: list[Shell]) -> None:
    alice, server = shells
    section = DEPLOY_GUIDE["Your own server"].partition("### Without")[0]
    making, adding, starting, unit = re.split("On your machine|In the server's checkout|Under .systemd", section)
    _type(alice, "git init --bare ../shop.git", "git clone ../shop.git", "cd shop", "echo '.env*' > .gitignore")
    _type(alice, "echo STRIPE_KEY=sk_test_earlier > .env", "fw import --yes", "fw team init alice")
    _prepare_production(alice)
    _type(alice, "fw team restrict production", "fw team push STRIPE_KEY DB_PASSWORD --profile production --yes")
    follow(making, server)
    _type(server, "mv server.pub ../alice/shop")
    follow(adding, alice)
    _type(alice, _COMMIT)
    _type(server, "git clone ../shop.git", "cd shop")
    shown = follow(starting.replace("npm start", "printenv STRIPE_KEY DB_HOST"), server)
    assert shown.split() == ["Lv3Ty7Np1Ws5Qe9d", "db.example.com"]

    (variable,) = re.findall(r"^Environment\w*=(.*)", unit, re.M)
    (command,) = re.findall(r"^ExecStart=\S*/(fw .* --) ", unit, re.M)
    _type(server, "unset FACTORYWAGER_STORE")
    assert server.type(f"{variable} {command} printenv STRIPE_KEY DB_HOST").text.split() == shown.split()
