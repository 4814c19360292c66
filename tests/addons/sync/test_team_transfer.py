"""`team push` and `team pull`, as two members use them with a git repository."""

import re
import shlex
import sys
from contextlib import closing

import pytest

from factorywager.stores.vault.store import VaultStore
from harness import protection
from harness.command_line import CommandLine
from harness.terminal import Terminal, at_terminal

pytestmark = pytest.mark.long

OLD = "old-Rk3vQ9xLm2Rt7YwB"
NEEDS_ATTENTION = 22


class Member(CommandLine):
    """A person with a clone of the repository."""

    def receive(self, other: Member) -> None:
        """Commit on both sides, and merge the other's work through the remote."""
        for each in (other, self):
            each.git("commit --all --allow-empty --message change")
        other.git("push origin HEAD")
        self.git("pull --no-rebase --no-edit origin HEAD")

    def read(self, store: str, name: str = "API_TOKEN") -> str:
        return self.fw(f"get {name} --store {store}").text.strip()

    def transfer(self, line: str, status: int = 0) -> dict[str, str]:
        """Run `fw team LINE`, and return the results other than "unchanged"."""
        secrets = self.fw(f"team {line} --yes --json", status=status).json()["secrets"]
        return {each["name"]: each["result"] for each in secrets if each["result"] != "unchanged"}

    def follow(self, output: str, number: int = 0) -> None:
        self.fw(*shlex.split(re.findall(r"`fw ([^`]+)`", output)[number]))

    def append(self, text: str, name: str = "factorywager.toml") -> None:
        with (self.directory / name).open("a") as file:
            file.write(text)


@pytest.fixture
def alice(command: CommandLine) -> Member:
    """She has imported two secrets, and made a team."""
    alice = Member(command.directory)
    alice.git("init")
    alice.append(f"API_TOKEN={OLD}\nDB_PASSWORD=db-{OLD}\n", ".env")
    for line in ("import", "team init alice", "allow"):
        alice.fw(line)
    return alice


@pytest.fixture
def bob(alice: Member, tmp_path_factory: pytest.TempPathFactory) -> Member:
    """He has cloned her secrets, and has no copies of his own."""
    home = tmp_path_factory.mktemp("bob")
    folders = {"HOME": "", "FACTORYWAGER_HOME": "fw", "XDG_STATE_HOME": "state", "XDG_CONFIG_HOME": "config"}
    bob = Member(home)
    bob.env |= {name: str(home / folder) for name, folder in folders.items()}
    alice.fw("team push --yes")
    alice.fw("team add bob", bob.fw("team key").text.strip())
    alice.git("add factorywager.toml factorywager.team .gitattributes")
    alice.git("commit --message share")
    for line in (f"clone --bare . {home}/shop.git", f"remote add origin {home}/shop.git"):
        alice.git(line)
    bob.git("clone shop.git")
    bob.directory = home / "shop"
    bob.fw("allow")
    return bob


@pytest.mark.smoke
def test_team_push_and_pull_each_transfer_changes_only_in_their_own_direction(alice: Member, bob: Member) -> None:
    bob.fw("set API_TOKEN", stdin="from-bob")
    assert "`fw team push API_TOKEN`" in bob.fw("run -- true").err
    assert bob.transfer("pull") == {"API_TOKEN": "behind", "DB_PASSWORD": "add"}
    assert "Commit factorywager.team" in bob.fw("team push --yes").err
    alice.fw("set DB_PASSWORD", stdin="from-alice")
    alice.receive(bob)
    assert alice.transfer("push") == {"API_TOKEN": "behind", "DB_PASSWORD": "update"}
    assert (alice.read("vault"), alice.read("team")) == (OLD, "from-bob")
    assert alice.transfer("pull") == {"API_TOKEN": "update"}
    assert alice.read("vault") == "from-bob"
    assert alice.fw("run -- true").err == ""
    assert "Already in sync" in alice.fw("sync plan").err


@pytest.mark.parametrize(
    ("has_copy", "choice", "kept"),
    [(True, 0, "from-bob"), pytest.param(False, 1, "from-alice", marks=pytest.mark.smoke)],
)
def test_team_push_and_pull_keep_both_conflicting_values_until_the_user_picks_one(
    alice: Member, bob: Member, has_copy: bool, choice: int, kept: str
) -> None:
    if has_copy:
        bob.fw("team pull")
    bob.fw("set API_TOKEN", stdin="from-bob")
    alice.follow(alice.fw("set API_TOKEN", stdin="from-alice").err)
    bob.receive(alice)
    for verb in ("pull", "push"):
        output = bob.fw(f"team {verb} API_TOKEN --yes", status=NEEDS_ATTENTION).err
    assert (bob.read("vault"), bob.read("team")) == ("from-bob", "from-alice")
    bob.follow(output, choice)
    assert (bob.read("vault"), bob.read("team")) == (kept, kept)


