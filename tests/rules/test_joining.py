"""`fw setup` changes nothing silently for a member with dotenv files. Real loaders give the expected values."""

import random
import re
import shutil
import sys
from itertools import product
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from factorywager.errors import PlatformError
from factorywager.stores.vault.store import VaultStore
from harness.loader_apps import APPS, LAYERED_APPS
from harness.loaders import build_environment, parse_output
from harness.runner import check_status, git
from rules.differential.checkout import mentions
from rules.local_team import Member, _Terminal
from rules.user import User

pytestmark = pytest.mark.external

LOADERS = {name: LAYERED_APPS[name] for name in ("next", "dotenv", "python-dotenv")}
LOADERS |= {name: APPS[name] for name in ("compose-env-file", "python-dotenv-override", "uv")}
SAMPLE = "postgres://app:app@localhost/shop"
OWN = "own7Hq2Zx9Lm4Rt6"
# The member's lines, in which TEAM stands for the team's value.
LINES = {
    "EQUAL_TOKEN": ["TEAM"],
    "QUOTED_TOKEN": ['"TEAM" # the usual one'],
    "OWN_TOKEN": [OWN],
    "EMPTY_TOKEN": [""],
    "SAMPLE_TOKEN": [SAMPLE],
    "PLACEHOLDER_TOKEN": ["change-me-5Rt1xqZ8"],
    "ABSENT_TOKEN": [],
    "FILLED_TOKEN": ["", "TEAM"],
    "DOUBLED_TOKEN": ["TEAM", "TEAM"],
    "REPLACED_TOKEN": ["old3Vb8Nc5Xk1Jw", OWN],
    "HASH_TOKEN": [f"{OWN}#cd"],
    "DOLLAR_TOKEN": [rf"{OWN}\$Zr5"],
    "BACKSLASH_TOKEN": [rf"'{OWN}\\b'"],
    "BACKTICK_TOKEN": [f"`{OWN}`"],
}
NAMES = [*LINES, "PORT"]
FIRST = {name: f"first{number}Kd8Wn5Zc1TyQ4" for number, name in enumerate(LINES)}
SECOND = {name: f"second{number}Pz4Mh8Gv2Bs7" for number, name in enumerate(LINES)}
EXAMPLE = "PORT=3000\n" + "".join(f"{name}={SAMPLE if name == 'SAMPLE_TOKEN' else ''}\n" for name in LINES)


def format_values(values):
    return "".join(f"{name}={value}\n" for name, value in values.items())


def format_lines(names):
    return "".join(f"{name}={text.replace('TEAM', FIRST[name])}\n" for name in names for text in LINES[name])


TEXT = f"PORT=4000\n{format_lines(LINES)}"
MEMBER_FILES = {
    "base": {".env": TEXT},
    "local": {".env.local": TEXT},
    "both": {".env": TEXT, ".env.local": TEXT},
    "layered": {".env": f"PORT=5000\n{format_values(FIRST)}", ".env.local": format_lines(list(LINES)[::2])},
    "development": {".env.development": TEXT},
}


class Dialogue(_Terminal):
    """Gives one answer wherever it is offered, or seeded ones for ``mixed``, and records them by variable."""

    def __init__(self, policy, meanwhile=lambda: None):
        self.policy = policy
        self.meanwhile = meanwhile
        self.random = random.Random(1)
        self.chosen = {}
        self.offset = 0

    def ask(self, question, deadline, *, hidden, purpose):
        shown = sys.stderr.getvalue()[self.offset :]
        facts = re.findall(r"(?m)^\S+ has (?:the team's .* in plaintext|.* value for \w+)\.$", shown)
        names = [name for name in LINES if mentions(" ".join([*facts, question]), name)]
        answer = self.random.choice(["y", "n", "mine"]) if self.policy == "mixed" else self.policy
        if not names or (answer == "mine" and "mine" not in question):
            answer = "n"
        self.chosen |= dict.fromkeys([*names, *["equal"] * ("Remove the plaintext" in question)], answer)
        self.answers = [self.meanwhile, "" if hidden else answer]
        self.offset += len(shown)
        return super().ask(question, deadline, hidden=hidden, purpose=purpose)


