"""When `restore_variables` takes a store's token from the agent's environment."""

import os
from unittest.mock import patch

import pytest

from factorywager.model.broker_variables import pack_variables
from factorywager.model.settings import BROKER_ENV
from factorywager.running.agent_variables import restore_variables


@pytest.mark.parametrize(("is_brokered", "token"), [(False, "made-up"), (True, None)])
def test_restore_variables_restores_vault_token_only_if_the_agent_has_no_broker(
    is_brokered: bool, token: str | None
) -> None:
    agent = {"VAULT_TOKEN": "made-up"}
    if is_brokered:
        agent[BROKER_ENV] = pack_variables({b"API_KEY": b"placeholder"}, ()).decode()

    with patch.dict(os.environ):
        os.environ.pop("VAULT_TOKEN", None)
        restore_variables(agent)
        assert os.environ.get("VAULT_TOKEN") == token
