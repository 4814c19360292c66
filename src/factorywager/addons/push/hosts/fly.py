"""Fly.io, through flyctl."""

import json
import os
import re
import tomllib
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Deadline
from factorywager.formats.structured.yaml_tree import read_documents
from factorywager.model.paths import format_path
from factorywager.records.pushes import Destination
from factorywager.system.files.reading import FileKind, decode_file_text, read_user_file

from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from factorywager.addons.push.client import HostClient
    from factorywager.flow import Flow
    from factorywager.project.project import Project

_CONFIG_FILES: Final = ("fly.toml", "fly.json", "fly.yaml")  # flyctl reads the first that exists
_OPTION: Final = re.compile(r"(?:--(?P<long>app|config)(?:=|$)|-(?P<short>[ac])=?)(?P<value>.*)")
_SWITCHES: Final = ("--verbose", "--debug")
_CONFIG_FILE: Final = FileKind("flyctl's configuration", max_size=1 << 24)
_APP_HINT: Final = "name the app by ending the command with `-- --app NAME`"


class Fly(Host):
    title, programs, tokens = "Fly.io", ("fly", "flyctl"), ("FLY_API_TOKEN", "FLY_ACCESS_TOKEN")
    minimum_version = (0, 3, 178)  # the first to use the Machines API, whose list has `name` and `digest`
    version_call = ("version",)
    max_bytes = 65_536  # what flyctl reads from standard input
    has_digests = True
    afterwards = "Run `fly secrets deploy` to apply the changes."

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        yield from ()
        app, config, switches = _parse_arguments(self.target.arguments)
        if config and os.path.isdir(os.path.join(client.directory, config)):
            config = os.path.join(config, _CONFIG_FILES[0])  # flyctl tries to read the folder itself, and fails
        app = app or client.environment.get("FLY_APP") or _read_app(client.directory, config)
        if not re.fullmatch(r"\w[\w.-]*", app):
            raise ArgumentValueError("the name of the Fly.io app is not valid", hint=_APP_HINT)
        self.arguments = ["--app", app, *(["--config", config] if config else []), *switches]
        self.environment["LOG_LEVEL"] = None  # often meant for the app; it hides flyctl's warnings, or prints requests
        return Destination(f"Fly.io app {app}", {"app": app.lower()})  # names are unique across organizations

    def build_list_call(self) -> Sequence[str]:
        return ["secrets", "list", "--json", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: str(row["digest"]) for row in document or ()}  # Go prints an empty list as null

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        for name, value in changes.items():
            verb, operand = ("unset", name) if value is None else ("set", f"{name}=-")
            yield Call([name], ["secrets", verb, "--stage", operand, *self.arguments], value)

    def find_value_problem(self, value: bytes) -> str | None:
        text = (value[:-1] if self.describe_loss(value) else value).decode(errors="replace")
        if not text:
            return "fly does not accept an empty value"
        if text != text.strip():
            return "fly would strip the whitespace around it"
        return super().find_value_problem(value)

    def describe_loss(self, value: bytes) -> str:
        is_pem = value.startswith(b"-----BEGIN ") and value.endswith(b"-----\n")
        return "fly drops the key's final newline" if is_pem else ""


def _parse_arguments(arguments: Sequence[str]) -> tuple[str, str, list[str]]:
    """Return the last ``--app``, the last ``--config``, and the other options that all three calls accept."""
    values = {"a": "", "c": ""}
    switches = []
    words = iter(arguments)
    for word in words:
        if word.partition("=")[0] in _SWITCHES:
            switches.append(word)
            continue

        option = _OPTION.fullmatch(word)
        if option is None:  # the word is not shown, since it may be a token or NAME=VALUE
            raise ArgumentValueError(
                "only --app, --config, --verbose and --debug can be passed to fly",
                hint="remove the other arguments after --",
            )

        value = option["value"] if option["value"] or word.endswith("=") else next(words, None)
        if value is None:
            raise ArgumentValueError(f"fly's option {word} needs a value", hint="add the value after it")
        values[option["short"] or option["long"][0]] = value
    return values["a"], values["c"], switches


def _read_app(directory: str, config: str) -> str:
    """Return the app of the configuration file. Like flyctl, do not look in the folders above."""
    names = [config] if config else _CONFIG_FILES
    for name in names:
        path = Path(directory, name)
        if not os.path.isfile(path):
            continue

        try:
            document = _read_config(path)
        except OSError, ValueError, RecursionError, CorruptError:  # a parser's message may quote a secret
            raise ArgumentValueError(
                f"cannot read the Fly.io app from {format_path(path)}", hint="check the file with `fly config validate`"
            ) from None

        app = document.get("app") if isinstance(document, dict) else None
        if not app or not isinstance(app, str):
            raise ArgumentValueError(f"{format_path(path)} names no Fly.io app", hint=_APP_HINT)
        return str(app)

    missing = format_path(Path(directory, names[0]))
    raise ArgumentValueError(f"cannot tell which Fly.io app is meant: there is no {missing}", hint=_APP_HINT)


def _read_config(path: Path) -> Any:
    raw = read_user_file(str(path), _CONFIG_FILE, Deadline(None)).raw
    if path.suffix == ".json":
        return json.loads(raw)
    if path.suffix == ".yaml":
        return next(iter(read_documents(decode_file_text(raw), path.name)), None)
    return tomllib.loads(raw.decode("utf-8-sig"))
