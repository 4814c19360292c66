"""Which repository owns a service, and which checkouts count as that repository. With the real git."""

import json
import os
import shutil
import stat
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError, UnavailableError
from factorywager.model.settings import BROKER_ENV
from factorywager.project.folder_services import (
    MIGRATED,
    SET_UP,
    find_folder_service,
    list_folder_services,
    plan_service_record,
)
from factorywager.project.ownership import claims
from factorywager.project.ownership.guard import find_ownership
from factorywager.project.ownership.owners import Checkout, can_be_owned, find_checkout, locate_record, read_record
from factorywager.project.ownership.repository_identity import is_named_after, list_remotes
from rules.service_owners import HELPERS, RELATIVES, REWRITE, clone_stranger, commit, create, enter

pytestmark = pytest.mark.external

SERVICE = "local.api"
REMOTE = "git remote add origin git@example.com:Acme/api.git"
UNRELATED = "git init -q ../other; cd ../other; git commit -qm other --allow-empty"
DETACHED_CLONE = RELATIVES["clone"]
REPLACE = "cd ..; mv api moved; git clone -q published api"


def locate(user, folder):
    return os.path.realpath(user.home / folder)


def relate(user, folder, service=SERVICE):
    return find_ownership(locate(user, folder), service).relation


def claim(user, folder="api", service=SERVICE):
    claims.claim_service(locate(user, folder), service)


def record_folder(user, folder, service=SERVICE, kind=MIGRATED):
    (user.home / folder).mkdir(exist_ok=True)
    change = plan_service_record(locate(user, folder), service, kind)
    change.write()
    return Path(change.path)


@pytest.fixture
def both(ada):
    """A user in the repository ~/api. ~/demo is a clone of the unrelated ~/published."""
    clone_stranger(ada)
    create(ada, "api")
    return ada


@pytest.fixture
def owner(both):
    claim(both)
    return both


OWN = {
    **{case: script for case, script in RELATIVES.items() if case not in ("no commits", "no git")},
    "rewritten and cloned without a remote": f"{REWRITE}; git gc -q --prune=now; {DETACHED_CLONE}",
    "only the first line of the reflog": f"cp .git/logs/HEAD ../log; {REWRITE}; git gc -q --prune=now; "
    "mv ../log .git/logs/HEAD; mv ../api ../other",
    "only the owner as its remote": f"{UNRELATED}; git remote add origin ../api",
    "started anew without commits": "rm -rf .git; git init -q; ln -s api ../other",
}
FOREIGN = {
    "unrelated": UNRELATED,
    "without a reflog": f"{UNRELATED}; rm -r .git/logs",
    "without branches": "git clone -q ../published ../other; cd ../other; git switch --orphan a; git branch -D main",
    "shallow": "cd ..; git -C published commit -qm b --allow-empty; git clone -q --depth 1 file://$PWD/published other",
    "merged by the owner": "git pull -q --no-rebase --allow-unrelated-histories ../published; mv ../demo ../other",
    "in the owner's place": f"{REPLACE}; ln -s api other",
    "after the owner's deletion": "rm -rf ../api; mv $HOME/demo $HOME/other",
}
UNOWNED = {case: RELATIVES[case] for case in ("no commits", "no git")}
CHECKOUTS = {"own": OWN, "foreign": FOREIGN, "unowned": UNOWNED}


@pytest.mark.parametrize(("relation", "case"), [(each, case) for each in CHECKOUTS for case in CHECKOUTS[each]])
def test_only_checkouts_of_the_owning_repository_own_its_service(owner, relation, case):
    owner.shell(CHECKOUTS[relation][case])
    assert relate(owner, "other") == relation
    if relation == "own":
        assert find_checkout(locate(owner, "other")).path in read_record(SERVICE)["checkouts"]
        assert relate(owner, "demo") == relate(owner, "demo", "LOCAL.Api/production") == "foreign"


def test_an_owner_outside_git_keeps_its_service_while_it_exists(both):
    enter(both, "plain")
    claim(both, "plain")
    shutil.rmtree(both.home / "demo/.git/logs")
    assert relate(both, "demo") == "foreign"
    both.shell("git init -q")
    assert relate(both, "plain") == "own"
    enter(both, "api")
    shutil.rmtree(both.home / "plain")
    assert relate(both, "demo") == "unowned"
    claim(both)
    assert relate(both, "demo") == "foreign"


