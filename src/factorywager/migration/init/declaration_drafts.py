"""Draft declarations from a project's dotenv files, source code and other tools' manifests.

No part of a value is kept: only its type, by its shape, and whether it looks like a secret.
"""

import os
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from factorywager.detection.names import classify_name
from factorywager.formats.classification import (
    CONFIGURATION,
    PLACEHOLDER,
    PUBLIC,
    PUBLIC_ON_WEB,
    is_public_name,
    judge_value,
)
from factorywager.formats.dotenv import find_commented_references
from factorywager.formats.found import FoundValue
from factorywager.formats.names import may_be_secret
from factorywager.model import Ref
from factorywager.model.dangerous_variables import is_dangerous
from factorywager.model.ref import is_reserved, variable_to_entry_name
from factorywager.model.reference import is_reference, parse
from factorywager.model.standard_names import name_for_variable
from factorywager.project.dotenv.syntax.file_names import parse_profile
from factorywager.project.dotenv.syntax.profile_names import suggest_deployment
from factorywager.project.folder_services import find_folder_service
from factorywager.project.kinds.inference import infer_type
from factorywager.project.survey.env_reads.env_read import EnvRead, is_ambient_variable
from factorywager.project.value_files import ValueFile
from factorywager.system.files.reading import decode_file_text

from .declarable import is_declarable
from .foreign_manifests import ForeignDeclaration

_KEY_ORDER: Final = (
    "about", "docs", "type", "required", "secret", "default", "generate", "chain", "deliver", "as", "name", "own",
    "profile",
)  # fmt: skip
_DESCRIPTIVE_KEYS: Final = ("about", "docs", "type")
_BASE_FILE: Final = ".env"  # the file in which `migrate` leaves configuration
_PROFILE_FILE: Final = ".env.{profile}"
_LOCAL_FILE: Final = ".env.local"  # programs that read it prefer its values, and prefer `run`'s to both


def list_dotenv_sources(prefix: str = "") -> dict[str, str]:
    """Return the file sources for values that stay in dotenv files, highest precedence first.

    A subproject passes a prefix, so that its sources differ from those of the manifests above it.
    """
    return {f"{prefix}dotenv-of-profile": _PROFILE_FILE, f"{prefix}dotenv": _BASE_FILE}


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
        self.setting_files: set[str] = set()  # files in which its value may stay, unless it is a secret
        self.files: list[str] = []  # that have its value in the clear
        self.files_with_value: set[str] = set()  # the files whose programs have a value, and no placeholder
        self.is_declared_elsewhere = False  # whether another tool's manifest has it
        self.is_replaced = False  # whether another program puts the value in the place of what a file has


