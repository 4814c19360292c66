"""Declare a variable in the nearest `factorywager.toml`.

The rest of the file is left unchanged, and no value is stored: use `fw setup` or `fw set` for that. The command fails
if the variable is already declared in this manifest or in a parent directory's, unless it has a stored value and no
rules yet, as after `fw set`. To change an existing declaration, edit its `[secrets.NAME]` table. To remove one, use
`fw project remove`.
"""

import os
from typing import TYPE_CHECKING, Any
lazy import tomllib

from factorywager.cli.options import DryRunOptions, ProjectOptions, argument, flag, option
from factorywager.cli.project import current
from factorywager.cli.project.lacking_profiles import describe_new_variables
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.model.paths import identify_path
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.kinds.registry import TypeSpecificationError, parse_type
from factorywager.project.manifest.tree import ManifestTree, parse_manifest
from factorywager.project.manifest_file import find_nearest_manifest
from factorywager.project.survey.env_reads.env_read import VARIABLE_NAME
lazy from factorywager.project.inventory import take_inventory

if TYPE_CHECKING:
    from factorywager.project.manifest_file import ManifestFile

    from .documents import Declared


def _parse_variable_name(text: str) -> str:
    if "=" in text:
        raise ArgumentValueError("expected a name, not NAME=VALUE; to store a value, run `fw set NAME`")
    if not VARIABLE_NAME.fullmatch(text):
        raise ArgumentValueError(
            "invalid variable name: use letters, digits and underscores, and do not start with a digit"
        )
    return text


def _parse_type(text: str) -> Any:
    """Parse a type's name, or its table in TOML."""
    specification: Any = text
    if text.lstrip().startswith("{"):
        try:
            specification = tomllib.loads(f"type = {text}")["type"]
        except ValueError, RecursionError:
            raise ArgumentValueError(
                "invalid type: expected a type name, or a table such as '{ int = { min = 1 } }'"
            ) from None
    try:
        parse_type(specification)
    except TypeSpecificationError as error:
        # in the message, because the option parser replaces the hint
        raise ArgumentValueError(
            f"{error}; did you mean {error.suggestion}?" if error.suggestion else str(error)
        ) from None
    return specification


class Options(DryRunOptions, ProjectOptions):
    name: str = argument("NAME", "name of the variable", read=_parse_variable_name)
    about: str | None = option("--about", "TEXT", "description of what the variable is for")
    docs: str | None = option("--docs", "URL", "link to documentation about the value")
    example: str | None = option("--example", "TEXT", "example of what the value looks like (never a real value)")
    type: Any = option("--type", "TYPE", "type of the value, such as int or url (default: string)", read=_parse_type)
    optional: bool = flag("--optional", help="allow the value to be missing")
    public: bool = flag("--public", help="declare a setting that is not a secret")
    default: str | None = option("--default", "TEXT", "value to use if no source has one (requires --public)")

    def to_declaration(self) -> dict[str, Any]:
        """The keys of the declaration."""
        keys: dict[str, Any] = {
            key: value
            for key in ("about", "docs", "example", "type", "default")
            if (value := getattr(self, key)) is not None
        }
        if self.optional:
            keys["required"] = False
        if self.public:
            keys["secret"] = False
        return keys


def run(session: Session, options: Options) -> Result[Declared]:
    if options.default is not None and not options.public:
        raise ArgumentValueError(
            "--default cannot be used for a secret, because defaults are saved in the manifest, which you commit",
            hint="add --public if the value is not a secret; otherwise omit --default and run `fw setup` to store it",
        )

    project = current.project(session)
    file = find_nearest_manifest(identify_path(os.curdir), project.root)
    existing = project.manifest.declarations.get(options.name)
    own_keys = _read_own_declarations(file).get(options.name)
    is_bare = own_keys in ({}, {"required": False})
    is_implied = existing is not None and is_bare and _has_stored_value(session, options.name)
    if (existing is not None or own_keys is not None) and not is_implied:
        where = "".join(f" at {place}" for place in project.manifest.declared_at(options.name)[:1])
        raise ConflictError(f"{options.name} is already declared{where}", hint="edit the existing declaration instead")

    for similar in (
        name
        for name in project.manifest.declarations
        if variable_to_entry_name(name) == variable_to_entry_name(options.name) and name != options.name
    ):
        session.output.warning(
            f"{similar} is declared too; the two are separate variables, and each needs its own value"
        )

    keys = options.to_declaration()
    if own_keys:  # `secret move` has declared it as optional
        keys.setdefault("required", True)
    change = file.plan_keys(options.name, keys) if is_implied else file.plan_declarations({options.name: keys})
    change.write(dry_run=options.dry_run)

    tree = parse_manifest(change.after, file.display_path)
    assert isinstance(tree, ManifestTree)  # `plan_declarations` has read it again
    line = tree.place((*file.parent_tables, "secrets", options.name)).line
    return Result(
        lambda: {
            "schema_version": 1,
            "name": options.name,
            "path": file.display_path,
            "line": line,
            "dry_run": options.dry_run,
        },
        note=[
            f"{'Would declare' if options.dry_run else 'Declared'} {options.name} in {file.display_path}:{line}.",
            *describe_new_variables(session, project.directory, [options.name]),
        ],
    )


def _has_stored_value(session: Session, variable: str) -> bool:
    """Whether the variable has an entry. The command that stored it may have left a bare declaration to complete."""
    inventory = session.run(
        take_inventory(current.resolver(session), [variable], everywhere=False, follows_main="never")
    )
    return any(place.ref is not None for place in inventory.places)


def _read_own_declarations(file: ManifestFile) -> Any:
    """The declarations of this one manifest, including those that another one removes."""
    inner: Any = tomllib.loads(file.text.replace("\r\n", "\n"))
    for name in (*file.parent_tables, "secrets"):
        inner = inner.get(name, {})
    return inner
