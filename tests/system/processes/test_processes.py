"""Programs that misbehave: each ends on every path, in time, with what it has started, and leaves no descriptor."""

import asyncio
import os
import signal
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Self

import pytest

from factorywager.errors import DeadlineError, PlatformError
from factorywager.flow import Deadline
from factorywager.system import processes
from factorywager.system.child import ChildProcess
from factorywager.system.detached import start_detached
from factorywager.system.processes import Command, RunProcess, find_program, python_argv
from harness.process import eventually

pytestmark = pytest.mark.external

ENVIRONMENT = {"PATH": os.environ["PATH"]}


def code(text: str) -> Command:
    return Command(python_argv("-c", text), ENVIRONMENT)


def run(text: str, seconds: float = 20.0, **options: object) -> tuple[int, bytes, str]:
    return RunProcess(code(text), Deadline(seconds), **options).perform()  # type: ignore[arg-type]


def is_alive(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] not in ("Z", "X")
    except FileNotFoundError:
        return False


def children() -> set[int]:
    """The processes that this one has started and not collected."""
    found = set()
    for task in Path("/proc/self/task").iterdir():
        with suppress(FileNotFoundError):  # a thread that has ended meanwhile
            found.update(map(int, (task / "children").read_text().split()))
    return found


@pytest.fixture(autouse=True)
def nothing_is_left() -> Iterator[None]:
    descriptors, others = len(os.listdir("/proc/self/fd")), children()
    yield
    # a cancelled task does not wait for its worker thread, which closes them
    eventually(lambda: len(os.listdir("/proc/self/fd")) <= descriptors, "no descriptor is left open")
    eventually(lambda: children() <= others, "not even a zombie is left")


def test_run_passes_stdin_and_returns_status_stdout_and_stderr() -> None:
    assert run("import sys; print('out'); print('first\\nsecond', file=sys.stderr); sys.exit(3)") == (
        3,
        b"out\n",
        "first",
        "first\nsecond\n",
    )
    assert run("import sys; print(len(sys.stdin.read()))", stdin_data=b"x" * 300_000)[1] == b"300000\n"


def test_run_returns_a_negative_status_if_a_signal_kills_the_program() -> None:
    assert run("import os; os.kill(os.getpid(), 9)")[0] == -signal.SIGKILL


def test_run_times_out_even_if_the_program_ignores_sigterm() -> None:
    with pytest.raises(DeadlineError):
        run("import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN); signal.signal(1, signal.SIG_IGN)\n"
            "while True: signal.pause()", 0.5)  # fmt: skip


def test_run_fails_if_stdout_exceeds_max_output() -> None:
    flood = "import os\nwhile True: os.write(1, b'x' * 65536)"
    with pytest.raises(PlatformError, match="printed more than 1,000,000 bytes"):
        run(flood, max_output=1_000_000)


def test_run_does_not_deadlock_if_the_program_floods_stderr() -> None:
    status, output, complaint, _ = run(
        "import os; os.write(2, b'why\\n'); os.write(2, b'x' * 1_000_000); print('done')"
    )
    assert (status, output, complaint) == (0, b"done\n", "why")


def test_run_times_out_if_the_program_closes_stdout_but_does_not_exit() -> None:
    with pytest.raises(DeadlineError, match="did not exit"):
        run("import os, signal; os.close(1); signal.pause()", 0.5)


def test_run_returns_even_if_a_grandchild_holds_stdout_open() -> None:
    status, output, *_ = run(
        "import os, signal\nif os.fork() == 0: signal.pause()\nos.write(1, b'said'); os._exit(0)", 10.0
    )
    assert (status, output) == (0, b"said")


def test_run_returns_even_if_a_grandchild_in_a_new_session_keeps_running(tmp_path: Path) -> None:
    note = tmp_path / "pid"
    text = (
        "import os, signal\n"
        "reading, writing = os.pipe()\n"
        "if os.fork() == 0:\n"
        "    os.setsid()\n"
        f"    open({str(note)!r}, 'w').write(str(os.getpid()))\n"
        "    os.write(writing, b'x')\n"
        "    signal.pause()\n"
        "os.read(reading, 1)\n"
        "print('said')"
    )
    assert run(text, 15.0)[:2] == (0, b"said\n")
    os.kill(int(note.read_text()), signal.SIGKILL)


