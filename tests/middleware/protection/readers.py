"""A project with protected secrets, and a user who answers its prompts."""

import sys
from contextlib import closing
from typing import NamedTuple

from factorywager.blocking import Secrets
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.protection import PASSPHRASE, protect
from harness.terminal import Terminal

STRIPE, SIGNING, PLAIN, OTHER = (f"made-up-{name}-7Kq2Zx" for name in ("stripe", "signing", "plain", "other"))
MANIFEST = """\
[project]
name = "shop"

[secrets.STRIPE_KEY]
deliver = "shell"

[secrets.SIGNING_KEY]
required = false
default = "the-default"

[secrets.PLAIN_KEY]
deliver = "shell"
"""


def store_protected(service: str, name: str, value: str) -> None:
    with closing(VaultStore()) as store:
        protect(store, service, name, value)


def create_shop(command: CommandLine, more: str = "") -> CommandLine:
    (command.directory / "factorywager.toml").write_text(MANIFEST + more)
    store_protected("shop", "stripe-key", STRIPE)
    store_protected("shop", "signing-key", SIGNING)
    store_protected("com.example.other", "other-key", OTHER)
    with Secrets("vault") as secrets:
        secrets.set("shop", "plain-key", PLAIN)
    return command


class Answered(NamedTuple):
    """Attributes: ``prompt`` is the screen up to the first prompt, in the spelling of entry names."""

    status: int
    prompt: str
    screen: str


def start(command: CommandLine, *words: str, **variables: str) -> Terminal:
    """Start Python at a terminal."""
    env = {**command.env, "NO_COLOR": "1", **variables}
    return Terminal([sys.executable, *words], env=env, directory=command.directory, size=(400, 50))


def answer(terminal: Terminal) -> str:
    terminal.expect("Passphrase")
    terminal.expect(": ")
    prompt = terminal.screen.lower().replace("_", "-")
    terminal.type(f"{PASSPHRASE}\n")
    return prompt


def answer_once(command: CommandLine, *words: str, **variables: str) -> Answered:
    """Run Python at a terminal, where it must prompt exactly once."""
    terminal = start(command, *words, **variables)
    prompt = answer(terminal)
    status = terminal.end()
    assert terminal.screen.count("Passphrase") == 1, terminal.screen
    return Answered(status, prompt, terminal.screen)


def run_unasked(command: CommandLine, *words: str, **variables: str) -> Answered:
    """Run Python at a terminal, where it must not prompt."""
    terminal = start(command, *words, **variables)
    status = terminal.end()
    assert "Passphrase" not in terminal.screen
    assert "fw-protected" not in terminal.screen
    return Answered(status, "", terminal.screen)
