"""`Push`: plan the changes for one target, make them, verify them and record them."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ...errors import ArgumentValueError, ConflictError, FactoryWagerError, PlatformError
from ...project.delivery import list_deliverable
from ...project.hints import format_project_command
from ...project.local_values import LocalValue, are_comparable, read_local_values
from ...project.older_checkout import find_older_variables
from ...project.outcome import ValueOutcome, ValueStatus, reveal_and_wipe, wipe_outcomes
from ...project.pushed_copies import open_target_resolver
from ...project.service_claims import identify_repository
from ...records.pushes import PushedSecret, PushRecord, PushRecords
from .client import HostClient
from .hosts import HOSTS, Listing
from .plan import PushRequest, PushStep, plan_step

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ...cli.session import Session
    from ...project.resolver import Resolver
    from ...records.fingerprints import Fingerprints

_MAX_CHECKPOINTS: Final = 10  # each rewrites the whole record


class Push:
    """One target's push. Call `read_values`, `make_plan` and `apply` in this order, then `close`.

    Attributes:
        steps: the plan.
        done: the secrets that were changed on the host, and recorded.
    """

    def __init__(self, session: Session, record: PushRecord, request: PushRequest) -> None:
        self.record = record
        self.host = HOSTS[record.target.host](record.target)
        self.steps: list[PushStep] = []
        self.done: list[str] = []
        self._session, self._request = session, request
        self._resolver: Resolver | None = None
        self._values: dict[str, LocalValue] = {}
        self._older: dict[str, str] = {}
        self._listing: Listing | None = None

    def close(self) -> None:
        wipe_outcomes({name: each.outcome for name, each in self._values.items()})
        if self._resolver is not None:
            self._resolver.close()

    def read_values(self, current: Resolver, key: Fingerprints) -> None:
        """Read the target's secrets, leaving protected ones locked. Fail if one is invalid or cannot be read."""
        root = current.project.root
        self.record = self.record._replace(root=root, repository=identify_repository(root))
        self._resolver = resolver = open_target_resolver(current, self.record)
        self._values = self._session.run(read_local_values(resolver, self._select_names(resolver), key))
        outcomes = {name: each.outcome for name, each in self._values.items()}
        _require_readable(resolver, {name: each for name, each in outcomes.items() if not each.is_protected})
        self._older = self._find_older(self._values)
        locked = [name for name, each in outcomes.items() if each.is_protected]
        self._session.allow_protected(resolver.list_entries([*locked, *self.host.tokens]))

    def make_plan(self, *, unlock: bool) -> None:
        """List the host's secrets, and fill in `steps`.

        Args:
            unlock: whether to unlock the protected values that would be sent, so that they can be checked too.
        """
        self._client = HostClient(self.host, self.record.root, self._read_tokens(), self._session.options.timeout)
        self._listing = self._list_secrets()
        steps = self._plan_steps()
        sent = [step.name for step in steps if step.action in ("add", "update")]
        if sent and not self._request.force:
            self._require_same_destination()
        if unlock and (locked := [name for name in sent if self._values[name].outcome.is_protected]):
            for name, outcome in self._unlock(locked).items():
                self._values[name] = self._values[name]._replace(outcome=outcome)
            self._older |= self._find_older({name: self._values[name] for name in locked})  # now by their values
            steps = self._plan_steps()
        self.steps = [self._check_value(step) if step.action in ("add", "update") else step for step in steps]

    def _plan_steps(self) -> list[PushStep]:
        request, pushed = self._request, self.record.secrets
        planned = (
            plan_step(name, self._values.get(name), pushed.get(name), self._listing, request, self._older.get(name))
            for name in dict.fromkeys(request.only or [*self._values, *pushed])
        )
        return [step for step in planned if step is not None]

    def _find_older(self, values: Mapping[str, LocalValue]) -> dict[str, str]:
        assert self._resolver is not None
        expected = self._request.only or self.record.secrets
        return self._session.run(find_older_variables(self._resolver, values, expected))

    def require_unchanged_host(self) -> None:
        """Fail if somebody changed one of the secrets while the user was reading the plan."""
        before, now = self._listing or {}, self._list_secrets() or {}
        names = [step.name for step in self.steps if step.is_change]
        if changed := [name for name in names if before.get(name, False) != now.get(name, False)]:
            raise ConflictError(
                f"{', '.join(changed)} just changed on the host, so nothing was pushed", hint="run the command again"
            )

    def _require_same_destination(self) -> None:
        """Fail if the CLI seems to point elsewhere now, for example through GH_REPO or a new `vercel link`."""
        if self._listing is not None and self.record.secrets and self._listing.keys().isdisjoint(self.record.secrets):
            raise ConflictError(
                f"{self.record.label} has none of the secrets that you pushed to it",
                hint=f"check that {self.host.programs[0]} still uses the same project; if so, add --force",
            )

    def apply(self, records: PushRecords) -> None:
        """Make the changes, stopping at the first failure. Those that succeeded are recorded in any case."""
        changes = {
            step.name: None if step.action == "delete" else self._copy_value(step.name)
            for step in self.steps
            if step.is_change
        }
        sent: dict[str, bool] = {}  # whether each was deleted
        interval = len(changes) // _MAX_CHECKPOINTS + 1
        try:
            for number, call in enumerate(self.host.build_calls(changes)):
                self._session.output.progress(f"pushing to {self.record.label}: {len(sent)} of {len(changes)}")
                self._session.run(self._client.send(call, changes))
                sent |= {name: changes[name] is None for name in call.names}
                if self._listing is None and number % interval == 0:
                    self._record(records, sent, None, pending=changes.keys() - sent.keys())
        except BaseException:
            if sent:
                try:
                    self._record(records, sent, self._list_secrets())
                except FactoryWagerError as error:  # the first failure is the one to report
                    self._session.output.progress(None)
                    self._session.output.warning(f"could not verify {', '.join(sent)}: {error.message}")
            raise
        self._record(records, sent, self._list_secrets() if sent else self._listing)
        done = set(self.done)
        if unconfirmed := [name for name in sent if name not in done]:
            raise PlatformError(
                f"{self.host.programs[0]} reported success, but the host shows no change to {', '.join(unconfirmed)}",
                hint="check the secrets on the host, then run the same command again",
            )

    def _list_secrets(self) -> Listing | None:
        return self._session.run(self._client.list_secrets())

    def _record(
        self, records: PushRecords, sent: dict[str, bool], listing: Listing | None, pending: Iterable[str] = ()
    ) -> None:
        """Record the changes that the host's new list confirms, and forget the secrets that are gone on both sides.

        Args:
            pending: the secrets that may be sent before the next call of this. They get a fingerprint that matches no
                value, so that a push that follows a crash sends them again.
        """
        secrets = dict(self.record.secrets)
        secrets |= {name: PushedSecret("", None, self._values[name].origin) for name in sorted(pending)}
        confirmed = [name for name, is_deleted in sent.items() if self._is_confirmed(name, is_deleted, listing)]
        for name in confirmed:
            if sent[name]:
                del secrets[name]
            else:
                local = self._values[name]
                secrets[name] = PushedSecret(str(local.fingerprint), (listing or {}).get(name), local.origin)
        if listing is not None and not self._request.only:
            planned = {step.name for step in self.steps}
            secrets = {name: each for name, each in secrets.items() if name in listing or name in planned}
        records.save(self.record._replace(secrets=secrets))
        self.done = confirmed

    def _is_confirmed(self, name: str, is_deleted: bool, listing: Listing | None) -> bool:
        if listing is None or self._listing is None:
            return True
        if is_deleted or name not in listing:
            return is_deleted and name not in listing
        if listing[name] is None or listing[name] != self._listing.get(name):
            return True
        pushed, fingerprint = self.record.secrets.get(name), str(self._values[name].fingerprint)
        may_be_same = self._request.force or pushed is None or not are_comparable(pushed.fingerprint, fingerprint)
        return self.host.has_digests and may_be_same

    def _select_names(self, resolver: Resolver) -> list[str]:
        manifest, record, only = resolver.manifest, self.record, self._request.only
        allowed = [
            name
            for name in list_deliverable(manifest, "get")
            if manifest.declarations[name].secret and name not in self.host.tokens
        ]
        in_scope = list_deliverable(manifest, "get", record.scope)
        for name in only:
            if name in record.secrets:
                continue
            resolver.check_names([name])
            if name in self.host.tokens:
                raise ArgumentValueError(f"{name} is the login for {self.host.title}, and is never pushed there")
            if name not in allowed or name not in in_scope:
                raise ArgumentValueError(
                    f"{name} cannot be pushed: it is a setting, is outside the scope, or its `deliver` key forbids it",
                    hint=f"run `{format_project_command(resolver, 'project explain', name)}` to see its declaration",
                )
        rest = list_deliverable(manifest, "run", record.scope) if record.is_complete else ()
        selected = set(only or (*record.secrets, *rest))
        return [name for name in allowed if name in selected]

    def _read_tokens(self) -> dict[str, str]:
        """Return the CLI's credentials, if the project has them and the user has not set others."""
        assert self._resolver is not None
        names = list_deliverable(self._resolver.manifest, "get")
        missing = [name for name in self.host.tokens if name in names and not os.environ.get(name)]
        return reveal_and_wipe(self._unlock(missing)) if missing else {}

    def _unlock(self, names: list[str]) -> dict[str, ValueOutcome]:
        assert self._resolver is not None
        outcomes = self._session.run(self._resolver.resolve_all(names, files_first=True))
        _require_readable(self._resolver, outcomes)
        return outcomes

    def _check_value(self, step: PushStep) -> PushStep:
        """Turn a step into a skip if the host would change or reject the value."""
        if problem := self.host.find_name_problem(step.name):
            return PushStep(step.name, "skip", "unsupported", problem, is_excluded=not self._request.only)
        if self._values[step.name].outcome.is_protected:  # a dry run leaves it locked
            return step
        value = self._copy_value(step.name)
        if problem := self.host.find_value_problem(value):
            return PushStep(step.name, "skip", "unsupported", problem)
        return step._replace(detail="; ".join(filter(None, (step.detail, self.host.describe_loss(value)))))

    def _copy_value(self, name: str) -> bytes:
        if (value := self._values[name].outcome.value) is None:
            raise ConflictError(f"{name} was deleted during the push", hint="run the command again")
        with value.bytes as view:
            return bytes(view)


def _require_readable(resolver: Resolver, outcomes: dict[str, ValueOutcome]) -> None:
    failed = {name: each for name, each in outcomes.items() if each.status in (ValueStatus.FAILED, ValueStatus.INVALID)}
    if failed:
        resolver.require(failed)
