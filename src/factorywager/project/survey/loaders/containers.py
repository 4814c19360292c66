"""Find how Compose files use dotenv files."""

import os
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.formats.compose import expand_defaults, list_definitions, list_values
from factorywager.formats.structured.yaml_tree import blank_yaml_comments, read_documents
from factorywager.model.paths import make_relative_path
from factorywager.project.survey.compose import has_compose_name, read_compose_text
from factorywager.project.survey.files import Survey, join_paths

from .paths import parse_dotenv_path
from .uses import Caveat, LoaderUse

_UNREADABLE: Final = "; check that its containers still get the secrets from {file}"


def find_compose_uses(survey: Survey, path: str) -> Iterator[LoaderUse]:
    """How a YAML file uses dotenv files, if it is a Compose file."""
    folder = os.path.dirname(path)
    text = read_compose_text(survey, path)
    if not text:
        return
    # A file such as stack.yml may be for `docker stack deploy`, which ignores the .env beside it.
    if not has_compose_name(path) and "env_file" not in text:
        return

    try:
        documents = [
            document
            for document in read_documents(text, make_relative_path(path, survey.top))
            if isinstance(document, dict)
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
            yield from _find_service_uses(path, service)


def _locate(folder: str, words: list[Any]) -> tuple[str, ...]:
    names = filter(None, (parse_dotenv_path(expand_defaults(word)) for word in words))
    return join_paths(folder, (re.sub(r".*\*[^/]*/", "", name) for name in names))


def _find_service_uses(path: str, service: Mapping[str, Any]) -> Iterator[LoaderUse]:
    folder = os.path.dirname(path)
    for env_file in list_values(service, "env_file"):
        word = env_file.get("path") if isinstance(env_file, dict) else env_file
        paths = _locate(folder, [word])
        # Under this key, any name is that of a dotenv file, such as .envs/.local/.postgres.
        if not paths and (name := expand_defaults(word)) and "$" not in name and "*" not in name:
            paths = join_paths(folder, [name])
        if isinstance(env_file, dict) and env_file.get("format") == "raw":
            yield LoaderUse("docker-env-file", path, paths)
        else:
            yield LoaderUse("compose-env-file", path, paths)
