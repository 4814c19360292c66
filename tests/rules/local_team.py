"""`LocalTeam`: a team whose commands run in the test's own process, so that a case takes a fraction of a second.

The members share one checkout, without git. The host is a folder. The terminal, and the target of every driver but
`generated` and `by-hand`, are mocks.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import chdir, closing, contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.drivers.generated import Generated
from factorywager.cli.main import EXIT_BUG
from factorywager.errors import UnavailableError
from factorywager.model import Secret
from factorywager.model.locked import LockedBuffer
from factorywager.stores.vault.store import VaultStore
from harness import protection
from harness.colleagues import DEVELOPMENT, LIVE
from harness.default_store import remember_vault
from harness.homes import build_home_variables
from harness.in_process import capture_main
from harness.runner import Result, Runner, Status
from harness.team import SOMEBODY

NEW = "next3Bv7Xc1Zq9Wd"
OTHER = "other6Tk1Pz4Mh8G"
PRODUCTION = "--profile production"
IN_TEAM = f"{PRODUCTION} --store team"
FINISH = "rotate --exposed --yes --no-wait"
CONFLICT = 12
NEEDS_ATTENTION = 22

_MANIFEST = """[project]
name = "shop"
service = "local.shop"
[profiles]
production = { inherits = ["default"] }
[sources.team]
kind = "team"
[defaults]
chain = ["store", "team"]
[secrets.API_KEY]
"""

Answer = str | Callable[[], object]  # a function is called while the next question is open


class _Terminal:
    def __init__(self, answers: Sequence[Answer]) -> None:
        self.answers = list(answers)

    def ask(self, question: str, deadline: object, *, hidden: bool, purpose: str) -> LockedBuffer:
        self.write(f"{question}\n")
        while self.answers and callable(self.answers[0]):
            self.answers.pop(0)()
        if not self.answers:
            pytest.fail(f"unexpected question: {question}")
        typed = self.answers.pop(0).encode()
        buffer = LockedBuffer(len(typed))
        buffer.view[:] = typed
        return buffer

    def write(self, text: str) -> None:
        sys.stderr.write(text)

    def close(self) -> None:
        pass


class _Target(Generated):
    """Accepts each password that is the name of a file in the team's folder ``valid``."""

    def __init__(self, team: LocalTeam) -> None:
        super().__init__({})
        self._team = team
        self.facts = team.facts

    def install(self, new, old):
        yield from ()
        if self._team.is_target_down:
            raise UnavailableError("the target is down")
        self._locate(new).touch()

    def verify(self, value):
        yield from ()
        return self._locate(value).exists()

    def revoke(self, value, valid, *, sessions):
        yield from ()
        self._locate(value).unlink(missing_ok=True)

    def _locate(self, value: Secret) -> Path:
        return self._team.root / "valid" / self.secret(Secret(value.bytes)).reveal()


