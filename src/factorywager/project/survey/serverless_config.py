"""Read the configuration of a Serverless service, as far as serverless-dotenv-plugin depends on it."""

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.formats.compose import list_values
from factorywager.formats.structured.yaml_tree import read_documents

from .files import NEARBY, Survey, get_table, is_surveyed, join_paths, remove_comments

SERVERLESS_PLUGIN: Final = "serverless-dotenv-plugin"
_DATA_FILES: Final = ("serverless.yml", "serverless.yaml", "serverless.json")
_CONFIG_FILES: Final = frozenset({*_DATA_FILES, "serverless.ts", "serverless.js", "serverless.cjs", "serverless.mjs"})
_LINK: Final = re.compile(r"\$\{(?:self|file\((?P<file>[\w./-]+\.(?:ya?ml|json))\)):?(?P<keys>[\w.-]*)\}")
_MAX_STEPS: Final = 50  # keys and links in one lookup, because links can form a cycle
# In a configuration that is code: the provider's `environment`, whose values may have one level of braces.
_PROVIDER_ENVIRONMENT: Final = re.compile(
    r"(?s)\bprovider: *\{(?:(?!\bfunctions\b).){0,5000}?\benvironment: *\{((?:[^{}]|\{[^{}]*\})*+)\}"
)


def list_configs(survey: Survey, folder: str) -> Sequence[str]:
    """Return the paths of a folder's configuration files."""
    return join_paths(folder, sorted(_CONFIG_FILES.intersection(survey.folders[folder])))


def select_needing_line(folder: str, names: Sequence[str]) -> list[str]:
    """Return the variables that the functions of this folder's service get only from a dotenv file."""
    survey = Survey(folder, NEARBY._replace(folders=1))
    for path in list_configs(survey, folder):
        service = ServerlessService(survey, path, survey.read_text(path))
        if service.has_plugin(is_installed=False):
            return list(filter(service.needs_line, names))
    return []


class ServerlessService:
    """The configuration of one service.  Where it is not understood, the plugin's defaults count."""

    def __init__(self, survey: Survey, path: str, text: str) -> None:
        self._survey = survey
        self.path = path
        self._text = remove_comments(text)
        self._document = _parse_document(path, text) if path.endswith(_DATA_FILES) else {}
        self._included: dict[str, Mapping[str, Any]] = {}  # by path
        self._options = get_table(self._document, "custom", "dotenv")
        self.expands = self._options.get("variableExpansion") != "false"

    def has_plugin(self, *, is_installed: bool) -> bool:
        """Whether the service lists the plugin, or takes its list from another file."""
        if SERVERLESS_PLUGIN in self._text:
            return True
        is_list_known = bool(self._document) and "${" not in str(self._document.get("plugins"))
        return is_installed and not is_list_known

    def list_dotenv_files(self, usual_names: Sequence[str]) -> tuple[str, ...]:
        """Return `LoaderUse.paths`."""
        base = self._options.get("basePath") or ""
        names = list_values(self._options, "path") or [f"{base}{name}" for name in usual_names]
        return join_paths(os.path.dirname(self.path), (re.sub(r"\$\{.*\}", "*", str(name)) for name in names))

    def reads(self, name: str) -> bool:
        """Whether the configuration takes a variable from the environment."""
        return _reads_variable(self._text, name) or self._passes(name)

    def needs_line(self, name: str) -> bool:
        """Whether a function gets a variable only if a dotenv file has a line for it."""
        included = self._options.get("include")
        if isinstance(included, list) and name not in included:
            return False
        if included in (None, "*") and name in list_values(self._options, "exclude"):  # `include` wins
            return False
        return not self._passes(name)

    def _passes(self, name: str) -> bool:
        """Whether the configuration itself gives every function a variable from the environment."""
        environment = _PROVIDER_ENVIRONMENT.search(self._text)
        if environment and not self._document:  # the configuration is code
            values = re.findall(rf"\b{re.escape(name)}['\"]?:([^,\n]*)", environment[1])
            return _reads_variable(" ".join(values), name)
        if _reads_variable(self._look_up(self._document, ["provider", "environment", name]), name):
            return True
        functions = get_table(self._look_up(self._document, ["functions"])).values()
        values = [self._look_up(function, ["environment", name]) for function in functions]
        return bool(values) and all(_reads_variable(value, name) for value in values)

    def _look_up(self, node: object, keys: Sequence[str]) -> object:
        """Return what is under these keys, following ``${self:…}`` and ``${file(…)}``; ``None`` if that is unknown."""
        pending = list(keys)
        for _ in range(_MAX_STEPS):
            link = _LINK.fullmatch(node) if isinstance(node, str) else None
            if link:
                node = self._read_included(link["file"]) if link["file"] else self._document
                pending = re.findall(r"[^.]+", link["keys"]) + pending
            elif pending:
                node = get_table(node).get(pending.pop(0))
            else:
                return node
        return None

    def _read_included(self, name: str) -> Mapping[str, Any]:
        path = os.path.normpath(os.path.join(os.path.dirname(self.path), name))
        if path not in self._included:
            text = self._survey.read_text(path) if is_surveyed(path, self._survey.top) else ""
            self._included[path] = _parse_document(path, text)
        return self._included[path]


def _parse_document(path: str, text: str) -> Mapping[str, Any]:
    with suppress(CorruptError, IndexError):  # Serverless reports an invalid or empty file
        return get_table(read_documents(text, path)[0])
    return {}


def _reads_variable(value: object, name: str) -> bool:
    return re.search(rf"\benv[:.] *{re.escape(name)}\b", str(value)) is not None
