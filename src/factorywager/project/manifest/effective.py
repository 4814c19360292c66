"""Compile the manifests of a project into the effective one, or report all their problems."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ...formats.toml_text import Path
from ...model.filters import FILTERS
from ...model.ref import entry_name
from ...model.reference import is_reference
from . import check, dotenv_tables, profiles
from .compiled import DEFAULT, SCHEMA, Manifest
from .composing import ComposeError, inputs, sort_by_inputs
from .grammar import BUILT_IN, LEASES
from .merging import EVERY, Layer, MergedManifest, merge
from .problem import FilePlace, Problem, nearest

# The values of keys that no file sets.
_DEFAULTS: Final[Mapping[str, Any]] = {"required": True, "secret": True, "deliver": "run", "chain": ["store", "env"]}

_OF_PROFILES: Final = frozenset({"chain", "deliver"})  # keys that a profile sets for all declarations

_REQUIRES: Final = re.compile(r">=\s*([0-9]+)(?:\.([0-9]+)(?:\.([0-9]+))?)?")

_FEWEST_BITS: Final = 2048  # of an RSA key; shorter ones can be broken (NIST SP 800-131A)

# Keys of a source, and the kinds that use them: ignoring an `address`, say, would silently ask a different server.
_ONLY_FOR: Final = {
    "address": ("openbao",),
    "path": ("file", "lease", "openbao"),
    "auth": ("file", "lease", "openbao"),
    **dict.fromkeys(LEASES, ("lease",)),
}

# The keys that each issuer's leases require.
_NEEDED: Final = {
    "azure": ("resource",),
    "github": ("app", "account"),
    "google": ("account",),
    "kubernetes": ("account",),
}

_KEY_OF_APP: Final = 'add auth = { key = "store:github-app" } to use the secret named github-app'
_NO_VALUE: Final = "never put secret values in the manifest"

_LONGEST_MADE: Final = 4096  # characters or bytes of a generated value; 32 are too many to guess

# Keys of one declaration that exclude each other.
_SUGGESTIONS: Final = 20  # undeclared inputs that get a "did you mean"; each is compared with every declaration
_EXCLUSIVE: Final = (("compose", "default"), ("compose", "generate"), ("compose", "name"), ("compose", "from"),
                     ("compose", "field"), ("compose", "encoding"), ("compose", "line"), ("from", "name"),
                     ("from", "generate"), ("line", "generate"))  # fmt: skip


def compile_files(
    layers: Sequence[Layer], named: Sequence[str], version: tuple[int, int, int]
) -> tuple[Manifest | None, list[Problem]]:
    """The effective manifest, and every problem; it is ``None`` if one of them is an error.

    Args:
        layers: the project's manifests, weakest first.
        named: the profiles that the caller chose, weakest first; empty for the default one.
        version: this program's.
    """
    problems = [problem for layer in layers for problem in check.problems(layer.tree)]
    if any(not problem.is_warning for problem in problems):
        return None, [*_too_new(layers, version), *problems]  # an unknown key may be that of a newer version
    known = profiles.declared(layers)
    active = profiles.active(known, named or [DEFAULT])
    problems += profiles.inherited(known, layers)
    problems += _too_new(layers, version)
    problems += dotenv_tables.find_problems(layers)
    merged, further = merge(layers, active)
    problems += further
    problems += _Whole(layers, merged, known, active).problems()
    if any(not problem.is_warning for problem in problems):
        return None, problems
    for profile in active:
        for key in _OF_PROFILES & known.get(profile, {}).keys():
            merged.origins.setdefault((EVERY, key), []).append(_place(layers, ("profiles", profile, key)))
    return Manifest(_document(layers, merged, known, active)), problems


def _document(
    layers: Sequence[Layer], merged: MergedManifest, known: Mapping[str, Mapping[str, Any]], active: Sequence[str]
) -> dict[str, Any]:
    tables = merged.tables
    project = tables["project"]
    by_profile = _by_profile(known, active)
    of_profile: dict[str, Any] = {key: by_profile[key] for key in _OF_PROFILES & by_profile.keys()}
    defaults: dict[str, Any] = {**_DEFAULTS, **tables["defaults"], **of_profile}
    secrets = {name: {**defaults, **said} for name, said in tables["secrets"].items()}
    _separate(secrets)
    for said in secrets.values():
        if isinstance(said["required"], list):
            said["required"] = any(profile in said["required"] for profile in active)
    # omitted when empty, so that tables newer than `fw allow` do not change the digest of existing projects
    new = {
        "agents": tables["agents"],
        "dotenv": dotenv_tables.compile_tables(layers, secrets),
        "members": dotenv_tables.compile_members(layers),
    }
    return {
        **{name: table for name, table in new.items() if table},
        "schema": SCHEMA,
        "project": project.get("name") or merged.services[-1],
        "profiles": list(active),
        "services": merged.services,
        "homes": {name: merged.homes[name] for name in secrets},
        "prompt": by_profile.get("prompt", True),
        "reason": by_profile.get("reason") == "required",
        "secrets": secrets,
        "sources": {**{name: {"kind": name} for name in BUILT_IN}, **tables["sources"]},
        "groups": tables["groups"],
        "scopes": {name: _scope(scope, secrets) for name, scope in tables["scopes"].items()},
        "sync": tables["sync"],
        "commands": tables["commands"],
        "directories": merged.directories,
        "origins": {f"{name}.{key}": list(map(str, places)) for (name, key), places in merged.origins.items()},
    }


def _separate(secrets: Mapping[str, dict[str, Any]]) -> None:
    """Give a variable an entry of its own if its usual entry belongs to an earlier one: ``DB_URL`` after ``db_url``."""
    taken: set[str] = set()
    for name, said in secrets.items():
        if "name" not in said:
            if (entry := entry_name(name)) in taken:
                said["name"] = name
            taken.add(entry)


def _by_profile(known: Mapping[str, Mapping[str, Any]], active: Sequence[str]) -> dict[str, Any]:
    said: dict[str, Any] = {}
    for profile in active:
        said.update(known.get(profile, {}))
    return said


def _scope(scope: Any, secrets: Mapping[str, Mapping[str, Any]]) -> list[str]:
    if isinstance(scope, list):
        return scope
    tags = set(scope.get("tags", ()))
    chosen = {*scope.get("include", ()), *(name for name, said in secrets.items() if tags & set(said.get("tags", ())))}
    return [name for name in secrets if name in chosen and name not in scope.get("exclude", ())]


def _too_new(layers: Sequence[Layer], version: tuple[int, int, int]) -> Iterator[Problem]:
    for layer in layers:
        project = layer.tree.values.get("project")
        text = project.get("requires") if isinstance(project, Mapping) else None
        if isinstance(text, str):
            place = layer.tree.place(("project", "requires"))
            match = _REQUIRES.fullmatch(text)
            if match is None:
                yield Problem(place, 'requires must be a minimum version, such as ">=1.4"')
            elif tuple(int(part or 0) for part in match.groups()) > version:
                has = ".".join(map(str, version))
                yield Problem(
                    place, f"this project requires FactoryWager {text}, but {has} is installed", "upgrade FactoryWager"
                )


class _Whole:
    """The checks that need all files together."""

    def __init__(
        self,
        layers: Sequence[Layer],
        merged: MergedManifest,
        known: Mapping[str, Mapping[str, Any]],
        active: Sequence[str],
    ) -> None:
        self._layers = layers
        self._merged = merged
        self._tables = merged.tables
        self._secrets = merged.tables["secrets"]
        self._undeclared = 0
        self._profiles = known
        self._active = active
        self._sources = {*BUILT_IN, *merged.tables["sources"]}

    def problems(self) -> Iterator[Problem]:
        if not (self._tables["project"].get("name") or self._tables["project"].get("service")):
            where = next((layer.tree for layer in reversed(self._layers) if layer.role == "project"), None)
            yield Problem(
                FilePlace(where.file if where else "factorywager.toml"), "[project] is missing the key 'name'"
            )
        yield from self._chains()
        for name, said in self._secrets.items():
            yield from self._declaration(name, said)
        yield from self._circles()
        for name, group in self._tables["groups"].items():
            for rule, members in group.items():
                yield from self._all_declared(("groups", name, rule), members)
        for name, scope in self._tables["scopes"].items():
            if isinstance(scope, list):
                yield from self._all_declared(("scopes", name), scope)
            else:
                for key in ("include", "exclude"):
                    yield from self._all_declared(("scopes", name, key), scope.get(key, ()))
        yield from self._all_declared(("agents", "give"), self._tables["agents"].get("give", ()))
        for name, command in self._tables["commands"].items():
            yield from self._command(name, command)
        for name, pairing in self._tables["sync"].items():
            if "store" not in pairing:
                yield Problem(self._place(("sync", name)), f"[sync.{name}] is missing the key 'store'")
        for name, source in self._tables["sources"].items():
            yield from self._source(name, source)

    def _source(self, name: str, source: Mapping[str, Any]) -> Iterator[Problem]:
        if name in BUILT_IN and source.get("kind", name) != name:
            yield Problem(
                self._place(("sources", name, "kind")), f"source {name} is built in, so its kind must be {name}"
            )
        elif "kind" not in source and name not in BUILT_IN:
            yield Problem(self._place(("sources", name)), f"[sources.{name}] is missing the key 'kind'")
        elif source.get("kind") == "lease":
            yield from self._lease(name, source)
        elif "max_age" in source and not (source.get("kind") in ("file", "command") or source.get("readonly")):
            what = f"max_age requires readonly = true on source {name}"
            yield Problem(self._place(("sources", name, "max_age")), what)
        for key, kinds in _ONLY_FOR.items():
            if key in source and source.get("kind", name) not in kinds:
                what = f"{key} has no effect on source {name}; it applies only to sources of kind {' or '.join(kinds)}"
                yield Problem(self._place(("sources", name, key)), what)
        for key, text in source.get("auth", {}).items():
            yield from self._credential(("sources", name, "auth", key), text)

    def _lease(self, name: str, source: Mapping[str, Any]) -> Iterator[Problem]:
        place = self._place(("sources", name))
        issuers = ("path", "command", *LEASES)
        named = [each for each in issuers if each in source]
        if len(named) != 1:
            yield Problem(
                place, f"lease {name} must have exactly one of the keys {', '.join(issuers[:-1])} or {issuers[-1]}"
            )
        elif missing := [key for key in _NEEDED.get(named[0], ()) if key not in source[named[0]]]:
            yield Problem(place, f"lease {name} is missing the key '{named[0]}.{missing[0]}'")
        elif named[0] == "github" and "key" not in source.get("auth", {}):
            yield Problem(place, f"lease {name} needs the GitHub App's private key", _KEY_OF_APP)
        if "max_age" in source:
            yield Problem(
                self._place(("sources", name, "max_age")),
                f"lease {name} cannot have max_age, because leases are never cached",
            )

    def _credential(self, path: Path, text: object) -> Iterator[Problem]:
        """Check that a source's credential comes from a source that needs none itself, to rule out cycles."""
        if isinstance(text, str) and is_reference(text):
            return
        source, colon, _ = text.partition(":") if isinstance(text, str) else ("", "", "")
        if not colon:
            yield Problem(self._place(path), f"{path[-1]} must be SOURCE:NAME or an fw:// reference", _NO_VALUE)
        elif source not in self._sources:
            yield Problem(self._place(path), f"unknown source {source!r}", nearest(source, self._sources))
        elif self._tables["sources"].get(source, {}).get("kind", source) in ("file", "command", "prompt", "lease"):
            yield Problem(
                self._place(path), f"{path[-1]} cannot come from source {source}; use a store or the environment"
            )
        elif "auth" in self._tables["sources"].get(source, {}):
            yield Problem(
                self._place(path), f"{path[-1]} cannot come from source {source}, which needs credentials itself"
            )

    def _declaration(self, name: str, said: Mapping[str, Any]) -> Iterator[Problem]:
        for one, other in _EXCLUSIVE:
            if one in said and other in said:
                yield Problem(self._said(name, other), f"{name} cannot have both {one} and {other}")
        if "compose" in said:
            yield from self._compose(name, said["compose"])
        if isinstance(said.get("required"), list):
            yield from self._profiles_known(self._said(name, "required"), said["required"])
        if "generate" in said:
            generate = said["generate"]
            yield from self._profiles_known(self._said(name, "generate"), generate.get("in", ()))
            if "kind" not in generate:
                yield Problem(self._said(name, "generate"), f"{name}: generate is missing the key 'kind'")
            elif (generate["kind"] == "command") != ("command" in generate):
                yield Problem(
                    self._said(name, "generate"),
                    f'{name}: generate.command and generate.kind = "command" must be used together',
                )
            if not 1 <= generate.get("length", 1) <= _LONGEST_MADE:
                yield Problem(
                    self._said(name, "generate"), f"{name}: generate.length must be between 1 and {_LONGEST_MADE:,}"
                )
            elif generate.get("kind") == "rsa" and generate.get("length", _FEWEST_BITS) < _FEWEST_BITS:
                yield Problem(
                    self._said(name, "generate"), f"{name}: an RSA key must have at least {_FEWEST_BITS:,} bits"
                )
        if said.get("line", 1) < 1:
            yield Problem(self._said(name, "line"), f"{name}: line must be 1 or greater")
        pointer = said.get("field")
        if pointer is not None and not re.fullmatch(r"(?:/(?:[^~/]|~[01])*)*", pointer):
            yield Problem(self._said(name, "field"), f"{name}: field must be a JSON pointer", "for example, /prod/key")
        least, most = said.get("min_length"), said.get("max_length")
        if least is not None and most is not None and least > most:
            yield Problem(self._said(name, "max_length"), f"{name}: max_length must not be less than min_length")

    def _compose(self, name: str, text: str) -> Iterator[Problem]:
        place = self._said(name, "compose")
        try:
            needed = list(inputs(text))
        except ComposeError as error:
            hint = nearest(error.near, FILTERS) if error.near else None
            yield Problem(place, f"{name}: invalid compose template at character {error.at + 1}: {error}", hint)
            return
        for one in needed:
            if one not in self._secrets:
                self._undeclared += 1
                hint = nearest(one, self._secrets) if self._undeclared <= _SUGGESTIONS else None
                yield Problem(place, f"{name}: compose refers to {one}, which is not declared", hint)

    def _circles(self) -> Iterator[Problem]:
        """Composed values that need each other; iterative, as a chain of them may be long."""
        needs: dict[str, list[str]] = {}
        for name, said in self._secrets.items():
            try:
                needs[name] = [one for one in inputs(said.get("compose", "")) if one in self._secrets]
            except ComposeError:
                needs[name] = []  # reported already
        unsorted = needs.keys() - set(sort_by_inputs(needs))
        for name, needed in needs.items():
            through = sorted(unsorted.intersection(needed))
            if through:
                message = f"{name}: compose has a circular reference through {' and '.join(through)}"
                yield Problem(self._said(name, "compose"), message)

    def _chains(self) -> Iterator[Problem]:
        chains: list[tuple[FilePlace, Any]] = [
            (self._said(name, "chain"), said["chain"]) for name, said in self._secrets.items() if "chain" in said
        ]
        if "chain" in self._tables["defaults"]:
            chains.append((self._place(("defaults", "chain")), self._tables["defaults"]["chain"]))
        chains += [
            (self._place(("profiles", name, "chain")), said["chain"])
            for name, said in self._profiles.items()
            if "chain" in said
        ]
        for place, chain in chains:
            for link in chain:
                source = link if isinstance(link, str) else link["source"]
                if source not in self._sources:
                    yield Problem(place, f"unknown source {source!r}", nearest(source, self._sources))

    def _command(self, name: str, command: Mapping[str, Any]) -> Iterator[Problem]:
        if not command.get("run"):
            yield Problem(self._place(("commands", name)), f"[commands.{name}] needs a command in the key 'run'")
        scope = command.get("scope")
        if scope is not None and scope not in self._tables["scopes"]:
            place = self._place(("commands", name, "scope"))
            yield Problem(place, f"unknown scope {scope!r}", nearest(scope, self._tables["scopes"]))
        if "profile" in command:
            yield from self._profiles_known(self._place(("commands", name, "profile")), [command["profile"]])

    def _profiles_known(self, place: FilePlace, names: Sequence[str]) -> Iterator[Problem]:
        for name in names:
            if name not in self._profiles:
                yield Problem(place, f"unknown profile {name!r}", nearest(name, self._profiles))

    def _all_declared(self, path: Path, names: Sequence[str]) -> Iterator[Problem]:
        for name in names:
            if name not in self._secrets:
                yield Problem(self._place(path), f"{name} is not declared", nearest(name, self._secrets))

    def _said(self, name: str, key: str) -> FilePlace:
        places = self._merged.origins.get((name, key))
        return places[-1] if places else self._place(("secrets", name))

    def _place(self, path: Path) -> FilePlace:
        return _place(self._layers, path)


def _place(layers: Sequence[Layer], path: Path) -> FilePlace:
    """The place where the strongest file sets this, or the nearest table above it."""
    for size in range(len(path), 0, -1):
        for layer in reversed(layers):
            place: FilePlace | None = layer.tree.places.get(path[:size])
            if place is not None:
                return place
    return FilePlace(layers[-1].tree.file if layers else "factorywager.toml")
