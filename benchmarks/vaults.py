"""The vault and its peers: a thousand entries each, in a directory that is removed at the end."""

import importlib.util
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path

from daemons import SERVICE

from factorywager.addons.bench import peers
from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.library import LIBRARY_NAME
from factorywager.addons.bench.measure import Case, SkippedCase
from factorywager.addons.bench.scratch import make_entry_names, make_test_value
from factorywager.addons.bench.worker import Worker

FRESH, ONE, MANY = GROUPS = ("vault: one secret, a whole process", "vault: one secret", "vault: 1,000 secrets")

_ENTRIES = {name: make_test_value(number) for number, name in enumerate(make_entry_names(1000))}
_NAME = next(iter(_ENTRIES))
_PHRASE = "made up phrase"
_WORKER = Path(__file__).parent / "workers/vaults.py"
_PATIENCE = 120.0  # seconds for any step of the preparation

_PASS = SkippedCase("pass", "not installed: install the Debian packages pass and gnupg")
_NOT_INSTALLED = {
    "keyrings.alt": SkippedCase(
        "python-keyring's EncryptedKeyring", "not installed: install the PyPI packages keyrings.alt and pycryptodome"
    ),
    "pykeepass": SkippedCase("pykeepass", "not installed: install the PyPI package pykeepass"),
}

# A whole program that reads one entry; its arguments are FILE PHRASE SERVICE NAME.
_FRESH_CODE = {
    "keyrings.alt": "import sys; from keyrings.alt.file import EncryptedKeyring; k = EncryptedKeyring(); "
    "k.file_path, k.keyring_key, service, name = sys.argv[1:]; k.get_password(service, name) or sys.exit(1)",
    "pykeepass": "import sys; from pykeepass import PyKeePass; file, phrase, service, name = sys.argv[1:]; "
    "PyKeePass(file, phrase).find_entries(title=name, first=True).password or sys.exit(1)",
}
_KEYS = {"keyrings.alt": "encrypted", "pykeepass": "pykeepass"}


class Vaults:
    """A filled vault for this library and for each peer.

    Attributes:
        env: the environment of a program that uses them; a key file opens our vault.
        phrase_env: the same, but a passphrase opens our vault.
    """

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self._home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="fw-vaults-")))
        phrase = self._home / "phrase"
        phrase.touch(0o600)
        phrase.write_text(_PHRASE)
        plain = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "HOME": str(self._home)}
        self.env = {**plain, "FACTORYWAGER_HOME": str(self._home / "key-file")}
        self.phrase_env = {
            **plain,
            "FACTORYWAGER_HOME": str(self._home / "phrase-vault"),
            "FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase),
        }
        self._gpg_env = {**plain, "GNUPGHOME": str(self._home / "gnupg")}
        for env, mode in ((self.env, "key-file"), (self.phrase_env, "passphrase")):
            _run(sys.executable, "-m", "factorywager", "vault", "init", "--mode", mode, env=env)
            code = "import json, sys; from factorywager.blocking import Secrets; "
            code += "Secrets('vault').set_many(sys.argv[1], json.load(sys.stdin))"
            _run(sys.executable, "-c", code, SERVICE, env=env, stdin=json.dumps(_ENTRIES))

    def peers(self) -> Iterator[Worker | Case | SkippedCase]:
        """python-keyring's encrypted file and KeePass, warm and in a new process; pass in a new process only."""
        launcher = self._launcher(self.env)
        for module, absent in _NOT_INSTALLED.items():
            if not _installed(module):
                yield absent
                continue
            file = str(self._home / _KEYS[module])
            yield Worker([sys.executable, str(_WORKER), module, file, _PHRASE, SERVICE], self.env)
            argv = [sys.executable, "-c", _FRESH_CODE[module], file, _PHRASE, SERVICE, _NAME]
            yield launcher.time(f"{_KEYS[module]}.process", FRESH, absent.name, argv)
        yield from self._pass()

    def ours(self) -> Iterator[Case]:
        """Our vault in a new process."""
        for env, key, how in ((self.env, "vault_process", "key file"), (self.phrase_env, "vault_phrase", "passphrase")):
            case = peers.make_cold_start_case(self._launcher(env), "vault", SERVICE, _NAME)
            yield case._replace(key=f"library.{key}", group=FRESH, who=f"{LIBRARY_NAME}, {how}")

    def _pass(self) -> Iterator[Case | SkippedCase]:
        program = shutil.which("pass")
        if program is None or shutil.which("gpg") is None:
            yield _PASS
            return
        env = self._gpg_env
        Path(env["GNUPGHOME"]).mkdir(0o700)
        self._stack.callback(lambda: _run("gpgconf", "--kill", "gpg-agent", env=env))
        key = [
            "--batch",
            "--passphrase",
            "",
            "--quick-generate-key",
            "bench@example.com",
            "default",
            "default",
            "never",
        ]
        _run("gpg", *key, env=env)
        _run(program, "init", "bench@example.com", env=env)
        _run(program, "insert", "--multiline", _NAME, env=env, stdin=_ENTRIES[_NAME])
        store = self._home / ".password-store"
        for name in list(_ENTRIES)[1:]:  # the time depends on no value, and encrypting them takes a minute
            shutil.copyfile(store / f"{_NAME}.gpg", store / f"{name}.gpg")
        launcher = self._launcher(env)
        yield launcher.time("pass.process", FRESH, "pass show", [program, "show", _NAME])
        loop = 'for name in $(seq --format=entry-%05g 0 999); do pass show "$name" || exit 1; done'
        thousand = launcher.time(
            "pass.get_1000", MANY, "pass show, in a loop", [shutil.which("sh") or "sh", "-c", loop]
        )
        yield thousand._replace(secrets=1000)

    def _launcher(self, env: Mapping[str, str]) -> Launcher:
        launcher = Launcher(env)
        self._stack.callback(launcher.stop)
        return launcher


def renamed(case: Case) -> Case:
    """A case of this library as a case of the vault."""
    _, _, what = case.key.partition(".")
    return case._replace(key=f"library.vault_{what}", group=ONE if case.secrets == 1 else MANY)


def _installed(module: str) -> bool:
    try:
        return importlib.util.find_spec(module) is not None
    except ModuleNotFoundError:  # the package that would contain it is missing too
        return False


def _run(*argv: str, env: Mapping[str, str], stdin: str = "") -> None:
    subprocess.run(  # noqa: S603 - our own argument lists
        argv, env=dict(env), input=stdin, text=True, check=True, capture_output=True, timeout=_PATIENCE
    )
