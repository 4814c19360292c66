"""Random sequences of commands and edits, against a model of what an app gets under `fw run`."""

from __future__ import annotations

import itertools
import json
import re

import pytest
from dotenv import dotenv_values
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule, run_state_machine_as_test

from harness.plugin.repeats import rarely

from .situations import make_value, name_entry, write_project
from .user import User, parse_environment

NAMES = ("API_TOKEN", "DB_PASSWORD")
names = st.sampled_from(NAMES)


class Project(RuleBasedStateMachine):
    """A value in .env wins, then the user's own unless it is an old copy of the team's, then the team's."""

    def __init__(self, folder):
        super().__init__()
        self.counter = itertools.count()
        self.user, self.mate = User(folder / "ada"), None
        self.folder, self.file = folder, folder / "ada" / "shop" / ".env"
        self.lines = {name: self.draw_value() for name in NAMES}
        self.own, self.team, self.copied, self.protected = {}, {}, set(), set()
        self.is_imported = False
        texts = {"requirements.txt": "python-dotenv\n", "app.py": "import dotenv\ndotenv.load_dotenv()\n"}
        write_project(self.user, self.file.parent, texts | {".env": ""})
        self.file.write_text("".join(f"{name}={value}\n" for name, value in self.lines.items()))
        self.user.prepare_protection()
        self.import_file()

    def draw_value(self):
        return make_value(str(next(self.counter)))

    def find_stored(self, name):
        return (
            self.team[name]
            if name in self.copied or (name in self.team and name not in self.own)
            else self.own.get(name)
        )

    def store(self, name, value):
        self.own[name] = value
        self.copied.discard(name)

    @precondition(lambda self: self.lines)
    @rule()
    def import_file(self):
        self.user.do("import --force")
        for name, value in self.lines.items():
            if value != self.find_stored(name):
                self.store(name, value)
        self.lines, self.is_imported = {}, True

    @precondition(lambda self: self.is_imported)
    @rule(name=names, spelling=st.sampled_from(["{}", "{} --service local.shop", "{entry}"]))
    def set_value(self, name, spelling):
        value = self.draw_value()
        self.user.do("set " + spelling.format(name, entry=name_entry(name)), value)
        self.store(name, value)

    @precondition(lambda self: self.is_imported and self.own)
    @rule(data=st.data())
    def delete(self, data):
        name = data.draw(st.sampled_from(sorted(self.own)))
        self.user.do(f"delete {name}")
        del self.own[name]
        self.copied.discard(name)
        self.protected.discard(name)

    @precondition(lambda self: self.is_imported and self.own)
    @rule(data=st.data())
    def protect(self, data):
        name = data.draw(st.sampled_from(sorted(self.own)))
        self.user.do(f"protect {name}")
        self.protected.add(name)

    @precondition(lambda self: self.is_imported and self.own)
    @rule(data=st.data())
    def rotate(self, data):
        name = data.draw(st.sampled_from(sorted(self.own)))
        before, was_shared = self.find_stored(name), self.own[name] == self.team.get(name)
        self.user.do(f"rotate {name} --driver generated")
        self.store(name, self.user.do(f"get -n {name}"))
        assert self.own[name] != before
        if was_shared:
            self.team[name] = self.own[name]
            self.copied.add(name)

    @precondition(lambda self: self.is_imported and self.mate is None and not self.protected)
    @rule()
    def found_team(self):
        self.mate = User(self.folder / "teammate")
        (self.folder / "mate.pub").write_text(self.mate.do("team key"))
        for line in ("team init ada", "allow", "sync apply", f"team add mate {self.folder}/mate.pub"):
            self.user.do(line)
        self.mate.directory = self.user.directory
        self.team, self.copied = dict(self.own), set(self.own)

    @precondition(lambda self: self.mate is not None)
    @rule(name=names)
    def change_team_value(self, name):
        self.team[name] = self.draw_value()
        self.mate.do(f"set {name} --store team", self.team[name])

    @rule(name=names)
    def edit_file(self, name):
        self.lines[name] = self.draw_value()
        kept = re.sub(rf"^(# )?{name}=.*\n", "", self.file.read_text(), flags=re.M)
        self.file.write_text(f"{kept}{name}={self.lines[name]}\n")

    @precondition(
        lambda self: self.is_imported and all(self.lines.get(name) or self.find_stored(name) for name in NAMES)
    )
    @rule()
    def undo_import(self):
        """The file gets what the app got. Which secrets stay stored depends on the undo records, so that is read."""
        self.lines = {name: self.lines.get(name) or self.find_stored(name) for name in NAMES}
        self.user.do("import --undo --all")
        assert dotenv_values(self.file) == self.lines
        left = {row["name"].upper().replace("-", "_") for row in json.loads(self.user.do("list --all --json"))}
        self.own = {name: self.user.do(f"get -n fw://local.shop/{name_entry(name)}") for name in left}
        self.copied &= left
        self.protected &= left
        self.is_imported = False

    @invariant()
    def app_gets_the_models_values(self):
        expected = {name: self.lines.get(name) or self.find_stored(name) for name in NAMES}
        done = self.user.fw("run -- env -0")
        if None in expected.values():
            assert (done.status, done.out) == (3, b""), done
            return
        assert done.status == 0, done
        seen = dotenv_values(self.file) | parse_environment(done.out.decode())  # as load_dotenv() does
        assert {name: seen.get(name) for name in NAMES} == expected, done.err


@pytest.mark.long
@pytest.mark.smoke
def test_run_follows_every_sequence(tmp_path_factory):
    limits = settings(max_examples=rarely(120), stateful_step_count=12, database=None, phases=[Phase.generate])
    run_state_machine_as_test(lambda: Project(tmp_path_factory.mktemp("sequence")), settings=limits)