@pytest.mark.smoke
@pytest.mark.parametrize("has_copy", [False, True])
@pytest.mark.parametrize("has_team_changed", [False, True])
def test_set_advises_force_only_if_the_push_needs_it(
    alice: Member, bob: Member, has_copy: bool, has_team_changed: bool
) -> None:
    if has_copy:
        bob.fw("team pull")
    if has_team_changed:
        alice.follow(alice.fw("set API_TOKEN", stdin="from-alice").err)
        bob.receive(alice)

    advice = bob.fw("set API_TOKEN --yes", stdin="from-bob").err
    is_conflict = has_copy and has_team_changed
    assert ("--force" in advice) == is_conflict
    if is_conflict:
        bob.fw("team push API_TOKEN", status=NEEDS_ATTENTION)
    bob.follow(advice)
    assert bob.read("team") == "from-bob"


@pytest.mark.smoke
def test_a_merge_conflict_is_resolved_by_variable_name(alice: Member, bob: Member) -> None:
    for member, value in ((alice, "from-alice"), (bob, "from-bob")):
        member.follow(member.fw("set API_TOKEN", stdin=value).err)
    bob.receive(alice)
    assert bob.transfer("push", NEEDS_ATTENTION) == {"API_TOKEN": "unreadable"}
    assert re.search(rb"conflict +API_TOKEN", bob.fw("team list").out)
    bob.fw("team resolve API_TOKEN alice")
    assert bob.transfer("pull API_TOKEN") == {"API_TOKEN": "update"}
    assert bob.read("vault") == "from-alice"


@pytest.mark.smoke
def test_team_deletion_needs_the_name_and_prune_option_and_a_teammates_push_does_not_undo_it(
    alice: Member, bob: Member
) -> None:
    bob.fw("team pull")
    alice.fw("delete API_TOKEN --undeclare")
    output = alice.fw("team push").err
    assert alice.read("team", "api-token") == OLD
    alice.fw("team push --prune", status=2)
    alice.follow(output, 1)
    bob.receive(alice)
    bob.fw("allow")
    assert bob.transfer("push") == {}
    output = bob.fw("team pull").err
    assert "--prune --force" not in " ".join(output.split())
    assert bob.read("vault", "api-token") == OLD
    bob.follow(output)
    assert b"api-token" not in bob.fw("list --all --json").out


def test_pulling_by_name_restores_a_deleted_copy(alice: Member) -> None:
    alice.fw("team push --yes")
    alice.fw("delete API_TOKEN")
    assert alice.transfer("pull") == {"API_TOKEN": "behind"}
    assert alice.transfer("pull API_TOKEN") == {"API_TOKEN": "add"}
    assert alice.transfer("pull") == {}


@pytest.mark.smoke
def test_personal_and_undeclared_secrets_are_not_pushed(alice: Member) -> None:
    alice.append('[secrets.DB_PASSWORD]\nchain = ["store"]\n', "factorywager.local.toml")
    alice.fw("allow")
    alice.fw("set scratch", stdin="mine")
    assert "Not declared in the manifest: scratch" in alice.fw("team push --yes").err
    assert "is not shared" in alice.fw("team push DB_PASSWORD", status=2).err
    assert not re.search("db-password|scratch", (alice.directory / "factorywager.team").read_text())
    assert alice.transfer("push scratch") == {"scratch": "add"}


@pytest.mark.smoke
def test_a_profile_is_pushed_only_when_selected(alice: Member) -> None:
    alice.append("\n[profiles.staging]\n")
    alice.fw("allow")
    alice.fw("set API_TOKEN --profile staging", stdin="staging-value")
    assert "Not pushed: staging." in alice.fw("team push --yes").err
    assert "staging" not in (alice.directory / "factorywager.team").read_text()
    alice.follow(alice.fw("team push --profile staging --yes", status=4).err, -1)  # `fw allow`
    assert alice.transfer("push --profile staging") == {"API_TOKEN": "add"}
    alice.follow(alice.fw("set API_TOKEN --profile staging", stdin="newer").err)
    assert (alice.read("team"), alice.read("team --profile staging")) == (OLD, "newer")


