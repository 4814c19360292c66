"""Credential lookups without a user name, on GNOME Keyring: which entry answers, and how many calls that takes."""

from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from jeepney.low_level import HeaderFields, Parser

from factorywager.addons.integrations import registry
from factorywager.addons.integrations.helpers import lookup
from factorywager.errors import AmbiguousError, CorruptError
from factorywager.flow import blocking
from factorywager.model import Ref, Secret
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.operations import Operations, tool_credentials
from factorywager.stores.secret_service import messages
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Options
from factorywager.system.bus.wire.conversation import Router
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import RawService, bun_attributes

pytestmark = pytest.mark.external

GIT = b"protocol=https\nhost=example.com\n"
ALICE = "git:https://alice@example.com"


@pytest.fixture
def raw(keyring: GnomeKeyring) -> Iterator[RawService]:
    with keyring.start().raw() as raw:
        yield raw


@pytest.fixture
def operations(raw: RawService) -> Iterator[Operations]:
    with closing(Operations(SecretServiceStore())) as operations:
        yield operations


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The names of the methods that were called on the bus."""
    names: list[str] = []
    send = Router.send

    def record_calls(router: Router, sent: Any) -> Any:
        messages = Parser().feed(b"".join(call.serialise(1) for call in sent))
        names.extend(message.header.fields[HeaderFields.member] for message in messages)
        return send(router, sent)

    monkeypatch.setattr(Router, "send", record_calls)
    return names


def put(raw: RawService, name: str, value: bytes = b"made-up") -> str:
    return raw.create(bun_attributes(HELPERS_SERVICE, name), value)


def ask(operations: Operations, request: bytes = GIT, tool: str = "git") -> bytes:
    helper = registry.helper(tool)
    return blocking.run(lookup.respond(operations, HELPERS_SERVICE, helper, helper.question(["get"], request, {}))).data


@pytest.mark.parametrize(
    ("tool", "name", "question"), [("git", ALICE, GIT), ("docker", "docker:alice@example.com", b"example.com")]
)
def test_lookup_with_one_matching_entry_searches_the_keyring_once_and_reads_no_dates(
    raw: RawService, operations: Operations, calls: list[str], tool: str, name: str, question: bytes
) -> None:
    for other in (f"{name}:8443", f"{name}/team", "aws:work"):
        put(raw, other, b"other")
    put(raw, name)
    answer = ask(operations, question, tool)
    assert b"alice" in answer
    assert b"made-up" in answer
    assert (calls.count("SearchItems"), calls.count("GetAll"), calls[-1]) == (1, 0, "GetSecret")


@pytest.mark.long
def test_lookup_makes_no_extra_keyring_calls_if_an_unrelated_secret_has_an_expiry_date(
    raw: RawService, operations: Operations, calls: list[str]
) -> None:
    later = Options(datetime.now(UTC) + timedelta(days=9))
    blocking.run(operations.set(Ref("com.example.other", "token"), Secret("made-up-token-1234"), later))
    put(raw, ALICE)
    operations.close()
    calls.clear()
    assert ask(operations) == b"username=alice\npassword=made-up\n"
    assert (calls.count("SearchItems"), calls.count("GetAll")) == (1, 0)


@pytest.mark.parametrize("latest", ["alice", "bob"])
def test_lookup_returns_the_newest_users_login_and_reads_dates_only_of_matching_entries(
    raw: RawService, operations: Operations, calls: list[str], monkeypatch: pytest.MonkeyPatch, latest: str
) -> None:
    paths = {user: put(raw, f"git:https://{user}@example.com", user.encode()) for user in ("alice", "bob")}
    put(raw, "git:https://carol@example.org")
    parse = messages.parse_item  # the keyring's dates are whole seconds, so one is moved forward instead of sleeping
    monkeypatch.setattr(
        messages,
        "parse_item",
        lambda path, reply: (item := parse(path, reply))._replace(
            modified=item.modified + 600 * (path == paths[latest])
        ),
    )
    assert ask(operations) == f"username={latest}\npassword={latest}\n".encode()
    assert (calls.count("SearchItems"), calls.count("GetAll")) == (1, 2)


def test_lookup_raises_ambiguous_if_duplicate_keyring_entries_have_different_values(
    raw: RawService, operations: Operations
) -> None:
    put(raw, ALICE, b"one")
    put(raw, ALICE, b"two")
    with pytest.raises(AmbiguousError):
        ask(operations)


@pytest.mark.parametrize("others", [0, 1])
def test_lookup_raises_corrupt_if_the_keyring_returns_an_empty_value(
    raw: RawService, operations: Operations, others: int
) -> None:
    put(raw, "git:https://example.com", b"")
    if others:
        put(raw, ALICE)
    with pytest.raises(CorruptError, match="the value was lost"):
        ask(operations)


@pytest.mark.parametrize("change", ["renamed", "duplicated"])
def test_lookup_returns_no_login_if_the_keyring_entry_is_renamed_or_duplicated_midway(
    raw: RawService, operations: Operations, monkeypatch: pytest.MonkeyPatch, change: str
) -> None:
    path = put(raw, ALICE)
    rank = tool_credentials.rank_entries

    def change_then_rank(*arguments: Any) -> Any:
        if change == "renamed":
            raw.set_attributes(path, bun_attributes(HELPERS_SERVICE, "git:https://alice@example.org"))
        else:
            put(raw, ALICE, b"other")
        return rank(*arguments)

    monkeypatch.setattr(tool_credentials, "rank_entries", change_then_rank)
    if change == "renamed":
        assert ask(operations) == b""
    else:
        with pytest.raises(AmbiguousError):
            ask(operations)
