"""A change with `--store team` reports the hosts that still have the old value."""

import pytest

from .project import NEW, VERCEL

pytestmark = [pytest.mark.long, pytest.mark.smoke]


def test_set_in_the_team_store_reports_the_host_with_the_old_value(shop):
    for line in ("team init ada", "allow", "copy STRIPE_SECRET_KEY --profile production --to-store team"):
        shop.fw(line)
    shop.fw(f"push {VERCEL} --yes")

    said = shop.fw("set STRIPE_SECRET_KEY --profile production --store team", stdin=NEW).output

    assert "still has the old value of STRIPE_SECRET_KEY; run `fw push" in said
    shop.fw("push --yes")
    assert shop.values["STRIPE_SECRET_KEY"] == NEW