def test_claiming_a_service_again_records_a_first_commit_made_since_the_first_claim(both):
    enter(both, "plain")
    claim(both, "plain")
    commit(both)
    claim(both, "plain")
    both.shell("rm -rf ../plain")
    assert relate(both, "demo") == "foreign"


def test_a_deleted_owner_with_only_a_remote_keeps_its_service(both):
    both.shell(f"rm -rf .git; git init -q; {REMOTE}")
    claim(both)
    both.shell("rm -rf ../api")
    assert relate(both, "demo") == "foreign"


def test_service_named_after_a_git_remote_is_owned_once_its_claimant_has_that_remote(both):
    services = ("com.example.acme.api", "com.example.acme.api.web", "com.example.acme.apis", "api", HELPERS)
    for service in services:
        claim(both, service=service)
    assert [relate(both, "api", service) for service in services] == ["own", "own", "own", "unowned", "unowned"]
    assert [bool(read_record(service)) for service in services] == [True, True, True, False, False]
    both.shell(REMOTE)
    assert [relate(both, "demo", service) for service in services[:3]] == ["foreign", "foreign", "unowned"]


def test_built_in_and_short_service_names_stay_unowned_despite_a_folder_record(ada):
    for service in (HELPERS, "acme.api"):
        record_folder(ada, "api", service)
        assert can_be_owned(service) is False
        assert relate(ada, "api", service) == "unowned"


def test_without_a_record_the_first_imported_folder_is_the_owner(both):
    folders = {"blog": "local.blog", "deleted": SERVICE, "published": f"{SERVICE}/production", "api": SERVICE}
    for age, (folder, service) in enumerate(folders.items()):
        os.utime(record_folder(both, folder, service), (age, age))
    (both.home / "deleted").rmdir()
    assert find_ownership(locate(both, "api"), SERVICE) == ("foreign", locate(both, "published"))
    for folder in ("api", "published"):  # whichever the directory lists first
        os.remove(locate_record(SERVICE))
        os.utime(record_folder(both, folder, SERVICE.upper()), (1, 1) if folder == "api" else (0, 0))
        assert relate(both, folder) == "own"


def test_service_ownership_derived_from_a_folder_record_survives_deleting_the_folder(both):
    record_folder(both, "api")
    assert relate(both, "api") == "own"
    both.shell("rm -rf ../api")
    assert relate(both, "demo") == "foreign"


def test_checkout_with_the_same_root_commit_owns_the_service_after_the_claimant_is_deleted(both):
    both.shell(f"{DETACHED_CLONE}; git commit -qm b --allow-empty; git clone -q . ../later")
    claim(both, "later")
    both.shell("rm -rf ../later ../api")
    assert relate(both, "other") == "own"


def test_ownership_by_a_shared_remote_is_not_transitive(owner):
    owner.shell(f"{REMOTE}; git clone -q ../published ../other; cd ../other; git remote remove origin; {REMOTE}")
    assert relate(owner, "other") == "own"
    shutil.rmtree(owner.home / "other")
    assert relate(owner, "demo") == "foreign"


def test_ownership_record_keeps_the_first_checkout_when_the_checkout_limit_is_reached(owner, monkeypatch):
    monkeypatch.setattr(claims, "_MAX_CHECKOUTS", 1)
    for folder in ("one", "two"):
        owner.shell(f"git clone -q . ../{folder}")
        assert relate(owner, folder) == "own"
    assert list(read_record(SERVICE)["checkouts"]) == [locate(owner, "api"), locate(owner, "two")]


def test_an_unrelated_repository_can_neither_claim_nor_release_a_service(owner):
    claim(owner, "demo")
    claims.release_service(locate(owner, "demo"), SERVICE)
    assert relate(owner, "demo") == "foreign"
    claims.share_service(locate(owner, "demo"), SERVICE)
    claims.release_service(locate(owner, "demo"), SERVICE)
    assert relate(owner, "published") == "foreign"
    claims.release_service(locate(owner, "api"), SERVICE)
    assert relate(owner, "published") == "unowned"


def test_share_service_applies_to_one_checkout_until_it_is_unshared(owner):
    demo = locate(owner, "demo")
    claims.share_service(demo, SERVICE)
    claim(owner)
    assert claims.unshare_services(locate(owner, "published")) == []
    assert claims.unshare_services(demo, dry_run=True) == [SERVICE]
    assert (relate(owner, "demo"), relate(owner, "published")) == ("shared", "foreign")
    claims.unshare_services(demo)
    assert relate(owner, "demo") == "foreign"
    claims.share_service(demo, SERVICE)
    owner.shell(f"{UNRELATED}; rm -rf ../demo; git clone -q . ../demo")
    assert relate(owner, "demo") == "foreign"