class Team:
    """Alice has imported and shared her file, and then changed every value. Bob has a clone from before that change."""

    def __init__(self, root, loader, folder):
        self.root, self.make_driver = root, None
        self.directory = root / "shop"
        self.folder = self.directory / folder
        self.app = LOADERS[loader]
        self.bob = Member(self, "bob")

    def create(self, founder_file):
        alice = Member(self, "alice")
        self.folder.mkdir(parents=True)
        self.write({**self.app.files, f"{founder_file}.example": EXAMPLE})
        (self.directory / ".gitignore").write_text(".env*\n!*.example\n")
        if self.folder != self.directory:
            (self.directory / "package.json").write_text('{"workspaces": ["apps/*"]}')
        git(self.directory, "init -q")
        git(self.directory, "add .")
        git(self.directory, "commit -qm start")
        self.write({founder_file: f"PORT=3000\n{format_values(FIRST)}"})
        for line in ("import --yes", "team init alice", f"team add bob {self.bob.fw('team key').text.strip()}"):
            alice.fw(line)
        alice.directory = self.folder
        alice.fw(f"team push --yes {' '.join(LINES)}")
        git(self.directory, "add .")
        git(self.directory, "commit -qm share")
        for name, value in SECOND.items():
            alice.fw(f"set {name} --store team", stdin=value)
        git(self.directory, "commit -qam change")
        git(self.directory, "tag changed")
        git(self.directory, "reset -q --hard HEAD~")
        git(self.directory, "clean -qfx")

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).write_text(text)

    def read_files(self):
        return {path.name: path.read_text() for path in self.folder.glob(".env*")}

    def set_up(self, policy, options="", meanwhile=lambda: None, status=0, **env):
        """Run Bob's `fw setup`; the policy ``script`` has no terminal."""
        dialogue = Dialogue(policy, meanwhile)
        env["COLUMNS"] = "1000"
        if policy == "script":
            done = self.bob.fw(f"setup {options}", env=env, status=status)
        else:
            done = self.bob._run(f"setup {options}".split(), b"", dialogue, {"FACTORYWAGER_INTERACTIVE": "1", **env})
            check_status(["fw", "setup"], done, status)
        return SimpleNamespace(err=done.err, chosen=dialogue.chosen)

    def start(self, *options, mode="development"):
        """Return what Bob's app gets, and what `fw run` prints."""
        user = User(self.bob.home)
        user.directory = self.folder
        words = ["run", *options, "--", *self.app.probe.build_command(self.folder, NAMES)]
        done = user.fw(*words, env={**build_environment(mode) | self.bob.env, "COLUMNS": "1000"})
        return parse_output(done.out, NAMES), done.err

    def enter_worktree(self):
        git(self.directory, "worktree add -q ../fix")
        self.folder = self.bob.directory = self.root / "fix"


@pytest.fixture
def join(tmp_path_factory):
    """Return a `Team`. Each is built once, and copied back to the same path."""

    def load(loader="next", founder_file=".env", folder=""):
        root = tmp_path_factory.getbasetemp() / "joining"
        saved = root.with_name(f"joining-{loader}{founder_file}-{bool(folder)}")
        shutil.rmtree(root, ignore_errors=True)
        if saved.exists():
            shutil.copytree(saved, root)
        else:
            Team(root, loader, folder).create(founder_file)
            shutil.copytree(root, saved)
        return Team(root, loader, folder)

    return load


