"""Under a deployment's profile, an older checkout has the secrets that the main branch has today."""

import shutil
import sys

import pytest

from factorywager.stores.team.file import TeamFileContents, decode_team_file, encode_team_file, encrypt_line, new_key
from factorywager.stores.team.storage import stat_branches
from factorywager.stores.team.unlocked_file import encrypt_keys_to_members
from factorywager.testing.waiting import eventually
from harness.colleagues import DEVELOPMENT, LIVE, Colleague, import_project

pytestmark = [pytest.mark.external, pytest.mark.linux("a mount namespace")]

PRODUCTION = "--profile production"
NEW = "new8Tz4Gd1Yp6Mc"
OTHER = "other3Rb7Xf5Ws9"
REPLACED = "API_KEY has a value that the team has replaced"


@pytest.fixture
def alice(tmp_path):
    user = import_project(tmp_path)
    for line in ("team init alice", "team push API_KEY", f"team push API_KEY {PRODUCTION}"):
        user.fw(line)
    return user


@pytest.fixture
def server(alice):
    """Its key opens only production. It has cloned the tag ``v1``."""
    alice.fw("team restrict production")
    user = add_server(alice, PRODUCTION)
    tag(alice)
    user.clone()
    return user


def add_server(alice, options="", name="server"):
    user = Colleague(alice.home.parent, name)
    alice.fw(f"team add {name} {user.fw('team key').text} {options}")
    return user


def tag(alice):
    alice.share()
    alice.git("tag v1")
    alice.git("push -q origin v1")


def rotate(alice, value=NEW):
    alice.push_value(value)
    alice.share()


def roll_back(user):
    user.git("fetch -q")
    user.git("checkout -q v1")


def start(user, options=PRODUCTION):
    done = user.fw(f"run {options} -- printenv API_KEY")
    return done.text.strip(), done.err


def test_every_reader_gets_the_newer_value_after_a_rollback(alice, server):
    assert start(server) == (LIVE, "")
    rotate(alice)
    assert start(server) == (LIVE, "")
    server.git("fetch -q")
    assert start(server) == (NEW, "")
    server.git("pull -q")
    assert start(server) == (NEW, "")

    roll_back(server)
    assert start(server) == (NEW, "")
    assert server.fw(f"get API_KEY {PRODUCTION}").text.strip() == NEW
    assert server.fw(f"export --secrets --format json {PRODUCTION}").json() == {"API_KEY": NEW}
    assert "on origin/main" in server.fw(f"project explain API_KEY {PRODUCTION}").text.splitlines()[0]
    server.fw(f"check {PRODUCTION}")
    code = "import factorywager, os; factorywager.load(profile='production'); print(os.environ['API_KEY'])"
    assert server.start(sys.executable, "-c", code).text.strip() == NEW
    assert server.git("status --porcelain").text == ""


def test_scan_finds_mains_value_and_the_checkouts_after_a_rollback(alice):
    bob = add_server(alice, name="bob")
    tag(alice)
    rotate(alice)
    bob.clone()
    roll_back(bob)
    (bob.directory / "new.log").write_text(NEW)
    (bob.directory / "old.log").write_text(LIVE)
    for options in (PRODUCTION, ""):
        found_in = bob.fw(f"scan new.log old.log {options}", status=20).text
        assert "new.log:1" in found_in
        assert "old.log:1" in found_in


def test_list_shows_mains_value_after_a_rollback(alice, server):
    rotate(alice)
    roll_back(server)
    assert [row["value"] for row in server.fw(f"list --show --json {PRODUCTION}").json()] == [NEW]


def test_list_at_a_monorepos_root_shows_mains_value_of_an_app(tmp_path):
    alice = Colleague(tmp_path, "alice")
    root = alice.directory
    (root / "factorywager.toml").write_text('[project]\nservice = "shop"\nmembers = ["web"]\n[profiles.production]\n')
    (root / "web").mkdir()
    (root / "web/factorywager.toml").write_text("[secrets.API_KEY]\n")
    alice.git("init -q -b main")
    alice.fw("team init alice")
    alice.directory = root / "web"
    for value in (LIVE, NEW):
        alice.fw(f"set API_KEY --store team {PRODUCTION} --yes", stdin=value)
        alice.git("add --all")
        alice.git("commit -qm change")
    alice.directory = root
    alice.git("checkout -q HEAD~")
    assert [row["value"] for row in alice.fw(f"list --show --json {PRODUCTION}").json()] == [NEW]


