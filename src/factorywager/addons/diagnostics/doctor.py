"""The checks of `fw doctor`: the system, each store, the default store, and a read/write test."""

import os
import secrets
import sys
import time
import warnings
from collections.abc import Iterable
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final, NamedTuple, cast
lazy import datetime
lazy import platform
lazy import socket

from factorywager.detection.login import strip_login
from factorywager.errors import FactoryWagerError, FallbackWarning, PlatformError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.home import default_vault_directory
from factorywager.model.locked import LockedBuffer
from factorywager.model.operation import Verb
from factorywager.model.ref import DOCTOR_SERVICE, describe_store
from factorywager.model.settings import FORWARDED_STORE, PREFIX, SETTINGS, Origin, Settings, describe_origin
from factorywager.model.shell import chain_commands, quote_argument
from factorywager.model.suggestions import suggest_name
from factorywager.operations import Operations
from factorywager.project.folder_services import list_folder_services
from factorywager.stores.abilities import Diagnoses, Diagnosis
from factorywager.stores.credential_manager.translate import STORE as CREDENTIAL_MANAGER
from factorywager.stores.default_store import VAULT, format_default_command, is_default_remembered
from factorywager.stores.host_environment import detect_host_environments
from factorywager.stores.provider import AUTO, is_supported, is_system_keyring
from factorywager.stores.registry import PROVIDERS, Registry, list_other_local_stores, open_provider
from factorywager.stores.store import Store, Terms
lazy from factorywager.addons.integrations.helpers.failures import read_recent_failures
lazy from factorywager.addons.integrations.setup.states import find_integration_problems, list_integration_states
lazy from factorywager.cli.vault import repairing
lazy from factorywager.migration.leftover_drafts import list_remaining_drafts
lazy from factorywager.migration.migrations import Migrator

from .powershell import check_powershell
lazy from . import file_checks

if TYPE_CHECKING:
    from factorywager.middleware.offline import OfflineMiddleware


ROUND_TRIP: Final = "round trip"  # the section about the chosen store


class SettingOrigin(NamedTuple):
    """A setting's value, or ``(set)`` for one that may be confidential, and where it comes from."""

    name: str
    variable: str
    value: str | None
    origin: Origin


class DoctorReport(NamedTuple):
    """The findings, section by section, and the failure of the chosen store, if it does not work."""

    sections: dict[str, list[Diagnosis]]
    failure: FactoryWagerError | None
    settings: list[SettingOrigin]

    @property
    def damaged(self) -> bool:
        """Whether something that was stored cannot be read."""
        return any(finding.damaged for findings in self.sections.values() for finding in findings)


def examine(
    operations: Operations, settings: Settings | None = None, registry: Registry = PROVIDERS
) -> Flow[DoctorReport]:
    """Run every check. Writes nothing but the temporary entry of the round trip, which it deletes again; a
    `DryRunOperations` checks only whether the store would take it."""
    settings = Settings.current() if settings is None else settings
    sections = {
        "system": _check_system(operations),
        "surroundings": _check_environment(),
        "settings": _check_settings(settings),
    }

    sections["providers"] = _check_providers(registry)
    for name in registry.names():
        sections.update((yield from _examine_store(name, settings, registry, operations)))
    sections["auto"] = [(yield from _check_auto_selection(settings, registry, operations.terms()))]

    began = time.perf_counter()
    failure = yield from _check_round_trip(operations)
    summary = f"wrote, read and deleted a test secret in {1000 * (time.perf_counter() - began):.0f} ms"
    if operations.caller.rehearsing:
        summary = "would accept a test secret"
    name = operations.name
    if name == FORWARDED_STORE:
        summary = "connected; forwarded secrets are read-only"
    sections[ROUND_TRIP] = [
        Diagnosis("ok", name, summary) if failure is None else Diagnosis("problem", name, failure.message, failure.hint)
    ]

    if failure is None:
        sections["auto"] += yield from _check_other_stores(operations, settings, registry)
    if operations.offline is not None:
        sections["offline"] = yield from _check_offline_cache(operations, operations.offline)
    sections["records"] = yield from repairing.examine(operations, settings, registry)
    sections["files"] = yield from file_checks.examine(operations, settings, registry)
    if failure is None:
        sections["migrations"] = yield from _check_migrations(operations)
    sections["helpers"] = [*(yield from _check_integrations()), *_check_helpers()]
    return DoctorReport(sections, failure, list_setting_origins(settings))


