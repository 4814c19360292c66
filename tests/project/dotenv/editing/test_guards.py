"""A guard keeps Compose from starting with a default in place of a secret, unless `run` has delivered the secret."""

import pytest

from factorywager.project.dotenv.editing.guards import find_names_to_guard, lift_guards
from factorywager.project.dotenv.request import DeliveryRequest
from factorywager.project.dotenv.syntax.lines import GUARD, GUARD_VARIABLE

from ..checkout import PYTHON, Checkout

COMPOSE = "services:\n  app:\n    environment:\n      KEY: ${KEY:-default}\n"
VARIABLE = "FW_KEY_7F3A9C1E"
GUARDED = f"KEY=${{{VARIABLE}}}{GUARD}\nOTHER=${{FW_OTHER_7F3A9C1E}}"


@pytest.mark.parametrize(
    ("name", "loaders", "other", "expected"),
    [
        (".env", ["compose"], "compose.yaml", {"KEY"}),
        (".env", ["compose", "compose-env-file"], "compose.yml", {"KEY"}),
        (".env", ["compose", PYTHON], "compose.yaml", set()),
        (".env", [], "compose.yaml", set()),
        (".env.local", ["compose"], "compose.yaml", set()),
        (".env", ["compose"], "start.sh", set()),
    ],
)
def test_variable_with_a_compose_default_is_guarded_only_if_just_compose_reads_the_dotenv_file(
    shop: Checkout, name: str, loaders: list[str], other: str, expected: set[str]
) -> None:
    shop.write({other: COMPOSE if "compose" in other else "export KEY=${KEY:-default}"})
    assert find_names_to_guard(str(shop.root / name), loaders) == expected


@pytest.mark.parametrize(
    ("text", "loaders", "delivered", "environment", "is_lifted", "is_warned"),
    [
        (GUARDED, "compose", [VARIABLE], {}, True, False),
        (GUARDED, "compose", [], {VARIABLE: "dev"}, True, False),
        (GUARDED, "compose", [], {}, False, False),
        (f"{GUARDED}{GUARD}", "compose", [VARIABLE], {}, False, False),
        (GUARDED, f"compose {PYTHON}", [VARIABLE], {}, True, True),
        (f"{GUARDED}\nKEY=typed", f"compose {PYTHON}", [], {}, True, False),
        (GUARDED.replace(GUARD, ""), "compose", [VARIABLE], {}, False, False),
    ],
    ids=["delivered", "inherited", "missing", "one is missing", "another loader", "overridden", "no guard"],
)
def test_lift_guards_lets_compose_start_only_if_every_guarded_secret_is_delivered(
    shop: Checkout,
    text: str,
    loaders: str,
    delivered: list[str],
    environment: dict[str, str],
    is_lifted: bool,
    is_warned: bool,
) -> None:
    shop.add({".env": text}, loaders)
    warnings: list[str] = []
    lifted = lift_guards(shop.open().dotenv.layouts[0], DeliveryRequest(environment, warn=warnings.append), delivered)
    assert (lifted, len(warnings)) == ({GUARD_VARIABLE: ""} if is_lifted else {}, is_warned)
