"""A plain variable whose $ a loader expands again gets a warning at every start."""

import pytest

from factorywager.project.dotenv.checks.dollars import is_cut_in_line

from ..checkout import NEXT, NODE, Checkout

SECRET = "KEY=Hj7$kLm # comment"


@pytest.mark.parametrize(
    "files", [{".env": "KEY=***", ".env.local": SECRET}, {".env": SECRET, ".env.production": "KEY=live"}]
)
def test_run_warns_that_the_loader_may_cut_a_secret_that_another_file_also_sets(
    shop: Checkout, files: dict[str, str]
) -> None:
    shop.add(files, f"{NEXT} {NODE}")
    shop.deliver().assert_messages("warning: KEY is also set in .env*may cut the value")
    shop.deliver("KEY=my$own").assert_messages()


@pytest.mark.parametrize(
    ("dependencies", "value", "is_cut"),
    [
        ('"dotenv-expand": "^12.0.3"', "Hj7$kLm", False),
        ('"dotenv-expand": "10"', "Hj7$kLm", True),
        ('"dotenv-expand": "10"', "Hj7kLm$", False),
        ('"dotenv-expand": "5"', "Hj7kLm$", True),
        ('"dotenv-expand": "12", "@vue/cli-service": "5"', "Hj7$kLm", True),
    ],
)
def test_run_warns_only_of_a_dollar_that_this_version_of_dotenv_expand_cuts(
    shop: Checkout, dependencies: str, value: str, is_cut: bool
) -> None:
    files = {".env": "KEY=***", ".env.local": f"KEY={value} # comment"}
    shop.add({**files, "package.json": f'{{"dependencies": {{{dependencies}}}}}'}, f"dotenv-expand {NODE}")
    shop.deliver("node a.js").assert_messages("warning: KEY is also set in .env" if is_cut else None)


@pytest.mark.parametrize(
    ("url", "is_cut"),
    [("db://app:${KEY}@host", False), ("db://${USER}:${KEY}@host", True), ("${KEY}host", True), ("db://$KEY", True)],
)
def test_a_final_dollar_cuts_a_built_line_only_beside_a_name_or_another_variable(
    shop: Checkout, url: str, is_cut: bool
) -> None:
    shop.add({".env": f"KEY=a # comment\nURL={url}"}, NEXT)
    [layout] = shop.open().dotenv.layouts
    assert is_cut_in_line(layout, layout.find_line("URL"), "KEY", "Hj7kLm$") == is_cut


def test_a_secret_with_a_dollar_sign_gets_no_warning_if_only_one_file_sets_it(shop: Checkout) -> None:
    shop.add({".env": SECRET}, f"{NEXT} {NODE}")
    shop.deliver().assert_messages()


@pytest.mark.parametrize(
    ("file", "text", "value", "is_warned"),
    [
        ("package.json", '{"dependencies": {"next": "16"}}', "Zk39$xQp7", True),
        ("package.json", '{"dependencies": {"next": "16"}}', "Zk39xQp7", False),
        ("package.json", '{"dependencies": {"next": "16"}}', "Zk39xQp7$", False),
        ("requirements.txt", "python-dotenv", "Zk39$xQp7", False),
    ],
)
def test_set_warns_if_the_loader_may_cut_a_url_at_its_new_password_s_dollar(
    command, file: str, text: str, value: str, is_warned: bool
) -> None:
    (command.directory / file).write_text(text)
    (command.directory / ".env").write_text("DB_PASSWORD=Zt5Mv8Qa1Kd4Xw7\nDB_URL=db://app:${DB_PASSWORD}@localhost\n")
    command.fw("import")
    assert ("DB_URL is built from DB_PASSWORD" in command.fw("set DB_PASSWORD", stdin=value).unwrapped) == is_warned


def test_set_warns_of_a_cut_url_beside_a_warning_about_another_variable(command) -> None:
    (command.directory / "package.json").write_text('{"dependencies": {"next": "16"}}')
    dotenv = command.directory / ".env"
    dotenv.write_text("DB_PASSWORD=Zt5Mv8Qa1Kd4Xw7\nDB_URL=db://app:${DB_PASSWORD}@localhost\n")
    command.fw("import")
    dotenv.write_text(f"{dotenv.read_text()}OTHER=op://vault/item/field\n")
    assert "DB_URL is built from DB_PASSWORD" in command.fw("set DB_PASSWORD", stdin="Zk39$xQp7").unwrapped
