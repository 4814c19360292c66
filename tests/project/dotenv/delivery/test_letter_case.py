"""pydantic-settings ignores the case of names, so a warning says when `fw`'s ``api_key`` may beat ``API_KEY``."""

import os
from unittest import mock

import pytest

from ..checkout import PYTHON, Checkout

_PYDANTIC = "pydantic-settings"


def _read_with_pydantic(environment: dict[str, str]) -> str:
    from pydantic_settings import BaseSettings

    class Settings(BaseSettings):
        api_key: str

    with mock.patch.dict(os.environ, environment, clear=True):
        return Settings().api_key


@pytest.mark.parametrize(
    ("line", "name", "callers_name"),
    [
        ("api_key=dev # comment", "api_key", "API_KEY"),
        ("API_KEY=dev # comment", "API_KEY", "api_key"),
        ("api_key=dev", "api_key", "API_KEY"),
    ],
)
@pytest.mark.external
@pytest.mark.posix("names that differ in case")
def test_run_warns_if_pydantic_may_prefer_its_variable_to_the_caller_s_in_another_case(
    shop: Checkout, line: str, name: str, callers_name: str
) -> None:
    shop.add({".env": line}, _PYDANTIC)
    delivered = shop.deliver(f"{callers_name}=mine python")
    assert delivered.variables == {name: "dev"}
    delivered.assert_messages(f"warning: pydantic-settings ignores case*your {callers_name}; set {name} instead")

    as_advised = shop.deliver(f"{name}=mine python")
    as_advised.assert_messages()
    assert _read_with_pydantic(as_advised.environment) == "mine"


@pytest.mark.parametrize(
    ("loader", "caller"), [(PYTHON, "API_KEY=mine"), (_PYDANTIC, "API_KEY=dev"), (_PYDANTIC, "API_KEY=a api_key=b")]
)
def test_run_does_not_warn_about_letter_case_if_the_caller_s_value_cannot_be_overridden(
    shop: Checkout, loader: str, caller: str
) -> None:
    shop.add({".env": "api_key=dev # comment"}, loader)
    shop.deliver(f"{caller} python").assert_messages()
