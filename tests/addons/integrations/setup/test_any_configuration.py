"""`factorywager integrate` with any configuration, and killed at any moment: files come back byte for byte."""

import json
import os
import random
import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from factorywager import records
from factorywager.addons.integrations import registry, setup
from factorywager.addons.integrations.setup.files import find_setting, tool_paths
from factorywager.addons.integrations.setup.integrations import Integrations
from factorywager.addons.integrations.setup.logins import StoredLogins
from factorywager.errors import NotFoundError
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.model.credential_request import INTEGRATION_TOOLS
from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore
from factorywager.system import files
from factorywager.system.processes import require_in_path
from harness.forks import die_at_line, fork, status_of
from harness.plugin.repeats import often

from .conftest import SERVICE, Helpers
from .integrating import prepared
from .programs import Place


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    return prepared(helpers, tmp_path)


def _integrations(place: Place) -> Integrations:
    operations = Operations(VaultStore(os.environ["FACTORYWAGER_HOME"]), timeout=60)
    return Integrations(operations, 1_800_000_000, place.helpers.env)


_LINES = {
    "ssh": ["# c", "", "Host a", "  User b", "IdentityFile ~/x", "Match all"],
    "bazel": ["# c", "", "build --jobs=2", "common --color=no", "import x"],
    "npm": ["# c", "; d", "//h/:_authToken=a", "//h/x/:_password=YQ==", "loglevel=warn", ""],
    "pnpm": ["# c", "; d", "//h/:_authToken=a", "//h/x/:_authToken=b", "//h/y/:username=b", ""],
    "pip": ["# c", "", "[global]", "timeout = 9", "index-url = http://a:b@h/simple", "[install]"],
    "uv": ["# c", "", "offline = false", '[[index]]\nurl = "http://a:b@h/simple"', "[pip]"],
    "git": ["[user]", "\tname = a", "# c", "; d", '[credential "https://x"]', "\thelper = store", ""],
    "aws": ["[default]", "region = x", "# c", "[profile a]", "output = json", "aws_access_key_id = A", "", "[b]"],
    "cargo": ["# c", "", "[net]", "[registry]", "[alias]", "[profile.dev]"],
    "ansible": ["# c", "", "[defaults]", "[ssh_connection]", "nocows = true"],
    "terraform": ["# c", "", "disable_checkpoint = true", 'plugin_cache_dir = "x"', "// d"],
}


def _random_text(tool: str) -> str | None:
    if tool == "docker":
        keys = random.sample(["auths", "HttpHeaders", "detachKeys", "credHelpers", "x"], random.randrange(5))
        document = {key: {"h": {"auth": "YTpi"}} if key == "auths" else {} for key in keys}
        return json.dumps(document, indent=random.choice([None, 2, "\t"]))
    if tool == "google":
        source = random.choice([{"file": "/x"}, {"url": "http://x", "format": {"type": "text"}}])
        return json.dumps({"type": "external_account", "credential_source": source}, indent=random.choice([None, 2]))
    if tool == "kubectl":
        users = [f"- name: {name}\n  user:\n    token: {name}" for name in random.sample("abcd", random.randint(1, 4))]
        other = ["apiVersion: v1", "current-context: c", "# c"]
        return "\n".join([*random.sample(other, random.randrange(4)), "users:", *users]) + random.choice(["", "\n"])
    lines = random.sample(_LINES[tool], random.randrange(len(_LINES[tool])))
    return random.choice(["\n", "\r\n"]).join(lines) + random.choice(["", "\n"]) if lines else None


@pytest.mark.external  # git
@pytest.mark.parametrize("tool", INTEGRATION_TOOLS)
def test_integrate_is_idempotent_and_reversible_for_random_config_files(tool: str) -> None:
    module = registry.integration(tool)
    changed = 0
    tries = often(4000)
    for _ in range(tries):
        paths = module.paths({}, "/home/a", lambda _: False)
        texts = [_random_text(tool), *["public" if tool == "ssh" else None] * (len(paths) - 1)]
        if tool == "npm":  # the first is a list of ours
            texts.reverse()
        change = module.change(paths, texts, (), f"/bin/{module.PROGRAM}")
        if list(change.texts) != texts:
            changed += 1
            assert module.change(paths, change.texts, (), f"/bin/{module.PROGRAM}").texts == change.texts
            assert find_setting(tool, paths, change.texts)
            values = {(SERVICE, name): value for name, value in change.values.items()} | {**change.passwords}
            back = run(
                module.revert(
                    paths, [each and each.replace("\r", "") for each in change.texts], StoredLogins({}, values=values)
                )
            )
            assert not find_setting(tool, paths, back)
    assert changed > tries / 2


def _texts(paths: list[str]) -> list[str | None]:
    return [Path(path).read_bytes().decode() if Path(path).exists() else None for path in paths]


def _random_files(tool: str, paths: list[str]) -> list[str | None]:
    """Write any configuration of a tool."""
    texts = [_random_text(tool), *["public" if tool == "ssh" else None] * (len(paths) - 1)]
    if tool == "npm":
        texts.reverse()
    for path, text in zip(paths, texts, strict=True):
        Path(path).unlink(missing_ok=True)
        if text is not None:
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            Path(path).write_bytes(text.encode())
    return texts


@pytest.fixture
def in_memory(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """A vault that waits for no disk: what the test kills is a process, and not the machine."""
    directory = "/dev/shm" if os.path.isdir("/dev/shm") else None
    with TemporaryDirectory(dir=directory) as home:
        monkeypatch.setenv("FACTORYWAGER_HOME", home)
        monkeypatch.setattr(os, "fsync", lambda _: None)
        yield


@pytest.mark.long
@pytest.mark.usefixtures("in_memory", "unasked")
# an index on a host whose name is one letter
@pytest.mark.filterwarnings("ignore:the service name:factorywager.errors.BestPracticeWarning")
def test_integrate_undo_restores_random_config_files_exactly_even_after_a_kill(place: Place) -> None:
    """One change in ten is killed, at any line: then each file has one of its versions, and comes back too."""
    made, env = _integrations(place), place.helpers.env
    store = Operations(VaultStore(os.environ["FACTORYWAGER_HOME"]), timeout=60)

    def killed(verb: str, tool: str, line: int) -> None:
        other = _integrations(place)
        die_at_line(line, setup, records, files)
        run(other.undo(tool) if verb == "undo" else other.integrate(tool, ()))

    for _ in range(often(1000)):
        for tool in INTEGRATION_TOOLS:
            module = registry.integration(tool)
            paths = tool_paths(tool, env)
            before = _random_files(tool, paths)
            after = list(module.change(paths, before, (), require_in_path(module.PROGRAM, env)).texts)
            dies = random.choice(["integrate", "undo"]) if random.random() < 0.1 else None
            if dies != "integrate":
                run(made.integrate(tool, ()))
                assert _texts(paths) == after
            if dies and before != after:
                status = status_of(fork(lambda: killed(dies, tool, random.randrange(1, 1500))))  # noqa: B023
                assert status in (0, -signal.SIGKILL)
                assert all(found in each for found, *each in zip(_texts(paths), before, after, strict=True))
            with suppress(NotFoundError):  # nothing was changed, or was written down yet
                run(made.undo(tool))
            assert _texts(paths) == before, tool
            assert list(place.home.rglob("*.factorywager")) == []  # no draft
            for info in run(store.list()):  # the next undo would write them to files that never had them
                run(store.delete(Ref(info.service, info.name)))