def test_scan_and_a_full_export_have_mains_value_that_a_deployment_inherits(alice):
    manifest = alice.directory / "factorywager.toml"
    manifest.write_text(f'{manifest.read_text()}\n[profiles.staging]\ninherits = ["default"]\n')
    bob = add_server(alice, name="bob")
    tag(alice)
    alice.push_value(OTHER, "default")
    alice.share()
    bob.clone()
    roll_back(bob)
    assert start(bob, "--profile default,staging")[0] == OTHER
    (bob.directory / "new.log").write_text(OTHER)
    bob.fw("scan new.log", status=20)

    bob.fw("set API_KEY", stdin=NEW)
    items = bob.fw("export --all --format bitwarden --profile default,staging").json()["items"]
    assert len({(item["folderId"], item["name"]) for item in items}) == len(items)
    assert all(value in str(items) for value in (DEVELOPMENT, OTHER, NEW))


def test_a_full_export_without_a_profile_has_mains_value(alice):
    tag(alice)
    bob = add_server(alice, name="bob")
    alice.share()
    bob.clone()
    rotate(alice)
    bob.git("fetch -q")
    assert NEW in bob.fw("export --all --format bitwarden").text


def test_git_is_asked_again_only_after_a_branch_has_changed(alice, server):
    calls = server.home / "calls"
    spy = server.home / "bin" / "git"
    spy.parent.mkdir()
    spy.write_text(f'#!/bin/sh\necho >> {calls}\nexec {shutil.which("git")} "$@"\n')
    spy.chmod(0o755)
    server.env["PATH"] = f"{spy.parent}:{server.env['PATH']}"

    def starts_without_git():
        calls.write_text("")
        start(server)
        return not calls.read_text()

    eventually(starts_without_git, "a start without git")
    rotate(alice)
    server.git("fetch -q")
    eventually(lambda: stat_branches(str(server.directory / "factorywager.team")) is not None, "the fetch to age")
    assert start(server) == (NEW, "")


def test_a_rollback_changes_nothing_for_development(alice):
    bob = add_server(alice, name="bob")
    tag(alice)
    alice.push_value(OTHER, "default")
    rotate(alice)
    bob.clone()
    roll_back(bob)
    assert start(bob) == (NEW, "")
    assert start(bob, "")[0] == DEVELOPMENT


def test_an_unpacked_release_starts_with_a_warning_once_a_newer_value_was_seen(alice, server):
    clone = server.directory
    releases = [server.home / name for name in ("first", "second")]
    for release in releases:
        server.git("pull -q")
        shutil.copytree(clone, release, ignore=shutil.ignore_patterns(".git"))
        rotate(alice, NEW if release is releases[0] else OTHER)
    shutil.rmtree(clone)

    for server.directory, value in zip(releases, (LIVE, NEW), strict=True):
        assert start(server) == (value, "")
    server.directory = releases[0]
    value, warning = start(server)
    assert value == LIVE
    assert REPLACED in warning

    for file in releases[1].glob("factorywager*.team"):
        shutil.copy(file, releases[0])
    assert start(server) == (NEW, "")


def test_a_branch_keeps_its_own_value_and_replaces_nothing(alice, server):
    alice.git("checkout -q -b topic")
    alice.fw(f"set API_KEY --store team {PRODUCTION} --yes", stdin=OTHER)
    alice.share()
    roll_back(server)
    assert start(server) == (LIVE, "")

    alice.git("checkout -q main")
    alice.fw(f"set API_KEY --store team {PRODUCTION} --yes", stdin=NEW)
    alice.share()
    server.git("fetch -q")
    server.git("checkout -q topic")
    assert start(server) == (OTHER, "")


@pytest.mark.parametrize("has_copied", [False, True])
def test_a_stored_copy_does_not_bring_the_old_value_back(alice, has_copied):
    bob = add_server(alice, name="bob")
    tag(alice)
    bob.clone()
    bob.fw(f"team pull API_KEY {PRODUCTION}")
    rotate(alice)
    if has_copied:
        bob.git("pull -q")
        bob.fw(f"team pull API_KEY {PRODUCTION}")
    roll_back(bob)
    assert start(bob) == (NEW, "")
    assert [row["value"] for row in bob.fw(f"list --show --json {PRODUCTION}").json()] == [NEW]
    assert bob.fw(f"export --secrets --format json {PRODUCTION}").json() == {"API_KEY": NEW}

    bob.fw(f"set API_KEY {PRODUCTION} --yes", stdin=OTHER)
    value, warning = start(bob)
    assert value == OTHER
    assert "differs from the team's value" in " ".join(warning.split())


