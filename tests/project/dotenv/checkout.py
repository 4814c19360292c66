"""`Checkout`: an imported project on disk, and what a program gets from it, without starting `fw`.

A test gives the plaintext dotenv files. A mark at the end of a line says what `fw import` has made of it::

    KEY=dev # comment             # KEY=fw://shop/key
    KEY=dev # reference           KEY=${FW_KEY_7F3A9C1E}
    KEY=dev # shadowed comment    or "shadowed reference": the line of .env that .env.local overrides
    KEY=dev # uncommented         KEY=fw://shop/key
    KEY=dev # disabled            # # KEY=fw://shop/key
    KEY=dev # deleted             no line

The variable is declared, and its value is stored unless it is empty. Lines without a mark stay as they are.
"""

import os
import re
import zlib
from collections.abc import Mapping, Sequence
from contextlib import closing
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret, __version__
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.project.dotenv.delivery.deliver import deliver, expect_entries
from factorywager.project.dotenv.delivery.result import Delivery
from factorywager.project.dotenv.editing import untracked
from factorywager.project.dotenv.request import DeliveryRequest, make_name_filter
from factorywager.project.dotenv.syntax.header import HEADER
from factorywager.project.project import load_project
from factorywager.project.resolver import Resolver
from factorywager.project.start_hooks.omissions import HookOmissions
from factorywager.running.declared import select_declared
from factorywager.stores.memory import MemoryStore

PYTHON = "python-dotenv"  # expands references
DJANGO = "django-environ"  # does not
NODE = "dotenv"  # does with the preload script
NEXT = "next"  # expands references, and a $ in their values too

COMMENT = {".env": "KEY=dev # comment"}
REFERENCE = {".env": "KEY=dev # reference"}
TEST_FILE = {".env.test": "KEY=test"}
TEST_DEFAULT = {"conftest.py": "os.environ.setdefault('KEY', 'test')"}
PRODUCTION = '[profiles.production]\ninherits = ["default"]\n'

_MARKED_LINE = re.compile(r"(\w+)=(.*) # (shadowed )?(comment|reference|uncommented|disabled|deleted)")


def set_committed(monkeypatch: pytest.MonkeyPatch, contents: bytes | None) -> None:
    """Answer in place of git when it is asked for the committed version of a file."""

    def read_committed_file(*_: object) -> Flow[bytes | None]:
        yield from ()
        return contents

    monkeypatch.setattr(untracked, "read_committed_file", read_committed_file)


class Delivered(NamedTuple):
    """What a program gets.

    Attributes:
        variables: those that `fw` sets, with a reference's variable written as ``.env:KEY``.
        environment: the program's whole environment.
        messages: each with its kind, as in ``warning: …``, ``advice: …`` or ``note: …``.
    """

    variables: dict[str, str]
    environment: dict[str, str]
    messages: list[str]
    delivery: Delivery

    def assert_messages(self, *patterns: str | None) -> None:
        """Check that there are just these messages. ``*`` stands for any text, and ``None`` for no message."""
        expected = [f"{pattern}*" for pattern in patterns if pattern is not None]
        assert len(self.messages) == len(expected), self.messages
        assert all(map(fnmatchcase, self.messages, expected)), self.messages


