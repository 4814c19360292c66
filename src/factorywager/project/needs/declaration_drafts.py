"""Draft declarations from a project's dotenv files, source code and other tools' manifests.

No part of a value is kept: only its type, by its shape, and whether it looks like a secret.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from ...detection.names import named
from ...formats.classification import PLACEHOLDER, is_public_name, judge
from ...formats.dotenv import commented_references
from ...formats.found import Found
from ...formats.names import may_be_secret
from ...model import Ref
from ...model.dangerous_variables import is_dangerous
from ...model.ref import entry_name, is_reserved
from ...model.reference import is_reference, parse
from ...model.standard_names import name_of
from ..dotenv.file_names import profile_of
from ..folders import service_of
from ..kinds.shapes import type_of
from ..value_files import ValueFile
from .env_reads.use import NAME, Use, is_surrounding
from .foreign_manifests import ForeignDeclaration

_ORDER: Final = (
    "about", "docs", "type", "required", "secret", "default", "generate", "chain", "deliver", "as", "name", "own",
    "profile",
)  # fmt: skip
_DESCRIBES: Final = ("about", "docs", "type")
_STAYS: Final = ".env"  # the file in which `migrate` leaves configuration
_STAYS_OF_PROFILE: Final = ".env.{profile}"
_OF_ONE_MACHINE: Final = ".env.local"  # programs that read it prefer its values, and prefer `run`'s to both


def staying(prefix: str = "") -> dict[str, str]:
    """Return the file sources for values that stay in dotenv files, highest precedence first.

    A subproject passes a prefix, so that its sources differ from those of the manifests above it.
    """
    return {f"{prefix}dotenv-of-profile": _STAYS_OF_PROFILE, f"{prefix}dotenv": _STAYS}


def is_declarable(name: str) -> bool:
    """Whether a manifest can declare a variable of this name; dotenvx and sops keep data of their own in such files."""
    return NAME.fullmatch(name) is not None and not name.startswith(("DOTENV_", "sops_")) and not may_be_secret(name)


class VariableDraft:
    """The known properties of one variable.

    Attributes:
        keys: its keys in other tools' manifests.
        places: the places where it was found.
    """

    def __init__(self) -> None:
        self.keys: dict[str, Any] = {}
        self.places: list[str] = []
        self.types: list[Any] = []  # by the shapes of its values
        self.is_secret: list[bool] = []  # by its values' looks
        self.optional: list[bool] = []  # by the programs that read it
        self.entry: Ref | None = None  # that has its value, if a reference stands in its place
        self.stays: set[str] = set()  # the files that have its value, which may stay there unless it is a secret
        self.files: list[str] = []  # that have its value in the clear
        self.valued: set[str] = set()  # the files whose programs have a value, and no placeholder
        self.is_said = False  # whether another tool's manifest has it
        self.is_replaced = False  # whether another program puts the value in the place of what a file has


class Drafts:
    """Collects drafts, strongest source first: a later source only adds to them.

    Args:
        directory: the project's, absolute; programs read its ``.env``, and not those of others.

    Attributes:
        groups: rules over several variables, by name; each has the rule and the variables.
    """

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._is_migrated = service_of(directory, above=False) is not None  # else comments are a person's
        self._is_moved = False
        self._paths: set[str] = set()  # that were read
        self._drafts: dict[str, VariableDraft] = {}
        self._in_use: list[str] = []  # the files of values that have a secret
        self.groups: dict[str, dict[str, list[str]]] = {}

    def __len__(self) -> int:
        return len(self._drafts)

    def said(self, file: str, said: ForeignDeclaration) -> None:
        """Add a declaration from another tool's manifest; a later one only adds descriptions."""
        draft = self._found(said.variable, f"{file}:{said.line}")
        for key, value in said.keys.items():
            if not draft.is_said or key in _DESCRIBES:
                draft.keys.setdefault(key, value)
        draft.is_said = True
        for rule, group in said.groups:
            self.groups.setdefault(group, {}).setdefault(rule, []).append(said.variable)

    def read(self, source: ValueFile, *, example: bool) -> None:
        """Add the variables of a file of values, unless it has already been read.

        Args:
            example: whether the values are examples.
        """
        file = str(source.given)
        if source.path is not None:
            if source.path in self._paths:
                return
            self._paths.add(source.path)
            folder, name = os.path.split(source.path)
            file = name if folder == self._directory else file
        abouts = _comments(source.raw) if example else {}
        there = {found.key for found in source.found}
        references = commented_references(source.raw) if self._is_migrated else ()
        commented = [each for each in references if each.key not in there]
        for found in sorted([*source.found, *commented], key=lambda each: each.line or 0):
            name = found.beside or found.key
            if not is_declarable(name):
                continue
            draft = self._found(name, f"{source.given}:{found.line}" if found.line else str(source.given))
            if found.line in abouts:
                draft.keys.setdefault("about", abouts[found.line])
            if is_reference(found.value):
                self._reference(draft, found.value, file)
            else:
                self._value(draft, found, file, example=example)

    def _reference(self, draft: VariableDraft, text: str, file: str) -> None:
        """Record a reference that stands in place of a value."""
        draft.entry = parse(text).ref
        draft.valued.add(file)
        self._in_use.append(file)

    def _value(self, draft: VariableDraft, found: Found, file: str, *, example: bool) -> None:
        """Record a plaintext value."""
        name = found.beside or found.key
        if file == _STAYS:
            draft.stays.add(_STAYS)
        elif not example and profile_of(file):
            draft.stays.add(_STAYS_OF_PROFILE)
        if found.value and not example:
            draft.files.append(file)
        proposed = type_of(name, found.value, example=example)
        if proposed is not None:
            draft.types.append(proposed)
        judgement = judge(name, found.value, secret=found.secret, example=example)
        if judgement.stays and "{{" in found.value and named(name, "") is not True:
            around = judge(name, re.sub(r"\{\{[^{}]*\}\}", "", found.value))  # loaders pass {{…}} on as text
            judgement = around if around.why_not == "configuration" else judgement
        if judgement.suspicion is not None or _WITH_PASSWORD.search(found.value):
            draft.is_secret.append(True)
        elif judgement.why_not == "configuration" or judgement.why_not.startswith("public"):
            draft.is_secret.append(False)
        draft.is_replaced |= judgement.stays and not example
        if not example and found.value and judgement.why_not != PLACEHOLDER and not judgement.stays:
            draft.valued.add(file)
            if judgement.suspicion is not None:
                self._in_use.append(file)

    def use(self, place: str, use: Use) -> None:
        """Record that source code reads a variable."""
        if is_surrounding(use.name) and use.name not in self._drafts:
            return
        draft = self._found(use.name, place)
        draft.optional.append(use.optional)
        if use.type is not None:
            draft.keys.setdefault("type", use.type)

    @property
    def referred(self) -> Mapping[str, Ref]:
        """The entries that files refer to in the place of values, by variable, if no value has shown the type."""
        return {name: draft.entry for name, draft in self._drafts.items() if draft.entry and not draft.types}

    def shaped(self, name: str, value: str) -> None:
        """Infer a variable's type from its stored value."""
        if (proposed := type_of(name, value, example=False)) is not None:
            self._drafts[name].types.append(proposed)

    def stored(self, entries: Mapping[str, Ref]) -> None:
        """Note the entries in which a migration stores values, by variable; what it leaves in ``.env`` stays there."""
        self._is_moved = bool(entries)
        for name in entries.keys() & self._drafts.keys():
            self._drafts[name].entry = entries[name]

    def named(self, names: Mapping[str, str]) -> None:
        """Note the names of entries that differ from the usual ones, by variable."""
        for variable, name in names.items():
            self._drafts[variable].keys.setdefault("name", name)

    def service(self) -> str | None:
        """The service that most references in the place of values name; never one of this program's own."""
        services = Counter(_base(draft.entry.service, draft.valued) for draft in self._drafts.values() if draft.entry)
        for service in filter(is_reserved, list(services)):
            del services[service]
        return services.most_common(1)[0][0] if services else None

    def places(self) -> Mapping[str, Sequence[str]]:
        """The places where each variable was found."""
        return {name: list(dict.fromkeys(draft.places)) for name, draft in self._drafts.items()}

    def files(self, names: Iterable[str]) -> list[str]:
        """The files that have values of these variables in the clear."""
        return sorted({file for name in names for file in self._drafts[name].files})

    @property
    def profiles(self) -> list[str]:
        """The profiles that have a file of their own."""
        return sorted({found for file in self.files(self._drafts) if (found := profile_of(file))})

    def declarations(
        self, service: str | None, *, above: Sequence[str] = (), staying: Mapping[str, str] = MappingProxyType({})
    ) -> dict[str, dict[str, Any]]:
        """The keys of each declaration.

        Args:
            service: the project's; ``None`` for the name's.
            above: variables that are declared elsewhere; those that have a value here are declared again.
            staying: the sources that have what stays in files, with the files, the strongest first.
        """
        found = {}
        for name, draft in self._drafts.items():
            if name not in above or draft.valued:
                found[name] = keys = _keys(name, draft, service)
                if name in above:
                    keys["own"] = True
                if (required := self._required(draft)) is not None:
                    keys["required"] = required
                sources = [name for name, file in staying.items() if file in draft.stays]
                is_left = self._is_moved and draft.entry is None and _STAYS in draft.valued
                if keys.get("secret") is False or is_left:
                    if sources and not is_dangerous(name) and _OF_ONE_MACHINE not in draft.valued:
                        keys.setdefault("chain", ["store", "env", *sources])
                    elif draft.valued and draft.entry is None:
                        keys["required"] = False  # programs read it from a file that is no source
                found[name] = {key: keys[key] for key in _ORDER if key in keys}
        return found

    def _required(self, draft: VariableDraft) -> list[str] | bool | None:
        """Infer ``required`` from the dotenv files: a list of profiles, ``False``, or ``None`` if unknown.

        Programs run with the file of values that they have: what it lacks, they can do without.
        """
        if draft.is_replaced and not draft.valued and draft.entry is None and not draft.is_said:
            return False
        others = (file for file in self._in_use if profile_of(file) is None)
        usual = next((file for file in (_STAYS, _OF_ONE_MACHINE) if file in self._in_use), next(others, None))
        if usual is not None and usual not in draft.valued and draft.entry is None and not draft.is_said:
            return sorted(filter(None, map(profile_of, draft.valued))) or False
        only = {profile_of(file) for file in draft.files}
        is_all = len(draft.places) == len(draft.files)  # no other file mentions it
        return sorted(filter(None, only)) if is_all and None not in only and only < set(self.profiles) else None

    def _found(self, name: str, place: str) -> VariableDraft:
        draft = self._drafts.setdefault(name, VariableDraft())
        draft.places.append(place)
        return draft


