"""Search all services for secrets whose name or service contains TEXT, and print references to them.

You can use a reference wherever a name is expected, for example `fw get "$(fw secret find stripe)"`. The search ignores
case and accents, and treats `_` and `-` as equal. In a project, it also matches variable names and descriptions.
"""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import list_declarations
from factorywager.cli.options import InternalOptions, argument
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.model import Ref
from factorywager.model.reference import format_reference
from factorywager.model.suggestions import fold_text

if TYPE_CHECKING:
    from factorywager.model import Info

    from .documents import FoundEntry


class Options(InternalOptions):
    text: str = argument("TEXT", "text to look for in names, services and variable descriptions")


def run(session: Session, options: Options) -> Result[list[FoundEntry]]:
    try:
        current.manifest(session)
    except FactoryWagerError as error:
        session.output.warning(f"cannot search the project's variable descriptions: {error}")

    text = _normalize(options.text)
    matches = [
        info
        for info in session.run(session.operations.list())
        if text in _normalize(_describe(session, Ref(info.service, info.name)))
    ]
    if not matches:
        raise NotFoundError(
            "no secret's name or service contains that text",
            hint="run `fw list --all` to see all secrets",
            store=session.store,
        )

    return Result(
        lambda: [_document(session, info) for info in matches],
        text="\n".join(_reference(session, info) for info in matches),
    )


def _normalize(text: str) -> str:
    return fold_text(text).replace("_", "-")


def _describe(session: Session, ref: Ref) -> str:
    """The text to search for an entry: its name, and the variables and descriptions that the project has for it."""
    return " ".join(
        [
            str(ref),
            *(f"{declaration.variable} {declaration.about or ''}" for declaration in list_declarations(session, ref)),
        ]
    )


def _reference(session: Session, info: Info) -> str:
    """A reference to the entry for the next command, which need not repeat ``--store`` to read it."""
    return format_reference(Ref(info.service, info.name), None if session.store_override is None else session.store)


def _document(session: Session, info: Info) -> FoundEntry:
    return {
        "service": info.service,
        "name": info.name,
        "store": info.store,
        "reference": _reference(session, info),
        "created": format_iso(info.created),
        "modified": format_iso(info.modified),
        "expires": format_iso(info.expires),
    }
