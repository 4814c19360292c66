"""The dotenv files that each row is tried with. ``%s`` stands for a secret that only this line has."""

from collections.abc import Mapping
from typing import NamedTuple

BASE = ".env"
APP = "apps/api"

_ORDINARY = {"SHOP_TOKEN": "%s", "SHOP_DB_PASSWORD": "%s", "SHOP_PORT": "3000"}
_SPECIAL = {
    "SHOP_SPACED_SECRET": "'a # b %s'",
    "SHOP_QUOTED_SECRET": "'pa$word%s'",
    "SHOP_ESCAPED_SECRET": "pa\\$word%s",
    "SHOP_DB_PASSWORD": "%s",
    "SHOP_DATABASE_URL": "postgres://app:${SHOP_DB_PASSWORD}@localhost/shop",
}
OPTIONS = {"NODE_OPTIONS": "--max-old-space-size=8192", "RUBYOPT": "-W0"}
NAMES = [*{**_ORDINARY, **_SPECIAL}, "SHOP_NEW_SECRET", "SHOP_TYPED_SECRET", "SHOP_OWN_SECRET", *OPTIONS]


class Case(NamedTuple):
    """The lines of each file, and the folder that has the app."""

    files: Mapping[str, Mapping[str, str]]
    folder: str = "."


CASES = {
    "lone": Case({BASE: _ORDINARY}),
    "overridden": Case(
        {
            BASE: _ORDINARY,
            ".env.local": {"SHOP_TOKEN": "%s"},
            ".env.test": {"SHOP_DB_PASSWORD": "test", "SHOP_PORT": "3001"},
        }
    ),
    "special": Case({BASE: _SPECIAL}),
    "special-overridden": Case({BASE: _SPECIAL, ".env.test": dict.fromkeys(_SPECIAL, "test")}),
    "workspace": Case({BASE: {"SHOP_TOKEN": "%s"}, f"{APP}/{BASE}": _ORDINARY}, folder=APP),
}