def _base(service: str, files: Iterable[str]) -> str:
    """A project's service, without the profile that one of these files is for."""
    base, _, profile = service.rpartition("/")
    return base if base and profile in map(profile_of, files) else service


def _keys(name: str, draft: VariableDraft, service: str | None) -> dict[str, Any]:
    keys = dict(draft.keys)
    if any(draft.is_secret):
        keys.pop("secret", None)  # the value looks like one, whatever another manifest sets
    if draft.types and all(each == draft.types[0] for each in draft.types):
        keys.setdefault("type", draft.types[0])
    if draft.optional and all(draft.optional):
        keys.setdefault("required", False)
    if not _is_secret(name, draft, keys.get("type")):
        keys.setdefault("secret", False)
    here = draft.entry is not None and draft.entry.service == service
    entry = draft.entry.name if draft.entry is not None and here else name_of(service or "", name)  # as `migrate` does
    if entry != entry_name(name):
        keys.setdefault("name", entry)
    if keys.get("required") is True:
        del keys["required"]
    return keys


def _is_secret(name: str, draft: VariableDraft, kind: Any) -> bool:
    """Whether the value is masked: in doubt it is."""
    if is_public_name(name):
        return False
    if draft.is_secret or draft.entry is not None:
        return any(draft.is_secret) or draft.entry is not None
    if kind in _PLAIN:
        return named(name, "") is True
    # if only the name is known, a URL may hold a password
    return _URL.search(name) is not None or named(name, "") is not False


_WITH_PASSWORD: Final = re.compile(r"://[^\s/?#@]*:[^\s/?#@]+@")  # of which an example shows that there is one
_PLAIN: Final = ("bool", "port", "host", "email", "path")  # types of which nothing is secret, unless its name says so
_URL: Final = re.compile(r"(?i)(?:url|uri|dsn)s?\Z")


def _comments(raw: bytes) -> dict[int | None, str]:
    """The comment above each line of an example file, unless it may hold a value."""
    abouts: dict[int | None, str] = {}
    above: list[str] = []
    for number, line in enumerate(raw.decode("utf-8", "replace").splitlines(), 1):
        text = line.strip()
        if text.startswith("#"):
            above.append(text.lstrip("#").strip())
        else:
            about = " ".join(filter(None, above))
            if text and about and len(about) <= 120 and not _may_hold_a_value(about):
                abouts[number] = about
            above = []
    return abouts


def _may_hold_a_value(text: str) -> bool:
    if "=" in text or "@" in text or not any(each.isalpha() for each in text):
        return True
    return any(may_be_secret(word) or judge("", word).suspicion is not None for word in text.split())
