"""A mistyped remote or store gets a suggestion, and the mistyped word is not repeated."""

import pytest

from factorywager.addons.sync.remote import SyncRemote, select_remote
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.stores.registry import open_store_by_name


@pytest.mark.parametrize(
    ("typed", "hint"), [("compnay", "did you mean `company`?"), ("zzz", "specify one of: company, team")]
)
def test_unknown_remote_error_suggests_names_without_echoing_the_input(typed: str, hint: str) -> None:
    remotes = {name: SyncRemote(name, f"shop/{name}", "vault", "shop", name) for name in ("company", "team")}
    with pytest.raises(NotFoundError) as caught:
        select_remote(remotes, typed)
    assert caught.value.hint == hint
    assert typed not in str(caught.value)


@pytest.mark.parametrize(("typed", "meant"), [("opnebao", "openbao"), ("kubernetes", "k8s")])
def test_unknown_store_error_suggests_a_name_without_echoing_the_input(typed: str, meant: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        open_store_by_name(typed)
    assert str(caught.value.hint).startswith(f"did you mean `{meant}`? Available stores: ")
    assert typed not in f"{caught.value} {caught.value.hint}"