def test_another_teams_file_on_the_main_branch_replaces_nothing(alice):
    """It claims a successor, and is encrypted to a server that has no record yet."""
    server = add_server(alice)
    tag(alice)
    file = alice.directory / "factorywager.team"
    lines = decode_team_file(file.read_bytes()).lines
    (old,) = (line for names, group in lines.items() if names[0].endswith("/production") for line in group if line.at)
    key = new_key()
    forged = encrypt_line(old._replace(identity="0" * 12, replaces=(old.identity,)), memoryview(OTHER.encode()), key)
    contents = TeamFileContents((), {}).with_lines([forged])
    file.write_bytes(encode_team_file(encrypt_keys_to_members(contents, [key], lines["server",])))
    alice.share()

    server.clone()
    roll_back(server)
    value, warning = start(server)
    assert value == LIVE
    assert "on origin/main cannot be read" in warning


def test_a_start_does_not_let_an_older_checkout_share_the_newer_value(alice):
    tag(alice)
    rotate(alice)
    roll_back(alice)
    before = alice.read_files()
    assert start(alice) == (NEW, "")
    alice.fw(f"team push API_KEY {PRODUCTION}", status=22)
    assert alice.read_files() == before


@pytest.mark.long
@pytest.mark.parametrize("way", ["reset --hard v1", "worktree add ../old v1", "checkout v1 -- ."])
def test_each_way_back_keeps_the_latest_of_several_values(alice, server, way):
    rotate(alice, OTHER)
    server.git("pull -q")
    rotate(alice)
    server.git("fetch -q")
    server.git(way)
    if "worktree" in way:
        server.directory = server.home / "old"
    assert start(server) == (NEW, "")


@pytest.mark.long
def test_more_changes_than_a_line_lists_replace_it_too(alice, server):
    for number in range(14):
        alice.fw(f"set API_KEY --store team {PRODUCTION} --yes", stdin=f"{NEW}{number}")
    alice.share()
    roll_back(server)
    assert start(server) == (f"{NEW}13", "")


@pytest.mark.long
@pytest.mark.parametrize("value", [LIVE, NEW])
def test_a_deleted_secret_keeps_its_last_value(alice, server, value):
    if value != LIVE:
        rotate(alice)
    alice.fw(f"delete API_KEY --store team {PRODUCTION} --yes")
    alice.share()
    roll_back(server)
    assert start(server) == (value, "")


@pytest.mark.long
def test_a_renamed_secret_has_the_value_of_its_new_name(alice, server):
    for line in ("rename API_KEY TOKEN", f"team push TOKEN {PRODUCTION}", f"delete API_KEY --store team {PRODUCTION}"):
        alice.fw(f"{line} --yes")
    alice.share()
    roll_back(server)
    assert start(server) == (LIVE, "")

    alice.fw(f"set TOKEN --store team {PRODUCTION} --yes", stdin=NEW)
    alice.share()
    roll_back(server)
    assert start(server) == (NEW, "")


@pytest.mark.parametrize(
    ("restricted", "value"),
    [
        ("before", NEW),
        *(pytest.param(when, LIVE, marks=pytest.mark.long) for when in ("before", "after", "never")),
        *(pytest.param(when, NEW, marks=pytest.mark.long) for when in ("after", "never")),
    ],
)
def test_a_key_that_is_newer_than_the_commit_starts_it(alice, restricted, value):
    with (alice.directory / "factorywager.toml").open("a") as manifest:
        manifest.write("\n[secrets.DEBUG_TOKEN]\nprofile.production.required = false\n")
    alice.fw("set DEBUG_TOKEN --store team --yes", stdin=OTHER)  # which only development has
    if restricted == "before":
        alice.fw("team restrict production")
    tag(alice)
    if restricted == "after":
        alice.fw("team restrict production")
    server = add_server(alice, "" if restricted == "never" else PRODUCTION)
    if value != LIVE:
        alice.push_value(value)
    alice.share()
    server.clone()
    roll_back(server)
    assert start(server) == (value, "")
    assert server.fw(f"export --secrets --format json {PRODUCTION}").json() == {"API_KEY": value}
    server.fw(f"check {PRODUCTION}")