def check_joining(team, policy):
    before = team.app.probe.read(team.folder, NAMES)
    setup = team.set_up(policy)
    after, messages = team.start()
    equal = [name for name in LINES if before[name] == FIRST[name]]
    chosen = dict.fromkeys(equal, setup.chosen.get("equal")) | setup.chosen
    for name in NAMES:
        if before[name] is None or chosen.get(name) == "y":
            assert after[name] == FIRST.get(name), (name, setup.err)
        elif after[name] != before[name]:
            assert policy == "script", (name, setup.err)
            assert mentions(setup.err, name), (name, setup.err)
    if policy == "y":
        assert (after, messages) == ({**FIRST, "PORT": before["PORT"]}, "")

    files = team.read_files()
    again = team.set_up("script" if policy == "script" else "n")
    assert team.read_files() == files
    assert "another value" not in again.err
    assert all(chosen.get(name) == "n" for name in again.chosen), again.err

    git(team.directory, "reset -q --hard changed")
    later, messages = team.start()
    for name in LINES:
        if before[name] is None or chosen.get(name) == "y":
            assert later[name] == SECOND[name], name
        elif policy != "script":
            assert later[name] == before[name], name
        if later[name] == FIRST[name] and chosen.get(name) != "mine":
            assert mentions(messages, name) or re.search(r"\d+ more", messages), (name, messages)
        if chosen.get(name) == "mine":
            assert not mentions(messages, name)


POLICIES = ["y", "n", "mine", "mixed", "script"]
SWEEP = [
    *product(
        ["next", "dotenv", "python-dotenv"], [".env", ".env.local"], ["base", "local", "both", "layered"], POLICIES
    ),
    *product(["compose-env-file", "python-dotenv-override"], [".env"], ["base"], POLICIES),
    *product(["next"], [".env.local"], ["development"], POLICIES),
]
ALWAYS = [
    ("next", ".env.local", "base", "mixed"),
    ("next", ".env.local", "base", "script"),
    ("next", ".env.local", "development", "mixed"),
    ("next", ".env", "local", "y"),
    ("next", ".env", "local", "script"),
    ("next", ".env", "both", "mine"),
    ("dotenv", ".env", "base", "mine"),
    ("dotenv", ".env", "base", "y"),
    ("dotenv", ".env", "local", "n"),
    ("python-dotenv", ".env.local", "layered", "mixed"),
    ("compose-env-file", ".env", "base", "mine"),
]


@pytest.mark.parametrize(
    ("loader", "founder_file", "member_files", "policy"),
    [pytest.param(*case, marks=() if case in ALWAYS else pytest.mark.long) for case in SWEEP],
)
def test_setup_gives_a_new_members_app_the_team_or_personal_values_that_they_chose(
    join, loader, founder_file, member_files, policy
):
    team = join(loader, founder_file)
    team.write(MEMBER_FILES[member_files])
    check_joining(team, policy)


@pytest.mark.parametrize("policy", ["mixed", "script"])
def test_a_member_s_app_in_a_monorepo_gets_the_values_they_chose(join, policy):
    team = join("next", ".env.local", "apps/web")
    team.write(MEMBER_FILES["base"])
    check_joining(team, policy)


def test_a_repeated_line_is_kept_for_a_loader_that_takes_the_first(join):
    team = join("uv")
    team.write({".env": format_lines(["REPLACED_TOKEN"])})
    check_joining(team, "mine")


def test_export_ignores_an_env_local_that_is_a_copy_of_the_imported_dotenv_file(join):
    team = join("next")
    team.write({".env": EXAMPLE})
    team.set_up("y")
    team.write({".env.local": (team.folder / ".env").read_text() + "SKIP_AUTH=1\n"})
    assert "SKIP_AUTH" not in team.bob.fw("export --format dotenv").text


def test_setup_in_a_monorepo_prompts_only_once_for_a_differing_root_dotenv_value(join):
    team = join("next", ".env.local", "apps/web")
    (team.directory / ".env").write_text(f"ROOT_TOKEN={OWN}\n")
    team.bob.fw("import --yes .env")
    team.bob.fw("team push --yes ROOT_TOKEN")
    (team.directory / ".env").write_text(f"ROOT_TOKEN={OWN}2\n")
    assert team.set_up("n").err.count("Discard") == 1


def test_setup_offers_no_personal_value_that_run_would_reject(join):
    team = join("next", ".env.local")
    manifest = team.folder / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("OWN_TOKEN = {}", 'OWN_TOKEN = { pattern = "first.*" }'))
    team.write({".env": f"OWN_TOKEN={OWN}\nDOLLAR_TOKEN={OWN}\\$&\n", ".env.development": "DOLLAR_TOKEN=other\n"})
    assert team.set_up("mine").chosen == {"OWN_TOKEN": "n", "DOLLAR_TOKEN": "n"}


