"""`StoreCommands`: the commands with which another program reads, writes and lists the secrets that it keeps.

Each table in ``stores.toml`` defines a store of that name::

    [pass]
    get = ["pass", "show", "{entry}"]
    set = ["pass", "insert", "--multiline", "--force", "{entry}"]
    delete = ["pass", "rm", "--force", "{entry}"]
    missing = "is not in the password store"
    list = ["find", ".password-store", "-name", "*.gpg"]
    line = ".password-store/{service}/{name}.gpg"

``{entry}`` is the program's name for an entry: ``entry = "{service}/{name}"`` unless the table sets another form.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from factorywager.errors import ArgumentValueError
from factorywager.model import Ref
from factorywager.model.named_tuple import NamedTuple

_KEYS: Final = ("get", "set", "delete", "list", "missing", "entry", "line")
_TEXTS: Final = ("missing", "entry", "line")
_NAME: Final = re.compile(r"[a-z][a-z0-9-]{0,30}")
_PLACEHOLDER: Final = re.compile(r"\{(entry|service|name)\}")


class StoreCommands(NamedTuple):
    """The commands of one table.

    Attributes:
        get: prints a value.
        set: stores its standard input; ``None`` if nothing may be written, as with ``delete``.
        list: prints the entries, one a line; ``None`` if they cannot be listed.
        missing: the text in the program's error output that means "not found".
        entry: the template for the program's name of an entry.
        line: the template for a line of the output of ``list``.
    """

    get: Sequence[str]
    set: Sequence[str] | None
    delete: Sequence[str] | None
    list: Sequence[str] | None
    missing: str | None
    entry: str
    line: str

    @property
    def has_services(self) -> bool:
        """Whether entry names include the service. If not, every service has the same entries."""
        return "{service}" in self.entry

    def format_entry(self, ref: Ref) -> str | None:
        """The program's name for an entry; ``None`` if it would name another entry, an option, or a place outside."""
        parts = [ref.service, ref.name] if self.has_services else [ref.name]
        if not all(map(_is_safe_name, parts)):
            return None
        name = _fill_template(self.entry, {"service": ref.service, "name": ref.name})
        return name if _match_template(self.entry, name, ref.service) == ref else None

    def parse_list_line(self, line: str, service: str) -> Ref | None:
        """The entry that a line of the list names; ``None`` if it cannot be asked for.

        Args:
            service: where entries are if the program knows no services.
        """
        ref = _match_template(self.line, line, service)
        return None if ref is None or self.format_entry(ref) is None else ref

    def argv(self, command: Sequence[str], ref: Ref, entry: str) -> Sequence[str]:
        """Fill in a command's placeholders for an entry."""
        return [_fill_template(word, {"entry": entry, "service": ref.service, "name": ref.name}) for word in command]


def parse_store_commands(name: str, table: Any, where: str) -> StoreCommands:
    """Check a table.

    Args:
        where: its file, for errors.

    Raises:
        ArgumentValueError: it has no command that reads an entry, or a key or value that is not valid.
    """

    def make_error(problem: str, hint: str) -> ArgumentValueError:
        return ArgumentValueError(f"{where}: [{name}] {problem}", hint=hint)

    if not _NAME.fullmatch(name):
        raise ArgumentValueError(
            f"{where}: invalid store name", hint="use only lower-case letters, digits and dashes in table names"
        )
    if not isinstance(table, Mapping) or "get" not in table:
        raise make_error("is missing the `get` command", 'add one, for example: get = ["pass", "show", "{entry}"]')
    for key, value in table.items():
        if key not in _KEYS:
            raise make_error(f"has an unknown key: {key}", f"valid keys: {', '.join(_KEYS)}")
        if key in _TEXTS:
            if not isinstance(value, str) or not value:
                raise make_error(f"{key} must be a non-empty string", f'for example: {key} = "…"')
        elif not isinstance(value, list) or not value or not all(isinstance(word, str) and word for word in value):
            raise make_error(
                f"{key} must be an array of non-empty strings",
                "list the executable first, then each argument; the command is not run through a shell",
            )
    entry = table.get("entry", "{service}/{name}")
    line = table.get("line", entry)
    for key, text in (("entry", entry), ("line", line)):
        if (
            text.count("{name}") != 1
            or text.count("{service}") != entry.count("{service}")
            or "{service}{name}" in text
        ):
            raise make_error(f"{key} must contain {{name}} exactly once", 'for example: entry = "{service}/{name}"')
    return StoreCommands(
        get=table["get"],
        set=table.get("set"),
        delete=table.get("delete"),
        list=table.get("list"),
        missing=table.get("missing"),
        entry=entry,
        line=line,
    )


def _match_template(template: str, text: str, service: str) -> Ref | None:
    """Parse a text as a template, and return the `Ref` in it, or ``None`` if it does not match."""
    pattern = re.escape(template).replace(r"\{service\}", "(?P<service>.+)").replace(r"\{name\}", "(?P<name>.+)")
    match = re.fullmatch(pattern, text)
    if match is None:
        return None
    parts = match.groupdict()
    ref = Ref(parts.get("service") or service, parts["name"])
    return ref if Ref.possible(*ref) else None


def _fill_template(text: str, values: Mapping[str, str]) -> str:
    """Fill in values in one pass, so that braces in a name are not expanded."""
    return _PLACEHOLDER.sub(lambda match: values.get(match[1], match[0]), text)


def _is_safe_name(text: str) -> bool:
    return text.isprintable() and not text.startswith("-") and not {".", ".."} & set(text.split("/"))
