"""`ServiceGuard`: which operations a manifest may perform on the services that it names."""

import os
from types import SimpleNamespace

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret, __version__
from factorywager.model.operation import Caller, Operation, Verb
from factorywager.model.ref import DEMO_SERVICE
from factorywager.operations import Operations
from factorywager.project.ownership.claims import claim_service, share_service
from factorywager.project.ownership.guard import ServiceGuard, find_ownership
from factorywager.project.project import load_project
from factorywager.stores.memory import MemoryStore
from rules.service_owners import CHAIN, HELPERS, MANIFEST, MINE, SHARED, SOURCE, clone_stranger, create

pytestmark = pytest.mark.external

APART = MANIFEST + 'chain = ["env", "shared"]\n[sources.shared]\nkind = "team"\n'
LOOKUPS = (Verb.GET, Verb.GET_MANY, Verb.EXISTS, Verb.LIST)
USER_STORES = ("store", "auto", "secret-service", "keychain", "credential-manager", "vault")


def make_guard(user, manifest, *, allowed=False):
    (user.directory / "factorywager.toml").write_text(manifest)
    return ServiceGuard(load_project(None, (), os.environ, __version__), lambda: allowed)


def attempt(guard, verb, service="local.api", command=None, *, names=("api-key",), store="vault", dry_run=False):
    """Return "passed", "rejected" or "empty", for a store in which the service has the entry ``Api-Key``."""
    memory = MemoryStore()
    operations = Operations(memory)
    run(operations.set(Ref(service or "any", "Api-Key"), Secret(MINE)))
    memory.name = store

    def give(result):
        yield from ()
        return result

    context = SimpleNamespace(get_store=lambda: give(memory), terms=operations.terms())
    operation = Operation(verb, service, names, Caller(command=command, rehearsing=dry_run))
    try:
        return run(guard(operation, context, lambda: give("passed"))) or "empty"
    except AccessDeniedError:
        return "rejected"


@pytest.fixture
def stranger(ada):
    """A user in a clone, whose unrelated repository ~/api owns ``local.api``."""
    create(ada, "api")
    claim_service(str(ada.directory), "local.api")
    clone_stranger(ada)
    return ada


@pytest.mark.parametrize("allowed", [False, True])
def test_an_unrelated_repository_cannot_access_the_service_or_its_profiles(stranger, allowed):
    guard = make_guard(stranger, MANIFEST, allowed=allowed)
    for service in ("local.api", "local.api/production"):
        assert {attempt(guard, verb, service, "get") for verb in Verb.ALL} == {"rejected"}
        assert not guard.may_reach(service)
    assert guard.list_foreign_services() == {"local.api": str(stranger.home / "api")}
    assert attempt(guard, Verb.SET, command="import") == "rejected"
    assert attempt(guard, Verb.GET, "local.api2") == attempt(guard, Verb.LIST, None) == "passed"
    assert not guard.covers("local.api2")


def test_a_service_that_the_manifest_does_not_name_needs_allow(stranger):
    for allowed in (False, True):
        guard = make_guard(stranger, MANIFEST.replace("local.api", "local.demo"), allowed=allowed)
        assert guard.may_reach("local.api") == allowed
        assert guard.is_foreign("local.api") is False
        assert attempt(guard, Verb.GET) == "passed"  # the user has named it


def test_another_projects_service_is_readable_only_by_global_commands_or_in_shared_stores(stranger):
    guard = make_guard(stranger, MANIFEST)
    for command in ("scan", "prove", "checkup", "doctor", "vault backup", "vault restore", "store export"):
        assert attempt(guard, Verb.GET, command=command) == "passed", command
    for command in ("run", "export", "migrate", "store sync", None):
        assert attempt(guard, Verb.GET, command=command) == "rejected", command
    for store in ("team", "forwarded", "memory"):
        assert attempt(guard, Verb.GET, store=store) == "passed", store
    for store in (*USER_STORES, "openbao"):
        assert attempt(guard, Verb.GET, store=store) == "rejected", store