@pytest.mark.parametrize("source", ["none", "example", "tracked"])
def test_setup_in_a_fresh_clone_asks_no_question(join, source):
    team = join("next", ".env.local")
    if source != "none":
        team.write({".env": EXAMPLE + "HOST=localhost\n" * (source == "tracked")})
    if source == "tracked":
        git(team.directory, "add -f .env")
        git(team.directory, "commit -qm defaults")
    setup = team.set_up("n")
    assert not setup.chosen
    assert "warning" not in setup.err
    assert mentions(setup.err, "SAMPLE_TOKEN") == (source != "none")
    assert team.start() == ({**FIRST, "PORT": "3000"}, "")
    git(team.directory, "diff --exit-code")


@pytest.mark.parametrize("member_files", ["both", "local"])
def test_setup_removes_duplicate_lines_so_that_tests_get_the_team_s_values(join, member_files):
    team = join()
    team.write(MEMBER_FILES[member_files])
    team.set_up("y")
    assert "first" not in str(team.read_files())
    git(team.directory, "reset -q --hard changed")
    assert team.start(mode="test")[0].items() >= SECOND.items()


def test_setup_in_a_script_warns_of_changed_values_even_if_it_fails(join):
    team = join()
    manifest = team.folder / "factorywager.toml"
    team.write({".env": f"SAMPLE_TOKEN={SAMPLE}\nPOOL=${{SAMPLE_TOKEN}}?pool=1\n"})
    manifest.write_text(f"{manifest.read_text()}\n[secrets.UNSHARED_TOKEN]\nrequired = true\n")
    setup = team.set_up("script", status=8)
    assert "warning: your app now gets another value for SAMPLE_TOKEN, POOL" in setup.err


def test_setup_warns_that_an_ambiguous_line_s_value_may_change(join):
    team = join(founder_file=".env.local")
    team.write({".env.development": "SAMPLE_TOKEN=mine#7Kq2Zx\n"})
    assert "may now get another value for SAMPLE_TOKEN" in team.set_up("script").err


def test_setup_reports_secrets_that_remain_in_plaintext(join):
    team = join()
    team.write({".env": f"TUNNEL_TOKEN={OWN}\n"})
    assert "TUNNEL_TOKEN in plaintext; run `fw import" in team.set_up("y").err


@pytest.mark.parametrize("policy", ["y", "mine"])
def test_setup_fails_and_keeps_a_dotenv_edit_made_during_its_prompt(join, policy):
    team = join()
    team.write({".env": f"OWN_TOKEN={OWN}\n"})
    team.set_up(policy, meanwhile=lambda: team.write({".env": f"OWN_TOKEN={OWN}2\n"}), status=12)
    assert team.start()[0]["OWN_TOKEN"] == f"{OWN}2"
    assert team.bob.read_own("", "OWN_TOKEN") == FIRST["OWN_TOKEN"]


def test_setup_keeps_the_plaintext_dotenv_value_if_the_store_fails_to_save_it(join):
    team = join()
    team.write({".env": f"OWN_TOKEN={OWN}\n"})
    with patch.object(VaultStore, "wait_until_saved", create=True, side_effect=PlatformError("it was restarted")):
        team.set_up("mine", status=PlatformError.exit_status)
    assert OWN in team.read_files()[".env"]


def test_answering_mine_does_not_overwrite_an_existing_personal_value(join):
    team = join()
    for value, answer in ((OWN, "mine"), (f"{OWN}2", "n")):
        team.write({".env": f"OWN_TOKEN={value}\n"})
        assert team.set_up("mine").chosen == {"OWN_TOKEN": answer}
    assert team.bob.read_own("", "OWN_TOKEN") == OWN


