"""What the audit log adds: the same reads, of a user who has turned it on; and commands that summarize a large log."""

import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from pathlib import Path
from unittest import mock

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case
from factorywager.middleware.audit import writing
from factorywager.middleware.audit.format.record import draft_record

GROUP = "one secret, recorded in the audit log"
STATUS = "`fw status` with the audit log"
UI = "`fw ui`: loading its data, with the audit log"
GROUPS = (STATUS, UI)

_RECORDS = 1_000_000
_DAYS = 89  # all records are within the time that `status` looks at
_BATCH = 100  # records with the same time
_PROGRAMS = 10


def turned_on(stack: ExitStack, env: Mapping[str, str], store: str) -> dict[str, str]:
    """The environment of the same user, with a log in a directory that is removed at the end."""
    home = stack.enter_context(tempfile.TemporaryDirectory(prefix="fw-audit-"))
    audited = {**env, "FACTORYWAGER_HOME": home}
    argv = [sys.executable, "-m", "factorywager", "audit", "on", "--store", store, "--quiet"]
    subprocess.run(argv, env=audited, check=True, timeout=60)  # noqa: S603 - our own argument list
    return audited


def renamed(case: Case) -> Case:
    """A case of this library as one with the log."""
    _, _, what = case.key.partition(".")
    return case._replace(key=f"library.audited_{what}", group=GROUP)


def cases(stack: ExitStack, env: Mapping[str, str], service: str, names: Sequence[str]) -> Iterator[Case]:
    """`status` and the data of `ui`, as whole processes: with an empty log, and with a million records.

    Args:
        env: of a user whose Secret Service has these entries.
    """
    plain = {**env, "FACTORYWAGER_READY": "0", "FACTORYWAGER_SERVICE": service}
    empty, large = (turned_on(stack, plain, "secret-service") for _ in range(2))
    directory = Path(large["FACTORYWAGER_HOME"], "audit")
    fill_log(directory, service, names)
    on_empty, on_large = Launcher(empty, "/"), Launcher(large, "/")
    stack.callback(on_empty.stop)
    stack.callback(on_large.stop)
    for key, group, argv in (
        ("status", STATUS, [str(Path(sys.executable).with_name("fw")), "status"]),
        ("ui_data", UI, [sys.executable, str(Path(__file__).parent / "workers/ui_data.py")]),
    ):
        if group == STATUS:  # the first call writes the summaries, which `ui` reads too
            yield _measure_once(
                on_large.time("library.status_million_first", group, "a million records, first call", argv)
            )
        yield on_large.time(f"library.{key}_million", group, "a million records, later calls", argv)
        yield on_empty.time(f"library.{key}_empty_log", group, "an empty log", argv)


def _measure_once(case: Case) -> Case:
    """Measure a case now, and report that one sample in every round."""
    (taken,) = case.measure(1)
    return case._replace(measure=lambda count: [taken] * count)


def fill_log(directory: Path, service: str, names: Sequence[str]) -> None:
    """Append `_RECORDS` records with the product's writer: every program reads every entry on each of `_DAYS` days."""
    drafts = [
        draft_record(
            "get",
            {"who": f"{program:08x}", "store": "secret-service", "end": "ok", "us": 412},
            {"service": service, "names": [name]},
        )
        for name in names
        for program in range(_PROGRAMS)
    ]
    processes = [draft_record("who", {"who": f"{at:08x}", "program": f"program-{at}"}) for at in range(_PROGRAMS)]
    span, now = _DAYS * 86_400 * 10**9, time.time_ns()
    moments = (now - span + span * at // _RECORDS for at in range(0, _RECORDS, _BATCH))
    with closing(writing.LogWriter(str(directory))) as writer, mock.patch.object(writing, "time_ns") as clock:
        state, described = writer.state(), 0
        assert state is not None
        for batch, moment in enumerate(moments):
            clock.return_value = moment
            reads = [drafts[(batch * _BATCH + at) % len(drafts)] for at in range(_BATCH)]
            state = writer.append(state, reads, "bench")
            if described != state.segment:
                described = state.segment
                state = writer.append(state, processes, "bench")
