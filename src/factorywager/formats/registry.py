"""Look up a file format by its name, or by a file's path."""

import re
from collections.abc import Mapping, Sequence
from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, Final, cast

from factorywager.errors import ArgumentValueError, CorruptError
lazy from factorywager.model.suggestions import suggest_name

from . import sops
from .found import path_ends_with
from .names import make_display_keys, redact_keys
from .table import format_row, read_row
lazy from . import csv

if TYPE_CHECKING:  # the unused imports are for bundlers, as in `stores.provider`
    from . import dotenv, fish, ini, shell  # noqa: F401
    from .found import Format, FoundValue
    from .password_managers import authenticator, bitwarden, keepass, onepassword  # noqa: F401
    from .structured import json, toml, yaml  # noqa: F401
    from .tool_files import (  # noqa: F401
        docker,
        git_credentials,
        keyring_file,
        kube,
        mysql,
        netrc,
        npmrc,
        pg_service,
        pgpass,
        rawconfig,
        rclone,
    )


class ToolFile:
    """A tool's config file in a generic format. It is recognized by its path, and parsed by that format's module.

    Args:
        name: the format's name.
        general: the module of the general format.
        paths: the ends of the file's path; see `path_ends_with`.
        secrets: the last parts of the keys whose values the tool knows to be secret.
        logins: a regular expression for such keys as a whole.
    """

    def __init__(
        self, name: str, general: str, *paths: str, secrets: tuple[str, ...] = (), logins: str = r"(?!)"
    ) -> None:
        self.name = name
        self._general = general
        self._paths = paths
        self._secrets = tuple(f".{secret}" for secret in secrets)
        self._logins = re.compile(logins)

    def recognizes(self, file: str) -> bool:
        """Whether a path ends in one of the tool's."""
        return path_ends_with(file, *self._paths)

    def read(self, raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
        """See the general format's ``read``."""
        found_values = _module(self._general).read(raw, file, environment)
        return [
            found_value._replace(secret=True) if self._is_secret(found_value.key) else found_value
            for found_value in found_values
        ]

    def read_values(self, raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
        """See the general format's ``read_values``."""
        return _module(self._general).read_values(raw, file, environment)

    def _is_secret(self, key: str) -> bool:
        return key.endswith(self._secrets) or self._logins.fullmatch(key) is not None


class KeyRedactingFormat:
    """Wraps a format to redact secret-like parts of its keys (`names`), and to mark sops files' values as unmovable."""

    def __init__(self, file_format: Format) -> None:
        self._form = file_format
        self.name = file_format.name

    def recognizes(self, file: str) -> bool:
        """See `Format.recognizes`."""
        return self._form.recognizes(file)

    def read(self, raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
        """See `Format.read`.

        Raises:
            CorruptError: the file is one value, which nothing names.
        """
        if not raw.strip():
            return []  # an empty file, in any format

        found_values = self._form.read(raw, file, environment)
        if any(not found_value.key for found_value in found_values):
            raise CorruptError(
                f"{file}: expected named values, found a single value", hint="store the value with `fw set NAME`"
            )

        if sops.is_encrypted(raw):
            found_values = sops.mark_unmovable(found_values)
        return [
            found_value._replace(remarks=(*found_value.remarks, _INVISIBLE_REMARK))
            if _INVISIBLE_CHARACTER.search(found_value.value)
            else found_value
            for found_value in redact_keys(found_values)
        ]

    def read_values(self, raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
        """See `Format.read_values`."""
        values = self._form.read_values(raw, file, environment)
        names = make_display_keys(values)
        return {names[key]: value for key, value in values.items()}


class SelectedFieldsFormat:
    """Wraps a format so that the columns or fields that the user listed are the secrets.

    Args:
        file_format: the format; one of the list in this module.
        names: of columns or fields; those of a table may be numbers, from 1.
    """

    def __init__(self, file_format: Format, names: Sequence[str]) -> None:
        self._form = file_format
        self._names = frozenset(map(str.casefold, names))
        self.name = file_format.name

    def recognizes(self, file: str) -> bool:
        """See `Format.recognizes`."""
        return self._form.recognizes(file)

    def read(self, raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
        """See `Format.read`.

        Raises:
            CorruptError: no value has one of these names.
        """
        found_values = self._form.read(raw, file, environment)
        marked = [
            found_value._replace(secret=True) if self._has(found_value) else found_value for found_value in found_values
        ]
        if found_values and marked == found_values:
            raise CorruptError(f"{file}: the specified column or field was not found", hint=_NO_FIELD)
        return marked

    def read_values(self, raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
        """See `Format.read_values`."""
        return self._form.read_values(raw, file, environment)

    def _has(self, found_value: FoundValue) -> bool:
        last = _LAST_KEY_PART.search(found_value.key)
        names = (found_value.key, found_value.label or "", last[0].strip('"') if last else "")
        return not self._names.isdisjoint(map(str.casefold, names))


class SelectedColumnsFormat:
    """CSV with user-specified password columns. Its name is ``csv:`` followed by the columns as a CSV line."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = tuple(map(str.casefold, names))
        self.name = _CSV_PREFIX + format_row(names)

    def recognizes(self, file: str) -> bool:
        """No file: the user names the columns."""
        return False

    def read(self, raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
        """See `csv.read`."""
        return csv.read(raw, file, environment, self._names)

    def read_values(self, raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
        """See `csv.read_values`."""
        return csv.read_values(raw, file, environment, self._names)


_CSV_PREFIX: Final = "csv:"
_INVISIBLE_CHARACTER: Final = re.compile(r"[\u00a0\u200b-\u200d\u202f\u2060\ufeff]")
_INVISIBLE_REMARK: Final = "the value has a non-breaking space or an invisible character (often copied from a web page)"
_NO_FIELD: Final = "run `fw secret migrate --dry-run --all` to see the names in the file"
_LAST_KEY_PART: Final = re.compile(r'"(?:[^"\\]|\\.)*"\Z|[^.\[\]"]+\Z')
_AWS_SECRETS: Final = ("aws_secret_access_key", "aws_session_token", "aws_security_token")

# Bundler writes BUNDLE_GEMS__EXAMPLE__COM for the login of gems.example.com, and others of its settings alike.
_BUNDLER_HOST: Final = r"BUNDLE_(?!(?:MIRROR|LOCAL|BUILD|GEM|PLUGINS?)__)[A-Z0-9]+(?:_{2,3}[A-Z0-9]+)*__[A-Z0-9]+"

# In the order in which a path is tried, so the general formats come last.  A text names the format's module.
_FORMATS: Final[Mapping[str, str | ToolFile]] = {
    "dotenv": "dotenv",
    "shell": "shell",
    "fish": "fish",
    # botocore reads both with RawConfigParser
    "aws": ToolFile("aws", "tool_files.rawconfig", ".aws/credentials", ".aws/config", secrets=_AWS_SECRETS),
    "npmrc": "tool_files.npmrc",
    # twine: a section for each index
    "pypirc": ToolFile("pypirc", "tool_files.rawconfig", ".pypirc", secrets=("password",)),
    "netrc": "tool_files.netrc",
    "docker": "tool_files.docker",
    "git-credentials": "tool_files.git_credentials",
    "pgpass": "tool_files.pgpass",
    "pg-service": "tool_files.pg_service",
    "mysql": "tool_files.mysql",
    "kube": "tool_files.kube",
    "cargo": ToolFile(
        "cargo", "structured.toml", ".cargo/credentials.toml", ".cargo/credentials", secrets=("token", "secret-key")
    ),
    # if gh does not use the system's keyring
    "gh": ToolFile("gh", "structured.yaml", "gh/hosts.yml", secrets=("oauth_token",)),
    "bundler": ToolFile("bundler", "structured.yaml", ".bundle/config", logins=_BUNDLER_HOST),
    "keyring": "tool_files.keyring_file",
    "rclone": "tool_files.rclone",
    # an index URL with a password in it is one value
    "pip": ToolFile("pip", "tool_files.rawconfig", "pip.conf", "pip.ini"),
    "bitwarden": "password_managers.bitwarden",
    "1password": "password_managers.onepassword",
    "keepass": "password_managers.keepass",
    "authenticator": "password_managers.authenticator",
    "ini": "ini",
    "json": "structured.json",
    "yaml": "structured.yaml",
    "toml": "structured.toml",
    "csv": "csv",
}
NAMES: Final = tuple(_FORMATS)


@cache
def by_name(name: str) -> Format:
    """The format with this name; its keys can be shown.

    Raises:
        ArgumentValueError: there is none.
    """
    if name.startswith(_CSV_PREFIX):
        return KeyRedactingFormat(SelectedColumnsFormat(read_row(name.removeprefix(_CSV_PREFIX))))
    file_format = _FORMATS.get(name)
    if file_format is None:
        suggestion = suggest_name(name, NAMES)
        hint = f"{f'did you mean {suggestion}? Use' if suggestion else 'use'} one of: {', '.join(NAMES)}"
        raise ArgumentValueError(f"unknown format {name!r}", hint=hint)
    return KeyRedactingFormat(_module(file_format) if isinstance(file_format, str) else file_format)


def with_secret_fields(file_format: Format, names: Sequence[str]) -> Format:
    """The same format, with secrets in the columns or fields that the user has named."""
    if not names:
        return file_format
    return (
        by_name(_CSV_PREFIX + format_row(names))
        if file_format.name == "csv"
        else SelectedFieldsFormat(file_format, names)
    )


def _module(name: str) -> Format:
    return cast("Format", import_module(f".{name}", __package__))


def recognize(path: str) -> Format | None:
    """The format that a file with this path most likely has; ``None`` if the path suggests none."""
    return next((file_format for file_format in map(by_name, NAMES) if file_format.recognizes(path)), None)