def select_concerns(report: DoctorReport) -> dict[str, list[Diagnosis]]:
    """Return each problem once, starting with those that keep the selected store from working."""
    by_title: dict[str, list[Diagnosis]] = {}
    seen = set()
    for title in sorted(report.sections, key=lambda title: title != ROUND_TRIP):
        for finding in report.sections[title]:
            if finding.state != "ok" and (finding.detail, finding.hint) not in seen:
                seen.add((finding.detail, finding.hint))
                by_title.setdefault(title, []).append(finding)
    return by_title


def _check_offline_cache(operations: Operations, offline: OfflineMiddleware) -> Flow[list[Diagnosis]]:
    """Check the offline copy that is used when the selected store is unreachable."""
    terms = operations.terms()
    try:
        copy = offline.get_cache((yield from operations.serving(terms)), terms)
        if copy is None:
            reason = f"not used, because {describe_store(operations.name)} has no server address"
            return [Diagnosis("ok", "copy", reason)]
        entries, latest = yield from copy.read_stats(terms)
    except FactoryWagerError as error:
        return [Diagnosis("problem", "copy", error.message, error.hint)]
    if not entries:
        return [Diagnosis("ok", "copy", "empty; no secrets have been read yet")]
    read = f"{entries} cached, last updated {datetime.datetime.fromtimestamp(latest, datetime.UTC):%Y-%m-%d %H:%M} UTC"
    return [
        Diagnosis(
            "ok", "copy", f"{read}; each secret is usable for {offline.seconds:g} s; encrypted in {copy.directory}"
        )
    ]


def _check_migrations(operations: Operations) -> Flow[list[Diagnosis]]:
    """Check the migrations; an interrupted one may have left plaintext values beside its files."""
    migrations = Migrator(operations, lambda _: operations, 0)
    try:
        journals = yield from migrations.list_journals()
    except FactoryWagerError as error:
        return [Diagnosis("problem", "records", error.message, error.hint)]
    finally:
        migrations.close()

    problems: list[Diagnosis] = []
    for journal in journals:
        if not journal.is_unfinished:
            continue
        files = ", ".join(file.path or file.title for file in journal.items)
        left = list_remaining_drafts(journal)
        leftovers_note = f"; {', '.join(left)} may contain plaintext secrets" if left else ""
        short_id = journal.identity[-8:]
        hint = (
            f"run `fw secret migrate --resume --run {short_id}` to finish it, "
            f"or `fw secret migrate --undo --run {short_id}` to undo it"
        )
        problems.append(Diagnosis("problem", short_id, f"a migration of {files} was interrupted{leftovers_note}", hint))

    done = len(journals) - len(problems)
    return [*problems, Diagnosis("ok", "records", f"{done} can be undone" if done else "none")]


def _check_integrations() -> Flow[list[Diagnosis]]:
    """Check that the tools configured to use our helpers can start them."""
    try:
        integrations = [state for state in list_integration_states() if state.integrated]
    except FactoryWagerError as error:
        return [Diagnosis("problem", "integrations", error.message, error.hint)]
    diagnoses = []
    for integration in integrations:
        diagnoses += yield from _check_integration(integration.tool, integration.path, startable=integration.startable)
    return diagnoses


def _check_integration(tool: str, path: str, *, startable: bool) -> Flow[list[Diagnosis]]:
    if not startable:
        hint = f"install factorywager for this user, or run `fw integrate {tool} --undo` to remove the integration"
        return [Diagnosis("problem", tool, f"{path} refers to a credential helper that is not on PATH", hint)]
    try:
        problems = yield from find_integration_problems(tool)
    except FactoryWagerError as error:
        return [Diagnosis("problem", tool, error.message, error.hint)]
    return [Diagnosis("note", tool, *problem) for problem in problems] or [
        Diagnosis("ok", tool, "gets its credentials from the store")
    ]


def _check_helpers() -> list[Diagnosis]:
    """The last failures of helpers, which most tools report as something else."""
    return [
        Diagnosis(
            "note",
            f"{failure.tool} {failure.place}".strip(),
            "the credential helper failed on "
            f"{datetime.datetime.fromtimestamp(failure.time, datetime.UTC):%Y-%m-%d %H:%M} UTC with {failure.code}",
            "look up the error code in docs/reference/errors.md",
        )
        for failure in read_recent_failures(5)
    ] or [Diagnosis("ok", "helpers", "no recent failures")]


