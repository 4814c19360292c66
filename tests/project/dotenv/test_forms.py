"""What replaces an imported secret's line, for each loader. tests/migration/loaders runs the real ones."""

from contextlib import closing

import pytest

from factorywager.project.dotenv.forms import choose_form
from harness.loader_apps import APPS

from .checkout import DJANGO, NEXT, NODE, PYTHON, Checkout

# The loaders for which a comment would change the value, or the precedence of the file over the shell.
_NEED_REFERENCE = ("dotenv-parse", "python-dotenv-override", "dotenv-values", "viper", "compose-env-file")
_NEED_REFERENCE += ("shell", "make")


def _choose(shop: Checkout, loaders: str, files: list[str], value: str = "dev", **options: bool) -> str:
    """Return the form of ``KEY`` in the first of these files, which all set it."""
    shop.add({".env": "", **dict.fromkeys(files, "KEY=other"), files[0]: f"KEY={value} # comment"}, loaders)
    with closing(shop.open()) as resolver:
        (layout,) = resolver.dotenv.layouts
        (file,) = (file for file in layout.imported if file.path == str(shop.root / files[0]))
        return choose_form(layout, file, "KEY", value, **options).form


@pytest.mark.parametrize("loader", [app.probe.row for app in APPS.values()])
def test_a_secret_becomes_a_reference_only_if_its_loader_needs_one(shop: Checkout, loader: str) -> None:
    assert _choose(shop, loader, [".env"]) == ("reference" if loader in _NEED_REFERENCE else "comment")


@pytest.mark.parametrize(
    ("loaders", "files", "value", "form"),
    [
        (PYTHON, [".env", ".env.test"], "dev", "reference"),
        (NODE, [".env", ".env.local"], "dev", "reference"),
        (NEXT, [".env.local"], "dev", "reference"),  # its tests skip that file
        (PYTHON, [".env.local"], "dev", "comment"),
        (NEXT, [".env.production"], "dev", "reference"),
        (NEXT, [".env.local", ".env"], "pa$&s", "value"),
        (f"{NEXT} turbo", [".env"], "dev", "reference"),
        (f"{DJANGO} turbo", [".env"], "dev", "value"),
        (f"{NEXT} {NODE}", [".env"], "dev", "comment"),
        (f"{NODE} compose-env-file", [".env"], "dev", "reference"),
        (f"{DJANGO} compose-env-file", [".env"], "dev", "reference"),
        (f"{DJANGO} compose-env-file", [".env", ".env.test"], "dev", "value"),
    ],
)
def test_the_form_of_a_secret_suits_every_loader_and_file(
    shop: Checkout, loaders: str, files: list[str], value: str, form: str
) -> None:
    assert _choose(shop, loaders, files, value) == form


@pytest.mark.parametrize(("loader", "form"), [(PYTHON, "reference"), ("phpdotenv", "comment"), (NODE, "comment")])
def test_a_part_of_another_line_becomes_a_reference_unless_the_loader_could_yield_its_text(
    shop: Checkout, loader: str, form: str
) -> None:
    assert _choose(shop, loader, [".env"], is_wanted=True) == form