def test_an_owner_that_is_a_clone_is_recognized_at_its_path(both):
    claim(both, "demo")
    both.shell(f"cd ../demo; {REMOTE.replace('origin', 'new')}; cd ../api; {REMOTE}")
    assert relate(both, "api") == "own"


def test_the_variables_of_a_git_hook_do_not_choose_the_repository(owner, monkeypatch):
    (owner.home / "plain").mkdir()
    monkeypatch.setenv("GIT_DIR", str(owner.directory / ".git"))
    assert (relate(owner, "demo"), relate(owner, "plain")) == ("foreign", "unowned")


@pytest.mark.parametrize(
    ("script", "is_clone"),
    [
        ("git init -q; git commit -qm a --allow-empty", False),
        ("git init -q -b a; git commit -qm a --allow-empty; git branch -m b; sed -i 1,2d .git/logs/HEAD", False),
        ("git clone -q ../api .; rm -r .git/logs; git commit -qm b --allow-empty; git reset -q @~; "
         "sed -i 1d .git/logs/HEAD", None),
        ("git clone -q ../api .", True),
        ("git init -q; git pull -q ../api", True),
    ],
    ids=["created", "renamed branch", "expired reflog", "cloned", "pulled"],
)  # fmt: skip
def test_is_clone_is_true_only_if_the_first_commit_came_from_elsewhere(ada, script, is_clone):
    create(ada, "api")
    folder = enter(ada, "other")
    ada.shell(script)
    assert find_checkout(str(folder)).is_clone is is_clone


def test_remotes_are_compared_and_recorded_without_credentials(ada):
    ada.shell("git init -q")
    remotes = {
        "git@Example.com:Acme/api.git": "example.com/acme/api",
        "https://ada:pw@example.com:8443/acme/api/": "example.com/acme/api",
        "https://ada:pw@intranet/api.git": "https://intranet/api",
        "file:///srv/api/.git": "/srv/api",
        "/srv/Api:2": "/srv/Api:2",
        "../api": str(ada.home.parent / "api"),
    }
    for url, expected in remotes.items():
        (ada.home / ".git/config").write_text(f'[remote "origin"]\nurl = {url}\n')
        assert list_remotes(find_checkout(str(ada.home))) == {expected}
    ada.directory = ada.home / ".git"  # has a file named config
    assert list_remotes(Checkout("/srv/plain")) == set()
    assert is_named_after("com.example.acme.my-api", ["other.org/a", "example.com/acme/my.api"])


def test_an_owners_record_is_private_and_checked(ada):
    claim(ada, "")
    path = Path(locate_record(SERVICE))
    assert [stat.S_IMODE(each.stat().st_mode) for each in (path, path.parent)] == [0o600, 0o700]
    record = json.loads(path.read_text())
    for damage in ({"checkouts": {}}, {"commits": [1]}, {"remotes": [1]}, {"service": 1}, {"shared": {"/a": [1]}}):
        path.write_text(json.dumps(record | damage))
        assert (read_record(SERVICE), claims.list_damaged_records()) == (None, [str(path)]), damage
    path.write_text(json.dumps(record | {"format": 2}))
    with pytest.raises(UnavailableError):
        relate(ada, "")
    path.write_text(json.dumps(record))
    path.chmod(0o666)
    with pytest.raises(AccessDeniedError):
        relate(ada, "")


def is_same(user, folder, other, identity):
    return claims.is_same_repository(locate(user, folder), SERVICE, locate(user, other), identity)


def identify(user, folder):
    return claims.identify_repository(locate(user, folder))


@pytest.mark.parametrize("case", ["clone", "moved", "rewritten and moved", "rewritten and cloned", "same remote"])
def test_a_related_checkout_shares_the_records_of_an_unowned_service(both, case):
    identity = identify(both, "api")
    both.shell(RELATIVES[case])
    assert [is_same(both, folder, "api", identity) for folder in ("other", "demo")] == [True, False]


@pytest.mark.parametrize(
    ("before", "after"),
    [("rm -rf .git", "true"), ("true", "rm -rf ../api"), (f"rm -rf .git; git init -q; {REMOTE}", "rm -rf ../api")],
    ids=["folder", "commits", "remote"],
)
def test_unrelated_repository_does_not_match_an_identity_by_folder_commit_or_remote(both, before, after):
    both.shell(before)
    identity = identify(both, "api")
    both.shell(after)
    assert not is_same(both, "demo", "api", identity)