def _check_providers(registry: Registry) -> list[Diagnosis]:
    """The stores that can be chosen here, and where each comes from."""
    diagnoses = [
        Diagnosis("ok", provider.name, f"{provider.summary} (built in)")
        for provider in registry.built_in()
        if is_supported(provider)
    ]
    diagnoses += [
        Diagnosis("ok", name, f"{provider.summary} (stores.toml)")
        for name, provider in registry.list_command_providers().items()
    ]

    for plugin in registry.list_installed():
        if plugin.shadowed:
            text = f"ignored: the provider from {plugin.package} has the same name as a built-in store"
            diagnoses.append(Diagnosis("note", plugin.name, text, f"update or uninstall {plugin.package}"))
            continue
        try:
            diagnoses.append(
                Diagnosis("ok", plugin.name, f"{registry.provider(plugin.name).summary} ({plugin.package})")
            )
        except FactoryWagerError as error:
            diagnoses.append(Diagnosis("problem", plugin.name, error.message, error.hint))
    return diagnoses


def _examine_store(
    name: str, settings: Settings, registry: Registry, operations: Operations
) -> Flow[dict[str, list[Diagnosis]]]:
    """The section about one store; none for another platform's, or one that cannot examine itself."""

    def examined(store: Store, terms: Terms) -> Flow[list[Diagnosis]]:
        return cast("Diagnoses", store).examine(terms)

    if name == AUTO:
        return {}
    try:
        provider = registry.provider(name)
    except FactoryWagerError:
        return {}  # `_check_providers` reports it
    if not is_supported(provider):
        return {}
    try:
        store = open_provider(provider, settings)
    except FactoryWagerError as error:
        return {name: [Diagnosis("problem", "provider", error.message, error.hint)]}
    try:
        if not isinstance(store, Diagnoses):
            return {}
        findings = yield from operations.on(store).administer(Verb.EXAMINE, examined)
        if is_system_keyring(name) and name != operations.name and not _has_desktop():
            findings = [_mark_unneeded(finding) if finding.state == "problem" else finding for finding in findings]
        return {name: findings} if findings else {}
    finally:
        store.close()


def _has_desktop() -> bool:
    """Whether a keyring can be expected; macOS and Windows always have one."""
    marks = ("DISPLAY", "WAYLAND_DISPLAY", "XDG_CURRENT_DESKTOP")
    return sys.platform != "linux" or any(os.environ.get(name) for name in marks)


def _mark_unneeded(problem: Diagnosis) -> Diagnosis:
    """Mark a problem as OK: a headless machine neither has nor needs that store."""
    return problem._replace(state="ok", detail=f"{problem.detail} (not needed without a desktop session)")


def list_setting_origins(settings: Settings) -> list[SettingOrigin]:
    """Every setting with its value and where that comes from."""
    origins = []
    for setting in SETTINGS:
        text, origin = settings.find(setting)
        value = text if text is None else strip_login(text) if setting.public else "(set)"
        origins.append(SettingOrigin(setting.name, setting.variable, value, origin))
    return origins


def _check_system(operations: Operations) -> list[Diagnosis]:
    probe = LockedBuffer(1)
    locked = probe.locked
    probe.wipe()
    return [
        Diagnosis("ok", "platform", f"{platform.system()} {platform.release()} ({platform.machine()})"),
        Diagnosis("ok", "python", f"{platform.python_version()} at {sys.executable}"),
        Diagnosis("ok", "locked memory", "secrets are kept out of swap and core dumps")
        if locked
        else Diagnosis(
            "note",
            "locked memory",
            "not available, so secrets may be written to swap",
            None if os.name == "nt" else "raise the limit with `ulimit -l`",
        ),
        Diagnosis("ok", "prompts", "enabled")
        if operations.interactive
        else Diagnosis("ok", "prompts", "disabled (no terminal or display, or turned off)"),
        _check_daemon(),
        *check_powershell(),
    ]


def _check_daemon() -> Diagnosis:
    """Whether the daemon listens in this session; a killed one leaves its socket behind."""
    with suppress(KeyError, OSError):
        for entry in list(os.scandir(f"{os.environ['XDG_RUNTIME_DIR']}/factorywager")):
            if sys.platform == "linux" and entry.name.startswith("ready-"):
                with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as probe:
                    if probe.connect_ex(entry.path) == 0:
                        return Diagnosis("ok", "ready", "the daemon is running")
    return Diagnosis("ok", "ready", "the daemon is not running, so each command starts Python")


