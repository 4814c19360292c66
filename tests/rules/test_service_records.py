"""Two repositories that name one service: the records under its name stay with the one that made them."""

import json
import re

import pytest

from rules.service_owners import MANIFEST, MINE, PUBLISH, RELATIVES, THEIRS, clone_stranger, commit, create, enter
from rules.service_records import SYNCED, create_team, keep_apart, read_records
from rules.user import User

pytestmark = pytest.mark.external

NEW = "sk-new9Tz3Bq7Xc1Mw5Rv"
NOT_PUSHED = "this project has not been pushed from this computer"


@pytest.fixture
def ada(tmp_path):
    return User(tmp_path / "ada")


def deploy(user, host):
    (user.home / host).mkdir()
    user.fw("push command --profile default --yes -- tee", user.home / host / "{name}")


def read_host(user, host):
    return (user.home / host / "API_KEY").read_text()


def create_owner(user):
    create(user, "api")
    user.fw("set API_KEY", stdin=MINE)
    deploy(user, "host")


def assert_no_targets(user):
    for line in ("push --yes", "push --check", "push --prune --force --yes", "push command --forget"):
        done = user.fw(line, status=3)
        assert NOT_PUSHED in done.err, (line, done.err)


def test_an_unrelated_clone_cannot_forget_the_owner_s_push_target(ada):
    create_owner(ada)
    clone_stranger(ada)
    assert NOT_PUSHED in ada.fw("push command --forget", status=3).err
    enter(ada, "api")
    ada.fw("push --check")


@pytest.mark.long
def test_a_repository_that_avoids_the_owner_s_service_has_its_own_push_targets(ada):
    create_owner(ada)
    (first,) = (path for path in read_records(ada, "pushes") if path.suffix == ".json")
    before = first.read_bytes()
    create_team(ada, "demo", THEIRS)
    keep_apart(ada)
    assert "tee" not in ada.fw("status").err
    assert_no_targets(ada)
    deploy(ada, "theirs")
    warnings = ada.fw("set API_KEY --store team --yes", stdin=NEW).err
    assert "/host/" not in warnings + ada.fw("status").err
    ada.fw("push --yes")
    assert (read_host(ada, "host"), read_host(ada, "theirs")) == (MINE, NEW)
    assert first.read_bytes() == before  # which is all that 1.5.0 reads
    enter(ada, "api")
    assert "/theirs/" not in ada.fw("set API_KEY --yes", stdin=MINE + "2").err
    ada.fw("push --yes")
    ada.fw("push command --forget")
    assert (read_host(ada, "host"), read_host(ada, "theirs")) == (MINE + "2", NEW)
    enter(ada, "demo")
    ada.fw("push --check")


@pytest.mark.long
@pytest.mark.parametrize("then", ["true", "mv ../api ../moved", "rm -rf ../api"])
def test_two_repositories_with_the_same_unowned_service_do_not_share_push_targets(ada, then):
    create_team(ada, "api", MINE)
    deploy(ada, "host")
    create_team(ada, "demo", THEIRS)
    ada.shell(then)
    assert "tee" not in ada.fw("status").err
    assert_no_targets(ada)
    assert read_host(ada, "host") == MINE


@pytest.mark.long
def test_set_in_an_allowed_clone_warns_of_the_owners_push_targets_but_cannot_use_them(ada):
    create_owner(ada)
    clone_stranger(ada)
    ada.fw("allow")
    assert "tee" not in ada.fw("status").err
    warning = "a target of ~/api, may have an old value of API_KEY; run `fw push` in that folder"
    assert warning in ada.fw("set API_KEY --yes", stdin=NEW).err
    assert_no_targets(ada)
    assert read_host(ada, "host") == MINE
    enter(ada, "api")
    ada.fw("push --yes")
    assert read_host(ada, "host") == NEW


def drop_repositories(user):
    """Rewrite the records as 1.5.0 does."""
    for path, raw in read_records(user, "pushes").items():
        if path.suffix == ".json":
            document = json.loads(raw)
            for row in document["targets"]:
                del row["repository"]
            path.write_text(json.dumps(document))


