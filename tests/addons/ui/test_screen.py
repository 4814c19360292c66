"""What `fw ui` shows at each terminal size, and how it clears a value after showing it."""

import gc
from contextlib import closing
from datetime import timedelta
from pathlib import Path

import pytest

pytest.importorskip("textual", reason="the extra `ui` is not installed")

from textual import events
from textual.pilot import Pilot

from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.ui.app import OverviewApp
from factorywager.addons.ui.child_command import ChildCommand
from factorywager.addons.ui.commands.ui import Options
from factorywager.addons.ui.lists import RowList
from factorywager.addons.ui.panel import PanelInput
from factorywager.addons.ui.panes import render_summary
from factorywager.addons.ui.rows import build_entry_rows
from factorywager.addons.ui.source import OverviewSource
from factorywager.addons.ui.value import ValueView
from factorywager.blocking import Secrets
from factorywager.errors import LockedError
from factorywager.model import Info, Ref
from factorywager.stores.vault.store import VaultStore
from factorywager.testing import FakeSecretService
from harness import protection
from harness.command_line import CommandLine
from harness.made_up import NOW, SHOP, overview
from harness.screen import VALUE, driven, screen, text_of, until

pytestmark = pytest.mark.external


@pytest.mark.parametrize("size", [(60, 20), (80, 24), (200, 60)])
def test_secrets_that_need_attention_are_listed_first(size: tuple[int, int]) -> None:
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        lines = text_of(app).splitlines()
        assert len(lines) == size[1]
        assert "3 need attention" in lines[0]
        assert "Needs attention" in lines[1]
        assert "GITHUB_TOKEN" in lines[2]
        assert "leaked on 2026-11-29" in lines[2]
        assert ("com.factorywager.cli" in lines[4]) is (size[0] == 200)
        assert "q quit" in lines[-1]

    driven(app, test, size)


def test_no_color_shows_status_with_marks_and_words(monkeypatch: pytest.MonkeyPatch) -> None:
    """Everything that a color indicates is also indicated by a mark or a word."""
    monkeypatch.setenv("NO_COLOR", "1")
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        (row,) = (line for line in text_of(app).splitlines() if "● GITHUB_TOKEN" in line)
        assert "leaked on" in row
        styles = {style for strip in app.screen._compositor.render_strips() for _, style, _ in strip if style}
        assert {style.color.name for style in styles if style.color} <= {"default"}

    driven(app, test)


def test_keys_and_mouse_clicks_change_the_selection() -> None:
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        assert app.selected == Ref(SHOP, "github-token")
        await pilot.press("down", "down")
        assert app.selected == Ref(SHOP, "search-key")
        await pilot.click("#entries", offset=(5, 1))
        assert app.selected == Ref(SHOP, "github-token")
        await pilot.press("end")
        assert app.selected == Ref("com.example.cloud", "state-password")
        await pilot.press("h", "down")
        await until(pilot, lambda: "npm-token" not in text_of(app))
        await pilot.press("l", "slash", *"mail", "enter")
        assert app.selected == Ref(SHOP, "mail-password")
        await pilot.press("escape")
        assert "DATABASE_URL" in text_of(app)

    driven(app, test)


def test_list_scrolls_to_the_last_of_a_thousand_secrets() -> None:
    infos = [Info(SHOP, f"token-{number:04}", "vault", NOW, NOW) for number in range(1000)]
    app = screen(overview(entries=infos, leaked={}, refused=[], unused={}))

    async def test(pilot: Pilot[None]) -> None:
        assert "1,000 secrets" in text_of(app)
        await pilot.press("end")
        assert app.selected == Ref(SHOP, "token-0999")
        assert "token-0999" in text_of(app)

    driven(app, test)


def test_control_and_wide_characters_in_names_do_not_break_the_layout() -> None:
    """No name moves the cursor, reorders the line or shifts a column."""
    names = ["a\x1b[31mred\r\n", "\u202egnirts", "数据库密码", "סיסמה", "-rf", "e\u0301"]
    infos = [Info(SHOP, name, "vault", NOW, NOW) for name in names]
    app = screen(overview(entries=infos, leaked={}, refused=[], unused={}, usage={}))

    async def test(pilot: Pilot[None]) -> None:
        shown = text_of(app)
        assert "\x1b" not in shown
        assert "\u202e" not in shown
        assert r"a\x1b[31mred\r\n" in shown
        for _ in names:
            await pilot.press("down")
        strips = app.screen._compositor.render_strips()
        assert {strip.cell_length for strip in strips} == {100}

    driven(app, test)