def test_records_without_a_repository_identity_belong_to_the_service_s_owner(both):
    assert is_same(both, "demo", "deleted", None)
    claim(both)
    claims.share_service(locate(both, "demo"), SERVICE)
    assert [is_same(both, folder, "deleted", None) for folder in ("api", "demo", "published")] == [True, False, False]


def test_an_unrelated_clone_at_the_owner_s_path_shares_no_records(owner):
    identity = identify(owner, "api")
    owner.shell(REPLACE)
    assert not is_same(owner, "api", "api", None)
    assert not is_same(owner, "api", "api", identity)
    assert not is_same(owner, "moved", "api", identify(owner, "api"))
    assert not is_same(owner, "moved", "demo", identify(owner, "demo"))


def test_a_checkout_with_the_deleted_owner_s_remote_shares_its_records(owner):
    identity = identify(owner, "api")
    owner.shell(RELATIVES["same remote"])
    assert relate(owner, "api") == "own"
    owner.shell("rm -rf ../api")
    assert is_same(owner, "other", "api", identity)


@pytest.mark.parametrize("kind", [MIGRATED, SET_UP])
def test_folder_record_written_by_an_agent_is_not_listed_as_created_by_the_user(ada, monkeypatch, kind):
    def list_own():
        return list(list_folder_services(kind=kind, own=True))

    folder = locate(ada, "api")
    with monkeypatch.context() as agent:
        agent.setenv(BROKER_ENV, "")
        record_folder(ada, "api", kind=kind)
    assert (find_folder_service(folder, kind=kind), list_own()) == (SERVICE, [])
    assert list(list_folder_services(kind=kind)) == [(folder, SERVICE)]
    record_folder(ada, "api", kind=kind)
    assert list_own() == [(folder, SERVICE)]
    monkeypatch.setenv(BROKER_ENV, "")
    assert plan_service_record(folder, SERVICE, kind) is None
    ada.shell("git init -q api")
    record_folder(ada, "api/web", kind=kind)
    assert list_own() == [(folder, SERVICE)]
    record_folder(ada, "api", "local.blog", kind)
    assert list_own() == []


def test_find_folder_service_ignores_other_record_kinds_and_nested_repositories(ada):
    ada.shell("git init -q api; git init -q api/vendor; mkdir api/src")
    record_folder(ada, "blog", "local.blog", SET_UP)
    assert find_folder_service(locate(ada, "blog")) is None
    record_folder(ada, "api")
    found = [find_folder_service(locate(ada, folder)) for folder in ("api/src", "api/vendor", "blog", "")]
    assert found == [SERVICE, None, None, None]
    assert find_folder_service(locate(ada, "api/src"), above=False) is None
    assert list(list_folder_services(kind=SET_UP)) == [(locate(ada, "blog"), "local.blog")]
    assert list(list_folder_services(locate(ada, "api"), SET_UP)) == []
    record_folder(ada, "api/src")
    assert find_folder_service(locate(ada, "api/src"), above=False) == SERVICE


def test_a_folder_record_is_private_and_checked(ada, monkeypatch):
    path, folder = record_folder(ada, "api"), locate(ada, "api")
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    for expected in (SERVICE, None):  # one damaged copy, then both
        path.write_bytes(path.read_bytes().replace(b"local.api", b"local.app", 1))
        assert find_folder_service(folder) == expected
    path.chmod(0o666)
    with pytest.raises(AccessDeniedError):
        find_folder_service(folder)
    with monkeypatch.context() as later:
        later.setattr("factorywager.project.folder_services.FORMAT", type("Later", (), {"number": 2}))
        record_folder(ada, "blog")
    with pytest.raises(UnavailableError):
        find_folder_service(locate(ada, "blog"))


@pytest.mark.parametrize(("url", "relation"), [("api", "own"), ("published", "foreign")])
def test_a_fetch_without_a_remote_is_recognized_by_its_url(both, url, relation):
    job = "cd ~; git init -q {0}; cd {0}; git fetch -q --depth 1 file://$HOME/{1}; git checkout -q FETCH_HEAD"
    both.shell(job.format("first", "api"))
    claim(both, "first")
    both.shell(f"git commit -qm later --allow-empty; {job.format('second', url)}")
    assert relate(both, "second") == relation


def test_an_owner_record_has_the_file_name_that_earlier_releases_gave_it():
    """Under another name, every service would lose its owner in an upgrade."""
    assert Path(locate_record(SERVICE)).name == "e75e1b02604cb4663b060d0cf8fde18d.json"
