"""Which lines `plan_links` may replace by the link to a stored secret."""

import os
from typing import Any

import pytest

from factorywager.project.dotenv.editing.linking import plan_links

from ..checkout import PYTHON, Checkout


def _list_edited_files(shop: Checkout, files: dict[str, str], **options: Any) -> list[str]:
    shop.add(files, PYTHON, declare={"KEY": ""})
    resolver = shop.open()
    [layout] = resolver.dotenv.layouts
    options = {"replaced": (), "replaces_samples": False, **options}
    changes = plan_links(layout, resolver.manifest, layout.imported, {"KEY": "stored"}, **options)
    return [os.path.basename(change.path) for change, _ in changes]


@pytest.mark.parametrize(
    ("line", "options", "edited"),
    [
        ("PORT=1", {}, [".env"]),
        ("KEY=", {}, []),
        ("KEY=", {"replaces_samples": True}, [".env"]),
        ("KEY=q8Zr2mWx71", {"replaces_samples": True}, []),
        ("KEY=q8Zr2mWx71", {"replaced": ["KEY"]}, [".env"]),
        ("KEY=dev # disabled", {"replaces_samples": True}, []),
    ],
)
def test_plan_links_replaces_an_existing_dotenv_line_only_if_an_option_allows_it(
    shop: Checkout, line: str, options: dict[str, Any], edited: list[str]
) -> None:
    assert _list_edited_files(shop, {".env": line}, **options) == edited


@pytest.mark.parametrize(
    ("base_line", "agreed", "edited"),
    [
        ("KEY=q8Zr2mWx71", ["KEY"], [".env.local", ".env"]),
        ("KEY=q8Zr2mWx71", [], [".env.local"]),
        ("KEY=from-the-example", ["KEY"], [".env.local", ".env"]),
        ("KEY=h5Tn9cVb30", ["KEY"], [".env.local"]),
    ],
)
def test_plan_links_replaces_a_line_that_env_local_overrides_only_if_no_value_is_lost(
    shop: Checkout, base_line: str, agreed: list[str], edited: list[str]
) -> None:
    files = {
        ".env": base_line,
        ".env.local": "KEY=q8Zr2mWx71\nOTHER=x # comment",
        ".env.example": "KEY=from-the-example",
    }
    assert _list_edited_files(shop, files, replaced=["KEY"], agreed=agreed) == edited


@pytest.mark.parametrize(("other", "form"), [("web/.env", "KEY=${FW_"), ("web/.env.example", "# KEY=fw:")])
def test_an_app_s_new_secret_gets_a_reference_if_there_is_another_app(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, other: str, form: str
) -> None:
    shop.add({f"apps/{other}": "PORT=1"}, members=["apps/api"])
    shop.add({".env": "OLD=a # comment"}, PYTHON, folder="apps/api", declare={"KEY": ""})
    monkeypatch.chdir("apps/api")
    resolver = shop.open()
    layout = resolver.dotenv.layouts[-1]
    [(change, _)] = plan_links(layout, resolver.manifest, layout.imported, {"KEY": "new"}, (), replaces_samples=False)
    assert f"\n{form}" in change.after.decode()
