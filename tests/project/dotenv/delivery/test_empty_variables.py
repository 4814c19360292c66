"""An empty variable is the caller's own, unless a loader may have expanded a reference to it."""

import pytest

from factorywager.project.dotenv.syntax.header import HEADER, PROFILE_HEADER
from factorywager.project.dotenv.values import find_who_emptied
from factorywager.running.empty_variables import describe_emptied_profile_secrets
from harness.command_line import CommandLine

from ..checkout import NEXT, PYTHON, REFERENCE, Checkout

_FILE = {".env": "KEY=dev # reference\nOTHER=b # reference\nA=a # comment\nPORT=80\nHOST=localhost"}


@pytest.mark.parametrize(
    ("caller", "expected"),
    [
        ("KEY=", ""),
        ("KEY= OTHER=", ""),
        ("KEY= A=mine", ""),
        ("KEY= OTHER= PORT=80 HOST=localhost", "dev"),
        ("KEY= OTHER= PORT=80 HOST=localhost TURBO_FW_LOADED=A,KEY", ""),
        ("KEY= PORT=81", "dev"),  # an older version of the file
        ("KEY= CI=true", "dev"),
    ],
)
def test_an_empty_variable_stays_empty_unless_the_dotenv_file_may_have_been_read(
    shop: Checkout, caller: str, expected: str
) -> None:
    shop.add(_FILE, PYTHON)
    assert shop.deliver(f"{caller} python").environment["KEY"] == expected


@pytest.mark.parametrize(
    ("loader", "caller", "expected"),
    [
        ("shell", "KEY=", "dev"),
        ("make", "KEY= MAKELEVEL=1", "dev"),
        ("make", "KEY=", ""),
        (PYTHON, "KEY= MAKELEVEL=1", ""),
    ],
)
def test_a_single_empty_variable_gets_the_secret_if_a_script_or_make_may_have_set_it(
    shop: Checkout, loader: str, caller: str, expected: str
) -> None:
    shop.add(_FILE, loader)
    assert shop.deliver(f"{caller} python").environment["KEY"] == expected


def test_an_empty_variable_gets_the_secret_if_an_inherited_setting_matches_the_file(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.add({".env": f"{REFERENCE['.env']}\nPORT=80"}, PYTHON)
    monkeypatch.setenv("PORT", "80")
    assert shop.deliver("KEY= python").environment["KEY"] == "dev"


@pytest.mark.posix("a shell script")
@pytest.mark.parametrize("setting", ["PORT=80\n", ""])
def test_run_names_a_profile_s_secret_that_a_script_has_emptied_before_it(command: CommandLine, setting: str) -> None:
    (command.directory / "with-env.sh").write_text('set -a; . ./.env.dev; exec "$@"\n')
    (command.directory / ".env.dev").write_text(f"API_TOKEN=Zt5Mv8Qa1Kd4Xw7Hc3Ns\n{setting}")
    command.fw("import .env.dev")

    for _ in range(2):
        before = command.shell('sh with-env.sh "$PYTHON" -m factorywager run -- true')
        assert ".env.dev was read before `fw run`, without the stored API_TOKEN" in before.err
    advised = command.fw("run -- sh with-env.sh printenv API_TOKEN")
    assert advised.text == "Zt5Mv8Qa1Kd4Xw7Hc3Ns\n"
    assert "was read before" not in advised.err


@pytest.mark.parametrize("caller", ["KEY=", "KEY= PORT=80"])
def test_a_profile_s_file_is_not_blamed_for_what_the_caller_or_the_base_file_has_emptied(
    shop: Checkout, caller: str
) -> None:
    shop.add({".env": "KEY=dev # reference\nPORT=80", ".env.production": "KEY=live # reference\nPORT=80"}, NEXT)
    resolver = shop.open(dict(word.split("=") for word in caller.split()))
    assert list(describe_emptied_profile_secrets(resolver)) == []


@pytest.mark.parametrize(
    ("header", "names", "caller", "expected"),
    [
        (PROFILE_HEADER, "KEY OTHER", {"KEY": "", "OTHER": ""}, "reader"),
        (PROFILE_HEADER, "KEY", {"KEY": "", "DIRENV_DIR": "-/shop"}, "reader"),
        (PROFILE_HEADER, "KEY", {"KEY": ""}, "unknown"),
        (PROFILE_HEADER, "KEY OTHER", {"KEY": ""}, "unknown"),
        (HEADER, "KEY OTHER", {"KEY": "", "OTHER": ""}, "unknown"),
    ],
)
def test_a_servers_file_was_read_if_all_of_its_references_are_empty(
    shop: Checkout, header: tuple[str, str], names: str, caller: dict[str, str], expected: str
) -> None:
    lines = [*header, *(f"{name}=live # reference" for name in names.split())]
    shop.add({".env": "\n".join(lines)}, PYTHON, is_set_up=False)
    [layout] = shop.open(caller).dotenv.layouts
    assert find_who_emptied(layout, "KEY", caller) == expected