class DeclarationDrafts:
    """Collects draft declarations. Add sources in order of precedence: later ones only fill gaps.

    Args:
        directory: the project's, absolute; programs read its ``.env``, and not those of others.

    Attributes:
        groups: rules over several variables, by name; each has the rule and the variables.
        foreign_profiles: the profiles of other tools' manifests, by file.
    """

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._is_migrated = find_folder_service(directory, above=False) is not None  # else comments are a person's
        self._is_moved = False
        self._paths: set[str] = set()  # that were read
        self._drafts: dict[str, VariableDraft] = {}
        self._in_use: list[str] = []  # the files of values that have a secret
        self.groups: dict[str, dict[str, list[str]]] = {}
        self.foreign_profiles: dict[str, Sequence[str]] = {}

    def __len__(self) -> int:
        return len(self._drafts)

    def add_foreign_declaration(self, file: str, foreign: ForeignDeclaration) -> None:
        """Add a declaration from another tool's manifest; a later one only adds descriptions."""
        draft = self._record_occurrence(foreign.variable, f"{file}:{foreign.line}")
        for key, value in foreign.keys.items():
            if not draft.is_declared_elsewhere or key in _DESCRIPTIVE_KEYS:
                draft.keys.setdefault(key, value)
        draft.is_declared_elsewhere = True
        for rule, group in foreign.groups:
            self.groups.setdefault(group, {}).setdefault(rule, []).append(foreign.variable)

    def add_value_file(self, source: ValueFile, *, example: bool) -> None:
        """Add the variables of a file of values, unless it has already been read.

        Args:
            example: whether the values are examples.
        """
        file = str(source.given_path)
        if source.path is not None:
            if source.path in self._paths:
                return
            self._paths.add(source.path)
            folder, name = os.path.split(source.path)
            file = name if folder == self._directory else file

        descriptions = _read_comments(source.raw) if example else {}
        present = {variable.key for variable in source.values}
        references = find_commented_references(source.raw) if self._is_migrated else ()
        commented = [reference for reference in references if reference.key not in present]

        for variable in sorted([*source.values, *commented], key=lambda candidate: candidate.line or 0):
            name = variable.label or variable.key
            if not is_declarable(name):
                continue
            draft = self._record_occurrence(
                name, f"{source.given_path}:{variable.line}" if variable.line else str(source.given_path)
            )
            if variable.line in descriptions:
                draft.keys.setdefault("about", descriptions[variable.line])
            if is_reference(variable.value):
                self._add_reference(draft, variable.value, file)
            else:
                self._add_value(draft, variable, file, example=example)

    def _add_reference(self, draft: VariableDraft, text: str, file: str) -> None:
        """Record a reference that stands in place of a value."""
        draft.entry = parse(text).ref
        draft.files_with_value.add(file)
        self._in_use.append(file)

    def _add_value(self, draft: VariableDraft, variable: FoundValue, file: str, *, example: bool) -> None:
        """Record a plaintext value."""
        name = variable.label or variable.key
        proposed = infer_type(name, variable.value, example=example)
        if proposed is not None:
            draft.types.append(proposed)

        judgement = judge_value(name, variable.value, secret=variable.secret, example=example)
        # Loaders pass {{…}} on as text, so GREETING="Hello {{name}}" is a setting if the rest of it looks like one.
        if judgement.must_stay and "{{" in variable.value and classify_name(name, "") is not True:
            without_template = judge_value(name, re.sub(r"\{\{[^{}]*\}\}", "", variable.value))
            if without_template.exclusion_reason == CONFIGURATION:
                judgement = without_template

        if judgement.suspicion is not None or _WITH_PASSWORD.search(variable.value):
            draft.is_secret.append(True)
        elif judgement.exclusion_reason in (CONFIGURATION, PUBLIC, PUBLIC_ON_WEB):
            draft.is_secret.append(False)

        if file == _BASE_FILE:
            draft.setting_files.add(_BASE_FILE)
        elif not example and parse_profile(file):
            draft.setting_files.add(_PROFILE_FILE)

        # .env.example shows what a value looks like, but no program gets that value.
        if example:
            return
        # Another program supplies the value for a reference of 1Password, or for a text that dotenvx has encrypted.
        draft.is_replaced |= judgement.must_stay
        if not variable.value:
            return
        draft.files.append(file)

        is_real_value = judgement.exclusion_reason != PLACEHOLDER and not judgement.must_stay
        if is_real_value:
            draft.files_with_value.add(file)
            if judgement.suspicion is not None:
                self._in_use.append(file)

    def add_code_read(self, place: str, use: EnvRead) -> None:
        """Record that source code reads a variable."""
        if is_ambient_variable(use.name) and use.name not in self._drafts:
            return
        draft = self._record_occurrence(use.name, place)
        draft.optional.append(use.optional)
        if use.type is not None:
            draft.keys.setdefault("type", use.type)

    @property
    def untyped_references(self) -> Mapping[str, Ref]:
        """The entries that files refer to in the place of values, by variable, if no value has shown the type."""
        return {name: draft.entry for name, draft in self._drafts.items() if draft.entry and not draft.types}

    def add_stored_type(self, name: str, value: str) -> None:
        """Infer a variable's type from its stored value."""
        if (proposed := infer_type(name, value, example=False)) is not None:
            self._drafts[name].types.append(proposed)

    def set_entries(self, entries: Mapping[str, Ref]) -> None:
        """Record the entries in which a migration stores values, by variable. Other values stay in ``.env``."""
        self._is_moved = bool(entries)
        for name in entries.keys() & self._drafts.keys():
            self._drafts[name].entry = entries[name]

    def set_entry_names(self, names: Mapping[str, str]) -> None:
        """Note the names of entries that differ from the usual ones, by variable."""
        for variable, name in names.items():
            self._drafts[variable].keys.setdefault("name", name)

    def guess_service(self) -> str | None:
        """The service that most references in the place of values name; never one of this program's own."""
        services = Counter(
            _strip_profile(draft.entry.service, draft.files_with_value)
            for draft in self._drafts.values()
            if draft.entry
        )
        for service in filter(is_reserved, list(services)):
            del services[service]
        return services.most_common(1)[0][0] if services else None

    def list_places(self) -> Mapping[str, Sequence[str]]:
        """The places where each variable was found."""
        return {name: list(dict.fromkeys(draft.places)) for name, draft in self._drafts.items()}

    def list_plaintext_files(self, names: Iterable[str]) -> list[str]:
        """The files that have values of these variables in the clear."""
        return sorted({file for name in names for file in self._drafts[name].files})

    @property
    def profiles(self) -> list[str]:
        """The profiles that have a file of their own."""
        return sorted({*filter(None, map(self._find_profile, self.list_plaintext_files(self._drafts)))})

    def _find_profile(self, file: str) -> str | None:
        """Return the profile that an import would give a file, which is empty if it would ask."""
        known = [*filter(None, (parse_profile(os.path.basename(path)) for path in self._paths))]
        return parse_profile(file) or suggest_deployment(os.path.basename(file), known)

    def build_declarations(
        self, service: str | None, *, above: Sequence[str] = (), file_sources: Mapping[str, str] = frozendict()
    ) -> dict[str, dict[str, Any]]:
        """The keys of each declaration.

        Args:
            service: the project's; ``None`` for the name's.
            above: variables that are declared elsewhere; those that have a value here are declared again.
            file_sources: the sources that have what stays in files, with the files, the strongest first.
        """
        declarations: dict[str, dict[str, Any]] = {}
        for name, draft in self._drafts.items():
            if name in above and not draft.files_with_value:
                continue
            keys = _build_keys(name, draft, service)
            # `own = true` keeps this folder's variable apart from the one of the project above.
            if name in above:
                keys["own"] = True
            required = self._infer_required(draft)
            if required is not None:
                keys["required"] = required

            # A setting stays in its dotenv file, and so does a value that the migration has left in .env.
            is_left_in_file = self._is_moved and draft.entry is None and _BASE_FILE in draft.files_with_value
            if keys.get("secret") is False or is_left_in_file:
                sources = _select_file_sources(name, draft, file_sources)
                if sources:
                    keys.setdefault("chain", ["store", "env", *sources])
                elif draft.files_with_value and draft.entry is None:
                    # The program reads the file itself, so `run` must not demand the value.
                    keys["required"] = False

            declarations[name] = {key: keys[key] for key in _KEY_ORDER if key in keys}
        return declarations

    def _infer_required(self, draft: VariableDraft) -> list[str] | bool | None:
        """Infer ``required`` from the dotenv files: a list of profiles, ``False``, or ``None`` if unknown.

        A variable that is missing from the file that the program runs with is evidently not required.
        """
        if draft.entry is None and not draft.is_declared_elsewhere:
            # Another program supplies the value, as for op://vault/item/field, so the store need not have it.
            if draft.is_replaced and not draft.files_with_value:
                return False

            # If .env lacks a variable that .env.production has, only production requires it.
            usual_file = self._find_usual_file()
            if usual_file is not None and usual_file not in draft.files_with_value:
                profiles_with_value = sorted({*filter(None, map(self._find_profile, draft.files_with_value))})
                return profiles_with_value or False

        # If an example or the source code mentions it too, any profile may need it.
        if len(draft.places) != len(draft.files):
            return None

        # If .env.production has it, but neither .env nor .env.staging, only production requires it.
        profiles = {self._find_profile(file) or None for file in draft.files}
        if None not in profiles and profiles < set(self.profiles):
            return sorted(filter(None, profiles))
        return None

    def _find_usual_file(self) -> str | None:
        """Return the file with secrets that the program runs with if no profile is selected."""
        for file in (_BASE_FILE, _LOCAL_FILE):
            if file in self._in_use:
                return file
        return next((file for file in self._in_use if self._find_profile(file) is None), None)

    def _record_occurrence(self, name: str, place: str) -> VariableDraft:
        draft = self._drafts.setdefault(name, VariableDraft())
        draft.places.append(place)
        return draft


