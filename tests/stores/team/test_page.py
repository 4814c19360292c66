"""Alice types the commands of docs/guides/teams.md at a terminal, while Bob changes secrets in his own clone."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.pages.journey import follow
from harness.shell import Shell
from harness.team import SOMEBODY

PAGE = Path(__file__).parents[3] / "docs/guides/teams.md"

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


@pytest.mark.long
def test_the_page_s_commands(shells: list[Shell]) -> None:
    alice, bob = shells
    _, creating, joining, restricting, changing, _, differing, deleting, removing = re.split(
        r"^## (?:Create a|If you already|Restrict a|Change a|Get your|When your|Delete a|Remove a)",
        PAGE.read_text(),
        flags=re.M,
    )
    _type(alice, "git init --bare ../shop.git", "git clone ../shop.git", "cd shop", "echo .env > .gitignore")
    _type(alice, r"printf 'STRIPE_KEY=Vx8Rm2Kq9TzLw4aa\nDB_PASSWORD=Zq81mmTTa0291kkP\n' > .env", "fw import --yes")
    _type(bob, "fw team key > ../alice/shop/bob.pub")
    follow(creating, alice)
    follow(changing, alice, secret="second")
    _type(alice, _COMMIT)

    _type(bob, "git clone ../shop.git", "cd shop")
    _type(bob, r"printf 'PORT=1\nSTRIPE_KEY=second\nDB_PASSWORD=Bo81mmTTa0291kkP\n' > .env")
    follow(joining, bob)
    _type(bob, "printf bobs | fw set DB_PASSWORD")
    _type(bob, "fw team push DB_PASSWORD --yes", _COMMIT)
    _type(alice, "git pull", "fw team pull DB_PASSWORD --yes")

    _type(bob, "printf bobs | fw set STRIPE_KEY", "fw team push STRIPE_KEY --yes", _COMMIT)
    _type(alice, "printf third | fw set STRIPE_KEY", "git pull")
    follow(differing, alice, statuses={"fw team push": 22}, edit=lambda kind, block: None)
    follow(deleting, alice)

    _type(alice, r"printf 'STRIPE_KEY=Lv3Ty7Np1Ws5Qe9d\nDB_PASSWORD=Hb62rrKKc7480ffM\n' > .env.production")
    _type(alice, "fw import --yes .env.production", "fw team push STRIPE_KEY DB_PASSWORD --profile production --yes")
    _type(alice, f"fw team add deploy {SOMEBODY}")
    follow(restricting, alice)
    follow(removing, alice, edit=lambda kind, block: None)