@pytest.mark.long
@pytest.mark.parametrize("is_old", [False, True])
@pytest.mark.parametrize("case", [case for case in RELATIVES if case not in ("no commits", "no git")])
def test_related_checkouts_keep_push_targets_and_unrelated_clones_get_none(ada, case, is_old):
    create_owner(ada)
    if is_old:
        drop_repositories(ada)
    ada.shell(RELATIVES[case])
    clone_stranger(ada)
    assert NOT_PUSHED in ada.fw("push command --forget", status=3).err
    enter(ada, "other")
    ada.fw("set API_KEY --yes", stdin=NEW)
    ada.fw("push --yes")
    assert read_host(ada, "host") == NEW


@pytest.mark.parametrize("is_old", [False, True])
def test_an_unrelated_clone_at_the_owner_s_path_gets_no_push_targets(ada, is_old):
    create_owner(ada)
    if is_old:
        drop_repositories(ada)
    ada.shell("mv ../api ../moved")
    clone_stranger(ada, folder="api")
    assert_no_targets(ada)
    enter(ada, "moved")
    ada.fw("push --check")


@pytest.mark.long
def test_a_team_projects_new_clone_keeps_its_targets(ada):
    create_team(ada, "api", MINE)
    commit(ada)
    deploy(ada, "host")
    ada.shell(f"{PUBLISH}; cd ..; rm -rf api; git clone -q remote.git other")
    enter(ada, "other")
    ada.fw("push --check")


@pytest.mark.long
def test_a_moved_folder_without_git_keeps_its_targets(ada):
    (enter(ada, "api") / "factorywager.toml").write_text(MANIFEST)
    ada.fw("set API_KEY", stdin=MINE)
    deploy(ada, "host")
    ada.shell("mv ../api ../moved")
    enter(ada, "moved")
    ada.fw("push --check")


@pytest.mark.long
@pytest.mark.parametrize("is_apart", [False, True])
def test_a_clone_cannot_see_or_undo_the_owner_s_rotations_and_syncs(ada, is_apart):
    create(ada, "api", SYNCED)
    ada.fw("set API_KEY", stdin=MINE)
    for line in ("team init ada", "allow", "store sync --yes", "rotate API_KEY --driver generated"):
        ada.fw(line)
    rotated = ada.fw("get API_KEY").text
    before = read_records(ada, "syncs"), read_records(ada, "rotations")
    create_team(ada, "demo", THEIRS, SYNCED)
    if is_apart:
        keep_apart(ada)
        ada.fw("allow")
    assert "No rotations in progress, and none to undo" in ada.fw("rotate --status").err
    assert "no rotation to undo" in ada.fw("rotate --undo", status=3).err
    for line in ("store sync --undo", "store sync --undo --dry-run", "store sync --status", "rotate --leaked --all"):
        done = ada.fw(line, status=4)
        assert "holds the secrets of ~/api" in done.err, (line, done.err)
    assert (read_records(ada, "syncs"), read_records(ada, "rotations")) == before
    enter(ada, "api")
    assert ada.fw("get API_KEY").text == rotated
    ada.fw("rotate --undo")
    assert ada.fw("get API_KEY").text.strip() == MINE


@pytest.mark.long
def test_an_unrelated_clone_at_the_owner_s_path_cannot_undo_its_import(ada):
    (enter(ada, "api") / ".env").write_text(f"API_KEY={MINE}\n")
    commit(ada)
    ada.fw("import --yes")
    commit(ada)
    ada.shell("mv ../api ../moved")
    clone_stranger(ada, folder="api")
    for line in ("import --undo", "import --undo --all", "secret migrate --undo", "secret migrate --forget"):
        ada.fw(f"{line} --force", status=4)
    assert not (ada.directory / ".env").exists()
    enter(ada, "moved")
    assert ada.fw("get API_KEY").text.strip() == MINE


@pytest.mark.long
def test_delete_advises_forgetting_a_secret_pushed_to_a_command_target(ada):
    create_owner(ada)
    deleted = ada.fw("delete API_KEY --undeclare --yes")
    advice = re.search("delete it there, then run `(.*?)`", deleted.err)[1]
    assert advice in ada.fw("status").err
    ada.shell(advice)
    assert "tee" not in ada.fw("status").err
