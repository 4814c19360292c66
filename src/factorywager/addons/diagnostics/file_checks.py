"""Checks stored files other than vaults: the audit log, team file, manifest, stores.toml and project records."""

import os
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from factorywager.cli.team.team import TeamOperations
from factorywager.errors import ArgumentValueError, CorruptError, FactoryWagerError, NotFoundError
from factorywager.flow import Flow
from factorywager.middleware.audit.switching import get_log_directory
from factorywager.middleware.audit.verifying import verify
from factorywager.middleware.audit.writing import read_log_state
from factorywager.project import folder_services, trust
from factorywager.project.location import resolve_start_directory
from factorywager.project.ownership import claims
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.registry import PROVIDERS, Registry, open_provider
from factorywager.stores.team.storage import find
lazy from factorywager.project.manifest_search import ManifestSearch
lazy from factorywager.stores.command.provider import load_command_providers

if TYPE_CHECKING:
    from factorywager.model.settings import Settings
    from factorywager.operations import Operations


def examine(operations: Operations, settings: Settings, registry: Registry = PROVIDERS) -> Flow[list[Diagnosis]]:
    """Find the files that cannot be read, in whole or in part."""

    def with_store[T](name: str, action: Callable[[Operations], Flow[T]]) -> Flow[T]:
        other = operations.on(open_provider(registry.provider(name), settings))
        try:
            return (yield from action(other))
        finally:
            other.close()

    diagnoses = []
    for what, examined in (
        ("audit log", _check_audit_log(with_store)),
        ("team", _check_team_file(with_store)),
        ("project", _check_manifest()),
        ("stores.toml", _check_stores_file()),
    ):
        try:
            diagnoses += yield from examined
        except (CorruptError, ArgumentValueError) as error:
            diagnoses.append(Diagnosis("problem", what, " ".join(error.message.split()), error.hint, True))
        except FactoryWagerError as error:
            diagnoses.append(Diagnosis("note", what, f"could not be checked: {error.message}", error.hint))

    diagnoses += [
        Diagnosis("problem", "projects", f"{path} is damaged", f"move {path} elsewhere, {remedy}", True)
        for damaged, remedy in (
            (trust.list_damaged_records(), "then run `fw allow` in the project directory to recreate it"),
            (claims.list_damaged_records(), "then store a secret in the project to recreate it"),
            (
                folder_services.list_damaged_records(),
                "then run `fw project init` in the project directory to create a manifest",
            ),
        )
        for path in damaged
    ]
    return diagnoses


def _check_audit_log(with_store: Callable[..., Flow[Any]]) -> Flow[list[Diagnosis]]:
    path = get_log_directory()
    state = read_log_state(path) if os.path.exists(path) else None
    if state is None:
        return []
    verdict = yield from with_store(state.store, lambda key_store: verify(key_store, path, state))
    hint = "run `fw audit verify` for details, and add `--accept` to acknowledge the damage"
    return [Diagnosis("problem", "audit log", str(fault), hint, True) for fault in verdict.faults] or [
        Diagnosis("ok", "audit log", f"intact (records verified: {verdict.records:,})")
    ]


def _check_team_file(with_store: Callable[..., Flow[Any]]) -> Flow[list[Diagnosis]]:
    path = find("")
    if not os.path.exists(path):
        return []
    team = yield from with_store("team", lambda operations: TeamOperations(operations).status())
    hint = "run `fw team repair` to restore it from the last git commit"
    problems = [Diagnosis("problem", "team", damage, hint, True) for damage in team.damaged]
    for profile in team.profiles:
        if profile.problem is not None:
            problems.append(Diagnosis("problem", "team", profile.problem.message, profile.problem.hint, True))
    paths = [] if team.is_profile_key else [path]
    paths += [profile.path for profile in team.profiles if profile.is_member]
    return problems or [Diagnosis("ok", "team", f"{team_file} is intact") for team_file in paths]


def _check_manifest() -> Flow[list[Diagnosis]]:
    yield from ()
    try:
        files = ManifestSearch(resolve_start_directory(None), os.environ)
    except NotFoundError:
        return []
    files.list_base_layers()
    return [Diagnosis("problem", "project", str(problem), "fix that line", True) for problem in files.problems]


def _check_stores_file() -> Flow[list[Diagnosis]]:
    yield from ()
    return (
        [Diagnosis("ok", "stores.toml", f"defines {', '.join(providers)}")]
        if (providers := load_command_providers())
        else []
    )
