"""What users do after an import. Each step has a variable of its own, so that several share one start of the tool."""

from __future__ import annotations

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
_PROFILES = {f".env.{name}": {TOKEN: "%s", PASSWORD: "%s"} for name in ("staging", "production")}
_WITH_DOLLAR, _WITH_HASH = "Zk39$xQp7 #b", "Vb27 #rcX5"
_WEB = "apps/web"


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
        for name in (TOKEN, PASSWORD):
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


def _upgrade(version: str, release: Sequence[str], app: ProjectCopy) -> None:
    app.import_files(program=release)
    app.look(dict.fromkeys((TOKEN, PASSWORD, URL, PORT), f"upgrade-{version}"), commands=[*app.row.commands, PRINTENV])
    app.undo(f"undo-{version}")


def _leave(app: ProjectCopy) -> None:
    app.import_files()
    app.undo("undo")
