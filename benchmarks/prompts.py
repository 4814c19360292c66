"""What a hook adds to the prompt of bash, by bash's own clock: ours, and those of fnox, mise and direnv."""

import shutil
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from projects import Project, Projects
from readiness import Ready

from factorywager.addons.bench.measure import CaseError, SkippedCase
from factorywager.addons.bench.worker import Worker
from running import project

GROUPS = SAME, ENTER, LEAVE = (
    "a prompt, nothing has changed",
    "a prompt, in a project with 50 secrets",
    "a prompt, out of the project again",
)

_WORKER: Final = Path(__file__).parent / "workers/prompts.sh"


def cases(
    stack: ExitStack, env: Mapping[str, str], ready: Ready | None, others: Projects
) -> Iterator[Worker | SkippedCase]:
    """A shell for each hook."""
    bash = shutil.which("bash")
    if bash is None:
        yield SkippedCase("the shell's hook", "not measured: `apt install bash`")
        return

    def shell(key: str, who: str, of: Project, words: Sequence[str]) -> Worker | SkippedCase:
        argv = [bash, "--noprofile", "--norc", str(_WORKER), key, who, str(of.directory), *GROUPS, *of.program, *words]
        try:
            return Worker(argv, of.env)
        except CaseError as error:
            return SkippedCase(f"{who}: {' '.join(words)}", f"failed: {error}")

    if ready is not None:
        directory = Path(stack.enter_context(TemporaryDirectory(prefix="fw-project-")))
        project(directory, 50, env, 'deliver = "shell"\n')
        own = Project([str(ready.programs / "fw")], ready.env, directory)
        own.do("allow")
        worker = shell("library.ready_prompt", "fw, with the daemon", own, ["hook", "bash"])
        if isinstance(worker, Worker):
            worker.cases = [ready.served(case) for case in worker.cases]
        yield worker
    for key, who, of, words in (
        ("fnox", "fnox", others.fnox, ["activate", "bash"]),
        ("mise", "mise (plain text)", others.mise, ["activate", "bash"]),
        ("direnv", "direnv (plain text)", others.direnv, ["hook", "bash"]),
    ):
        yield of if isinstance(of, SkippedCase) else shell(key, who, of, words)
