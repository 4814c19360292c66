"""Declares a variable in the nearest `factorywager.toml`, and changes nothing else in the file.

It refuses a variable that is already declared there or in a file above.  To change such a declaration, edit
`[secrets.NAME]` by hand.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any

from ...cli.options import ProjectOptions, RehearsedOptions, argument, flag, option
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, ConflictError
from .. import current
from ..kinds.registry import SpecificationError, read
from ..manifest.tree import ValueTree, parse
from ..manifest_file import nearest
from ..needs.env_reads.use import NAME

if TYPE_CHECKING:
    from ..manifest_file import ManifestFile
    from .documents import Declared


def _variable(text: str) -> str:
    if not NAME.fullmatch(text):
        raise ArgumentValueError("expected a variable's name: letters, digits and underscores")
    return text


def _type(text: str) -> Any:
    """A type's name, or its table in TOML."""
    said: Any = text
    if text.lstrip().startswith("{"):
        import tomllib

        try:
            said = tomllib.loads(f"type = {text}")["type"]
        except (ValueError, RecursionError):
            raise ArgumentValueError("expected a type, or a table such as '{ int = { min = 1 } }'") from None
    try:
        read(said)
    except SpecificationError as error:
        hint = f"did you mean {error.near}?" if error.near else None
        raise ArgumentValueError(str(error), hint=hint) from None
    return said


class Options(RehearsedOptions, ProjectOptions):
    name: str = argument("NAME", "the variable", read=_variable)
    about: str | None = option("--about", "TEXT", "what it is for")
    docs: str | None = option("--docs", "URL", "a page about it")
    example: str | None = option("--example", "TEXT", "what a value looks like; never a real value")
    type: Any = option("--type", "TYPE", "the type of the value (default: string)", read=_type)
    optional: bool = flag("--optional", help="the value may be missing")
    public: bool = flag("--public", help="the value is not a secret")
    default: str | None = option("--default", "TEXT", "the value if no source has one; with --public")

    def said(self) -> dict[str, Any]:
        """The keys of the declaration."""
        said: dict[str, Any] = {
            key: value
            for key in ("about", "docs", "example", "type", "default")
            if (value := getattr(self, key)) is not None
        }
        if self.optional:
            said["required"] = False
        if self.public:
            said["secret"] = False
        return said


def run(session: Session, options: Options) -> Result[Declared]:
    if options.default is not None and not options.public:
        raise ArgumentValueError(
            "--default is written into a file that is committed, so it is for values that are not secret",
            hint="add --public, or store the value with `fw setup`",
        )
    project = current.project(session)
    file = nearest(os.path.realpath(os.curdir), project.root)
    there = project.manifest.declarations.get(options.name)
    if there is not None or options.name in _declared(file):
        where = "".join(f" at {place}" for place in project.manifest.declared_at(options.name)[:1])
        raise ConflictError(f"{options.name} is declared already{where}", hint="change the declaration there")
    change = file.declaring({options.name: options.said()})
    change.write(rehearse=options.dry_run)
    tree = parse(change.after, file.shown)
    assert isinstance(tree, ValueTree)  # `declaring` has read it again
    line = tree.place((*file.below, "secrets", options.name)).line
    return Result(
        lambda: {
            "schema_version": 1,
            "name": options.name,
            "path": file.shown,
            "line": line,
            "dry_run": options.dry_run,
        },
        note=f"{options.done('declared', 'declare')} {options.name} in {file.shown}:{line}",
    )


def _declared(file: ManifestFile) -> Any:
    """The declarations of this one manifest, including those that another one removes."""
    import tomllib

    inner: Any = tomllib.loads(file.text.replace("\r\n", "\n"))
    for name in (*file.below, "secrets"):
        inner = inner.get(name, {})
    return inner
