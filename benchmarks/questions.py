"""What another program waits for when it asks its credential helper: a whole process, with its question on stdin."""

import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from readiness import Ready

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case, SkippedCase

GROUPS = GIT, DOCKER, OTHERS = ("git asks for a login", "docker asks for a login", "another tool asks for a token")

_BIN = Path(sys.executable).parent
_SERVICE = "com.factorywager.helpers"
_LOGIN = '{"ServerURL":"example.com","Username":"alice","Secret":"made-up"}'


class _Question(NamedTuple):
    """What one of our helpers is asked, and the entry that answers."""

    entry: str
    words: str
    data: str
    value: str = "made-up"


# cargo is greeted first: a file holds its whole half of the conversation
QUESTIONS: Mapping[str, _Question] = {
    "git": _Question("git:https://alice@example.com", "get", "protocol=https\nhost=example.com\n"),
    "docker": _Question("docker:alice@example.com", "get", "example.com"),
    "aws": _Question("aws:work", "work", "", "aws_access_key_id=AKIA\naws_secret_access_key=made-up"),
    "kubectl": _Question("kubectl:work", "work", ""),
    "cargo": _Question(
        "cargo:crates.io",
        "--cargo-plugin",
        '{"v":1,"registry":{"index-url":"sparse+https://index.crates.io/"},"kind":"get","operation":"read"}\n',
    ),
    "terraform": _Question("terraform:example.com", "get example.com", ""),
    "google": _Question("google:work", "work", ""),
    "bazel": _Question("bazel:https://example.com", "get", '{"uri":"https://example.com/a"}'),
}


def cases(
    stack: ExitStack, launcher: Launcher, env: Mapping[str, str], ready: Ready | None
) -> Iterator[Case | SkippedCase]:
    """Ours, and the helpers that come with git and docker, over the same daemon."""
    directory = Path(stack.enter_context(TemporaryDirectory()))

    def time_question(starter: Launcher, key: str, who: str, argv: list[str | Path], tool: str) -> Case:
        """No shell redirects the input: its start would count, and `fw get` is measured without one."""
        group = {"git": GIT, "docker": DOCKER}.get(tool, OTHERS)
        return starter.time(key, group, who, [str(word) for word in argv], str(directory / tool))

    for tool, question in QUESTIONS.items():
        (directory / tool).write_text(question.data)
        _run([_BIN / "factorywager", "set", "--quiet", "--service", _SERVICE, question.entry], question.value, env)
        words = ["helper", tool, *question.words.split()]
        if ready is not None and tool in ("git", "docker"):
            client = Launcher(ready.env)
            stack.callback(client.stop)
            argv = [ready.programs / "fw", *words]
            yield ready.served(
                time_question(client, f"library.ready_{tool}", f"fw helper {tool}, with the daemon", argv, tool)
            )
        yield time_question(launcher, f"library.{tool}_question", f"fw helper {tool}", [_BIN / "fw", *words], tool)

    file = directory / "credentials"
    file.write_text("https://alice:made-up@example.com\n")
    git = [shutil.which("git") or "git", "credential-store", "--file", file, "get"]
    yield time_question(launcher, "git_store.question", "git-credential-store (plain text)", git, "git")
    program = shutil.which("docker-credential-secretservice")
    if program is None:
        yield SkippedCase(
            "docker-credential-secretservice", "not installed: `apt install golang-docker-credential-helpers`"
        )
        return
    _run([program, "store"], _LOGIN, env)
    yield time_question(
        launcher, "docker_helpers.question", "docker-credential-secretservice", [program, "get"], "docker"
    )


def _run(argv: list[str | Path], data: str, env: Mapping[str, str]) -> None:
    subprocess.run(  # noqa: S603 - our own argument lists
        argv, input=data, env=dict(env), text=True, check=True, capture_output=True, timeout=60
    )
