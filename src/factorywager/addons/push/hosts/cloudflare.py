"""Cloudflare Workers, through wrangler."""

import json
import re
from functools import partial
from itertools import batched
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.survey.scripts.modes import normalize_modes
from factorywager.records.pushes import Destination

from .host import Call, Changes, Host, Listing
from .wrangler_config import ACCOUNT_VARIABLE, ENVIRONMENT_VARIABLE, Worker, find_worker

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from factorywager.addons.push.client import HostClient
    from factorywager.flow import Flow
    from factorywager.project.project import Project

# A warning goes on in indented lines, with empty ones between its paragraphs.
_WARNING: Final = re.compile(r"^▲ \[WARNING\].*(?:\n+[ \t].*)*", re.MULTILINE)


class Cloudflare(Host):
    title, programs, tokens = "Cloudflare", ("wrangler",), ("CLOUDFLARE_API_TOKEN", "CLOUDFLARE_API_KEY")
    minimum_version = (4, 96, 0)  # earlier ones cannot delete with `secret bulk`
    max_bytes = 5 * 1024  # this and the size of a batch are from Cloudflare's documentation of Workers
    caution = "Cloudflare deploys the changes at once."
    afterwards = "Cloudflare confirms new and deleted names, but not changed values."
    _BATCH: Final = 100

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        yield from ()
        self._find_worker = partial(find_worker, self.target.arguments, client.directory, client.environment)
        worker = self._worker = self._find_worker()
        if not worker.is_explicit:
            _require_clear_environment(worker, self.target.profiles[-1], project.profiles)

        if client.is_old:  # it may know neither the variable nor --envFile, so it gets the options as they were typed
            self.arguments = self.target.arguments
            if worker.environment and not worker.is_explicit:
                self.arguments = [*self.arguments, "--env", worker.environment]
        elif worker.environment:  # wrangler appends the value of --env to --name, but not that of the variable
            self.arguments = [f"--name={worker.name}", *worker.options]
            self.environment[ENVIRONMENT_VARIABLE] = worker.environment
        else:
            self.arguments = [f"--name={worker.name}", *worker.options, "--env", ""]

        address = {"worker": worker.name}
        if worker.account:
            address["account"] = self.environment[ACCOUNT_VARIABLE] = worker.account
        return Destination(f"Cloudflare Worker {worker.name}", address)

    def list_warnings(self, errors: str) -> Iterator[str]:
        return iter(_WARNING.findall(errors))

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--format", "json", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        self._listing: Listing = {row["name"]: None for row in document}
        return self._listing

    def find_change_problem(self, name: str) -> str | None:
        if name in self._worker.plain_variables and name not in self._listing:
            return "a plain variable has this name; remove it from `vars` in wrangler's configuration, and deploy"
        return None

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        if self._find_worker().account != self._worker.account:  # no option or variable overrides account_id
            raise ConflictError(
                "the Worker's account just changed, so nothing was pushed", hint="run the command again"
            )
        # `secret put` would strip trailing whitespace, and deploy once for each secret.
        texts = [(name, None if value is None else value.decode()) for name, value in changes.items()]
        for batch in map(dict, batched(texts, self._BATCH, strict=False)):
            yield Call(list(batch), ["secret", "bulk", *self.arguments], json.dumps(batch).encode())


def _require_clear_environment(worker: Worker, profile: str, profiles: Sequence[str]) -> None:
    """Fail if a Worker that the user did not name may be meant for another profile."""
    modes = normalize_modes([profile])
    matching = [name for name in worker.environments if normalize_modes([name]) == modes]
    if not worker.environments or not {worker.environment, *worker.aliases}.isdisjoint(matching):
        return

    if worker.environment:
        is_clear = not normalize_modes([worker.environment]) <= normalize_modes(profiles)
        problem = f"{ENVIRONMENT_VARIABLE} selects the environment {worker.environment}"
        alternative = f"{ENVIRONMENT_VARIABLE} unset"
    else:
        is_clear = modes <= {"production", DEFAULT_PROFILE}
        problem = f"wrangler's configuration has environments ({', '.join(worker.environments)}), and none is selected"
        alternative = f'`-- --env ""` for the top-level Worker {worker.name}'

    if matching or not is_clear:
        example = matching[0] if matching else "NAME"
        raise ArgumentValueError(
            f"{problem}, so profile {profile} would go to Worker {worker.name}",
            hint=f"push with `-- --env {example}`, or with {alternative}",
        )
