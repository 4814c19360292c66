"""A project with only ``.env``: every loader gives its program the same values before and after the import."""

import pytest

from factorywager.project.dotenv.syntax.loaders import LOADERS
from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS

pytestmark = pytest.mark.long

SETTINGS = {"PORT": "3000", "EMPTY": "", "GREETING": "'hello {{name}}'", "API_URL": "http://localhost:8000"}
DERIVED = {"DATABASE_URL": "postgres://app:${DB_PASSWORD}@localhost/app"}
SITUATIONS = {"plain": {}, "caller": {"API_TOKEN": "from-the-caller", "DB_PASSWORD": "part-from-caller", "PORT": "1"}}

# The secrets that must stay in the file, with the reason.
KEPT = {
    "dotenv-cli": {"DOLLAR_SECRET"},  # it expands $ in every variable of the environment
    "ruby-dotenv": {"PEM_PRIVATE_KEY"},  # its versions disagree about \n
    "godotenv": {"DB_PASSWORD"},  # it builds DATABASE_URL from the file alone
}
PRELOADED = {"dotenv-parse"}  # it reads only the file, so it needs references, but does not expand them


def _spell_secrets(syntax: str) -> dict[str, str]:
    """Each secret as the users of a loader write it; ``%s`` stands for its unique part."""
    secrets = {"API_TOKEN": "%s", "DB_PASSWORD": "%s", "JSON_SECRET": '\'{"key": "%s"}\''}
    if syntax == "make":
        return secrets
    newline = "\\n" if syntax in ("env-cmd", "django-environ", "decouple", "ruby", "foreman", "gotenv") else "\n"
    return {
        **secrets,
        "QUOTED_SECRET": '"it\'s # %s"',
        "DOLLAR_SECRET": "pa\\$word%s" if syntax in ("expand", "dotenv-cli", "bun") else "'pa$word%s'",
        "PEM_PRIVATE_KEY": newline.join(['"-----BEGIN KEY-----', "%s", '-----END KEY-----"']),
    }


@pytest.mark.sampled(3)
@pytest.mark.parametrize("name", APPS)
def test_each_loader_gives_its_program_the_same_values_before_and_after_import(name: str, command: CommandLine) -> None:
    app = APPS[name]
    loader = LOADERS[app.probe.row]
    secrets = {key: text % make_secret(key) for key, text in _spell_secrets(loader.syntax).items()}
    lines = {**SETTINGS, **secrets, **DERIVED}
    project = Project(command, {**app.files, ".env": "".join(f"{key}={lines[key]}\n" for key in lines)}, lines)
    before = project.record(app.probe, SITUATIONS)
    assert [key for key in secrets if make_secret(key) not in (before["plain"][key] or "")] == []

    kept = {key: make_secret(key) for key in KEPT.get(name, ())}
    moved = {key: make_secret(key) for key in secrets if key not in kept}
    project.run_import(moved=moved, kept=kept)

    assert project.find_differences() == ""
    assert project.has_preload() == (name in PRELOADED)
    left = (project.root / ".env").read_text().splitlines()
    assert [key for key in (*SETTINGS, *DERIVED) if f"{key}={lines[key]}" not in left] == []

    # Without `fw run`, a secret is missing or empty, unless the loader cannot help showing the reference.
    alone = project.read(app.probe, through_fw=False)
    literal = set(moved) if name in PRELOADED else set()
    assert {key for key in moved if alone[key]} == literal
    assert all(str(alone[key]).startswith("${FW_") for key in literal)
    assert {key: alone[key] for key in SETTINGS} == {key: before["plain"][key] for key in SETTINGS}

    if loader.expands:  # a value that is built from a secret follows it
        command.fw("set DB_PASSWORD", stdin="changed")
        changed = {"DB_PASSWORD": "changed", "DATABASE_URL": "postgres://app:changed@localhost/app"}
        assert project.read(app.probe, through_fw=True) == {**before["plain"], **changed}


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("dotenv", "OTHER_SECRET=%s#rest"),
        ("next", "OTHER_SECRET='$2b$10$/%s'"),
        ("django-environ", "OTHER_SECRET=%s # a comment, which this loader keeps"),
        ("python-decouple", "export OTHER_SECRET=%s"),
    ],
)
def test_import_leaves_a_secret_in_dotenv_if_the_loader_misparses_its_line(
    name: str, line: str, command: CommandLine
) -> None:
    app = APPS[name]
    moved, kept = {"API_TOKEN": make_secret("API_TOKEN")}, {"OTHER_SECRET": make_secret("OTHER_SECRET")}
    text = f"API_TOKEN={moved['API_TOKEN']}\n{line % kept['OTHER_SECRET']}\n"
    project = Project(command, {**app.files, ".env": text}, [*moved, *kept])
    before = project.read(app.probe, through_fw=False)
    project.run_import(moved=moved, kept=kept)
    assert project.read(app.probe, through_fw=True) == before


def test_viper_gets_a_secret_with_a_lowercase_name(command: CommandLine) -> None:
    """It expands only names in capitals."""
    app, moved = APPS["viper"], {"api_token": make_secret("api_token")}
    project = Project(command, {**app.files, ".env": f"api_token={moved['api_token']}\n"}, moved)
    project.run_import(moved=moved)
    assert project.read(app.probe, through_fw=True) == moved