@pytest.mark.long
@pytest.mark.parametrize("change", ["team remove bob", "team restrict production server"])
def test_a_rollback_across_a_new_team_key_gets_the_newer_value(alice, change):
    server = add_server(alice)
    add_server(alice, name="bob")
    tag(alice)
    server.clone()
    alice.fw(change)
    rotate(alice)
    roll_back(server)
    for _ in ("before", "after it has recorded the new key"):
        assert start(server) == (NEW, "")
    assert server.fw(f"export --secrets --format json {PRODUCTION}").json() == {"API_KEY": NEW}
    server.fw(f"check {PRODUCTION}")


@pytest.mark.long
def test_a_shallow_clone_of_a_tag_gets_the_newer_value_once_it_has_fetched_main(alice, server):
    rotate(alice)
    server.git("pull -q")
    assert start(server) == (NEW, "")
    server.git("clone -q --depth 1 --branch v1", (alice.home.parent / "origin").as_uri(), "../old")
    server.directory = server.home / "old"
    value, warning = start(server)
    assert (value, REPLACED in warning) == (LIVE, True)

    server.git("fetch -q --depth 1 origin main:refs/remotes/origin/main")
    assert start(server) == (NEW, "")


@pytest.mark.long
def test_trust_ends_the_warning_after_a_revert(alice, server):
    rotate(alice)
    server.git("pull -q")
    assert start(server) == (NEW, "")
    alice.git("revert --no-edit HEAD")
    alice.git("push -q")
    server.git("pull -q")
    assert "fw team trust" in start(server)[1]
    server.fw("team trust --yes")
    assert start(server) == (LIVE, "")


# --- a secret that the commit's team file lacks ---------------------------------------------------


@pytest.fixture
def spared(alice):
    """A server at ``v1``, where only development has SESSION_SECRET, so that it is ``required = ["default"]``."""
    with (alice.directory / ".env").open("a") as file:
        file.write(f"SESSION_SECRET={OTHER}\n")
    for line in ("import --yes .env", "team push SESSION_SECRET", "team restrict production"):
        alice.fw(line)
    assert 'required = ["default"]' in (alice.directory / "factorywager.toml").read_text()
    user = add_server(alice, PRODUCTION)
    tag(alice)
    user.clone()
    return user


def add_session(alice):
    alice.fw(f"set SESSION_SECRET --store team {PRODUCTION} --yes", stdin=NEW)
    alice.share()


def delete_session(alice):
    alice.fw(f"delete SESSION_SECRET --store team {PRODUCTION} --yes")
    alice.share()


def read_session(user):
    done = user.fw(f"run {PRODUCTION} -- sh -c", 'echo "${SESSION_SECRET-unset}"')
    return done.text.strip(), done.unwrapped if done.err else ""


def test_a_rollback_keeps_a_secret_that_main_has_added(alice, spared):
    assert read_session(spared) == ("unset", "")
    add_session(alice)
    spared.git("pull -q")
    spared.fw(f"setup {PRODUCTION}")
    roll_back(spared)
    assert read_session(spared) == (NEW, "")
    assert spared.fw(f"export --secrets --format json {PRODUCTION}").json() == {"API_KEY": LIVE, "SESSION_SECRET": NEW}
    assert "on origin/main" in spared.fw(f"project explain SESSION_SECRET {PRODUCTION}").text.splitlines()[0]
    spared.fw(f"check {PRODUCTION}")
    assert "session-secret" in spared.fw(f"list {PRODUCTION}").text

    # As on main, it wins over development's value, whether that is stored or typed.
    roll_back(alice)
    for line in ("", f"SESSION_SECRET={OTHER}\n"):
        with (alice.directory / ".env").open("a") as file:
            file.write(line)
        assert read_session(alice) == (NEW, "")
        assert alice.fw("run --profile default,production -- printenv SESSION_SECRET").text.strip() == NEW


def test_an_addition_does_not_bring_a_deleted_secret_back(alice, spared):
    add_session(alice)
    spared.git("pull -q")
    assert read_session(spared) == (NEW, "")
    delete_session(alice)
    spared.git("fetch -q")
    for commit in ("v1", "origin/main"):  # its own main still has the value
        spared.git("checkout -q", commit)
        assert read_session(spared) == ("unset", "")

    alice.fw(f"set SESSION_SECRET --store team {PRODUCTION} --yes", stdin=LIVE)
    alice.share()
    spared.git("fetch -q")
    assert read_session(spared) == (LIVE, "")

    alice.git("checkout -q -b topic")
    delete_session(alice)
    spared.git("fetch -q")
    spared.git("checkout -q topic")
    assert read_session(spared) == ("unset", "")


