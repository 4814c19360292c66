"""The keys work as in k9s and lazygit, none that moves leads to a change, and 80 columns are enough."""

from typing import Any

import pytest

pytest.importorskip("textual", reason="the extra `ui` is not installed")

from textual.pilot import Pilot

from factorywager.addons.diagnostics.attention import AttentionItem, AttentionReason, FixableDetail
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.ui.actions import ACTIONS, split_fix
from factorywager.addons.ui.app import OverviewApp
from factorywager.addons.ui.child_command import ChildCommand
from factorywager.addons.ui.keys import Help
from factorywager.addons.ui.panel import CommandPanel
from factorywager.addons.ui.rows import ListRow, build_entry_rows, build_service_rows
from factorywager.model import Info, Ref
from harness.made_up import NOW, SHOP, overview
from harness.screen import driven, screen, text_of, until

_SMALL = (80, 24)
_DOWN = ("j", "down", "ctrl+d", "pagedown", "ctrl+f")
_UP = ("k", "up", "ctrl+u", "pageup", "ctrl+b")
_NAVIGATION = (*_DOWN, *_UP, "g", "G", "home", "end", "h", "l", "left", "right", "n", "N", "tab", "b", "u", "space")
_PROJECT = "nextjs-subscription-payments-saas-starter"
_VARIABLES = ("AUTH_SECRET", "UPSTASH_REDIS_REST_TOKEN", "SUPABASE_SERVICE_ROLE_SIGNING_KEY_FOR_PREVIEW", "K" * 100)


def _many() -> Overview:
    infos = [Info(SHOP, f"token-{number:02}", "vault", NOW, NOW) for number in range(100)]
    return overview(entries=infos, leaked={}, refused=[], unused={})


def _record_commands(app: OverviewApp) -> list[str]:
    ran: list[str] = []
    app.start = app.run_in_terminal = lambda words, *_: ran.append(words)  # type: ignore[method-assign, misc]
    return ran