def _stop_beside_daemon(action: str) -> tuple[int, dict[str, str]]:
    """Stop a program whose daemon keeps its pipes. Return the daemon, and our descriptors for its input and errors."""
    text = f"import os, signal\nif os.fork(): signal.pause()\nos.setsid()\nprint(os.getpid(), flush=True)\n{action}"
    with ChildProcess(code(text), input_source=bytes(1 << 22), capture_stderr=True) as child:
        daemon = int(next(child.lines(60.0)))
        links = [f"/proc/self/fd/{pipe.fileno()}" for pipe in (child._process.stdin, child._process.stderr)]
        return daemon, {link: os.readlink(link) for link in links}


def test_a_descriptor_is_not_reused_while_a_thread_waits_on_it() -> None:
    daemon, pipes = _stop_beside_daemon("signal.pause()")
    try:
        assert {link: os.readlink(link) for link in pipes} == pipes
    finally:
        os.kill(daemon, signal.SIGKILL)


def test_stderr_pipe_is_closed_on_a_daemon_that_writes_to_it_endlessly() -> None:
    daemon, _ = _stop_beside_daemon("while True: os.write(2, b'x')")
    eventually(lambda: not is_alive(daemon), "its pipe is closed")


def test_closing_a_child_process_kills_its_descendants() -> None:
    text = "import os, signal, sys\npid = os.fork()\nif pid: print(pid, flush=True)\nsignal.pause()"
    with ChildProcess(code(text)) as child:
        line = next(child.lines(60.0))
        assert is_alive(int(line))
    eventually(lambda: not is_alive(int(line)), "its child ends")


def test_missing_or_non_executable_program_raises_platform_error(tmp_path: Path) -> None:
    with pytest.raises(PlatformError, match="not found in PATH") as caught:
        find_program("no-such-program", ENVIRONMENT)
    assert caught.value.hint == "install no-such-program"
    text = tmp_path / "text"
    text.write_text("not a program")
    with pytest.raises(PlatformError, match="not found in PATH"):
        find_program("text", {"PATH": str(tmp_path)})
    for command in (Command([str(text)], {}), Command([str(tmp_path / "none")], {})):
        with pytest.raises(PlatformError, match="cannot run"):
            RunProcess(command, Deadline(5)).perform()
    text.chmod(0o755)
    with pytest.raises(PlatformError, match=r"cannot run \S+: exec format error"):
        RunProcess(Command([find_program("text", {"PATH": str(tmp_path)})], {}), Deadline(5)).perform()


def test_a_program_is_never_looked_for_in_the_current_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "git").write_text("#!/bin/sh\n")
    (tmp_path / "git").chmod(0o755)
    monkeypatch.chdir(tmp_path)
    for path in (".", "", f"{os.pathsep}."):
        with pytest.raises(PlatformError):
            find_program("git", {"PATH": path})
    with pytest.raises(ValueError, match="absolute"):
        ChildProcess(Command(["git"], {}))


