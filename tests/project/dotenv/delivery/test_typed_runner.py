"""A Procfile runner reads `.env` also if only the command line names it."""

import pytest

from factorywager.errors import ConflictError

from ..checkout import PRODUCTION, Checkout

FILES = {".env": "HOST=localhost", ".env.production": "HOST=live", "Procfile": "web: python app.py"}


@pytest.mark.parametrize(
    ("command", "is_served"),
    [
        ("foreman start", True),
        ("bundle exec foreman run ./app", True),
        ("foreman check", False),
        ("echo foreman", False),
    ],
)
def test_foreman_gets_the_settings_of_the_profile(shop: Checkout, command, is_served):
    shop.add(FILES, toml=PRODUCTION)
    variables = shop.deliver(command, profiles="production").variables
    assert variables.get("FW_FOREMAN_VARIABLES") == ("HOST" if is_served else None)


def test_honcho_stops_before_it_mixes_two_profiles(shop: Checkout):
    shop.add(FILES, toml=PRODUCTION)
    with pytest.raises(ConflictError, match="Honcho would get"):
        shop.deliver("honcho start", profiles="production")


def test_a_runner_in_another_folder_does_not_read_the_file(shop: Checkout, monkeypatch):
    shop.add({**FILES, "worker/Procfile": "job: python job.py"}, toml=PRODUCTION)
    monkeypatch.chdir("worker")
    assert "FW_FOREMAN_VARIABLES" not in shop.deliver("foreman start", profiles="production").variables
