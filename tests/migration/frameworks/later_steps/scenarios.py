"""What users do after an import. Each step has a variable of its own, so that several share one start of the tool."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from migration.frameworks.cases import APP, BASE, OPTIONS, Case

from .production import list_production_commands
from .project_copy import PRINTENV, ProjectCopy

TOKEN, PASSWORD, URL, PORT = "SHOP_TOKEN", "SHOP_DB_PASSWORD", "SHOP_DATABASE_URL", "SHOP_PORT"
NEW, TYPED, OWN = "SHOP_NEW_SECRET", "SHOP_TYPED_SECRET", "SHOP_OWN_SECRET"

_SECRETS = dict.fromkeys((TOKEN, PASSWORD, TYPED, OWN), "%s")
_LINES = {**_SECRETS, PORT: "3000", **OPTIONS}
_BUILT = {**_LINES, URL: f"postgres://app:${{{PASSWORD}}}@localhost/shop"}
_TEST = {".env.test": {TOKEN: "test"}}
_PROFILES = {f".env.{name}": _SECRETS for name in ("staging", "production")}
_WITH_DOLLAR, _WITH_HASH = "Zk39$xQp7 #b", "Vb27 #rcX5"
_WEB = "apps/web"

# As docs/guides/deploy.md has it: committed settings, and secrets beside them. Production has no use for TYPED.
_LIVE_SECRETS = ".env.production.local"
_LIVE_SETTINGS = {PORT: "8080", URL: f"postgres://app:${{{PASSWORD}}}@db.example.com/shop"}
_DEPLOYED = {
    BASE: {name: value for name, value in _BUILT.items() if name not in OPTIONS},
    ".env.example": {**dict.fromkeys(_SECRETS, ""), PORT: "3000", URL: _BUILT[URL]},
    ".env.production": _LIVE_SETTINGS,
    _LIVE_SECRETS: dict.fromkeys((TOKEN, PASSWORD, OWN), "%s"),
}

# A probe names Node by its path, and a script by its name.
_OVERWRITING_SCRIPT = """case $1 in */node) shift; set -- node "$@" ;; esac
NODE_OPTIONS=--max-old-space-size=4096 exec "$@"
"""


class Scenario(NamedTuple):
    """The files before the import, and the steps.

    Attributes:
        needs_dotenv: whether it applies only to a row whose main file is ``.env``.
    """

    case: Case
    play: Callable[[ProjectCopy], None]
    needs_dotenv: bool = False


def list_scenarios(releases: Mapping[str, Sequence[str]]) -> dict[str, Scenario]:
    """Return the scenarios by name, given the words that start each release."""
    layered = Case({BASE: _BUILT, **_TEST})
    scenarios = {
        "edit": Scenario(Case({BASE: _LINES}), _edit),
        "select": Scenario(Case({BASE: _BUILT, **_TEST, **_PROFILES}), _select, needs_dotenv=True),
        "workspace": Scenario(Case({f"{APP}/{BASE}": {TOKEN: "%s", PORT: "3000"}}, APP), _share, needs_dotenv=True),
        "build-url": Scenario(Case({BASE: _BUILT}), _change_part),
        "join": Scenario(layered, _join),
        "server": Scenario(Case(_DEPLOYED), _serve, needs_dotenv=True),
        "leave": Scenario(layered, _leave),
    }
    for version, program in releases.items():
        scenarios[f"upgrade-{version}"] = Scenario(layered, partial(_upgrade, version, program))
    return scenarios


def _edit(app: ProjectCopy) -> None:
    with_printenv = [*app.row.commands, PRINTENV]
    caller = {OWN: "Sh63mVd2Kw"}
    app.import_files()

    app.set_secret(NEW, "Nw41kPz8Lm")
    app.type_value(TYPED, "Ty52qRb9Xc")
    steps = {NEW: "set-new", TYPED: "typed", OWN: "caller", TOKEN: "untouched"}
    app.look(steps | dict.fromkeys(OPTIONS, "options"), env=caller)

    app.set_secret(TOKEN, _WITH_DOLLAR)
    app.set_secret(PASSWORD, _WITH_HASH)
    app.look({TOKEN: "set-dollar", PASSWORD: "set-hash", NEW: "set-new-again"}, env=caller, commands=with_printenv)

    if app.row.base != BASE:
        return
    app.set_secret(TOKEN, "Pl74nHs3Ta")
    app.set_secret(PASSWORD, "Pl74nHs3Pw")
    (app.folder / ".env.test").write_text(f"{TOKEN}=test\n{NEW}=test\n")
    (app.folder / ".env.local").write_text(f"{PASSWORD}=Lo85wJf4Tq\n")
    steps = {TOKEN: "add-test", NEW: "add-test", PASSWORD: "add-local", OWN: "add-untouched"}
    app.look(steps | dict.fromkeys(OPTIONS, "options-later"), commands=with_printenv)


def _change_part(app: ProjectCopy) -> None:
    app.import_files()
    app.set_secret(PASSWORD, _WITH_DOLLAR)
    app.look(dict.fromkeys((PASSWORD, URL), "set-dollar-part"), commands=[app.row.commands[0], PRINTENV])


def _select(app: ProjectCopy) -> None:
    app.import_files()
    app.import_files(*_PROFILES)
    steps = {TOKEN: "no-profile", PASSWORD: "caller-referenced", URL: "caller-referenced"}
    app.look(steps | dict.fromkeys(OPTIONS, "options-layered"), env={PASSWORD: "Sh63mVd2Kw"})

    # `--only` sets the variable, as the caller would. Nx unsets one that equals its line, so another text stands in.
    caller = {} if app.program else {TOKEN: app.stand_in("Ca96tGx1Qe", app.secrets[BASE, TOKEN])}
    app.look({TOKEN: "only"}, "--only", TOKEN, env=caller)

    # docs/rules.md: a profile's values override every file, also in tests and builds.
    if not app.program:
        for name in _SECRETS:
            app.type_value(name, app.secrets[".env.staging", name])
        for path in (*_TEST, *_PROFILES):
            (app.folder / path).unlink()
    staging, names = ("--profile", "staging"), (TOKEN, PASSWORD, URL, OWN)
    app.look(dict.fromkeys(names, "profile"), *staging, commands=[*app.row.commands, PRINTENV])

    builds = list_production_commands(app.row)
    app.look(dict.fromkeys(names, "profile-build"), *staging, commands=builds, mode="production")
    app.set_secret(TOKEN, _WITH_DOLLAR, *staging)
    app.look({TOKEN: "profile-build-dollar"}, *staging, commands=builds, mode="production")


def _share(app: ProjectCopy) -> None:
    """Two apps that start from the root. At first, only one of them has secrets."""
    first_command = [command for command in app.row.commands if "{fw}" not in command][:1]
    app.add_app(_WEB)
    app.write(f"{_WEB}/{BASE}", f"{NEW}=off\n{PORT}=3001\n")
    with app.work_in("."):
        app.import_files()

    with app.work_in(APP):
        app.set_secret(NEW, "Nw41kPz8Lm")
    app.look(dict.fromkeys((NEW, PORT), "workspace-set"), commands=first_command, from_root=True)

    app.type_value(TOKEN, "We18bTk6Zn")
    with app.work_in("."):
        app.import_files()
    app.look(dict.fromkeys((TOKEN, PORT), "workspace-web"), commands=first_command, from_root=True)
    with app.work_in(APP):
        app.look(dict.fromkeys((TOKEN, NEW, PORT), "workspace-api"), commands=first_command, from_root=True)


def _join(app: ProjectCopy) -> None:
    values = {name: app.secrets[app.row.base, name] for name in _SECRETS}
    if app.program:
        example = (app.folder / app.row.base).read_text()
        for value in values.values():
            example = example.replace(value, "")
        app.write(f"{app.row.base}.example", example)
        with (app.root / ".gitignore").open("a") as ignored:
            ignored.write("!*.example\n!.env.test\n!.envrc\n")
    app.import_files()

    app.clone(values)
    app.look(dict.fromkeys((TOKEN, PASSWORD, URL, PORT), "clone"))
    app.set_secret(TOKEN, _WITH_DOLLAR)
    app.look({TOKEN: "set-dollar-referenced"})


def _serve(app: ProjectCopy) -> None:
    with (app.root / ".gitignore").open("a") as ignored:
        ignored.write("!*.example\n!.env.production\n!.envrc\n")
    app.import_files()
    app.import_files(_LIVE_SECRETS)

    secrets = {name: app.secrets[_LIVE_SECRETS, name] for name in _DEPLOYED[_LIVE_SECRETS]}
    app.deploy({**secrets, **_LIVE_SETTINGS}, shared={"default": [*_SECRETS], "production": [*secrets]})

    production, names = ("--profile", "production"), (TOKEN, TYPED, URL, PORT)
    commands = [*list_production_commands(app.row), *app.row.commands][:1]
    app.look(dict.fromkeys(names, "server"), *production, commands=commands, mode="production")
    app.fw("setup", *production)
    app.look(dict.fromkeys(names, "server-setup"), *production, commands=commands, mode="production")


def _upgrade(version: str, release: Sequence[str], app: ProjectCopy) -> None:
    app.import_files(program=release)
    app.look(dict.fromkeys((TOKEN, PASSWORD, URL, PORT), f"upgrade-{version}"), commands=[*app.row.commands, PRINTENV])
    app.undo(f"undo-{version}")


def _leave(app: ProjectCopy) -> None:
    app.import_files()
    if any(path == "package.json" or path.endswith("js") for path in app.row.files):
        app.write("start.sh", _OVERWRITING_SCRIPT)
        app.look(dict.fromkeys((TOKEN, PASSWORD, URL), "options-overwritten"), script="start.sh")
    app.undo("undo")
