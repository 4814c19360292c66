"""The real foreman takes the selected profile's values, although its ``.env`` overrides the environment."""

import os
import subprocess
from itertools import dropwhile

import pytest

from harness.parts import require

from ..checkout import PRODUCTION, Checkout

_FILES = {".env": "HOST=localhost\nREGION=here", ".env.production": "HOST=live", "other/.env": "HOST=other"}


@pytest.mark.external
@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("foreman run printenv HOST", "live"),
        ("foreman run printenv REGION", "here"),
        ("HOST=mine foreman run printenv HOST", "mine"),
        ("foreman run -e other/.env printenv HOST", "other"),
    ],
)
def test_foreman_lets_a_profile_win_over_the_base_file_only(shop: Checkout, command: str, expected: str) -> None:
    require("foreman")
    shop.add(_FILES, "foreman", toml=PRODUCTION)
    delivered = shop.deliver(command, profiles="production")
    delivered.assert_messages()
    environment = {"PATH": os.environ["PATH"], **delivered.environment}
    argv = list(dropwhile(lambda word: "=" in word, command.split()))
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, check=True)
    assert done.stdout == f"{expected}\n"


def test_foreman_gets_no_preload_without_a_profile(shop: Checkout) -> None:
    shop.add(_FILES, "foreman", toml=PRODUCTION)
    assert "RUBYOPT" not in shop.deliver("foreman start").variables


def test_another_runner_is_still_warned_of(shop: Checkout) -> None:
    shop.add(_FILES, "foreman", toml=PRODUCTION)
    shop.deliver("overmind start", profiles="production").assert_messages("warning: * takes HOST from .env")
