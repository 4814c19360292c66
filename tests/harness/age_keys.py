"""Create keys and encrypted files with the real `age`, `age-keygen` and `ssh-keygen`."""

import os
import subprocess
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPublicNumbers

from .parts import require
from .terminal import Terminal

PASSPHRASE = "made up phrase"


def run_age(*arguments: str | Path, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    (age,) = require("age")
    return subprocess.run(
        [age, *arguments], input=stdin, capture_output=True, check=False, timeout=60, start_new_session=True
    )


def create_age_key() -> tuple[str, str]:
    """Return the text of a key file, and its public key."""
    (keygen,) = require("age-keygen")
    text = subprocess.run([keygen], capture_output=True, text=True, check=True, timeout=60).stdout
    return text, text.partition("public key: ")[2].split()[0]


def create_ssh_key(path: Path, *options: str, passphrase: str = "") -> str:
    """Write a private key and its .pub file, and return the public key. It is Ed25519 unless the options say."""
    (keygen,) = require("ssh-keygen")
    subprocess.run([keygen, "-q", "-t", "ed25519", *options, "-N", passphrase, "-f", path], check=True, timeout=60)
    return Path(f"{path}.pub").read_text().strip()


def format_rsa_key(bits: int) -> str:
    """Return an RSA public key of this size. It has no private key, which would take long to generate."""
    key = RSAPublicNumbers(65537, (1 << bits - 1) + 12345).public_key()
    return key.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode()


def protect_file(path: Path, *options: str) -> None:
    """Encrypt a file in place with `age --passphrase`."""
    (age,) = require("age")
    terminal = Terminal([age, "-p", *options, "-o", "protected", path.name], env=os.environ, directory=path.parent)
    for question in ("Enter passphrase", "Confirm passphrase"):
        terminal.expect(question)
        terminal.type(f"{PASSPHRASE}\n")
    assert terminal.end() == 0, terminal.screen
    (path.parent / "protected").replace(path)