def test_child_inherits_no_environment_or_descriptors(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", "/nowhere")
    leak = os.open(tmp_path, os.O_RDONLY)
    os.set_inheritable(leak, True)
    try:
        text = "import os; print(sorted(os.environ), os.getcwd(), sorted(map(int, os.listdir('/proc/self/fd')))[:4])"
        done = RunProcess(Command(python_argv("-c", text), {"ONLY": "x"}, str(tmp_path)), Deadline(20)).perform()
    finally:
        os.close(leak)
    names, _, rest = done.output.decode().partition("] ")
    assert [name for name in names.strip("[").split(", ") if "LC_CTYPE" not in name] == ["'ONLY'"]
    assert rest.startswith(f"{tmp_path} [0, 1, 2, 3]")  # 3 is the listing itself


def test_python_argv_ignores_pythonpath_and_modules_in_the_current_directory(tmp_path: Path) -> None:
    (tmp_path / "json.py").write_text("raise SystemExit(9)")
    command = Command(python_argv("-m", "json.tool", "--help"), {"PYTHONPATH": str(tmp_path)}, str(tmp_path))
    assert RunProcess(command, Deadline(20)).perform().status == 0


def test_child_process_exchanges_lines_over_pipes() -> None:
    with ChildProcess(
        code("for line in iter(input, 'end'): print(line.upper(), flush=True)"), input_source="pipe"
    ) as child:
        lines = child.lines(60.0)
        for word in (b"one", b"two"):
            child.write(word + b"\n")
            assert next(lines) == word.upper()
        child.write(b"end\n")
        assert list(lines) == []
        assert child.wait(Deadline(60)) == 0
        with pytest.raises(BrokenPipeError):
            child.write(b"x" * 200_000)


def test_closing_a_child_process_closes_its_stdin_and_waits_for_it_to_exit(tmp_path: Path) -> None:
    text = f"import sys; sys.stdin.read(); open({str(tmp_path / 'done')!r}, 'w')"
    with ChildProcess(code(text), input_source="pipe", exit_timeout=20.0):
        pass
    assert (tmp_path / "done").exists()


def test_one_programs_output_is_anothers_input() -> None:
    with (
        ChildProcess(code("print('a' * 100_000)")) as first,
        ChildProcess(code("import sys; print(len(sys.stdin.read()))"), input_source=first) as second,
    ):
        assert list(second.lines(20.0)) == [b"100001"]


def test_reading_from_a_silent_program_times_out() -> None:
    with ChildProcess(code("import signal; signal.pause()")) as child:
        assert child.read(memoryview(bytearray(10)), Deadline(0.1)) is None
        with pytest.raises(DeadlineError, match="produced no output"):
            next(child.lines(0.1))


def test_canceling_an_asyncio_task_kills_a_program_that_is_still_starting(monkeypatch: pytest.MonkeyPatch) -> None:
    before = children()
    started, cancelled = threading.Event(), threading.Event()

    class Slow(ChildProcess):
        def __enter__(self) -> Self:
            child = super().__enter__()
            started.set()
            assert cancelled.wait(60)
            return child

    monkeypatch.setattr(processes, "ChildProcess", Slow)

    async def main() -> None:
        task = asyncio.create_task(
            RunProcess(code("import signal; signal.pause()"), Deadline(60)).perform_async()  # type: ignore[arg-type]
        )
        while not started.is_set():
            await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        cancelled.set()
        eventually(lambda: children() <= before, "the program ends")

    asyncio.run(main())


def test_canceling_an_asyncio_task_kills_its_running_program(tmp_path: Path) -> None:
    note = tmp_path / "pid"
    text = f"import os, signal; open({str(note)!r}, 'w').write(str(os.getpid())); signal.pause()"

    async def main() -> None:
        assert (await RunProcess(code("print('done')"), Deadline(20)).perform_async()).output == b"done\n"
        task = asyncio.create_task(RunProcess(code(text), Deadline(60)).perform_async())  # type: ignore[arg-type]
        while not (note.exists() and note.read_text()):
            await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        eventually(lambda: not Path(f"/proc/{note.read_text()}").exists(), "the program ends")

    asyncio.run(main())


def test_child_processes_work_without_pidfd_open(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """As on macOS."""
    monkeypatch.setattr("factorywager.system.child.open_pidfd", lambda pid: None)
    test_run_passes_stdin_and_returns_status_stdout_and_stderr()
    with ChildProcess(
        code("import os, signal\nif os.fork() == 0: signal.pause()\nos.write(1, b'said'); os._exit(0)")
    ) as child:
        read = [child.read(memoryview(bytearray(10)), Deadline(20)) for _ in range(2)]
    assert read == [4, 0]  # its child, which holds its output open, has ended with it
    test_run_returns_even_if_a_grandchild_in_a_new_session_keeps_running(tmp_path)
    test_closing_a_child_process_kills_its_descendants()
    test_child_process_exchanges_lines_over_pipes()
    with pytest.raises(DeadlineError):
        run("import signal; signal.pause()", 0.3)


def test_run_raises_if_no_thread_can_be_started(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.system.child.open_pidfd", lambda pid: None)
    monkeypatch.setattr(threading.Thread, "start", _no_thread)
    with pytest.raises(RuntimeError, match="can't start"):
        run("import signal; signal.pause()")


def _no_thread(thread: threading.Thread) -> None:
    raise RuntimeError("can't start new thread")


@pytest.mark.parametrize("platform", ["linux", "darwin"])
def test_run_works_with_descriptors_above_the_select_limit(platform: str, monkeypatch: pytest.MonkeyPatch) -> None:
    import resource

    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(2048, before[0]), before[1]))
    held = [os.open(os.devnull, os.O_RDONLY) for _ in range(1100)]
    monkeypatch.setattr(sys, "platform", platform)
    try:
        assert run("print('done')")[:2] == (0, b"done\n")
    finally:
        for each in held:
            os.close(each)
        resource.setrlimit(resource.RLIMIT_NOFILE, before)


assert sys.platform == "linux", "/proc is what these tests look at"


def test_an_unresponsive_detached_process_times_out() -> None:
    with pytest.raises(DeadlineError, match="the background process did not respond"):
        start_detached(code("import signal; signal.pause()"), [bytes(1 << 20)], 0.2)
