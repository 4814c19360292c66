"""The places of a project's variables, in stores that cannot be listed."""

from contextlib import closing

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.inventory import take_inventory
from factorywager.stores.forwarded.protocol import format_variables_service
from factorywager.stores.store import Options

from .repository import Repository


def _list_places(repo: Repository) -> list[tuple[str, str, bool]]:
    with closing(run(take_inventory(repo.open()))) as inventory:
        assert not inventory.failures
        return [(place.variable, place.kind, place.is_used) for place in inventory.places]


def test_entries_are_read_by_name_if_listing_is_denied(repo: Repository, monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(*_: object) -> None:
        raise AccessDeniedError("listing is not allowed")

    repo.add("[secrets.KEY]\n[secrets.OTHER]")
    repo.set("shop/key", "stored")
    monkeypatch.setenv("KEY", "exported")
    monkeypatch.setattr(repo.store, "list", deny)
    assert _list_places(repo) == [("KEY", "store", True), ("KEY", "env", False)]


def test_inventory_lists_a_variable_under_env_if_the_forwarded_store_lacks_it(
    repo: Repository, monkeypatch: pytest.MonkeyPatch
) -> None:
    repo.add("[secrets.KEY]\n[secrets.OTHER]")
    ref = Ref(format_variables_service(["shop"]), "KEY")
    run(repo.store.set(ref, Secret("forwarded"), repo.operations.terms(), Options()))
    repo.store.name = "forwarded"
    repo.operations = Operations(repo.store)
    monkeypatch.setenv("OTHER", "exported")
    assert _list_places(repo) == [("KEY", "forwarded", True), ("OTHER", "env", True)]
