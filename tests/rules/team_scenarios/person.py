"""`Person`: a user with a clone, who runs `fw` with or without a terminal, and git."""

import json
import os
import re
import select
import threading
import tomllib

from harness.runner import Result

from ..user import User, start_machine
from .files import PROFILES, find_entry
from .history import read_view

_HUNK = re.compile(r"<{7}.*\n((?s:.*?))\|{7}.*\n((?s:.*?))={7}\n((?s:.*?))>{7}.*\n")
_GIT_SETTINGS = "[merge]\nconflictStyle = diff3\n[pull]\nrebase = false\n[gc]\nauto = 0\n[maintenance]\nauto = false\n"


class Person(User):
    """Somebody with their own home, store and clone.

    Args:
        release: the source folder of an earlier release, which they use until `upgrade`.
        library: the compiled ``released/machine.c``, which `set_clock` needs.

    Attributes:
        seen: the view of all checkouts in which they have used `fw`.
        fetched: the view of the remote's main branch, as of their last fetch.
        stored: the project's values in their own store, by entry.
        branches: the branches that they have not merged yet.
    """

    def __init__(self, home, bus=None, release=None, library=None):
        super().__init__(home, bus)
        self.name = home.name
        self.clone = self.directory = home / "shop"
        self.clone.mkdir()
        self.public_key = ""
        self.seen = frozenset()
        self.fetched = frozenset()
        self.stored = {}
        self.branches = []
        self.changes_members_on_branch = False
        self.has_abandoned = False
        self.has_deployed = False
        self.env |= {"TERM": "dumb", "COLUMNS": "1000", "GIT_MERGE_AUTOEDIT": "no"}
        with (home / ".gitconfig").open("a") as settings:
            settings.write(_GIT_SETTINGS)
        self.is_on_release = release is not None
        self.has_profiles = release is None or release.parent.name != "1.5"  # restricted ones, and `team trust`
        self._library = library
        self._start_machine(release)

    def _start_machine(self, release):
        is_plain = release is None and self._library is None
        self._machine, _ = start_machine() if is_plain else start_machine(release, self._library)

    def set_clock(self, hours_ahead):
        self.env["CLOCK_BEHIND"] = str(-hours_ahead * 3600)

    def upgrade(self):
        self.is_on_release = False
        self.has_profiles = True
        self._start_machine(None)

    @property
    def view(self):
        return read_view(self.directory)

    @property
    def is_current(self):
        """Whether this checkout has everything that they have seen or fetched."""
        return self.seen | self.fetched <= self.view

    @property
    def has_dotenv(self):
        """Whether their clone has a ``.env``, so that production inherits development's secrets there."""
        return (self.clone / ".env").exists()

    def read_branch(self):
        return self.git("branch --show-current").text.strip()

    def list_variables(self):
        return sorted(tomllib.loads((self.directory / "factorywager.toml").read_text())["secrets"])

    def read_store(self):
        rows = json.loads(self.run_module("rules.team_scenarios.inside", "print_store", *PROFILES))
        return {find_entry(service, name): value for service, name, value in rows}

    def update_fetched(self):
        notes = self.git("ls-tree --name-only origin/main:notes", status=(0, 128))  # 128 until the first note is pushed
        self.fetched = frozenset(map(int, notes.out.split()))

    def fix_manifest(self):
        """Settle git's conflicts in the manifest: keep the lines that either side added, without the deleted ones."""

        def merge(hunk):
            ours, base, theirs = (part.splitlines(keepends=True) for part in hunk.groups())
            kept = [line for line in ours if line in theirs or line not in base]
            return "".join(kept + [line for line in theirs if line not in ours and line not in base])

        manifest = self.directory / "factorywager.toml"
        manifest.write_text(_HUNK.sub(merge, manifest.read_text()))

    def use_terminal(self, words, answer):
        """Run `fw` at a terminal; the screen is returned as standard error.

        Args:
            answer: gets the screen's last line, and returns what to type, or ``None`` if that is no question.
        """
        keyboard, device = os.openpty()
        ended, ending = os.pipe()
        results = []

        def run():
            try:
                results.append(self._run("rules.team_scenarios.inside", ["use_terminal", os.ttyname(device), *words]))
            finally:
                os.close(ending)

        thread = threading.Thread(target=run)
        thread.start()
        screen = ""
        while keyboard in select.select([keyboard, ended], [], [])[0]:
            screen += os.read(keyboard, 65536).decode().replace("\r", "")
            typed = answer(screen.rpartition("\n")[2])
            if typed is not None:
                os.write(keyboard, typed.encode())
        thread.join()
        for descriptor in (keyboard, device, ended):
            os.close(descriptor)
        return Result(results[0].status, b"", screen + results[0].err)