def test_guard_hides_a_foreign_service_and_rejects_sync_if_the_chain_omits_the_store(stranger):
    guard = make_guard(stranger, APART)
    for command in ("get", "list", "status", "set", "edit", "delete", "rotate", "setup", "push"):
        assert {attempt(guard, verb, command=command) for verb in LOOKUPS} == {"empty"}, command
    assert {attempt(guard, verb, command="set") for verb in Verb.ALL if verb not in LOOKUPS} == {"rejected"}
    for command in ("store sync", "team push", "team pull", None):
        assert {attempt(guard, verb, command=command) for verb in LOOKUPS} == {"rejected"}, command
    assert guard.list_foreign_services() == {}
    share_service(str(stranger.directory), "local.api")
    assert attempt(make_guard(stranger, APART), Verb.GET, command="get") == "passed"


def test_guard_rejects_a_foreign_service_if_any_variable_uses_the_store_or_none_is_declared(stranger):
    for manifest in (APART + "[secrets.OTHER]\n", MANIFEST.replace("[secrets.API_KEY]\n", "")):
        assert attempt(make_guard(stranger, manifest), Verb.GET, command="get") == "rejected"


def test_guard_rejects_a_manifest_source_that_names_another_repositorys_service(stranger):
    for kind in USER_STORES:
        guard = make_guard(stranger, SOURCE.format(kind=kind, service="local.api", key=CHAIN), allowed=True)
        assert attempt(guard, Verb.GET) == "rejected", kind
        assert list(guard.list_foreign_services()) == ["local.api"]
    assert not make_guard(stranger, SOURCE.format(kind="team", service="local.api", key=CHAIN)).covers("local.api")


def test_guard_requires_fw_allow_to_write_or_read_existing_secrets_of_a_sources_service(ada):
    manifest = SOURCE.format(kind="store", service="acme", key=CHAIN)
    guard = make_guard(ada, manifest)
    for verb in Verb.ALL:
        for names, is_stored in ((("API-KEY",), True), (("other", "api-key"), True), ((), True), (("other",), False)):
            is_rejected = verb.writes or (verb.reads and is_stored)
            assert attempt(guard, verb, "acme", names=names) == ("rejected" if is_rejected else "passed"), (verb, names)
    assert attempt(guard, Verb.SET, "acme", "import") == "rejected"
    assert attempt(make_guard(ada, manifest, allowed=True), Verb.GET, "acme") == "passed"


def test_a_manifest_has_only_limited_access_to_built_in_services(ada):
    def may_reach(service):
        return make_guard(ada, MANIFEST.replace("local.api", service)).may_reach(service)

    assert [may_reach(each) for each in ("shop", DEMO_SERVICE, SHARED, HELPERS)] == [True, True, True, False]
    clone_stranger(ada)
    assert [may_reach(each) for each in ("shop", SHARED, SHARED.upper())] == [True, False, False]
    guard = make_guard(ada, MANIFEST.replace("local.api", SHARED))
    results = [attempt(guard, Verb.SET, SHARED, command) for command in ("import", "migrate", "set")]
    assert results == ["passed", "passed", "rejected"]


def test_only_storing_in_the_projects_service_claims_it(ada):
    def is_claimed(verb, template=MANIFEST, **options):
        service = f"local.api{len(list(ada.home.rglob('owners/*')))}"
        guard = make_guard(ada, template.replace("local.api", service), allowed=True)
        assert attempt(guard, verb, f"{service}/production", **options) == "passed"
        return find_ownership(str(ada.directory), service).relation == "own"

    assert set(filter(is_claimed, Verb.ALL)) == {Verb.SET, Verb.SET_MANY, Verb.CREATE_MANY, Verb.GET_OR_CREATE}
    assert not is_claimed(Verb.SET, dry_run=True)
    assert not is_claimed(Verb.SET, store="team")
    assert not is_claimed(Verb.SET, SOURCE.format(kind="store", service="local.api", key=CHAIN))


def test_guard_lets_a_manifest_source_read_the_repositorys_own_service_without_fw_allow(ada):
    claim_service(str(ada.directory), "local.api")
    assert attempt(make_guard(ada, SOURCE.format(kind="store", service="local.api", key=CHAIN)), Verb.GET) == "passed"