def _strip_profile(service: str, files: Iterable[str]) -> str:
    """A project's service, without the profile that one of these files is for."""
    base, _, profile = service.rpartition("/")
    return base if base and profile in map(parse_profile, files) else service


def _build_keys(name: str, draft: VariableDraft, service: str | None) -> dict[str, Any]:
    """Return the keys from other tools' manifests, completed with what the values and the source code show."""
    keys = dict(draft.keys)

    # A value that looks like a secret is one, even if another manifest says `secret = false`.
    if any(draft.is_secret):
        keys.pop("secret", None)
    # A type is declared only if all values agree on it.
    if draft.types and all(value_type == draft.types[0] for value_type in draft.types):
        keys.setdefault("type", draft.types[0])
    # The variable is optional if every read can do without it, as os.getenv("PORT") can.
    if draft.optional and all(draft.optional):
        keys.setdefault("required", False)
    if not _is_secret(name, draft, keys.get("type")):
        keys.setdefault("secret", False)

    # An entry that is in the project's service keeps its name. A new one is named as `migrate` would name it.
    if draft.entry is not None and draft.entry.service == service:
        entry = draft.entry.name
    else:
        entry = name_for_variable(service or "", name)

    # The usual name and `required = true` are the defaults, so they are not written.
    if entry != variable_to_entry_name(name):
        keys.setdefault("name", entry)
    if keys.get("required") is True:
        del keys["required"]
    return keys


