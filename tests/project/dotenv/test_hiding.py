"""`find_hiding_line` names a line only if the app really gets its value."""

import pytest

from factorywager.project.dotenv.checks.hiding import find_hiding_line

from .checkout import COMMENT, DJANGO, NEXT, PYTHON, REFERENCE, Checkout


@pytest.mark.parametrize(
    ("files", "loader", "is_hidden"),
    [(REFERENCE, PYTHON, False), (REFERENCE, NEXT, True), (COMMENT, DJANGO, False), (COMMENT, "", True)],
)
def test_env_local_hides_a_reference_only_from_a_loader_that_reads_it(
    shop: Checkout, files: dict[str, str], loader: str, is_hidden: bool
) -> None:
    shop.add({**files, ".env.local": "KEY=local"}, loader)
    assert (find_hiding_line(shop.open(), "KEY") is not None) == is_hidden
