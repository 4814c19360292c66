"""What `setup` says about a ``.env`` that the user has filled in by hand."""

import pytest

from .in_process import ImportProject
from .workshop import OTHER, SECRET, write

pytestmark = pytest.mark.external

MANIFEST = """
[project]
name = "shop"
service = "local.shop"

[dotenv]
files = [".env"]
loaders = ["python-dotenv"]

[secrets]
API_KEY = {}
MAIL_TOKEN = {}
DB_PASSWORD = {}
"""
LINES = f"API_KEY={SECRET}\nMAIL_TOKEN={OTHER}\n"


def test_setup_summary_counts_a_dotenv_password_with_a_dollar_sign_as_a_secret_with_a_value(
    shop: ImportProject,
) -> None:
    write(shop, {"factorywager.toml": MANIFEST, ".env": f"{LINES}DB_PASSWORD=Zq8$Lp2Rt7Hs5\n"})
    assert "All 3 secrets have a value." in shop.fw("setup").unwrapped


def test_setup_summary_does_not_count_a_variable_that_only_expands_another_secret(shop: ImportProject) -> None:
    write(shop, {"factorywager.toml": MANIFEST, ".env": f"{LINES}DB_PASSWORD=${{API_KEY}}\n"})
    assert "All 2 secrets have a value." in shop.fw("setup").unwrapped


def test_setup_names_plaintext_secrets_without_a_team_or_a_terminal(shop: ImportProject) -> None:
    write(shop, {"factorywager.toml": MANIFEST, ".env": f"{LINES}DB_PASSWORD=Zq8$Lp2Rt7Hs5\n"})
    assert ".env has API_KEY, MAIL_TOKEN, DB_PASSWORD in plaintext; run `fw import .env`" in shop.fw("setup").unwrapped
    shop.fw("import .env")
    assert "plaintext" not in shop.fw("setup").unwrapped