def _select_file_sources(name: str, draft: VariableDraft, file_sources: Mapping[str, str]) -> list[str]:
    """Return the sources from which `run` may deliver a value that stays in its dotenv file."""
    # A manifest may not set a variable such as LD_PRELOAD without the user's permission.
    if is_dangerous(name):
        return []
    # If `run` delivered the value in .env, a program would prefer that to the one in .env.local.
    if _LOCAL_FILE in draft.files_with_value:
        return []
    return [source for source, file in file_sources.items() if file in draft.setting_files]


def _is_secret(name: str, draft: VariableDraft, kind: Any) -> bool:
    """Return whether the value should be masked. When in doubt, it is."""
    if is_public_name(name):
        return False
    if draft.is_secret or draft.entry is not None:
        return any(draft.is_secret) or draft.entry is not None
    if kind in _NON_SECRET_TYPES:
        return classify_name(name, "") is True
    # if only the name is known, a URL may hold a password
    return _URL.search(name) is not None or classify_name(name, "") is not False


_WITH_PASSWORD: Final = re.compile(r"://[^\s/?#@]*:[^\s/?#@]+@")  # a URL with a password, even if only an example's
# A value of these types is not a secret, unless its name says so.
_NON_SECRET_TYPES: Final = ("bool", "port", "host", "email", "path")
_URL: Final = re.compile(r"(?i)(?:url|uri|dsn)s?\Z")


def _read_comments(raw: bytes) -> dict[int | None, str]:
    """The comment above each line of an example file, unless it may hold a value."""
    descriptions: dict[int | None, str] = {}
    above: list[str] = []
    for number, line in enumerate(decode_file_text(raw).splitlines(), 1):
        text = line.strip()
        if text.startswith("#"):
            above.append(text.lstrip("#").strip())
        else:
            about = " ".join(filter(None, above))
            if text and about and len(about) <= 120 and not _may_hold_a_value(about):
                descriptions[number] = about
            above = []
    return descriptions


def _may_hold_a_value(text: str) -> bool:
    if "=" in text or "@" in text or not any(character.isalpha() for character in text):
        return True
    return any(may_be_secret(word) or judge_value("", word).suspicion is not None for word in text.split())
