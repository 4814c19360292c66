"""Find how Compose files use dotenv files."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any, Final

from ....errors import CorruptError
from ....formats.compose import list_definitions, list_values
from ....formats.yaml_tree import blank_yaml_comments, decode_yaml, read_documents
from ....model.paths import make_relative_path
from .paths import parse_dotenv_path
from .tree import Caveat, LoaderUse, RepositoryTree, is_template, join_paths

_COMPOSE: Final = re.compile(r"(?:[\w.-]*[.-])?compose(?:[._-][\w.-]+)?\.ya?ml")
_DEFAULT_COMPOSE: Final = re.compile(r"(?:docker-)?compose(?:\.override)?\.ya?ml")

_MOUNTED: Final = Caveat(
    "{evidence} mounts {file} into a container, which will not get the moved secrets from it; "
    "add the file to that service's `env_file`, and run `fw import` again"
)
_COPIED: Final = Caveat(
    "{evidence} copies {file} into an image, which will not get the moved secrets from it; "
    "add the file to that service's `env_file`, and run `fw import` again"
)
_UNREADABLE: Final = "; check that its containers still get the secrets from {file}"
_RAW: Final = Caveat("{evidence} reads {file} with `format: raw`, so that container will not get the moved secrets")


def find_compose_uses(tree: RepositoryTree, path: str) -> Iterator[LoaderUse]:
    """How a YAML file uses dotenv files, if it is a Compose file."""
    folder, name = os.path.split(path)
    raw = b"" if is_template(name) or "lock" in name else tree.read_bytes(path)
    if not raw or not (_COMPOSE.fullmatch(name) or (b"env_file" in raw and b"services:" in raw)):
        return
    text = decode_yaml(raw)
    try:
        documents = [
            each for each in read_documents(text, make_relative_path(path, tree.top)) if isinstance(each, dict)
        ]
    except CorruptError as error:
        caveat = Caveat(error.message.replace("{", "{{").replace("}", "}}") + _UNREADABLE)
        blocks = re.findall(r"env_file:(.*(?:\n *(?:- |path:|required:).*)*)", blank_yaml_comments(text))
        paths = _locate(folder, re.findall(r"""[^\s"',\[\]]+""", " ".join(blocks)))
        yield LoaderUse("compose", path, join_paths(folder, [".env"]), caveat)
        yield LoaderUse("compose-env-file", path, paths, caveat)
        return
    yield LoaderUse("compose", path, join_paths(folder, [".env"]))
    for document in documents:
        for included in list_values(document, "include"):
            if isinstance(included, dict):
                yield LoaderUse("compose", path, _locate(folder, list_values(included, "env_file")))
        for _, service in list_definitions([document], "services"):
            yield from _find_service_uses(tree, path, service)


def _expand(word: object) -> str:
    text = word if isinstance(word, str) else ""
    return re.sub(r"\$\{\w+:?-([^{}]*)\}", r"\1", re.sub(r"\$\{?PWD\}?", ".", text))


def _locate(folder: str, words: list[Any]) -> tuple[str, ...]:
    names = filter(None, (parse_dotenv_path(_expand(word)) for word in words))
    return join_paths(folder, (re.sub(r".*\*[^/]*/", "", name) for name in names))


def _find_service_uses(tree: RepositoryTree, path: str, service: Mapping[str, Any]) -> Iterator[LoaderUse]:
    folder = os.path.dirname(path)
    env_files: list[str] = []
    for each in list_values(service, "env_file"):
        paths = _locate(folder, [each.get("path") if isinstance(each, dict) else each])
        env_files += paths
        if isinstance(each, dict) and each.get("format") == "raw":
            yield LoaderUse("docker-env-file", path, paths, _RAW)
        else:
            yield LoaderUse("compose-env-file", path, paths)
    # With `env_file`, the container has the values in its environment, and its own loader leaves them alone.
    for volume in list_values(service, "volumes"):
        source = _expand(volume.get("source") if isinstance(volume, dict) else volume).partition(":")[0]
        if paths := tuple(each for each in _locate(folder, [source]) if each not in env_files):
            yield LoaderUse("", path, paths, _MOUNTED)
        elif source.startswith(".") and not env_files and _DEFAULT_COMPOSE.fullmatch(os.path.basename(path)):
            yield LoaderUse("", path, join_paths(folder, [f"{source}/.env"]), _MOUNTED, is_guess=True)
    build = service.get("build")
    if build and not env_files and _DEFAULT_COMPOSE.fullmatch(os.path.basename(path)):
        options = build if isinstance(build, dict) else {"context": build}
        [context] = join_paths(folder, [_expand(options.get("context") or ".")])
        [dockerfile] = join_paths(context, [_expand(options.get("dockerfile") or "Dockerfile")])
        if context in tree.folders and _copies_dotenv(tree, context, dockerfile):
            yield LoaderUse("", dockerfile, join_paths(context, [".env"]), _COPIED, is_guess=True)


def _copies_dotenv(tree: RepositoryTree, context: str, dockerfile: str) -> bool:
    """Whether a build copies its whole context, with the ``.env`` in it."""
    if not re.search(r"(?m)^(?:COPY|ADD) +(?:--(?!from)\S+ +)*\./? ", tree.read_text(dockerfile)):
        return False
    copied = True
    for rule in tree.read_text(os.path.join(context, ".dockerignore")).split():
        if fnmatchcase(".env", rule.lstrip("!/").removeprefix("**/").removeprefix("./")):
            copied = rule.startswith("!")
    return copied
