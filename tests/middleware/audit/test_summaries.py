"""Cached summaries give the answer of a full read of the log, and decode only new records."""

import os
import random
import shutil
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.diagnostics.attention import is_use
from factorywager.addons.diagnostics.overview.usage import EntryUsage, count_usage
from factorywager.errors import StorageFullError
from factorywager.flow.blocking import run
from factorywager.middleware.audit import pruning, summaries, summary_files, switching, writing
from factorywager.middleware.audit.format.record import RecordDraft, draft_record, peek_time
from factorywager.middleware.audit.format.state import CLEAR_NAMES
from factorywager.middleware.audit.log import AuditLog
from factorywager.middleware.audit.reading import LogReader, TimeCutoff, find_window, iter_events
from factorywager.middleware.audit.segments import Segment, list_segments
from factorywager.model import Ref
from harness.in_process import fw

from .workshop import SERVICE, _quiet, state, turned_on, verdict

pytestmark = [pytest.mark.external, pytest.mark.usefixtures("own_environment")]

DAY = timedelta(days=1)
Answer = tuple[dict[Ref, EntryUsage], bool]


class History:
    """A log of several segments, with reads from the last 120 days."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *switches: int) -> None:
        self.now = datetime.now(UTC).replace(microsecond=0)
        self.clock = self.now - 120 * DAY
        self.decoded: list[bytes] = []
        self._random = random.Random(50)
        monkeypatch.setattr(writing, "time_ns", lambda: int(self.clock.timestamp()) * 10**9)
        monkeypatch.setattr(writing, "_SEGMENT_BYTES", 5_000)
        monkeypatch.setattr(summaries, "_SETTLE_NANOSECONDS", 10**18)
        read = summaries.decode_record
        monkeypatch.setattr(
            summaries, "decode_record", lambda line, step: self.decoded.append(line) or read(line, step)
        )
        self.begin(*switches)

    def begin(self, *switches: int) -> None:
        self.directory = turned_on(*switches)
        self.seed = run(switching.read_seed(_quiet(), state()))
        for _ in range(28):
            self.clock += 4 * DAY
            self.append(2)

    def append(self, number: int) -> None:
        who = f"process-{self._random.randrange(10**9)}"
        program = draft_record("who", {"who": who, "program": self._random.choice(["/bin/api", "worker", "fw"])})
        self.write(program, *(self._draw_record(who) for _ in range(number)))

    def write(self, *drafts: RecordDraft) -> None:
        with closing(AuditLog(str(self.directory))) as log:
            run(log.write(drafts))

    def _draw_record(self, who: str) -> RecordDraft:
        names = self._random.sample("abcde", self._random.randint(1, 3))
        op, by = self._random.choice([("get", ""), ("get_many", "run"), ("get", "scan"), ("set", ""), ("cached", "")])
        of = {"reads": [[name, name, 3] for name in names]} if op == "cached" else {"service": SERVICE, "names": names}
        return draft_record(op, {"who": who, "end": "ok", **({"by": by} if by else {})}, of)

    def summarize(self, now: datetime, since: datetime) -> Answer:
        activity = summaries.summarize_log(str(self.directory), self.seed, since.timestamp())
        return count_usage(activity, now), activity.has_older_records

    def read_all(self, now: datetime, since: datetime) -> Answer:
        """The same answer, record by record."""
        last: dict[Ref, tuple[int, str]] = {}
        days: dict[Ref, Counter[int]] = defaultdict(Counter)
        programs: dict[Ref, Counter[str]] = defaultdict(Counter)
        for event, _ in iter_events("", LogReader(str(self.directory), self.seed).iter_newest_first(since.timestamp())):
            moment = event.record.time
            for ref in event.refs if is_use(event.record.op, event.record.members.get("by", "")) else ():
                if moment > last.get(ref, (0, ""))[0]:
                    last[ref] = (moment, event.program)
                days[ref][max(0, int((now.timestamp() - moment / 1e6) // 86_400))] += 1
                programs[ref][event.program] += 1
        usage = {
            ref: EntryUsage(datetime.fromtimestamp(moment / 1e6, UTC), program, days[ref], programs[ref])
            for ref, (moment, program) in last.items()
        }
        clock = TimeCutoff(since.timestamp())
        times = [peek_time(line) for part in list_segments(str(self.directory)) for line in part.data().split(b"\n")]
        return usage, any(moment and clock.is_before(moment) for moment in times)

    def compare(self) -> int:
        """Check the answer for the whole log, and for 90 days; returns how many records that decoded."""
        self.decoded.clear()
        for since in (self.now - 200 * DAY, self.now - 90 * DAY):
            assert self.summarize(self.now, since) == self.read_all(self.now, since)
        return len(self.decoded)

    def list_files(self, suffix: str = "jsonl") -> list[Path]:
        return sorted(self.directory.glob(f"*.{suffix}"))


@pytest.fixture
def history(monkeypatch: pytest.MonkeyPatch) -> History:
    made = History(monkeypatch)
    assert made.compare() > 56
    assert len(made.list_files("summary")) == len(made.list_files()) > 3
    assert len(made.summarize(made.now, made.now - 90 * DAY)[0]) > 5
    return made


def test_only_new_records_are_decoded(history: History) -> None:
    assert history.compare() == 0
    for number in (1, 30, 3):
        before = len(history.list_files())
        history.append(number)
        heads = len(history.list_files()) - before
        assert history.compare() == number + heads


def test_cached_summaries_match_a_full_read_for_any_time_window_without_decoding_records(history: History) -> None:
    history.decoded.clear()
    for later in (-30 * DAY, timedelta(seconds=-1), timedelta(0), timedelta(seconds=1), DAY / 2, 100 * DAY):
        for length in (8 * DAY, 60 * DAY, 120 * DAY):
            now = history.now + later
            assert history.summarize(now, now - length) == history.read_all(now, now - length)
    assert not history.decoded


def test_summaries_match_a_full_read_despite_wrong_timestamps(history: History) -> None:
    for days in (-4000, 4000, -100, -1):
        history.clock = history.now + days * DAY
        history.append(12)
        history.compare()


def test_find_window_matches_a_linear_scan_with_time_cutoff() -> None:
    draw, now = random.Random(50), int(time.time())
    choices = [0, *((now + days * 86_400) * 10**6 for days in (-9, -7, -5, -3, -1, 2, 4))]
    for _ in range(2000):
        times = [draw.choices(choices, k=draw.randrange(4)) for _ in range(3)]
        since = now + draw.choice([-10, -6, -5, -2, 3]) * 86_400
        clock = TimeCutoff(since)
        lines = [(at, line, moment) for at, part in enumerate(times) for line, moment in enumerate(part, 1)]
        earlier = [(at, line) for at, line, moment in lines if moment and clock.is_before(moment)]
        assert find_window(times, since) == max(earlier, default=(0, 0))


def test_summaries_use_the_latest_description_of_a_process(history: History) -> None:
    history.append(30)  # the rest is in one segment
    history.write(draft_record("get", {"who": "late"}, {"service": SERVICE, "names": ["z"]}))
    history.compare()
    for program in ("first", "second"):
        history.write(draft_record("who", {"who": "late", "program": program}))
        history.compare()
        assert history.summarize(history.now, history.now - 90 * DAY)[0][Ref(SERVICE, "z")].program == program


@pytest.mark.parametrize("cut", [1, 40])
def test_summaries_match_a_full_read_after_a_partly_written_last_record_is_completed(
    history: History, cut: int
) -> None:
    history.write(draft_record("get", {"who": "test"}, {"service": SERVICE, "names": ["z"]}))
    last = history.list_files()[-1]
    whole = last.read_bytes()
    for content in (whole[:-cut], whole, whole[:-cut]):
        last.write_bytes(content)
        history.compare()
    history.append(3)
    history.compare()


def test_compressing_keeps_summaries_and_pruning_removes_them(history: History) -> None:
    assert pruning.compress_segments(str(history.directory))
    assert history.compare() == 0
    old = pruning.find_prunable(str(history.directory), history.seed, (history.now - 40 * DAY).timestamp())
    assert old.segments
    run(pruning.prune(str(history.directory), old))
    assert not {path.stem for path in history.list_files("summary")} & {part.name[:8] for part in old.segments}
    history.compare()


def test_a_deleted_segment_takes_its_summary_with_it(history: History) -> None:
    gone = history.list_files()[1]
    gone.unlink()
    gone.with_suffix(".summary.0123456789abcdef").touch()
    assert history.compare() == 0
    assert not [*history.directory.glob(f"{gone.stem}.*")]


def test_summaries_match_a_full_read_of_a_truncated_or_restored_log(history: History) -> None:
    backup = {path: path.read_bytes() for path in [*history.list_files(), history.directory / "state"]}
    history.append(5)
    history.compare()
    for path in history.list_files():
        path.unlink()
    for path, content in backup.items():
        path.write_bytes(content)
        path.chmod(0o600)
    history.append(9)  # other records with the same numbers
    history.compare()
    for size in (2_000, 10, 0):
        os.truncate(history.list_files()[1], size)
        history.compare()


def test_summary_files_are_rebuilt_if_the_audit_log_was_replaced(history: History) -> None:
    kept = {path: path.read_bytes() for path in history.list_files("summary")}
    shutil.rmtree(history.directory)
    history.clock = history.now - 115 * DAY
    history.begin()
    for path, content in kept.items():
        path.write_bytes(content)
        path.chmod(0o600)
    assert history.compare() > 56


def test_cached_summaries_reveal_no_secret_names_with_the_wrong_audit_key(history: History) -> None:
    history.seed = bytes(32)
    assert history.summarize(history.now, history.now - 90 * DAY)[0] == {}


@pytest.mark.skipif(sys.platform == "win32", reason="every segment is hashed there")
def test_unchanged_files_are_not_opened(history: History, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(summaries, "_SETTLE_NANOSECONDS", 0)
    history.compare()
    opened: list[str] = []
    with monkeypatch.context() as counting:
        data = Segment.data
        counting.setattr(Segment, "data", lambda self: opened.append(self.name) or data(self))
        history.summarize(history.now, history.now - 90 * DAY)
    assert not opened
    path = history.list_files()[1]
    before = path.stat()
    while path.stat().st_ctime_ns == before.st_ctime_ns:  # what `_SETTLED` ensures
        path.write_bytes(path.read_bytes().replace(b'"op":"get"', b'"op":"set"'))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert history.compare() > 0
    assert verdict().faults


def _flip_bit(path: Path) -> None:
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


def _replace_with_directory(path: Path) -> None:
    path.unlink()
    path.mkdir()


@pytest.mark.parametrize(
    "damage",
    [
        Path.unlink,
        _flip_bit,
        _replace_with_directory,
        lambda path: os.truncate(path, 0),
        lambda path: os.truncate(path, 20),
        lambda path: shutil.copy(path.with_stem("00000001"), path),
    ],
)
def test_an_unusable_summary_is_ignored(history: History, damage: Callable[[Path], object]) -> None:
    damage(history.list_files("summary")[1])
    assert history.compare() > 0


def test_summaries_of_another_version_are_rebuilt(history: History, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(summary_files, "_VERSION", 2)
    assert history.compare() > 56
    assert history.compare() == 0


def test_summaries_are_correct_if_a_full_disk_prevents_caching(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise StorageFullError("a mock of a full disk")

    monkeypatch.setattr(summary_files, "write_atomically", fail)
    history.append(4)
    assert history.compare() == history.compare() > 0


@pytest.mark.skipif(sys.platform == "win32", reason="modes and symbolic links")
def test_summaries_are_private_and_follow_no_link(history: History, tmp_path: Path) -> None:
    first, second, *_ = paths = history.list_files("summary")
    assert {path.stat().st_mode & 0o777 for path in paths} == {0o600}
    assert not any(SERVICE.encode() in path.read_bytes() for path in paths)
    (target := tmp_path / "notes").write_text("mine")
    first.unlink()
    first.symlink_to(target)
    second.chmod(0o644)
    assert history.compare() > 0
    assert (target.read_text(), second.stat().st_mode & 0o777) == ("mine", 0o600)


def test_malformed_records_cause_no_traceback(monkeypatch: pytest.MonkeyPatch) -> None:
    history = History(monkeypatch, CLEAR_NAMES)
    history.compare()
    expected = history.summarize(history.now, history.now - 90 * DAY)
    moment = int(history.now.timestamp() * 1e6)
    rests: list[tuple[Any, str]] = [
        (-1, '"of":"AAAA"'),
        (10**30, '"of":{"service":"s","names":["n"]}'),
        (moment, '"who":[],"of":{"names":[1,[]]}'),
        (moment, '"of":{"reads":[1]}'),
        (moment, '"of":[1]'),
    ]
    with history.list_files()[-1].open("a") as file:
        file.writelines(f'{{"n":{state().step.number},"t":{at},"op":"get",{rest}}}\n' for at, rest in rests)
    assert history.summarize(history.now, history.now - 90 * DAY) == expected


def test_summaries_stay_correct_with_concurrent_writers_and_readers(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("factorywager.middleware.audit.log._LOCK_TIMEOUT", 60)

    def write() -> None:
        for _ in range(15):
            history.append(2)

    def summarize() -> None:
        for _ in range(6):
            history.summarize(history.now, history.now - 90 * DAY)

    with ThreadPoolExecutor(4) as pool:
        for task in [pool.submit(work) for work in (write, summarize, write, summarize)]:
            task.result()
    history.compare()
    assert history.compare() == 0


@pytest.mark.long
def test_status_saves_summaries_unless_it_is_a_dry_run(monkeypatch: pytest.MonkeyPatch) -> None:
    history = History(monkeypatch)
    fw("status --dry-run")
    assert not history.list_files("summary")
    fw("status")
    history.decoded.clear()
    before = state().step.number
    fw("status")
    assert 0 < len(history.decoded) <= state().step.number - before < 10
