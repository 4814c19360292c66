"""Tokens and secret ids of a real OpenBao server are rotated."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from addons.rotation.campaign import SERVICE, STEPS, campaign, drawn, held_off, rotations, store, stored
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.testing import DriverConformance
from harness.servers.openbao import TOKEN, Api, Development

pytestmark = pytest.mark.external

_POLICY = 'path "auth/token/create-orphan" { capabilities = ["update"] }'


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Development]:
    server = Development(tmp_path_factory.mktemp("openbao"))
    for path, body in (
        ("sys/policies/acl/maker", {"policy": _POLICY}),
        ("sys/auth/approle", {"type": "approle"}),
        ("auth/approle/role/app", {"token_policies": ["default"]}),
    ):
        assert server.api("POST", path, body)[0] in (200, 204)
    yield server
    server.stop()


class Credential:
    """A token, or a secret id."""

    driver = "openbao"
    overlap = True

    def __init__(self, server: Development, kind: str) -> None:
        self.api = server.api
        self.kind = kind
        self.undoable = 12 if kind == "token" else STEPS  # a token that has ended cannot come back
        self.options: dict[str, Any] = {} if kind == "token" else {"role": "app", "admin": "admin"}

    def renew(self) -> str:
        store("admin", TOKEN)
        if self.kind == "token":
            _, made = self.api("POST", "auth/token/create", {"policies": ["maker"], "ttl": "1h", "meta": {"a": "b"}})
            return str(made["auth"]["client_token"])
        return str(self.api("POST", "auth/approle/role/app/secret-id", {})[1]["data"]["secret_id"])

    def accepts(self, value: str) -> bool:
        if self.kind == "token":
            return Api(self.api.port, value)("GET", "auth/token/lookup-self")[0] == 200
        return self.log_in(value) is not None

    def log_in(self, value: str) -> str | None:
        """The token that a program gets."""
        role = self.api("GET", "auth/approle/role/app/role-id")[1]["data"]["role_id"]
        status, made = self.api("POST", "auth/approle/login", {"role_id": role, "secret_id": value})
        assert status in (200, 400)
        return str(made["auth"]["client_token"]) if status == 200 else None


@pytest.fixture(autouse=True)
def address(server: Development, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BAO_ADDR", server.address)


@pytest.fixture(params=["token", "secret id"])
def credential(server: Development, request: pytest.FixtureRequest) -> Credential:
    return Credential(server, request.param)


class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture
    def target(self, credential: Credential) -> Credential:
        return credential


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(credential: Credential, undo: bool) -> None:
    steps = drawn()
    assert campaign(credential, undo=undo, steps=steps) == len(steps)


def test_sealed_server_is_not_treated_as_a_rejected_credential(server: Development, credential: Credential) -> None:
    @contextmanager
    def busy() -> Iterator[None]:
        assert server.api("PUT", "sys/seal")[0] == 204
        try:
            yield
        finally:
            server.unseal()

    held_off(credential, busy)


def test_new_token_has_the_policies_and_settings_of_the_old_one(server: Development) -> None:
    credential = Credential(server, "token")
    ref = store("token", credential.renew())
    run(rotations().rotate(RotationTask(ref, "openbao", {})))
    said = Api(server.port, stored(ref))("GET", "auth/token/lookup-self")[1]["data"]
    assert {key: said[key] for key in ("policies", "creation_ttl", "meta", "display_name", "orphan")} == {
        "policies": ["default", "maker"],
        "creation_ttl": 3600,
        "meta": {"a": "b"},
        "display_name": "token",
        "orphan": True,
    }


def test_rotated_token_keeps_its_role(server: Development) -> None:
    limits = {"token_bound_cidrs": ["127.0.0.1/32"], "renewable": True}
    policy = _POLICY.replace("create-orphan", "create/*")
    assert server.api("POST", "sys/policies/acl/maker-of-role", {"policy": policy})[0] == 204
    mine = rotations()
    for orphan in (True, False):
        said = {**limits, "allowed_policies": ["default", "maker-of-role"], "orphan": orphan}
        assert server.api("POST", "auth/token/roles/app", said)[0] == 204
        _, made = server.api("POST", "auth/token/create/app", {"ttl": "1h"})
        ref = store(f"token-{orphan}", made["auth"]["client_token"])
        if not orphan:
            with pytest.raises(ConflictError, match="revoked together with the old one"):
                run(mine.rotate(RotationTask(ref, "openbao", {})))
            store("admin", TOKEN)
        run(mine.rotate(RotationTask(ref, "openbao", {} if orphan else {"admin": "admin"})))
        now = Api(server.port, stored(ref))("GET", "auth/token/lookup-self")[1]["data"]
        assert (now["role"], now["bound_cidrs"]) == ("app", ["127.0.0.1"])


def test_rotate_fails_if_the_token_cannot_create_an_equivalent_one(server: Development) -> None:
    """A periodic token needs an admin, and a rotation would use up a token with few uses left."""
    tokens = {}
    for name, limit in {"periodic": {"period": "1h"}, "limited": {"num_uses": 20}, "ending": {"num_uses": 5}}.items():
        _, made = server.api("POST", "auth/token/create", {"policies": ["maker"], **limit})
        tokens[name] = store(name, made["auth"]["client_token"])
    mine = rotations()
    for name, ref in tokens.items():
        with pytest.raises(
            ConflictError, match="not enough for a rotation" if name == "ending" else "not allowed to create another"
        ):
            run(mine.rotate(RotationTask(ref, "openbao", {})))
    store("admin", TOKEN)
    run(mine.rotate(RotationTask(tokens["periodic"], "openbao", {"admin": "admin"})))
    assert Api(server.port, stored(tokens["periodic"]))("GET", "auth/token/lookup-self")[1]["data"]["period"] == 3600
    assert Api(server.port, stored(tokens["ending"]))("GET", "auth/token/lookup-self")[0] == 200
    assert not [each for each in run(mine.journals()) if each.is_unfinished]


def test_a_new_secret_id_has_the_limits_of_the_old_one(server: Development) -> None:
    limits = {"metadata": json.dumps({"team": "shop"}), "cidr_list": ["127.0.0.1/32"], "ttl": "1h", "num_uses": 7}
    _, made = server.api("POST", "auth/approle/role/app/secret-id", limits)
    store("admin", TOKEN)
    ref = store("id", json.dumps({"role_id": "app-role", "secret_id": made["data"]["secret_id"]}))
    run(rotations().rotate(RotationTask(ref, "openbao", {"role": "app", "admin": "admin"})))
    now = json.loads(stored(ref))
    assert now.keys() == {"role_id", "secret_id"}
    said = server.api("POST", "auth/approle/role/app/secret-id/lookup", {"secret_id": now["secret_id"]})[1]["data"]
    assert {key: said[key] for key in ("metadata", "cidr_list", "secret_id_ttl", "secret_id_num_uses")} == {
        "metadata": {"team": "shop"},
        "cidr_list": ["127.0.0.1/32"],
        "secret_id_ttl": 3600,
        "secret_id_num_uses": 7,
    }


def test_leak_rotation_revokes_tokens_issued_for_the_secret_id(server: Development) -> None:
    credential = Credential(server, "secret id")
    first = credential.renew()
    token = credential.log_in(first)
    task = RotationTask(store("id", first), "openbao", {"role": "app", "admin": "admin"}, leaked=True)
    assert run(rotations().rotate(task)).stage is Stage.DONE
    assert Api(server.port, token or "")("GET", "auth/token/lookup-self")[0] == 403


def test_rotate_fails_without_permission_or_for_an_unknown_role_or_login_token(server: Development) -> None:
    credential = Credential(server, "secret id")
    first = credential.renew()
    ref, mine = store("id", first), rotations()
    for options, kind, message in (
        ({"role": "app"}, ArgumentValueError, "manage the role's secret IDs"),
        ({"role": "nobody", "admin": "admin"}, ArgumentValueError, "AppRole nobody not found"),
    ):
        with pytest.raises(kind, match=message):
            run(mine.rotate(RotationTask(ref, "openbao", options)))
    with pytest.raises(ConflictError, match="token was issued by logging in"):
        run(mine.rotate(RotationTask(store("a", credential.log_in(first) or ""), "openbao", {})))
    _, made = server.api("POST", "auth/token/create", {"policies": ["default"]})
    with pytest.raises(AccessDeniedError, match="permission denied by the token's policies"):
        run(mine.rotate(RotationTask(store("b", made["auth"]["client_token"]), "openbao", {})))
    assert run(mine.journals()) == []


def test_rotate_fails_and_keeps_a_token_that_gets_extra_policies_from_an_identity(server: Development) -> None:
    server.api("POST", "auth/token/roles/person", {"allowed_entity_aliases": ["ada"], "orphan": True})
    auth = server.api("POST", "auth/token/create/person", {"entity_alias": "ada", "policies": ["default"]})[1]["auth"]
    server.api("POST", f"identity/entity/id/{auth['entity_id']}", {"policies": ["maker"]})
    token = auth["client_token"]
    store("admin", TOKEN)
    ref = store("token", token)
    with pytest.raises(ConflictError, match="extra policies from an identity"):
        run(rotations().rotate(RotationTask(ref, "openbao", {"admin": "admin"})))
    assert stored(ref) == token
    assert Credential(server, "token").accepts(token)
