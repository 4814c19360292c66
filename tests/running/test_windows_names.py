"""Variables whose names differ only in case, with a mock of how Windows compares them."""

import pytest

from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.running import declared
from project.resolution.projects import ResolverProject

pytestmark = pytest.mark.external


def test_variables_that_differ_only_in_case_raise_conflict_error_if_their_values_differ(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(declared, "encode_name", lambda name: name.upper().encode())
    shop = ResolverProject("[secrets]\nMode = { default = 'a' }\nMODE = { default = 'b' }\nmode = { default = 'a' }\n")
    assert run(declared.resolve_declared(shop.resolver, ["Mode", "mode"], ask=False)).values == {b"MODE": b"a"}
    with pytest.raises(ConflictError, match="are the same variable on Windows"):
        run(declared.resolve_declared(shop.resolver, ["Mode", "MODE"], ask=False))