def test_summary_shows_loading_until_everything_is_read(command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(command.directory)
    said: list[str] = []
    source = OverviewSource(Options(store="vault"))
    source.gather(lambda found: said.append(render_summary(found)[-1][0]), anew=False)
    source.close()
    assert said == [*["Loading…"] * (len(said) - 1), "no problems found"]
    assert len(said) > 1


def test_selection_moves_to_a_neighbor_if_the_selected_secret_disappears() -> None:
    """The cursor stays near; a command about the entry that is gone cannot be composed."""
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        await pilot.press("down")
        assert app.selected == Ref(SHOP, "payment-key")
        left = [info for info in overview().entries if info.name != "payment-key"]
        app.source.overview = overview(entries=left, refused=[])  # type: ignore[attr-defined]
        app.gather(anew=False)
        await until(pilot, lambda: "PAYMENT_KEY" not in text_of(app))
        assert app.selected == Ref(SHOP, "search-key")

    driven(app, test)


def test_locked_store_shows_the_unlock_command() -> None:
    error = LockedError("the vault is locked", hint="run `fw store unlock` to unlock it", store="vault")
    app = screen(error)

    async def test(pilot: Pilot[None]) -> None:
        shown = text_of(app)
        assert "the vault is locked" in shown
        assert "$ fw store unlock" in shown

    driven(app, test)


def _has_it(holder: object) -> bool:
    """isinstance() would evaluate the lazy objects of other tests, such as Django's settings."""
    return any(
        VALUE in each if issubclass(type(each), str) else not gc.is_tracked(each) and _has_it(each)
        for each in gc.get_referents(holder)
    )


def _holders() -> int:
    """The number of objects that have the value as a text, in caches too."""
    gc.unfreeze()  # what conftest.py keeps the collector off
    gc.collect()
    return sum(map(_has_it, gc.get_objects()))


@pytest.mark.long
def test_revealed_value_is_cleared_on_escape_or_selection_change() -> None:
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        before = _holders()
        await pilot.press("v")
        await until(pilot, lambda: app.query_one(ValueView).is_shown)
        assert [VALUE in text_of(app)] == [True]  # pytest would keep the text
        await pilot.press("escape")
        assert _holders() <= before
        await pilot.press("v")
        await until(pilot, lambda: app.query_one(ValueView).is_shown)
        await pilot.press("down")  # another entry
        assert VALUE not in text_of(app)

    driven(app, test)


@pytest.mark.long
def test_entered_value_is_not_kept_in_memory_after_set(monkeypatch: pytest.MonkeyPatch) -> None:
    given = []

    async def run(running: ChildCommand, value: bytes = b"") -> int:
        given.append(len(value))
        return 0

    monkeypatch.setattr(ChildCommand, "run", run)
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        before = _holders()
        await pilot.press("s", "y")
        line = app.query_one(PanelInput)
        line.post_message(events.Paste(VALUE))
        await until(pilot, lambda: len(line.value) == len(VALUE))
        await pilot.press("enter")
        await until(pilot, lambda: given)
        assert given == [len(VALUE.encode())]
        assert _holders() <= before

    driven(app, test)


def test_a_crash_shows_no_value(capfd: pytest.CaptureFixture[str]) -> None:
    """Textual's own report has the values of local variables."""
    app = screen()

    def crash() -> None:
        value = VALUE
        raise RuntimeError(len(value))

    async def test(pilot: Pilot[None]) -> None:
        app.call_later(crash)
        await pilot.pause()

    with pytest.raises(RuntimeError):
        driven(app, test)
    assert isinstance(app.failure, RuntimeError)
    said = capfd.readouterr()
    assert VALUE not in said.out + said.err


def test_secret_that_expires_soon_is_counted_as_needing_attention() -> None:
    """An entry that expires soon is marked also where nothing else is wrong."""
    infos = [Info(SHOP, "token", "vault", NOW, NOW, NOW + timedelta(days=1))]
    app = screen(overview(entries=infos, leaked={}, refused=[], unused={}))

    async def test(pilot: Pilot[None]) -> None:
        assert "1 needs attention" in text_of(app)
        assert len(app.query_one("#entries", RowList).rows) == 2

    driven(app, test)


def test_audit_records_of_the_uis_own_reads_trigger_no_reload(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The UI's reads are recorded in the audit log, which is one of the files that it polls for changes."""
    command.fw("set token", stdin="made-up")
    command.fw("audit on")
    monkeypatch.chdir(command.directory)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    app = OverviewApp(Options())

    async def test(pilot: Pilot[None]) -> None:
        await until(pilot, lambda: not app._is_gathering and app._details)
        before = app.overview
        app._poll_for_changes()
        assert not app._is_gathering
        assert app.overview is before
        command.fw("get token")
        app._poll_for_changes()
        await until(pilot, lambda: "once" in text_of(app))  # the chart of its readers

    driven(app, test, (160, 40))


def test_refresh_recovers_after_the_store_was_unavailable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    with FakeSecretService() as fake:
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", fake.address)
        with Secrets("secret-service") as secrets:
            secrets.set("com.example.tool", "token", "made-up")
        app = OverviewApp(Options())

        async def test(pilot: Pilot[None]) -> None:
            await until(pilot, lambda: app.selected)
            monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", f"unix:path={tmp_path}/nobody")
            await pilot.press("f5")
            await until(pilot, lambda: "Cannot load secrets" in text_of(app))
            monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", fake.address)
            await pilot.press("f5")
            await until(pilot, lambda: "1 secret in the keyring" in text_of(app))

        driven(app, test)


def test_list_labels_only_passphrase_protected_secrets_as_protected(command: CommandLine) -> None:
    for name in ("guarded", "plain"):
        command.fw("set", name, stdin="example value")
    with closing(VaultStore()) as store:
        protection.protect(store, "com.factorywager.cli", "guarded", "example value")
    source = OverviewSource(Options())
    shown: list[Overview] = []
    try:
        source.gather(shown.append, anew=False)
    finally:
        source.close()
    lines = ["".join(text for text, _ in row.fit(78)) for row in build_entry_rows(shown[-1], 78)]
    assert [line.split()[0] for line in lines if "(protected)" in line] == ["guarded"]
    assert any("plain" in line for line in lines)