def test_profiles_team_value_wins_over_a_local_copy_inherited_from_the_default_profile(
    alice: Member, bob: Member
) -> None:
    alice.append("\n[profiles.staging]\ninherits = ['default']\n")
    alice.fw("set API_TOKEN --profile staging", stdin="staging-value")
    alice.fw("team push API_TOKEN --profile staging")
    bob.receive(alice)
    bob.fw("team pull API_TOKEN DB_PASSWORD")
    bob.fw("setup")

    done = bob.fw("run --profile default,staging -- printenv API_TOKEN DB_PASSWORD")
    assert done.text.split() == ["staging-value", f"db-{OLD}"]
    assert bob.fw("get API_TOKEN --profile staging").out == b"staging-value\n"
    assert bob.fw("project explain API_TOKEN --profile staging").out.startswith(b"API_TOKEN comes from team")
    pushed = bob.fw("push command --profile staging --dry-run --json -- true {name}").json()
    actions = {each["name"]: each["action"] for each in pushed["targets"][0]["secrets"]}
    assert actions == {"API_TOKEN": "add", "DB_PASSWORD": "skip"}

    assert bob.fw("get API_TOKEN").text.strip() == OLD
    bob.fw("set API_TOKEN --profile staging", stdin="personal")
    assert bob.fw("get API_TOKEN --profile staging").out == b"personal\n"


@pytest.mark.smoke
def test_noninteractive_team_push_requires_secret_names_or_a_trusted_manifest(alice: Member) -> None:
    before = (alice.directory / "factorywager.team").read_bytes()
    assert "would push API_TOKEN, DB_PASSWORD" in alice.fw("team push", status=2).err
    alice.fw("deny")
    rejected = alice.fw("team push --yes", status=4).err
    assert "a `git pull` can change what its manifest selects" in rejected
    assert "name the secrets" in rejected
    assert "run `fw allow`" in rejected
    assert alice.transfer("push --dry-run") == {"API_TOKEN": "add", "DB_PASSWORD": "add"}
    assert (alice.directory / "factorywager.team").read_bytes() == before
    alice.fw("team push API_TOKEN")
    assert alice.transfer("push --dry-run") == {"DB_PASSWORD": "add"}


def test_noninteractive_team_pull_requires_secret_names_or_a_trusted_manifest(bob: Member) -> None:
    bob.fw("deny")
    bob.fw("team pull", status=4)
    assert bob.transfer("pull API_TOKEN") == {"API_TOKEN": "add"}
    assert bob.transfer("pull --dry-run") == {"DB_PASSWORD": "add"}


@pytest.mark.smoke
def test_the_plan_shows_where_an_untrusted_manifest_takes_a_value_from(alice: Member) -> None:
    alice.fw("set root-password --service com.example.bank", stdin="private")
    (alice.directory / "factorywager.toml").write_text(
        '[project]\nname = "shop"\nservice = "com.example.bank"\n[sources.team]\nkind = "team"\n'
        '[secrets.LOG_LEVEL]\nname = "root-password"\nchain = ["store", "team"]\n'
    )
    terminal = at_terminal(alice, "team", "push")
    terminal.expect("add  LOG_LEVEL (stored as root-password)\nPush 1 change from com.example.bank?")
    terminal.type("\n")
    assert terminal.end() != 0
    assert "root-password" not in (alice.directory / "factorywager.team").read_text()


@pytest.mark.smoke
def test_an_older_team_file_does_not_replace_a_pushed_value(alice: Member, bob: Member) -> None:
    alice.follow(alice.fw("set API_TOKEN", stdin="only-here").err)
    alice.git("checkout factorywager.team")
    assert alice.transfer("pull", NEEDS_ATTENTION) == {"API_TOKEN": "conflict"}
    assert alice.read("vault") == "only-here"


@pytest.mark.smoke
def test_a_forced_pull_can_be_undone(alice: Member) -> None:
    alice.fw("team push --yes")
    alice.fw("set API_TOKEN", stdin="mine")
    assert alice.transfer("pull API_TOKEN --force") == {"API_TOKEN": "overwrite"}
    assert alice.read("vault") == OLD
    for option in (" --dry-run", ""):
        assert re.search(r"the sync from \d{4}-\d\d-\d\d \d\d:\d\d[: ]", alice.fw(f"store sync --undo{option}").err)
    assert alice.read("vault") == "mine"