def revert(alice):
    alice.git("revert --no-edit HEAD")
    alice.git("push -q")


@pytest.mark.parametrize("has_diverged", [False, True])
def test_a_stale_main_branch_does_not_bring_a_reverted_addition_back(alice, spared, has_diverged):
    add_session(alice)
    spared.git("pull -q")
    revert(alice)
    if has_diverged:
        spared.git("commit -q --allow-empty -m local")
    roll_back(spared)
    assert read_session(spared) == ("unset", "")


@pytest.mark.parametrize("has_diverged", [False, True])
def test_a_stale_main_branch_does_not_bring_a_reverted_rotation_back(alice, server, has_diverged):
    rotate(alice)
    server.git("pull -q")
    revert(alice)
    if has_diverged:
        server.git("commit -q --allow-empty -m local")
    roll_back(server)
    assert start(server) == (LIVE, "")


def test_a_shallow_fetch_does_not_bring_a_reverted_rotation_back(alice, server):
    rotate(alice)
    server.git("pull -q")
    alice.git("revert --no-edit HEAD")
    alice.shell("GIT_COMMITTER_DATE=2099-01-01T00:00:00Z git commit -q --allow-empty -m later && git push -q")
    server.git("fetch -q --depth 1")
    server.git("checkout -q v1")
    assert start(server) == (LIVE, "")


def test_a_diverged_main_branch_still_replaces_a_value(alice):
    tag(alice)
    alice.git("commit -q --allow-empty -m pushed")
    alice.git("push -q")
    alice.git("reset -q --hard v1")
    alice.push_value(NEW)
    alice.git("commit -qam unpushed")
    roll_back(alice)
    assert start(alice) == (NEW, "")


@pytest.fixture
def optional(alice):
    """Alice, whose main branch declares an optional SESSION_SECRET without a value, also at ``v1``."""
    with (alice.directory / "factorywager.toml").open("a") as manifest:
        manifest.write("\n[secrets.SESSION_SECRET]\nrequired = false\n")
    tag(alice)
    return alice


def test_a_stale_main_branch_adds_nothing_for_a_key_that_is_newer_than_the_commit(optional):
    optional.fw("team restrict production")
    optional.share()
    optional.git("push -qf origin HEAD:refs/tags/v1")
    server = add_server(optional, PRODUCTION)
    optional.share()
    add_session(optional)
    server.clone()
    revert(optional)
    roll_back(server)
    assert read_session(server) == ("unset", "")


def test_an_outsider_gets_no_value_or_warning_before_the_restriction(optional):
    bob = add_server(optional, name="bob")
    optional.fw("set SESSION_SECRET --store team --yes", stdin=OTHER)
    optional.share()
    optional.git("push -qf origin HEAD:refs/tags/v1")
    optional.fw("team restrict production")
    add_session(optional)
    bob.clone()
    roll_back(bob)
    assert read_session(bob) == ("unset", "")
    done = bob.fw("run --profile default,production -- printenv SESSION_SECRET")
    assert (done.text.strip(), done.err) == (OTHER, "")


@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_value_that_the_commits_pattern_rejects_stops_until_the_declaration_is_mains(optional, is_replaced):
    manifest = optional.directory / "factorywager.toml"
    declared = manifest.read_text()
    manifest.write_text(f'{declared}pattern = "other.*"\n')
    if is_replaced:
        optional.fw(f"set SESSION_SECRET --store team {PRODUCTION} --yes", stdin=OTHER)
    optional.share()
    optional.git("tag -f v1")
    manifest.write_text(declared)
    add_session(optional)

    optional.git("checkout -q v1")
    said = optional.fw(f"run {PRODUCTION} -- true", status=14).unwrapped
    assert "copy the declaration of SESSION_SECRET from origin/main's manifest" in said
    manifest.write_text(declared)
    assert read_session(optional) == (NEW, "")


def test_a_secret_that_main_has_added_and_renamed_stays_unset(optional):
    add_session(optional)
    optional.fw(f"rename SESSION_SECRET TOKEN --store team {PRODUCTION} --yes")
    optional.share()
    roll_back(optional)
    assert read_session(optional)[0] == "unset"