class Member(Runner):
    def __init__(self, team: LocalTeam, name: str) -> None:
        self._team = team
        self.home = team.root / name
        self.directory = team.directory
        self.env = {
            **build_home_variables(self.home),
            "FACTORYWAGER_HOME": str(self.home / "fw"),
            "PATH": os.environ["PATH"],
        }
        self.env |= {"XDG_RUNTIME_DIR": str(self.home / "fw"), "NO_COLOR": "1"}
        remember_vault(self.home / "fw")

    def answer(self, line: str, *answers: Answer) -> Result:
        """Run a command at a terminal. It must ask exactly one question for each answer."""
        terminal = _Terminal(answers)
        done = self._run(line.split(), b"", terminal, {"FACTORYWAGER_INTERACTIVE": "1"})
        assert not terminal.answers, done
        return done

    def read(self, options: str = IN_TEAM, name: str = "API_KEY") -> str:
        return self.fw(f"get {name} {options}").text.strip()

    def read_own(self, options: str = PRODUCTION, name: str = "API_KEY") -> str:
        return self.read(f"{options} --store vault", name)

    def share(self, value: str, options: str = PRODUCTION, name: str = "API_KEY") -> None:
        """Store a value, and push it to the team."""
        self.fw(f"set {name} {options}", stdin=value)
        self.fw(f"team push {name} {options} --force")

    def push(self, options: str = PRODUCTION, host: str = "host", status: Status = 0, **env: str) -> Result:
        """Push to a folder. That fails while the folder is missing."""
        return self.fw(f"push command {options} --yes -- tee {self._team.root / host}/{{name}}", env=env, status=status)

    def protect(self) -> None:
        """Protect the copy of the production value. It unlocks without a question."""
        with patch.dict(os.environ, self.env, clear=True), closing(VaultStore()) as store:
            protection.create_key(store)
        self.fw(f"protect API_KEY {PRODUCTION}")

    def forget_copies(self) -> None:
        """Lose the record of which entries are copies of the team's."""
        shutil.rmtree(next(self.home.rglob("team-copies")))

    def read_checklist(self, options: str = "") -> tuple[dict[str, str], str]:
        """Return the step of each entry, as ``production/api-key`` or ``api-key``, and the problems."""
        document = self.fw(f"rotate --exposed --dry-run --json {options}").json()
        steps = {f"{each['service']}/{each['name']}".partition("/")[2]: each["step"] for each in document["checklist"]}
        return steps, "\n".join(document["problems"])

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        if "run" not in arguments[:1]:
            return self._run(arguments, stdin, None, env)

        # `fw run` replaces its process, so it gets one of its own, without the mocks.
        done = subprocess.run(
            [sys.executable, "-m", "factorywager", *arguments],
            input=stdin,
            capture_output=True,
            cwd=self.directory,
            env={**self.env, **env},
            timeout=120,
            check=False,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    def _run(
        self, arguments: Sequence[str], stdin: bytes, terminal: _Terminal | None, env: Mapping[str, str]
    ) -> Result:
        def unlock(record, purpose, *, allowed):
            return protection.make_unlocker().ask(record, ())

        with (
            patch.dict(os.environ, {**self.env, **env}, clear=True),
            patch("os.isatty", lambda number: terminal is not None and number in (0, 2)),
            patch("factorywager.system.terminal.prompts._open", lambda: terminal),
            patch("factorywager.cli.session.prompt_for_key", unlock),
            patch("factorywager.addons.rotation.commands.opening.make", self._team.make_driver),
            chdir(self.directory),
        ):
            done = capture_main(arguments, stdin)
        assert done.status != EXIT_BUG, done
        return done


class LocalTeam:
    """Alice has copies of ``API_KEY``, and has pushed production to the host. Carol has none. Bob has no home.

    Attributes:
        facts, is_target_down: how the drivers' target behaves.
        options: those that the last driver got.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.directory = root / "shop"
        self.file = self.directory / "factorywager.team"
        self.manifest = self.directory / "factorywager.toml"
        self.alice, self.carol = Member(self, "alice"), Member(self, "carol")
        self.facts = Facts(overlap=True)
        self.is_target_down = False
        self.options: dict[str, object] = {}

    @property
    def deployed(self) -> str:
        return (self.root / "host/API_KEY").read_text()

    @property
    def valid(self) -> set[str]:
        return {path.name for path in (self.root / "valid").iterdir()}

    def make_driver(self, name, means):
        self.options = dict(means.options)
        return (yield from drivers.make(name, means)) if name in ("generated", "by-hand") else _Target(self)

    def declare(self, text: str) -> None:
        """Append lines to the manifest, which Alice then trusts."""
        self.manifest.write_text(f"{self.manifest.read_text()}\n{text}\n")
        self.alice.fw(f"allow {PRODUCTION}")

    @contextmanager
    def on_branch(self) -> Iterator[None]:
        """Put the checkout back after the block. The members remember what they have seen in it."""
        files = {path: path.read_bytes() for path in self.directory.glob("factorywager.*")}
        yield
        for path in self.directory.glob("factorywager.*"):
            path.unlink()
        for path, content in files.items():
            path.write_bytes(content)

    def make_conflict(self, name: str = "API_KEY", options: str = PRODUCTION, value: str = OTHER) -> None:
        """Merge two changes of an entry, as git does: Alice's to `NEW`, and Carol's to ``value``."""
        with self.on_branch():
            self.alice.fw(f"set {name} {options} --store team", stdin=NEW)
            lines = self.file.read_text().splitlines(keepends=True)
        self.carol.fw(f"set {name} {options} --store team", stdin=value)
        self.file.write_text("".join(dict.fromkeys(lines + self.file.read_text().splitlines(keepends=True))))


def load_team(factory: pytest.TempPathFactory, *steps: Callable[[LocalTeam], None]) -> LocalTeam:
    """Return the team after these steps. Each state is built once, and copied back to the same path for each test."""
    root = factory.getbasetemp() / "local-team"
    names = [f"{step.__module__.rpartition('.')[2]}.{step.__name__}" for step in steps]  # two files may share a name
    saved = root.with_name("-".join([root.name, "saved", *names]))
    shutil.rmtree(root, ignore_errors=True)
    if saved.exists():
        shutil.copytree(saved, root)
        return LocalTeam(root)
    team = load_team(factory, *steps[:-1]) if steps else LocalTeam(root)
    (steps[-1] if steps else _create_team)(team)
    shutil.copytree(root, saved)
    return team


def declare_drivers(team: LocalTeam) -> None:
    """The development value is generated. The production value has a target."""
    production = '[secrets.API_KEY.profile.production]\nrotate = { driver = "command", command = "mock" }'
    team.declare(f'rotate = {{ driver = "generated" }}\n{production}')
    team.carol.fw(f"allow {PRODUCTION}")


def remove_bob(team: LocalTeam) -> None:
    team.alice.fw("team remove bob")


def replace_values(team: LocalTeam) -> None:
    """After the other two steps: only the old production value is left, to revoke."""
    team.alice.fw("rotate --exposed --yes", status=NEEDS_ATTENTION)


def _create_team(team: LocalTeam) -> None:
    for folder in ("shop", "host", "valid"):
        (team.root / folder).mkdir()
    (team.root / "valid" / LIVE).touch()
    team.manifest.write_text(_MANIFEST)
    carol_key = team.carol.fw("team key").text.strip()
    for line in ("team init alice", f"team add bob {SOMEBODY}", f"team add carol {carol_key}"):
        team.alice.fw(line)
    team.alice.share(DEVELOPMENT, "")
    team.alice.share(LIVE)
    team.alice.fw(f"allow {PRODUCTION}")
    team.alice.push()
