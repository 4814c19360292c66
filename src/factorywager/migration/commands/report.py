"""`MigrateReport`: a migration's plan and its outcome, as a table or a document."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, cast

from ...cli.results import Result, Table
from ...cli.spans import iso_of
from ...cli.statuses import FOUND
from ...flow import Deadline
from ...formats.document import OTHERS_STAY
from ...ledger.fingerprints import SHOWN
from ...model.shell import quote_argument
from ...project import current
from ...project.folders import own_services
from ...project.location import may_have_project
from ...transports.git import committed_at
from ..plan import Treatment
from ..runs import here, is_of
from ..selection import looks_like, sources_of
from ..transaction import Tally
from .readers import warn_of_readers
from .starts import Starting

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...ledger.journal import Journal
    from ..notes import FileNote
    from ..plan import MigrationPlan, MigrationStep
    from ..selection import Proposal
    from .choice import MigrateChoice
    from .documents import Migrated

_DONE: Final = {"new": "migrated", "conflict": "replaced"}
_FILE_DONE: Final = {Treatment.BLANK: "blanked", Treatment.REPLACE: "replaced"}

_UNREMARKABLE: Final = ("configuration", "empty", "not taken", "--except")
_REFERENCES: Final = ("is a reference already", "are references already")
_MOST: Final = 8  # names in one note


class MigrateReport:
    """The outcome for each value and each file.

    Args:
        given: the files as the user named them; ``None`` for the environment.
        choice: the values that go, and those that are left.

    Attributes:
        tally: the changes so far; the migration fills it.
        others: files of the project that have secrets, too.
    """

    def __init__(
        self,
        session: Session,
        given: Sequence[str] | None,
        treatment: Treatment,
        choice: MigrateChoice,
        *,
        dry_run: bool,
    ) -> None:
        self._session = session
        self._given = given
        self._treatment = treatment
        self._sources = sources_of(choice.chosen)
        self._choice = choice
        self._left = choice.left
        self._dry_run = dry_run
        self.tally = Tally()
        self.others: Sequence[str] = ()

    def warn(self, plan: MigrationPlan) -> None:
        """Warn of oddities of the chosen values, and report those that are left, before anything is written."""
        output = self._session.output
        remarked: dict[str, list[str]] = {}
        for step in plan.steps:
            line = "" if step.found.line is None else f" (line {step.found.line})"
            for remark in step.found.remarks:
                remarked.setdefault(remark, []).append(f"{step.found.key}{line}")
        for remark, keys in remarked.items():
            output.warning(f"{list_names(keys)}: {remark}")
        for state, one, many in (("empty", "is empty", "are empty"), ("reference", *_REFERENCES)):
            skipped = list(dict.fromkeys(step.found.key for step in plan.steps if step.state == state))
            if skipped:
                output.note(f"{_several(skipped, one, many)}, and skipped")
        for note in self._left_values():
            output.note(note)
        if not self._choice.answered:
            warn_of_readers(output, plan.references, self._treatment)

    def result(self, failure: BaseException | None = None) -> Result[Any]:
        """The report, after a success or a failure."""
        steps = () if self.tally.plan is None else self.tally.plan.steps
        notes: list[str] = []
        if not steps:
            notes = [
                *([_several(self._choice.references, *_REFERENCES)] if self._choice.references else []),
                *self._left_values(),
                self._nothing(),
                *(f"`fw import {quote_argument(file)}` moves the secrets of {file}" for file in self.others),
            ]
        elif failure is None and not self._dry_run:
            notes = list(self._afterwards())
        table = self._table(steps) if steps else None
        return Result(lambda: self._document(steps), table=table, note=notes, failure=failure, status=self._status())

    # --- within -------------------------------------------------------------------------------

    def _left_values(self) -> Iterator[str]:
        """Notes on likely secrets that stay, and on other values that stay, with the reasons."""
        choice = self._choice
        secrets = list(dict.fromkeys(one.found.key for one in self._left if _is_takeable(one)))
        if secrets and choice.limited:
            look = ("looks like a secret and stays", "look like secrets and stay")
            yield _several(secrets, *look) + ("; --secrets takes what does" if self._given is None else "")
        why: dict[str, list[str]] = {}
        going = {one.found.key for one in choice.chosen}  # `warn` has reported these
        for one in self._left:
            if one.why in _UNREMARKABLE or (one.why == OTHERS_STAY and one.found.key in going):
                continue
            if not choice.limited or (one.fixed and one.reason) or one.found.key in choice.named:
                why.setdefault(one.why, []).append(one.found.key)
        plain = list(dict.fromkeys(one.found.key for one in self._left if one.why == "configuration"))
        if plain and not (choice.limited or choice.answered):
            look = ("looks like configuration and stays", "look like configuration and stay")
            yield f"{_several(plain, *look)}; --all takes everything, --only VARIABLE one"
        for reason, keys in why.items():
            yield f"{_several(list(dict.fromkeys(keys)), 'stays as it is', 'stay as they are')}: {reason}"

    def _nothing(self) -> str:
        if self._status():
            return "nothing was migrated"
        if self._choice.references and not any(one.reason or one.why == OTHERS_STAY for one in self._left):
            return "every secret is a reference already: there is nothing to migrate"
        return "there is nothing to migrate"

    def _status(self) -> int:
        """`FOUND` if a secret stays that the user did not leave out, or a variable stays that the user named."""
        choice = self._choice
        if any(one.fixed and one.found.key in choice.named for one in self._left):
            return FOUND
        if choice.limited:
            return 0
        stays = (one for one in self._left if one.reason and one.why != "--except")
        return FOUND if any(one.fixed or not choice.answered for one in stays) else 0

    def _afterwards(self) -> Iterator[str]:
        """Notes on the new state of the files, on the programs that read them, and on undoing."""
        plan, journal = self.tally.plan, self.tally.journal
        if plan is not None and plan.moves:
            if self._given is None:
                yield (
                    "the environment still holds these values: "
                    "remove them from where they are set, such as a shell profile"
                )
            for source in self._sources:
                sealed = source.format is not None and source.format.name == "keepass"
                if source.given is not None and source.path not in self.tally.changed and not sealed:
                    deletion = "delete those lines once your programs read the store"
                    advice = deletion if any(found.places for found in source.found) else "whoever can read it has them"
                    yield f"{source.given} still holds these values in the clear: {advice}"
            changed = [source.given or "" for source in self._sources if source.path in self.tally.changed]
            if changed:
                yield f"changed {', '.join(changed)}: {self._now(plan)}"
            yield from self._in_git(plan)
            for starting in self._starting:
                yield from starting.notes()
            if self._choice.service not in self._own_services() and not any(each.folder for each in self._starting):
                yield (
                    f"the entries are in the service {self._choice.service}: name it with --service, or set "
                    "FACTORYWAGER_SERVICE"
                )
            named = plan is not None and plan.provider and plan.rewrites and not may_have_project(here())
            if self._session.other_store is not None and not named:  # a manifest names no store
                yield (
                    f"the entries are in the store {self._session.other_store}: name it with --store, or set "
                    "FACTORYWAGER_STORE"
                )
        if self.others:
            yield f"`fw import FILE` moves the secrets of {' or '.join(self.others)}, too"
        if plan is not None and not plan.moves:
            yield "every value is a reference already, or empty: nothing was changed"
        if journal is None and not self.tally.stored and plan is not None and plan.moves and self._given is not None:
            yield "every value is in the store already; nothing was changed"
        if journal is not None:
            until = time.strftime("%Y-%m-%d", time.localtime(journal.undo_until))
            forget = "" if self._session.command == "import" else "; --forget drops the encrypted copy"
            yield f"`{self._back(journal)}` takes this back, until {until}{forget}"

    def _in_git(self, plan: MigrationPlan) -> Iterator[str]:
        """A note on changed files that the last commit has with one of these values."""
        found = []
        for source in self._sources:
            if source.path is not None and source.path in self.tally.changed:
                committed = self._session.run(committed_at(source.path, Deadline(self._session.options.timeout)))
                values = (step.found.value for step in plan.moves.values() if step.source is source)
                if committed is not None and any(each.encode(errors="surrogateescape") in committed for each in values):
                    found.append(source.given or "")
        if found:
            yield f"git still has {', '.join(found)} with these values: `fw scan` shows which to replace"

    def _own_services(self) -> Sequence[str]:
        """The services in which commands look for entries from here; the manifest may have changed."""
        session = self._session
        if session.has_named_service:
            return (session.service,)
        own = own_services(lambda: current.project_of(session, session.settings.profiles))
        return own or (session.settings.service,)

    def _now(self, plan: MigrationPlan) -> str:
        """A clause on the contents of the changed files, and on the way to the values."""
        if self._treatment is Treatment.BLANK:
            return f"programs find empty values there now; {self._reader()}"
        if not plan.references:
            return f"its secrets are comments now; {self._follower()}"
        return f"programs read references (fw://…) there now; {self._follower()}"

    @cached_property
    def _starting(self) -> Sequence[Starting]:
        """The ways to start the programs that read the changed files of variables."""
        plan = self.tally.plan
        changed = [
            source
            for source in self._sources
            if source.format is not None and source.format.name == "dotenv" and source.path in self.tally.changed
        ]
        return [Starting.of(self._session, source, plan) for source in changed if plan is not None]

    def _follower(self) -> str:
        """The command that follows the references in the files, as a clause."""
        if self._starting:
            return self._starting[0].command()
        if any(source.format is not None and source.format.name == "shell" for source in self._sources):
            return "`fw run -- COMMAND` gives a program the values, from a new shell"
        return "`fw get` and HybridConfig follow them, and other programs do not"

    def _reader(self) -> str:
        """The command that reads the store in the place of an empty value, as a clause."""
        if not self._starting:
            return "they must read the store"
        first = self._starting[0]
        return first.command() if first.has_project else f"after `fw init`, {first.command()}"

    def _back(self, journal: Journal[FileNote]) -> str:
        """The command that takes a migration back, from here."""
        is_here = is_of(journal, here())
        words = [
            "factorywager import --undo"
            if self._session.command == "import" and is_here
            else "factorywager migrate --undo"
        ]
        if not is_here:
            words.append(f"--run {journal.identity[-8:]}")
        if not any(file.path for file in journal.items):
            words.append("--force")  # the values may no longer be where they came from
        if self._session.options.store is not None:
            words.append(f"--store {quote_argument(self._session.options.store)}")
        return " ".join(words)

    def _outcome(self, step: MigrationStep) -> str:
        if step.name in self.tally.stored and step.writes:
            return _DONE[step.state]
        if step.state != "new":
            return step.state
        return "new" if self._dry_run else "not-written"

    def _document(self, steps: Sequence[MigrationStep]) -> Migrated:
        files = [source for source in self._sources if source.given is not None]
        document = {
            "source": files[0].given if len(files) == 1 else self._only_given(),
            "service": self._choice.service,
            "store": self._session.store,
            "dry_run": self._dry_run,
            "treatment": str(self._treatment),
            "undo_until": None if self.tally.journal is None else iso_of(self.tally.journal.undo_until),
            "files": [
                {
                    "file": source.given,
                    "format": None if source.format is None else source.format.name.partition(":")[0],
                    "outcome": _FILE_DONE[self._treatment] if source.path in self.tally.changed else "kept",
                }
                for source in files
            ],
            "entries": [
                {
                    "file": step.source.given,
                    "variable": step.found.key,
                    "name": step.name,
                    "line": step.found.line,
                    "fingerprint": step.fingerprint[:SHOWN],
                    "looks_like": looks_like(step.source, step.found),
                    "outcome": self._outcome(step),
                }
                for step in steps
            ],
            "left": [
                {
                    "file": one.source.given,
                    "variable": one.found.key,
                    "line": one.found.line,
                    "looks_like": one.reason,
                    "why": one.why,
                }
                for one in self._left
            ],
            "starts": [each for starting in self._starting for each in starting.document()],
        }
        return cast("Migrated", document)

    def _only_given(self) -> str | None:
        return self._given[0] if self._given is not None and len(self._given) == 1 else None

    def _table(self, steps: Sequence[MigrationStep]) -> Table:
        columns = {"VARIABLE": [step.found.key for step in steps], "ENTRY": [step.name for step in steps]}
        if len(self._sources) > 1:
            columns = {"FILE": [step.source.given or "-" for step in steps]} | columns
        if self._dry_run:
            columns["LOOKS LIKE"] = [_kind(step) for step in steps]
            columns["FINGERPRINT"] = [step.fingerprint[:SHOWN] for step in steps]
        columns["OUTCOME"] = [self._outcome(step) for step in steps]
        return Table(list(columns), list(zip(*columns.values(), strict=True)), spare=("FINGERPRINT",))


def _is_takeable(one: Proposal) -> bool:
    """Whether this looks like a secret that an option would take."""
    return one.reason is not None and not one.fixed and one.why != "--except"


def _kind(step: MigrationStep) -> str:
    if step.state in ("empty", "reference"):
        return "-"
    return looks_like(step.source, step.found) or "configuration"


def list_names(keys: Sequence[str]) -> str:
    """Names for a sentence: all of them if they are few, else the first, and how many more there are."""
    if len(keys) <= _MOST:
        return ", ".join(keys)
    return f"{', '.join(keys[:_MOST])} and {len(keys) - _MOST} more"


def _several(keys: Sequence[str], one: str, many: str) -> str:
    return f"{list_names(keys)} {one if len(keys) == 1 else many}"
