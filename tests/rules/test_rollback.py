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
    assert bob.fw(f"export --secrets --format json {PRODUCTION}").json() == {"API_KEY": NEW}

    bob.fw(f"set API_KEY {PRODUCTION} --yes", stdin=OTHER)
    assert start(bob)[0] == OTHER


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
