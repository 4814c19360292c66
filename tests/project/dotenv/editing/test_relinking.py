"""`fw run` turns a comment into a reference if a file that sets the variable arrives after the import."""

import pytest

from factorywager.project.dotenv.syntax.header import remove_header

from ..checkout import COMMENT, DJANGO, NEXT, PRODUCTION, PYTHON, TEST_FILE, Checkout, set_committed

Files = dict[str, str]


@pytest.mark.parametrize("folder", ["", "web"])
def test_run_rewrites_a_secret_s_comment_as_a_reference_once_env_test_sets_the_variable(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, folder: str
) -> None:
    set_committed(monkeypatch, None)
    shop.add({}, members=["web"] if folder else [])
    files = {".env": "KEY=dev # comment\nA=a # comment", ".env.local": "B=b # comment", **TEST_FILE}
    shop.add(files, PYTHON, folder=folder)
    delivered = shop.deliver(may_edit=True)
    [variable] = delivered.variables.keys() - {"A", "B"}
    assert delivered.variables[variable] == "dev"
    assert f"\nKEY=${{{variable}}}\n# A=fw://" in (shop.root / folder / ".env").read_text()
    delivered.assert_messages("warning: another dotenv file now sets KEY, so *.env was updated*`fw run --only KEY`")


@pytest.mark.parametrize("start", [b"", b"\xef\xbb\xbf"], ids=["plain", "byte order mark"])
def test_rewriting_a_comment_keeps_every_other_byte_of_a_file_with_latin_1(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, start: bytes
) -> None:
    set_committed(monkeypatch, None)
    shop.add(COMMENT | TEST_FILE, PYTHON)
    file = shop.root / ".env"
    before = start + b"# caf\xe9\r\nCITY=K\xf6ln\r\n# KEY=fw://shop/key\r\nNAME=Zo\xc3\xab \xff"
    file.write_bytes(before)
    [variable] = shop.deliver(may_edit=True).variables.keys() - {"CITY", "NAME"}
    assert remove_header(file.read_bytes()) == before.replace(b"# KEY=fw://shop/key", f"KEY=${{{variable}}}".encode())


@pytest.mark.parametrize(
    ("files", "loader", "toml", "options"),
    [
        (COMMENT | TEST_FILE, PYTHON, "", {"excluded": ["KEY"]}),
        (COMMENT | TEST_FILE, PYTHON, "hides = ['.env.test']", {}),
        (COMMENT | TEST_FILE, DJANGO, "", {}),
        (COMMENT | TEST_FILE, "", "", {}),
        (COMMENT | {".env.production": "KEY=live"}, PYTHON, "", {}),
        (COMMENT | {".env.production": "KEY=live"}, NEXT, PRODUCTION, {"profiles": "production"}),
        ({".env": "KEY=team", ".env.local": "KEY=dev # comment"}, PYTHON, "", {}),
        ({".env": "KEY=team # shadowed comment\nKEY=dev # deleted", **TEST_FILE}, PYTHON, "", {}),
        ({".env": "KEY=dev # deleted", **TEST_FILE}, PYTHON, "", {}),
    ],
)
def test_run_leaves_dotenv_files_unchanged_if_a_reference_would_not_resolve_the_conflict(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, files: Files, loader: str, toml: str, options: dict[str, object]
) -> None:
    set_committed(monkeypatch, None)
    shop.add(files, loader, toml=toml)
    before = [(shop.root / name).read_text() for name in files]
    shop.deliver(may_edit=True, **options)
    assert [(shop.root / name).read_text() for name in files] == before


def test_run_does_not_rewrite_a_secret_s_comment_in_env_that_env_local_overrides(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_committed(monkeypatch, None)
    shop.add({".env": "KEY=team # shadowed comment", ".env.local": "KEY=dev # comment", **TEST_FILE}, PYTHON)
    shop.deliver(may_edit=True).assert_messages("warning: *so .env.local was updated")
    assert "# KEY=fw://shop/key.base" in (shop.root / ".env").read_text()


@pytest.mark.parametrize(("committed", "options"), [(b"", {"may_edit": True}), (None, {})])
def test_run_rewrites_a_dotenv_file_only_if_editing_is_allowed_and_it_is_not_committed(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, committed: bytes | None, options: dict[str, bool]
) -> None:
    set_committed(monkeypatch, committed)
    shop.add(COMMENT | TEST_FILE, PYTHON)
    delivered = shop.deliver(**options)
    assert delivered.variables == {"KEY": "dev"}
    delivered.assert_messages("advice: KEY is also set in .env.test")