def _check_environment() -> list[Diagnosis]:
    return [
        Diagnosis(
            "ok" if place.advice is None else "note", place.name, f"detected from {place.detected_by}", place.advice
        )
        for place in detect_host_environments()
    ] or [Diagnosis("ok", "surroundings", "no container, WSL, SSH session or CI detected")]


def _check_settings(settings: Settings) -> list[Diagnosis]:
    diagnoses = []
    for setting, row in zip(SETTINGS, list_setting_origins(settings), strict=True):
        origin = describe_origin(setting, row.origin)
        diagnoses.append(Diagnosis("ok", setting.name, f"{row.value or 'not set'} ({origin})"))
    return diagnoses + [_diagnose_unknown(name) for name in settings.unknown()]


def _diagnose_unknown(variable: str) -> Diagnosis:
    near = suggest_name(variable.removeprefix(PREFIX), (setting.variable.removeprefix(PREFIX) for setting in SETTINGS))
    hint = f"did you mean {PREFIX}{near}?" if near else "check the spelling against docs/reference/environment.md"
    return Diagnosis("note", variable, "unknown environment variable; it is ignored", hint)


def _check_auto_selection(settings: Settings, registry: Registry, terms: Terms) -> Flow[Diagnosis]:
    default = registry.open_default(settings)
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", FallbackWarning)  # this finding reports it
            store = yield from default.choose(terms)
        return Diagnosis("ok", "choice", f"{store.name}: {default.reason}")
    except FactoryWagerError as error:
        return Diagnosis("problem", "choice", error.message, error.hint)
    finally:
        default.close()


def _check_other_stores(operations: Operations, settings: Settings, registry: Registry) -> Flow[list[Diagnosis]]:
    """Report secrets that are spread over the keyring and the vault, with the command that brings them together."""

    def list_names(name: str) -> Flow[set[tuple[str, str]] | None]:
        with closing(operations.on(open_provider(registry.provider(name), settings))) as other:
            other.interactive = False
            with suppress(FactoryWagerError):  # its own section says why
                return {(info.service, info.name) for info in (yield from other.list())}
        return None

    try:
        others, is_stable = list_other_local_stores(operations.name), is_default_remembered(settings)
    except FactoryWagerError:  # `_check_auto_selection` reports it
        return []
    if not others or (settings.named_store is not None and is_stable):
        return []
    (keyring,) = {operations.name, *others} - {VAULT}
    in_vault = yield from list_names(VAULT)
    if is_stable and in_vault:
        in_vault -= (yield from list_names(keyring)) or set()
    if in_vault == set() or (is_stable and in_vault is None):
        return []
    detail = "you have secrets in both the keyring and the vault; " + (
        "commands read the vault only if you name it"
        if is_stable
        else "commands that cannot reach the keyring use the vault"
    )
    # A project's secrets may be in the vault because they are too long for Credential Manager.
    if is_stable and keyring == CREDENTIAL_MANAGER and _has_project_secrets(in_vault or ()):
        hint = "to use the vault for your projects without naming it, run `fw store init --move-projects`"
        return [Diagnosis("note", "two stores", detail, hint)]
    backup = quote_argument(os.path.join(default_vault_directory(settings), "merge.age"))
    steps = (
        f"fw store backup --store vault --force {backup}",
        f"fw store restore --store {keyring} {backup}",
        format_default_command(keyring, settings),
    )
    hint = f"to copy the vault's secrets to the keyring and always use that, run `{chain_commands(*steps)}`"
    return [Diagnosis("note", "two stores", detail, hint)]


def _has_project_secrets(entries: Iterable[tuple[str, str]]) -> bool:
    projects = {service for _, service in list_folder_services()}
    return any(service in projects for service, _ in entries)


def _check_round_trip(operations: Operations) -> Flow[FactoryWagerError | None]:
    ref = Ref(DOCTOR_SERVICE, f"round-trip-{secrets.token_hex(8)}")
    value = Secret(secrets.token_hex(32))
    operations = operations.internally("round trip")

    try:
        if operations.name == FORWARDED_STORE:
            yield from operations.list(DOCTOR_SERVICE)
            return None
        yield from operations.set(ref, Secret(value.bytes))
        if operations.caller.rehearsing:
            return None
        try:
            stored = yield from operations.require(ref)
            same = stored == value
            stored.wipe()
        finally:
            deleted = yield from operations.delete(ref)
    except FactoryWagerError as error:
        return error

    if not same:
        return PlatformError("the test secret was read back with a different value")
    return None if deleted else PlatformError("the test secret was reported as missing when it was deleted")
