"""When `LineReader` may bring up the prompt for a protected secret."""

from unittest.mock import patch

import pytest

from factorywager.flow.blocking import run
from factorywager.project.dotenv.delivery.deliver import open_router
from factorywager.project.dotenv.delivery.line_reader import LineReader
from factorywager.project.dotenv.request import DeliveryRequest

from ..checkout import PYTHON, REFERENCE, Checkout


@pytest.mark.parametrize(
    ("is_hook", "skipped", "unlock"), [(False, None, True), (False, [], False), (True, None, False)]
)
def test_protected_secrets_are_not_unlocked_for_the_shell_hook_or_an_unneeded_dotenv_file(
    shop: Checkout, is_hook: bool, skipped: list[str] | None, unlock: bool
) -> None:
    shop.add(REFERENCE, PYTHON)
    resolver = shop.open()
    request = DeliveryRequest({}, pytest.fail, is_hook=is_hook)
    reader = LineReader(request, open_router(resolver, request))

    with patch.object(resolver, "resolve_for_program", wraps=resolver.resolve_for_program) as resolve:
        assert run(reader.resolve_values(resolver, ["KEY"], skipped)) == {"KEY": "dev"}

    resolve.assert_called_once_with(["KEY"], unlock=unlock)