@pytest.mark.long
def test_keys_move_through_the_list() -> None:
    app = screen(_many())

    async def test(pilot: Pilot[None]) -> None:
        async def press(key: str) -> int:
            await pilot.press(key)
            assert app.selected is not None
            assert f"   {app.selected.name}  " in text_of(app)  # its row is in view
            return int(app.selected.name[-2:])

        assert [await press(key) for key in ("G", "g", "end", "home")] == [99, 0, 99, 0]
        page = app.query_one("#entries").size.height - 1
        for down, up, rows in zip(_DOWN, _UP, (1, 1, page // 2, page, page), strict=True):
            assert (await press(down), await press(up)) == (rows, 0)

    driven(app, test, _SMALL)


@pytest.mark.long
@pytest.mark.parametrize("opening", [("question_mark",), ("enter",), ("l", "l")], ids=["help", "details", "output"])
def test_the_same_keys_scroll_every_pane(opening: tuple[str, ...]) -> None:
    app = screen(overview(unknown=[f"note {number}" for number in range(60)]))

    async def test(pilot: Pilot[None]) -> None:
        panel, selected = app.query_one(CommandPanel), app.selected
        panel.start("doctor")
        for number in range(60):
            panel.add_line(f"line {number}")
        await pilot.press(*opening, "g")
        pane: Any = app.focused
        for down, up in (*zip(_DOWN, _UP, strict=True), ("G", "g"), ("end", "home")):
            await pilot.press(down)
            assert pane.scroll_y > 0, down
            await pilot.press(up)
            assert pane.scroll_y == 0, up
        await pilot.press("escape")
        assert (app.focused, app.selected) == (app.query_one("#entries"), selected)

    driven(app, test, _SMALL)


def test_no_action_has_a_navigation_key() -> None:
    keys = [action.key for action in ACTIONS]
    assert len(set(keys)) == len(keys)
    assert set(keys).isdisjoint({*_NAVIGATION, "y", "o", "q"})


@pytest.mark.long
def test_navigation_and_enter_change_nothing() -> None:
    app = screen()
    ran = _record_commands(app)

    async def test(pilot: Pilot[None]) -> None:
        for key in _NAVIGATION:
            await pilot.press(key, "enter")
            assert not app.query_one(CommandPanel).display, key
            await pilot.press("escape", "g", "d", key, "enter", "escape")  # and as the answer to a question
        assert ran == []

    driven(app, test, _SMALL)


@pytest.mark.long
def test_a_confirmation_defaults_to_no() -> None:
    app = screen()
    ran = _record_commands(app)

    async def test(pilot: Pilot[None]) -> None:
        for answer in ("enter", "n", "escape", "q"):
            await pilot.press("d", "R")  # another action does not replace the question
            assert "Delete the secret? [y/N]" in text_of(app)
            await pilot.press(answer, "y")
            assert "[y/N]" not in text_of(app)
        await pilot.press("m", "j", "enter", "enter", "s", "y", "enter")  # a new name unconfirmed, and no value
        await pilot.press("question_mark", "d", "y", "q")
        assert not isinstance(app.screen, Help)
        assert ran == []
        await pilot.press("d", "y")
        assert ran == ["delete GITHUB_TOKEN"]

    driven(app, test, _SMALL)


@pytest.mark.long
@pytest.mark.parametrize("before", ["", "question_mark", "slash", "d", "s y", "enter"])
def test_ctrl_c_quits_everywhere(before: str) -> None:
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        await pilot.press(*before.split())
        assert not app._exit
        await pilot.press("ctrl+c")
        assert app._exit

    driven(app, test, _SMALL)


@pytest.mark.long
def test_ctrl_c_first_stops_a_running_command(monkeypatch: pytest.MonkeyPatch) -> None:
    stopped: list[ChildCommand] = []
    monkeypatch.setattr(ChildCommand, "stop", lambda running: stopped.append(running))
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        running = app._command_running = ChildCommand("doctor", lambda *_: None)
        await pilot.press("ctrl+c")
        assert stopped == [running]
        assert app._exit is False
        await pilot.press("ctrl+c")
        assert app._exit

    driven(app, test, _SMALL)


@pytest.mark.long
def test_filter_takes_letters_as_text_while_arrows_move_the_selection() -> None:
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        await pilot.press("slash", *"key", "down")
        assert app.selected == Ref(SHOP, "search-key")
        await pilot.press(*"dq")
        assert "No matches" in text_of(app)
        await pilot.press("escape")
        await until(pilot, lambda: "DATABASE_URL" in text_of(app))

    driven(app, test, (80, 40))


def _render(rows: list[ListRow], width: int) -> list[str]:
    return ["".join(text for text, _ in row.fit(width)) for row in rows]


@pytest.mark.parametrize("width", [45, 58, 64, 78])
@pytest.mark.parametrize("is_leaked", [False, True])
def test_long_secret_names_are_shown_in_full_and_apart_from_the_next_column(width: int, is_leaked: bool) -> None:
    variables = {Ref(SHOP, name.lower().replace("_", "-")): name for name in _VARIABLES}
    reason = "leaked on 2026-11-29 (packages/web/src/app/api/webhooks/stripe/route.test.ts:118)"
    found = overview(
        project=_PROJECT,
        entries=[Info(*ref, "vault", NOW, NOW) for ref in variables],
        variables=variables,
        leaked=dict.fromkeys(variables, reason) if is_leaked else {},
        refused=[],
        missing=["M" * 90],
    )
    lines = _render(build_entry_rows(found, width), width)
    words, joined = " ".join(lines).split(), "".join("".join(lines).split())
    assert "…" not in joined
    assert {name for name in _VARIABLES if len(name) <= width - 2} <= set(words)
    assert all(name in joined for name in (*_VARIABLES, "M" * 90))
    assert joined.count(reason.replace(" ", "")) == 4 if is_leaked else _PROJECT in words
    assert _PROJECT in "".join(line[2:23].strip() for line in _render(build_service_rows(found, 29), 29))


def test_split_fix_ignores_commands_that_are_only_quoted_in_the_detail() -> None:
    ref = Ref(SHOP, "token")
    leak = "leaked on 2026-11-29 (`fw delete x`)"
    assert split_fix(
        AttentionItem(AttentionReason.LEAKED, ref, FixableDetail(leak, "fw secret revoke y", "revoke"))
    ) == (
        leak,
        "secret revoke y",
    )
    assert split_fix(AttentionItem(AttentionReason.LEAKED, ref, "plaintext copy in `fw delete x`.md"))[1] is None
    assert (
        split_fix(AttentionItem(AttentionReason.DIFFERS, ref, "differs; run `fw secret copy x` to share it"))[1] is None
    )


@pytest.mark.long
def test_services_pane_shows_its_full_label_after_the_terminal_is_widened() -> None:
    app = screen()

    async def test(pilot: Pilot[Any]) -> None:
        await pilot.resize_terminal(120, 40)
        await until(pilot, lambda: "All secrets" in text_of(app))

    driven(app, test, size=_SMALL)