def test_a_revert_on_a_branch_or_a_servers_own_line_yields_to_mains_addition(alice, spared):
    add_session(alice)
    spared.git("pull -q")
    spared.fw(f"setup {PRODUCTION}")
    spared.git("checkout -q -b topic")
    spared.git("revert --no-edit HEAD")
    assert read_session(spared) == (NEW, "")

    with (spared.directory / ".env").open("a") as file:
        file.write(f"SESSION_SECRET={OTHER}\n")
    for commit in ("main", "v1"):
        spared.git("checkout -q", commit)
        assert read_session(spared)[0] == NEW


def test_a_rollback_past_required_false_stops_until_the_declaration_is_mains(alice, spared):
    shutil.copy(alice.directory / ".env", spared.directory)
    manifest = alice.directory / "factorywager.toml"
    listed = 'required = ["default"]'
    manifest.write_text(manifest.read_text().replace(listed, f"{listed}, profile.production.required = false"))
    alice.share()
    roll_back(spared)
    assert "profile.production.required = false" in spared.fw(f"run {PRODUCTION} -- true", status=3).unwrapped
    shutil.copy(manifest, spared.directory)
    assert read_session(spared) == ("unset", "")


def test_a_value_on_a_deleted_branch_causes_no_warning(optional):
    optional.git("checkout -q -b topic")
    optional.fw(f"set SESSION_SECRET --store team {PRODUCTION} --yes", stdin=NEW)
    for line in ("commit -qam change", "checkout -q main", "branch -qD topic"):
        optional.git(line)
    assert read_session(optional) == ("unset", "")
    assert "warning" not in optional.fw(f"check {PRODUCTION}").err


def test_an_own_value_causes_no_warning_where_only_main_has_the_secret(optional):
    add_session(optional)
    optional.git("checkout -q -b topic v1")
    optional.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=OTHER)
    assert read_session(optional) == (OTHER, "")
    assert "warning" not in optional.fw(f"check {PRODUCTION}").err


def test_an_outdated_copy_yields_where_only_main_has_the_secret(optional):
    bob = add_server(optional, name="bob")
    optional.share()
    optional.git("push -qf origin HEAD:refs/tags/v1")
    add_session(optional)
    bob.clone()
    bob.fw(f"team pull SESSION_SECRET {PRODUCTION}")
    optional.fw(f"set SESSION_SECRET --store team {PRODUCTION} --yes", stdin=OTHER)
    optional.share()
    roll_back(bob)
    assert read_session(bob) == (OTHER, "")


@pytest.mark.parametrize("development_store", [None, "", "--store team"])
def test_a_change_of_a_secret_that_only_main_has_advises_the_merge(optional, development_store):
    if development_store is not None:
        optional.fw(f"set SESSION_SECRET {development_store} --yes", stdin=OTHER)
        optional.git("commit -qam development --allow-empty")
        optional.git("tag -f v1")
    add_session(optional)
    optional.git("checkout -q -b topic v1")
    for command in ("delete", "delete --store team", "rotate"):
        said = optional.fw(f"{command} SESSION_SECRET --yes {PRODUCTION}", status=3).unwrapped
        assert "run `git merge origin/main`" in said
        assert "is stored in" not in said

    optional.git("merge -q origin/main")
    optional.fw(f"delete SESSION_SECRET --store team --yes {PRODUCTION}")


def test_another_teams_file_on_the_main_branch_adds_nothing(alice):
    with (alice.directory / "factorywager.toml").open("a") as manifest:
        manifest.write("\n[secrets.SESSION_SECRET]\nrequired = false\n")
    server = add_server(alice)
    tag(alice)
    file = alice.directory / "factorywager.team"
    lines = decode_team_file(file.read_bytes()).lines
    (old,) = (line for names, group in lines.items() if names[0].endswith("/production") for line in group if line.at)
    key = new_key()
    added = old._replace(names=(old.names[0], "session-secret"), identity="0" * 12, replaces=())
    contents = TeamFileContents((), {}).with_lines([encrypt_line(added, memoryview(OTHER.encode()), key)])
    file.write_bytes(encode_team_file(encrypt_keys_to_members(contents, [key], lines["server",])))
    alice.share()

    server.clone()
    roll_back(server)
    assert read_session(server) == ("unset", "")


def test_an_unpushed_revert_on_main_does_not_bring_a_replaced_value_back(alice):
    tag(alice)
    rotate(alice)
    alice.git("revert --no-edit HEAD")
    assert start(alice)[0] == NEW
    roll_back(alice)
    assert start(alice)[0] == NEW
