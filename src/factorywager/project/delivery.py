"""The only module that decides which values may reach a shell, a command, the broker or `fw get`."""

from collections.abc import Collection, Iterable, Iterator, Mapping

from factorywager.errors import AccessDeniedError, ArgumentValueError

from .manifest.compiled import Manifest
from .outcome import ValueOutcome
lazy from .manifest.problem import suggest_similar


def list_deliverable(
    manifest: Manifest,
    level: str,
    scope: str | None = None,
    only: Iterable[str] = (),
    except_: Iterable[str] = (),
) -> list[str]:
    """The declared variables that may be delivered, in the order of the files.

    Args:
        level: the destination: ``shell``, ``run``, ``broker`` or ``get``.  `DELIVERIES` lists the destinations
            that each ``deliver`` setting allows.
        scope: the scope that sees them; ``None`` for all.
        only: if not empty, the only variables to include.
        except_: the variables to exclude.

    Raises:
        ArgumentValueError: there is no such scope, or a name is not declared.
    """
    declared = manifest.declarations
    only, excluded = list(only), set(except_)
    check_declared(manifest, [*only, *excluded])

    admitted: Collection[str] = declared
    if scope is not None:
        if scope not in manifest.scopes:
            raise ArgumentValueError(f"unknown scope {scope!r}", hint=_suggest_choices(scope, manifest.scopes))
        admitted = set(manifest.scopes[scope])

    return [
        name
        for name, declaration in declared.items()
        if declaration.allows_delivery(level)
        and name in admitted
        and (not only or name in only)
        and name not in excluded
    ]


def explain_withheld(manifest: Manifest, requested: Iterable[str], level: str, scope: str | None) -> Iterator[str]:
    """Yield the reason why `list_deliverable` excludes each declared variable that the user has asked for."""
    for name in requested:
        declaration = manifest.declarations.get(name)
        if declaration is None:
            continue
        if not declaration.allows_delivery(level):
            yield f'skipped {name}, because the manifest has `deliver = "{declaration.delivery}"` for it'
        elif scope is not None and name not in manifest.scopes[scope]:
            yield f"skipped {name}, because it is not in the scope {scope}"


def select_deliverable(
    manifest: Manifest,
    outcomes: Mapping[str, ValueOutcome],
    level: str,
    scope: str | None = None,
    only: Iterable[str] = (),
    except_: Iterable[str] = (),
) -> dict[str, ValueOutcome]:
    """The outcomes with a value that may be delivered; see `list_deliverable`."""
    return {
        name: outcome
        for name in list_deliverable(manifest, level, scope, only, except_)
        if (outcome := outcomes.get(name)) is not None and outcome.value is not None
    }


def list_withheld(manifest: Manifest, names: Iterable[str]) -> list[str]:
    """The variables that a command must not see, even if this process has them: all declared ones but these.

    Args:
        names: the result of `list_deliverable`.
    """
    seen = set(names)
    if seen >= manifest.declarations.keys():
        return []
    seen |= {file.variable for name in seen if (file := manifest.declarations[name].file) is not None}
    hidden = []
    for name, declaration in manifest.declarations.items():
        delivered_as = declaration.file.variable if declaration.file else name
        for variable in dict.fromkeys((name, delivered_as)):
            if variable not in seen:
                hidden.append(variable)
    return hidden


def check_declared(manifest: Manifest, names: Iterable[str]) -> None:
    """Check that the manifest declares all of these names.

    Raises:
        ArgumentValueError: a name is not declared.
    """
    for name in names:
        if name not in manifest.declarations:
            error = ArgumentValueError(
                f"{name} is not declared in the manifest", hint=_suggest_choices(name, manifest.declarations)
            )
            error.variable = name
            raise error


def _suggest_choices(name: str, known: Iterable[str]) -> str:
    choices = list(known)
    suggestion = suggest_similar(name, choices)
    return suggestion or (f"choose from: {', '.join(choices)}" if choices else "the manifest does not declare any")


def check_readable(manifest: Manifest, names: Collection[str]) -> None:
    """Check that a program may read these variables through the library.

    Raises:
        ArgumentValueError: a name is not declared.
        AccessDeniedError: a variable is never delivered, or only in requests.
    """
    check_declared(manifest, names)
    for name in names:
        if manifest.declarations[name].delivery == "broker":
            raise AccessDeniedError(
                f"{name} is only available through the broker, so your code cannot read its value",
                hint="start your app with `fw agent run`",
            )
        if not manifest.declarations[name].allows_delivery("get"):
            raise AccessDeniedError(
                f"{name} is only used to build other values, so your code cannot read it",
                hint="to make it readable, change its `deliver` key in factorywager.toml",
            )