@pytest.mark.parametrize(("policy", "text"), [("y", OWN), ("script", "")])
def test_setup_links_a_dotenv_line_to_the_store_even_if_the_shell_sets_the_variable(join, policy, text):
    team = join()
    team.write({".env": f"OWN_TOKEN={text}\n"})
    team.set_up(policy, OWN_TOKEN="from-the-shell")
    assert team.start() == ({**FIRST, "PORT": None}, "")


def test_setup_with_production_profile_does_not_adopt_values_from_the_development_dotenv(join):
    team = join("dotenv")
    manifest = team.folder / "factorywager.toml"
    manifest.write_text(f'{manifest.read_text()}\n[profiles]\nproduction = {{ inherits = ["default"] }}\n')
    for name, value in SECOND.items():
        team.bob.fw(f"set {name} --store team --profile production", stdin=value)
    team.set_up("script")
    team.write({".env": team.read_files()[".env"] + format_lines(["OWN_TOKEN", "SAMPLE_TOKEN"])})
    assert "another value" not in team.set_up("mine", "--profile production").err
    assert team.start()[0].items() >= {("OWN_TOKEN", OWN), ("SAMPLE_TOKEN", SAMPLE)}
    assert team.start("--profile", "production")[0]["OWN_TOKEN"] == SECOND["OWN_TOKEN"]


def test_setup_in_a_worktree_copies_the_members_dotenv_and_does_not_store_differing_values(join):
    team = join("next", ".env.local")
    team.write({".env": f"PORT=4000\nOWN_TOKEN={OWN}\n"})
    team.set_up("mine")
    team.enter_worktree()
    assert "warning" not in team.set_up("script").err
    assert team.start() == ({**FIRST, "OWN_TOKEN": OWN, "PORT": "4000"}, "")
    team.write({".env.local": f"EQUAL_TOKEN={OWN}\n"})
    assert team.set_up("mine").chosen == {"EQUAL_TOKEN": "n"}


@pytest.mark.parametrize("founder_file", [".env", ".env.local"])
def test_setup_keeps_a_dotenv_symlink_out_of_the_checkout_and_run_advises_copying_it(join, founder_file):
    team = join("next", founder_file)
    text = format_lines(["OWN_TOKEN"])
    (team.root / "outside").write_text(text)
    (team.folder / ".env").symlink_to(team.root / "outside")
    team.set_up("n")
    values, messages = team.start()
    assert (values["OWN_TOKEN"], team.read_files()[".env"]) == (OWN, text)
    assert "replace that link with a copy" in messages
    (team.folder / ".env").unlink()
    team.write({".env": text})
    team.set_up("y")
    assert team.start() == ({**FIRST, "PORT": None}, "")


def test_undo_all_writes_only_to_the_member_s_file(join):
    team = join("next", ".env.local")
    team.write({".env": f"OWN_TOKEN={OWN}\n"})
    team.set_up("mine")
    team.bob.fw("import --undo --all")
    assert ".env.local" not in team.read_files()
    assert team.app.probe.read(team.folder, LINES) == FIRST | {"OWN_TOKEN": OWN}


def test_a_shadowed_line_whose_override_is_gone_is_reported_and_repaired(join):
    team = join()
    team.set_up("y")
    team.write({".env.local": f"OWN_TOKEN={OWN}\n"})
    team.bob.fw("import --yes")
    assert "used to override" not in team.bob.fw("check", env={"COLUMNS": "1000"}).err
    (team.folder / ".env.local").unlink()
    done = team.bob.fw("set OWN_TOKEN", stdin=f"{OWN}2", env={"COLUMNS": "1000"})
    assert "`fw set` has no effect" in done.err
    assert team.set_up("y").chosen == {"OWN_TOKEN": "y"}
    assert team.start()[0]["OWN_TOKEN"] == f"{OWN}2"


def test_get_ignores_an_env_local_copy_that_the_app_does_not_load(join):
    team = join("python-dotenv-override")
    team.write({".env": "PORT=4000\n"})
    team.set_up("y")
    team.write({".env.local": team.read_files()[".env"].replace("4000", "5000")})
    assert team.bob.fw("get PORT").out.strip() == b"4000"
