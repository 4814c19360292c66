"""After the import, `fw set` and `fw run` know the limits of the tool that a loader stands for."""

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv.delivery.deliver import open_router
from factorywager.project.dotenv.editing.linking import plan_links
from factorywager.project.dotenv.request import DeliveryRequest
from harness.command_line import CommandLine

from ..dotenv.checkout import COMMENT, TEST_FILE, Checkout

_RUNNERS = [
    ({"requirements.txt": "honcho==2.0.0"}, False),
    ({"pyproject.toml": 'dependencies = ["honcho"]'}, False),
    ({"bin/dev": "exec overmind start -f Procfile.dev"}, False),
    ({"package.json": '{"scripts": {"dev": "nf start"}}'}, False),
    ({"bin/dev": "# or overmind start\nexec foreman start"}, True),
    ({"Gemfile": 'gem "foreman"', "Makefile": "setup:\n\tcp a.conf b.conf && make run"}, True),
]


@pytest.mark.parametrize(("files", "takes_references"), _RUNNERS)
def test_only_foreman_gets_a_reference_later(shop: Checkout, files: dict[str, str], takes_references: bool) -> None:
    shop.add({**COMMENT, ".env.test": "KEY=test\nNEW=test", **files}, "foreman", declare={"NEW": "required = false"})
    resolver = shop.open()
    [layout] = resolver.dotenv.layouts
    router = open_router(resolver, DeliveryRequest({}, pytest.fail, argv=["make", "dev"]))
    assert router.needs_reference(layout, "KEY", "dev") == takes_references

    [(change, _)] = plan_links(layout, resolver.manifest, layout.imported, {"NEW": "new"}, (), replaces_samples=False)
    assert (b"NEW=${FW_" in change.after) == takes_references


def test_run_warns_of_a_reference_that_honcho_passes_on_as_text(shop: Checkout) -> None:
    shop.add({".env": "KEY=dev # reference", "requirements.txt": "honcho", **TEST_FILE}, "foreman")
    assert "cannot expand the reference for KEY in .env, and passes its text on; delete" in str(
        shop.deliver("make dev").messages
    )
    assert shop.deliver("honcho start -e other.env").messages
    with pytest.raises(ConflictError, match="Honcho would pass on the text"):
        shop.deliver("honcho start")


def test_honcho_is_refused_only_if_it_would_replace_a_profiles_value(shop: Checkout) -> None:
    files = {".env": "KEY=dev\nPORT=3000", ".env.staging": "KEY=live # comment\nPORT=80", "requirements.txt": "honcho"}
    shop.add(files, "foreman")
    for command in ("honcho start", "honcho run python app.py"):
        with pytest.raises(ConflictError, match=r"Honcho would get KEY from \.env, not from staging"):
            shop.deliver(command, profiles="staging")
    for command in ("honcho start -e other.env", "honcho run ruff check", "make dev"):
        assert shop.deliver(command, profiles="staging").variables["KEY"] == "live"
    with pytest.raises(ConflictError, match=r"Honcho would get PORT from \.env"):
        shop.deliver("honcho start", profiles="staging", excluded=["KEY"])

    shop.write({"settings.py": "load('.env.staging')"})
    assert shop.deliver("honcho start", profiles="staging").variables["KEY"] == "live"


def test_import_keeps_a_secret_that_would_need_a_reference_for_honcho(command: CommandLine) -> None:
    (command.directory / "requirements.txt").write_text("honcho\n")
    (command.directory / ".env").write_text("API_TOKEN=Zt5Mv8Qa1Kd4Xw7Hc3Ns\n")
    (command.directory / ".env.test").write_text("API_TOKEN=test\n")
    assert "uses a Procfile runner" in " ".join(command.fw("import", status=20).output.split())


@pytest.mark.parametrize(("package", "expected"), [("@adonisjs/core", "Zk39$xQp7"), ("nuxt", "Zk39\\$xQp7")])
def test_a_dollar_is_not_escaped_for_adonis(shop: Checkout, package: str, expected: str) -> None:
    files = {".env": "KEY=Zk39$xQp7 # reference", "package.json": f'{{"dependencies": {{"{package}": "*"}}}}'}
    shop.add(files | TEST_FILE, "dotenv-expand")
    assert shop.deliver("node server.js").variables[".env:KEY"] == expected


@pytest.mark.parametrize(
    ("package", "value", "is_cut"),
    [
        ('"dotenv-cli": "*"', "Zk39$xQp7", True),
        ('"@fastify/env": "5"', "Zk39$xQp7", True),
        ('"prisma": "6", "dotenv-cli": "*"', "Zk39$xQp7", True),
        ('"prisma": "6"', "Zk39$xQp7", False),
        ('"dotenv-cli": "*"', "Zk39xQp7", False),
    ],
)
def test_run_warns_if_the_loader_expands_the_whole_environment(
    shop: Checkout, package: str, value: str, is_cut: bool
) -> None:
    shop.add({".env": f"KEY={value} # comment", "package.json": f'{{"dependencies": {{{package}}}}}'}, "dotenv-cli")
    delivered = shop.deliver("npm start")
    assert delivered.variables["KEY"] == value
    delivered.assert_messages(
        "warning: KEY is passed with a $, at which your dotenv loader may cut" if is_cut else None
    )


def test_import_moves_a_dollar_behind_a_reference_for_adonis(command: CommandLine) -> None:
    (command.directory / "package.json").write_text('{"dependencies": {"@adonisjs/core": "7"}}')
    (command.directory / ".env").write_text("API_TOKEN=Zt5Mv8\\$Qa1Kd4Xw7\n")
    (command.directory / ".env.test").write_text("API_TOKEN=test\n")
    command.fw("import")
    assert command.fw("get API_TOKEN").text == "Zt5Mv8$Qa1Kd4Xw7\n"


@pytest.mark.parametrize(
    ("script", "is_preloaded"), [("dotenv run -- node a.js", True), ("dotenv -- node a.js", False)]
)
def test_the_program_of_dotenv_18_gets_the_preload_if_it_was_recorded_as_dotenv_cli(shop, script, is_preloaded) -> None:
    files = {".env": "KEY=dev # reference", "package.json": f'{{"scripts": {{"dev": "{script}"}}}}'}
    shop.add(files | TEST_FILE, "dotenv-cli")
    assert ("NODE_OPTIONS" in shop.deliver("npm run dev").variables) == is_preloaded


@pytest.mark.parametrize(
    ("task", "command", "is_preloaded"),
    [
        ("node --env-file=.env a.js", "vp run show", True),
        ("node --env-file=.env a.js", "sh show.sh", True),
        ("node --env-file=.env a.js", "vp dev", False),
        ("docker run --env-file=.env shop", "vp run show", False),
    ],
)
def test_a_task_of_vite_plus_gets_the_preload_if_only_vite_was_recorded(shop, task, command, is_preloaded) -> None:
    files = {
        ".env": "KEY=dev # reference",
        "package.json": '{"dependencies": {"vite-plus": "1"}}',
        "vite.config.ts": f"export default {{ run: {{ tasks: {{ show: {{ command: '{task}' }} }} }} }};",
    }
    shop.add(files | TEST_FILE, "vite")
    assert ("NODE_OPTIONS" in shop.deliver(command).variables) == is_preloaded