class Checkout:
    """A repository in the current directory, whose service is ``shop``. That of the app in web/ is ``shop.web``."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.operations = Operations(MemoryStore())
        self._labels: dict[str, str] = {}
        self.write({".git/HEAD": ""})

    def write(self, files: Mapping[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(f"{text}\n")

    def store(self, entry: str, value: str) -> None:
        """Store a value as ``SERVICE/NAME``."""
        service, _, name = entry.rpartition("/")
        run(self.operations.set(Ref(service, name), Secret(value)))

    def add(
        self,
        files: Mapping[str, str],
        loaders: str = "",
        *,
        folder: str = "",
        declare: Mapping[str, str | None] | None = None,
        members: Sequence[str] = (),
        toml: str = "",
        is_set_up: bool = True,
    ) -> None:
        """Write a folder's files and manifest as an import leaves them. `.env` and files with marks are imported.

        Args:
            loaders: their names, with spaces between them. A comment in the manifest vouches for them.
            declare: the keys of declarations, or ``None`` to leave a variable undeclared.
            toml: more keys of the ``[dotenv]`` table, and further tables.
            is_set_up: false for the checkout of a CI job, in which `.env` has no header.
        """
        service = f"shop.{folder}" if folder else "shop"
        imported = [name for name, text in files.items() if name == ".env" or _MARKED_LINE.search(text)]
        declarations: dict[str, str | None] = {}
        for name, text in files.items():
            path = f"{folder}/{name}" if folder else name
            mode = name.removesuffix(".local").removeprefix(".env").lstrip(".")
            if name in imported and mode:
                toml += f'\n[profiles.{mode}]\ninherits = ["default"]'
            for match in _MARKED_LINE.finditer(text):
                declarations.setdefault(match[1], f'required = ["{mode}"]' if mode else "")
                text = text.replace(match[0], self._import_line(match, path, f"{service}/{mode}".rstrip("/")))
            header = HEADER if is_set_up and name in imported else ()
            self.write({path: "\n".join([*header, text])})

        declarations.update(declare or {})
        manifest = [
            f'[project]\nname = "shop"\nservice = "{service}"\nmembers = {list(members)}',
            f"[dotenv]\nfiles = {imported or ['.env']}\nloaders = {loaders.split()}  # {loaders}\n{toml}",
            "[secrets]",
            *(f"{name} = {{ {keys} }}" for name, keys in declarations.items() if keys is not None),
        ]
        self.write({os.path.join(folder, "factorywager.toml"): "\n".join(manifest)})

    def _import_line(self, match: re.Match[str], path: str, service: str) -> str:
        name, value, is_shadowed, form = match.groups()
        entry = f"{service}/{name.lower().replace('_', '-')}{'.base' if is_shadowed else ''}"
        variable = f"FW_{name}{'__BASE' if is_shadowed else ''}_{zlib.crc32(path.encode()):08X}"
        self._labels[variable] = f"{path}:{name}"
        if value:
            self.store(entry, value)
        return {
            "comment": f"# {name}=fw://{entry}",
            "reference": f"{name}=${{{variable}}}",
            "uncommented": f"{name}=fw://{entry}",
            "disabled": f"# # {name}=fw://{entry}",
            "deleted": "",
        }[form]

    def find_variable(self, label: str) -> str:
        """Return the variable of a reference such as ``.env:KEY``."""
        return next(variable for variable in self._labels if self._labels[variable] == label)

    def open(self, environment: Mapping[str, str] | None = None, profiles: str = "") -> Resolver:
        """Return a resolver for the current directory. It has only the selected store, so it need not be closed."""
        project = load_project(None, profiles.split(), os.environ, __version__)
        settings = Settings.current(profile=",".join(profiles.split()))
        return Resolver(project, self.operations, environment=environment or {}, settings=settings)

    def deliver(
        self,
        command: str = "",
        *,
        profiles: str = "",
        only: Sequence[str] = (),
        excluded: Sequence[str] = (),
        kept: Mapping[str, str] | None = None,
        is_for_hook: bool = False,
        **options: Any,
    ) -> Delivered:
        """Take the steps of `fw run`.

        Args:
            command: as in a shell, so the caller's variables come first: ``APP_ENV=test node app.js``.
            options: those of `DeliveryRequest`.
        """
        argv = command.split()
        caller = {}
        while argv and "=" in argv[0]:
            name, _, value = argv.pop(0).partition("=")
            caller[name] = value

        messages: list[str] = []
        with closing(self.open(caller, profiles)) as resolver:
            names = select_declared(resolver.manifest, None, only, excluded)
            request = DeliveryRequest(
                resolver.environment,
                warn=lambda text: messages.append(f"warning: {text}"),
                advise=lambda text: messages.append(f"advice: {text}"),
                mention=lambda text: messages.append(f"note: {text}"),
                argv=argv,
                requested=only,
                is_for_run=True,
            )._replace(**options)
            if only or excluded:
                may_deliver = make_name_filter(resolver.manifest, names, only, excluded, is_scoped=False)
                request = request._replace(may_deliver=may_deliver)
            request = request._replace(kept=kept or {})
            expect_entries(resolver, request)
            outcomes = run(resolver.resolve_for_program(names, callers_first=request.callers_first))
            omissions = HookOmissions() if is_for_hook else None
            delivery = run(deliver(resolver, request, outcomes, omissions=omissions))
            added = {**delivery.settings, **delivery.variables}

        inherited = {name: value for name, value in caller.items() if name not in delivery.unset}
        variables = {self._labels.get(name, name): value for name, value in added.items()}
        return Delivered(variables, inherited | added, messages, delivery)