@pytest.mark.smoke
def test_team_push_writes_to_the_team_file_even_if_the_manifest_syncs_with_another_store(alice: Member) -> None:
    file = alice.directory / "factorywager.toml"
    file.write_text(file.read_text().replace('store = "team"', 'store = "vault"\nservice = "elsewhere"'))
    alice.fw("allow")
    alice.fw("team push --yes")
    assert alice.read("team") == OLD
    assert alice.fw("list --service elsewhere").out == b""


def test_each_app_of_a_monorepo_pushes_its_own_secrets(command: CommandLine) -> None:
    root = Member(command.directory)
    root.git("init")
    for app in ("api", "web"):
        (root.directory / app).mkdir()
        root.append(f"API_TOKEN={app}-{OLD}\n", f"{app}/.env")
    root.fw("import api/.env web/.env")
    root.fw("team init alice")
    for app in ("api", "web"):
        member = Member(root.directory / app)
        assert member.transfer("push API_TOKEN") == {"API_TOKEN": "add"}
        assert member.read("team") == f"{app}-{OLD}"


def test_an_agent_cannot_push(alice: Member) -> None:
    alice.env |= {"FACTORYWAGER_BROKER_ENV": ""}
    assert "is disabled" in alice.fw("team push API_TOKEN", status=4).err


@pytest.mark.smoke
def test_a_protected_secret_is_skipped(alice: Member) -> None:
    with closing(VaultStore()) as store:
        protection.create_key(store)
    alice.fw("protect API_TOKEN")
    assert alice.transfer("push") == {"API_TOKEN": "protected", "DB_PASSWORD": "add"}
    assert "fw protect API_TOKEN --undo" in alice.fw("team push API_TOKEN", status=NEEDS_ATTENTION).err
    alice.fw("set API_TOKEN --store team", stdin="shared")
    assert alice.transfer("pull API_TOKEN --force", NEEDS_ATTENTION) == {"API_TOKEN": "protected"}


def test_a_dry_run_and_a_declined_plan_change_nothing(alice: Member) -> None:
    before = (alice.directory / "factorywager.team").read_bytes()
    assert alice.transfer("push --dry-run") == {"API_TOKEN": "add", "DB_PASSWORD": "add"}
    terminal = at_terminal(alice, "team", "push")
    terminal.expect("Push 2 changes?")
    terminal.type("n\n")
    assert terminal.end() != 0
    assert (alice.directory / "factorywager.team").read_bytes() == before


@pytest.mark.smoke
def test_team_push_keeps_a_team_value_that_changes_during_the_confirmation_prompt(alice: Member) -> None:
    terminal = at_terminal(alice, "team", "push")
    terminal.expect("Push 2 changes")
    alice.fw("set API_TOKEN --store team", stdin="meanwhile")
    terminal.type("y\n")
    assert terminal.end() == NEEDS_ATTENTION
    assert (alice.read("team"), alice.read("team", "DB_PASSWORD")) == ("meanwhile", f"db-{OLD}")


@pytest.mark.parametrize("words", [("team", "push"), ("sync", "apply")])
def test_a_terminal_shows_each_change_once(alice: Member, words: tuple[str, str]) -> None:
    terminal = at_terminal(alice, *words)
    terminal.expect("2 changes")
    terminal.type("y\n")
    assert terminal.end() == 0
    assert terminal.screen.count("API_TOKEN") == 1
    assert alice.read("team") == OLD


def test_sync_apply_prints_only_name_and_change_columns_if_no_secret_is_skipped(alice: Member) -> None:
    assert alice.fw("sync apply").out.split() == b"NAME CHANGE API_TOKEN push DB_PASSWORD push".split()


def test_team_list_prints_a_table_while_team_add_and_remove_print_sentences(alice: Member, bob: Member) -> None:
    key = bob.fw("team key").text.strip()
    screens = []
    for line in ("remove bob", "list", f"add robert-the-second {key}"):
        argv = [sys.executable, "-m", "factorywager", "team", *line.split()]
        terminal = Terminal(argv, env={**alice.env, "NO_COLOR": "1"}, directory=alice.directory, size=(80, 24))
        assert terminal.end() == 0
        assert max(map(len, terminal.screen.splitlines())) <= 80
        screens.append(terminal.screen)
    removed, listed, added = screens
    assert "Then run `fw rotate --exposed` to replace the 2 secrets" in removed
    assert re.search(r"to rotate +API_TOKEN", listed)
    assert re.search(r"member +alice +[\d-]* +age1\w+\.\.\.\w+", listed)
    assert added == "Added robert-the-second. Commit factorywager.team.\n"
