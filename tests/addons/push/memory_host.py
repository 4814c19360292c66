"""`MemoryProject`: a project whose `fw` commands run in this process, against a host in memory."""

import os
from collections import Counter
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

from factorywager.addons.push import pushing
from factorywager.addons.push.hosts import HOSTS
from factorywager.addons.push.hosts.host import Call, Host
from factorywager.cli.session import Session
from factorywager.errors import PlatformError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.records.pushes import Destination, PushRecords
from factorywager.stores.vault.store import VaultStore
from factorywager.system.terminal.prompts import Prompts
from harness.in_process import InProcess
from harness.protection import make_unlocker, protect

PRODUCTION, DEVELOPMENT = "local.shop/production", "local.shop"
HEAD = '[project]\nname = "shop"\nservice = "local.shop"\n[profiles.production]\ninherits = ["default"]\n'
DOTENV = '[dotenv]\nfiles = [".env", ".env.production"]\nloaders = ["next"]\n'


def answer(result=None):
    yield from ()
    return result


class MemoryHost(Host):
    """Its destination is the argument ``--to=PLACE``, or else the variable PLACE. All have the same name."""

    title, programs, tokens, max_bytes = "Example", ("example",), ("HOST_TOKEN",), 1000

    def find_destination(self, client, project):
        named = [word.removeprefix("--to=") for word in self.arguments if word.startswith("--to=")]
        return answer(Destination("Example", {"place": named[0] if named else os.environ.get("PLACE", "shop")}))

    def build_calls(self, changes):
        return (Call([name], []) for name in changes)


class MemoryProject(InProcess):
    """The project is in the current folder. The hosts github and fly are `MemoryHost`, and share their secrets.

    Attributes:
        host: the host's secrets.
        faults: by name, what goes wrong with a write: "deny", "ignore", or after it, "late" or "unlisted".
        tokens: what the host's CLI got from the project at the last push.
        prompts: the entries that each prompt for the passphrase named.
        details, messages: each row's explanation, and stderr, of the last call of `push`.
    """

    def __init__(self, folder, monkeypatch):
        self.host, self.faults, self.tokens, self.prompts = {}, {}, {}, []
        self._monkeypatch = monkeypatch
        self._stamps, self._writes = "times", Counter()
        (folder / "shop").mkdir()
        monkeypatch.chdir(folder / "shop")
        monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
        for host in ("github", "fly"):
            monkeypatch.setitem(HOSTS, host, MemoryHost)
        monkeypatch.setattr(pushing, "HostClient", self._open_client)
        monkeypatch.setattr(Session, "unlock_key", self._unlock_key)

    def declare(self, secrets, tables=""):
        Path("factorywager.toml").write_text(f"{HEAD}{tables}[secrets]\n{secrets}")

    def store(self, service=PRODUCTION, **entries):
        with closing(VaultStore()) as store:
            run(Operations(store).set_many(service, {name: Secret(text) for name, text in entries.items()}))

    def protect(self, **entries):
        with closing(VaultStore()) as store:
            for name, text in entries.items():
                protect(store, PRODUCTION, name, text)

    def delete(self, name):
        with closing(VaultStore()) as store:
            run(Operations(store).delete(Ref(PRODUCTION, name)))

    def push(self, line="", *, status=0):
        """Return each secret's action, or the reason for skipping it."""
        done = self.fw(f"push github --profile production --yes --json {line}", status=status)
        rows = done.json()["targets"][0]["secrets"]
        self.messages = done.err
        self.details = {row["name"]: row["detail"] for row in rows}
        assert len(rows) == len(self.details)
        return {row["name"]: row["reason"] or row["action"] for row in rows}

    def set_stamps(self, kind):
        """Choose what the host lists: "times", "digests", "names", or "nothing"."""
        self._stamps = kind
        self._monkeypatch.setattr(MemoryHost, "has_digests", kind == "digests")

    def use_terminal(self, reply):
        """From now on, a user answers each question with the result of ``reply``."""
        self._monkeypatch.setattr(Session, "can_prompt_at_terminal", True)
        self._monkeypatch.setattr(Prompts, "confirm", lambda *_, **__: reply())

    @property
    def records(self):
        return PushRecords.locate("vault", DEVELOPMENT).read_all()

    def edit_record(self, **fields):
        """Change the first target's record."""
        PushRecords.locate("vault", DEVELOPMENT).save(self.records[0]._replace(**fields))

    def send(self, call, changes):
        (name,) = call.names
        fault = self.faults.get(name)
        if fault not in ("deny", "ignore"):
            self._writes[name] += 1
            if changes[name] is None:
                del self.host[name]
            else:
                self.host[name] = changes[name].decode()
        if fault == "unlisted":
            self.faults["list"] = "deny"
        if fault in ("deny", "late"):
            raise PlatformError("the write failed")
        return answer()

    def _list_secrets(self):
        if "list" in self.faults:
            raise PlatformError("the list failed")
        times = {name: f"{self._writes[name]} {value}" for name, value in self.host.items()}
        listings = {"times": times, "digests": dict(self.host), "names": dict.fromkeys(self.host), "nothing": None}
        return answer(listings[self._stamps])

    def _open_client(self, host, root, tokens, timeout, warn):
        self.tokens = tokens
        return SimpleNamespace(check_version=answer, list_secrets=self._list_secrets, send=self.send)

    def _unlock_key(self, program, record, refs):
        self.prompts.append(sorted(ref.name for ref in refs))
        return make_unlocker().ask(record, refs)
