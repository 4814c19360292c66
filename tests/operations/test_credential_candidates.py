"""A user name that may be a token does not become part of an entry's name, which the audit log would record."""

import pytest

from factorywager.flow.blocking import run
from factorywager.model.credential_request import CredentialRequest
from factorywager.operations import Operations
from factorywager.operations.tool_credentials import find_candidates
from factorywager.stores.memory import MemoryStore


@pytest.mark.parametrize(("is_user_secret", "users"), [(False, ["alice", ""]), (True, [])])
def test_find_candidates_returns_no_entries_if_the_user_name_may_be_a_secret(is_user_secret, users):
    request = CredentialRequest("git", "get", ("https://example.com",), "alice", is_user_secret=is_user_secret)
    candidates = run(find_candidates(Operations(MemoryStore()), "shop", request))
    assert [entry.user for entry in candidates] == users
