"""``TOX_OVERRIDE``, which makes tox pass variables on to its commands without a change to its configuration."""

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final
lazy import configparser
lazy import tomllib

from factorywager.system.files.reading import read_file_text

_BASE_SECTIONS: Final = ("testenv", "env_run_base", "tool.tox.env_run_base")
_MAX_BYTES: Final = 1 << 20  # bytes of a configuration file


def pass_through_tox(folders: Iterable[str], names: Iterable[str], environment: Mapping[str, str]) -> str:
    """The caller's overrides, and those that add these variables to every ``pass_env``."""
    sections = [*_BASE_SECTIONS, *(section for folder in dict.fromkeys(folders) for section in _find_sections(folder))]
    listed = ",".join(names)
    overrides = [environment.get("TOX_OVERRIDE", ""), *(f"{section}.pass_env+={listed}" for section in sections)]
    return ";".join(filter(None, overrides))


def _find_sections(folder: str) -> Iterator[str]:
    """The environments with a ``pass_env`` of their own.  An override for any other would replace what it inherits."""
    for file in ("tox.ini", "setup.cfg"):
        parser = configparser.ConfigParser(strict=False, interpolation=None)
        with suppress(configparser.Error):  # tox reports a damaged file
            parser.read_string(read_file_text(os.path.join(folder, file), _MAX_BYTES))
            for name in parser.sections():
                if name.startswith("testenv:") and {"pass_env", "passenv"} & set(parser[name]):
                    yield _escape(name)
    for file, path in (("tox.toml", ("env",)), ("pyproject.toml", ("tool", "tox", "env"))):
        with suppress(ValueError, KeyError, TypeError, AttributeError):
            table: Any = tomllib.loads(read_file_text(os.path.join(folder, file), _MAX_BYTES))
            for key in path:
                table = table[key]
            yield from (".".join([*path, _escape(name)]) for name, keys in table.items() if "pass_env" in keys)


def _escape(name: str) -> str:
    return name.replace(".", "\\.")
