"""`Overview`: the metadata and problems of a store's entries. It holds no values."""

from collections.abc import Mapping, Sequence, Set
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

from factorywager.addons.diagnostics.attention import AttentionItem, AttentionReason, find_attention_items
from factorywager.model import Info, Ref
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.dotenv.grouping import group_warnings

if TYPE_CHECKING:
    from factorywager.addons.scan.scan import ScanReport

    from .usage import EntryUsage


class SecretOrigin(NamedTuple):
    """Where a secret of the project is, if not in the store that the overview is about.

    Attributes:
        description: see `ValueLocation.description`.
        store: as ``--store`` names it; ``None`` if no command can change the value there, as in the environment.
        is_used: whether `get` with the variable's name reads it.
    """

    description: str
    store: str | None
    is_used: bool


class OverviewFields(NamedTuple):
    """The parts arrive one after the other; until then they are empty.

    Attributes:
        now: when it was made; aware.
        services: those that a command means here, the strongest first.
        option: what names the store in a command, if another one would serve without it: `` --store team``.
        is_everywhere: whether it is about every service.
        project: the project's name; empty outside of one.
        service: the project's, without a profile.
        entries: those that it is about; in a project, also its secrets in other profiles, apps and sources.
        origins: of the entries that are not in the store.
        elsewhere: the number of entries of other services, as far as that is cheap to know.
        saved: when the store was last backed up on this computer.
        spared: the path of a backup with entries that have vanished since.
        unsaved: the number of entries that changed since, or of all without a backup.
        variables: the project's variable of each entry that has one.
        service_labels: how messages name the services of the entries, in a project.
        protected: the secrets that need a passphrase or a hardware key; see `OverviewBuilder.load_protected`.
        missing: variables that the project requires and that no source has.
        setup_command: asks for their values.
        unshared: the entries that `fw team push` would add to the team file.
        push_command: shares them.
        failures: sources that could not be read, each with the reason.
        warnings: about the project's dotenv files, git hooks and backup timers, each a sentence with advice.
        by_hand: entries whose next value a person creates, by that file.
        due: what the manifest wants replaced, each as a clause.
        governed: the entries for which that file sets a date.
        leaked: values that others may have seen, each as a clause.
        replaced: the same for values that the entries have no more.
        refused: requests that no rule allows, each as a clause.
        differing: entries with another value in the team file, each as a clause.
        usage: the reads of each entry, by the audit log.
        unused: entries that no program has read for long, each as a clause; ``None`` if that is not known.
        unused_obstacle: why that is not known.
        is_searched: whether copies in plain text were searched for.
        report: of the search, if it was a part of this.
        unknown: what could not be found out, and why.
        is_partial: whether further parts are to come.
    """

    now: datetime
    store: str = ""
    services: Sequence[str] = ()
    option: str = ""
    is_everywhere: bool = False
    project: str = ""
    service: str = ""
    entries: Sequence[Info] = ()
    origins: Mapping[Ref, SecretOrigin] = {}
    elsewhere: Mapping[str, int] = {}
    saved: datetime | None = None
    spared: str | None = None
    unsaved: int = 0
    variables: Mapping[Ref, str] = {}
    service_labels: Mapping[str, str] = {}
    protected: Set[Ref] = frozenset()
    missing: Sequence[str] = ()
    setup_command: str = "fw setup"
    unshared: Sequence[Ref] = ()
    push_command: str = "fw team push"
    failures: Sequence[str] = ()
    warnings: Sequence[str] = ()
    by_hand: Set[Ref] = frozenset()
    due: Mapping[Ref, str] = {}
    governed: Set[Ref] = frozenset()
    leaked: Mapping[Ref, str] = {}
    replaced: Sequence[tuple[Ref, str]] = ()
    refused: Sequence[tuple[Ref, str]] = ()
    differing: Sequence[tuple[Ref, str]] = ()
    usage: Mapping[Ref, EntryUsage] = {}
    unused: Mapping[Ref, str] | None = None
    unused_obstacle: str = ""
    is_searched: bool = False
    report: ScanReport | None = None
    unknown: Sequence[str] = ()
    is_partial: bool = False


class Overview(OverviewFields):
    """The metadata of a store's entries, and the problems derived from it."""

    @cached_property
    def findings(self) -> Sequence[AttentionItem]:
        """All findings, the most urgent first."""
        return find_attention_items(
            self.entries,
            self.now,
            due=self.due,
            governed=self.governed,
            leaked=self.leaked,
            unused=self.unused or {},
            replaced=self.replaced,
            rejected=self.refused,
            differing=self.differing,
        )

    @cached_property
    def needing_attention(self) -> Sequence[AttentionItem]:
        """The entries that need attention."""
        return [finding for finding in self.findings if finding.why is not AttentionReason.FREE]

    @cached_property
    def causes(self) -> Sequence[str]:
        """The warnings to show, one for each cause."""
        return group_warnings(self.warnings)

    @property
    def has_problems(self) -> bool:
        """Whether a secret needs attention, is missing or could not be checked, or there is a warning."""
        return bool(self.needing_attention or self.missing or self.failures or self.warnings)

    def get_name(self, ref: Ref) -> str:
        """The name that the user knows: the project's variable, if the secret has one."""
        return self.variables.get(ref, ref.name)

    def get_label(self, ref: Ref) -> str:
        """Like `get_name`, with the profile or service where the name alone could mean another secret."""
        if ref not in self.variables:
            return ref.name if ref.service in self.services[:1] else str(ref)
        if ref.service in self.services:
            return self.variables[ref]
        return f"{self.variables[ref]} ({self.service_labels.get(ref.service, ref.service)})"

    def get_argument(self, ref: Ref) -> str:
        """The name to pass to a command without ``--service``: the variable, if it is named after the secret."""
        name = self.get_name(ref)
        return name if variable_to_entry_name(name) == ref.name else ref.name


def add_plaintext_copies(overview: Overview, findings: Sequence[Mapping[str, Any]]) -> Overview:
    """Return the overview with plaintext copies added.

    Args:
        findings: as the JSON document of `scan` has them.
    """
    leaked = dict(overview.leaked)
    for finding in findings:
        line = "" if finding["line"] is None else f":{finding['line']}"
        what = "plaintext copy of a previous version" if finding["replaced"] else "plaintext copy"
        for entry in finding["entries"]:
            leaked.setdefault(Ref(entry["service"], entry["name"]), f"{what} in {finding['path']}{line}")
    return overview._replace(leaked=leaked, is_searched=True)
