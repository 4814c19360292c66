"""After anything replaces a value, `fw secret restore NAME` brings back what `fw get` gave before.

`fw ui` has no case of its own, because its keys run these commands. The library is asked to keep a keyring's history.
"""

import asyncio
import os
import random
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from datetime import UTC, datetime, timedelta
from itertools import count, cycle
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager import AsyncSecrets, Rotation, Secrets, SecretsManager, Sync, migrate_from_env_file
from factorywager.addons.integrations.setup.verification import LoginVerifier
from factorywager.cli.session import Session
from factorywager.contrib.keyring import Keyring
from factorywager.flow.blocking import run
from factorywager.middleware.history.store import HistoryStore
from factorywager.model import Ref
from factorywager.model.ref import HELPERS_SERVICE
from harness.backups import KEY, PUBLIC
from harness.in_process import fw
from harness.protection import make_unlocker, protect

pytestmark = pytest.mark.external

_numbers = count()


def make_value() -> str:
    return f"made-up-{next(_numbers):05}-{random.randbytes(8).hex()}"


def draw_values(number: int) -> list[str]:
    """Return different values, some of them several times in a row."""
    return [value for _ in range(number) for value in [make_value()] * random.choice([1, 1, 2, 3])]


class Entry:
    """A secret of a project in the current directory."""

    def __init__(self, secrets: Secrets, ref: Ref, *, is_protected: bool) -> None:
        self.secrets = secrets
        self.ref = ref
        self.service, self.name = ref
        self.is_protected = is_protected
        self.store = run(secrets.operations.serving(secrets.operations.terms()))

    def fill(self, values: Sequence[str]) -> None:
        if self.is_protected and not self.secrets.exists(*self.ref):
            protect(self.store, *self.ref, make_value())
        for value in values:
            self.secrets.set(*self.ref, value)

    def get(self) -> str:
        return fw("get --service", *self.ref).text.removesuffix("\n")

    def restore(self) -> None:
        fw("secret restore --service", *self.ref)

    def make_source(self) -> str:
        """Return the name of another secret, with a short or a full history."""
        source = Entry(
            self.secrets, Ref(self.service, "source"), is_protected=random.random() < 0.5 * self.is_protected
        )
        source.fill(draw_values(random.choice([2, 10])))
        return source.name


# Each of these prepares what it needs, and returns the step that replaces the entry's value.
Step = Callable[[], object]


def set_value(entry: Entry) -> Step:
    return lambda: fw("set TOKEN", stdin=make_value())


def generate(entry: Entry) -> Step:
    return lambda: fw("set TOKEN --generate")


def edit(entry: Entry) -> Step:
    program = f"import sys; open(sys.argv[-1], 'w').write('{make_value()}')"
    return lambda: fw("secret edit TOKEN --allow-disk", env={"VISUAL": shlex.join([sys.executable, "-Sc", program])})


def store_token(entry: Entry) -> Step:
    return lambda: fw("store-token - --service", entry.service, stdin=make_value())


def store_db(entry: Entry) -> Step:
    return lambda: fw("store-db localhost 5432 app - shop --service", entry.service, stdin=make_value())


def generate_jwt(entry: Entry) -> Step:
    return lambda: fw("generate-jwt --force --service", entry.service)


def copy_twice(entry: Entry) -> Step:
    source = entry.make_source()
    return lambda: [fw("secret copy --yes", source, entry.name) for _ in range(1 if entry.is_protected else 2)]


def rename(entry: Entry) -> Step:
    source = entry.make_source()
    return lambda: fw("rename --yes", source, entry.name)


def move_from_the_vault(entry: Entry) -> Step:
    source = Ref(f"{entry.service}.other", entry.name)
    with Secrets("vault") as vault:
        for value in [*draw_values(random.choice([2, 9])), *[make_value()] * 12]:
            vault.set(*source, value)
    target = ["--to-service", entry.service, "--to-store", entry.store.name]
    return lambda: fw("secret move --yes --store vault --service", *source, *target)


def restore_previous(entry: Entry) -> Step:
    entry.fill([make_value()])
    return entry.restore


def restore_by_number(entry: Entry) -> Step:
    entry.fill([make_value(), make_value()])
    number = entry.secrets.versions(*entry.ref)[-3].number
    return lambda: fw("secret restore TOKEN", str(number))


def import_file(entry: Entry) -> Step:
    Path(".env").write_text(f"TOKEN={make_value()}\n")
    return lambda: fw("import --force --yes")


def undo_import(entry: Entry) -> Step:
    import_file(entry)()
    return lambda: fw("import --undo --yes")


def migrate(entry: Entry) -> Step:
    Path("old.env").write_text(f"TOKEN={make_value()}\n")
    return lambda: fw("secret migrate old.env --all --force")


def undo_migration(entry: Entry) -> Step:
    migrate(entry)()
    return lambda: fw("secret migrate old.env --undo")


def restore_backup(entry: Entry) -> Step:
    """The backup is from another computer, where even the previous versions are newer."""
    if entry.store.name != "vault":  # a keyring's dates have whole seconds
        with closing(HistoryStore(entry.store, keeps_versions=True)) as history:
            run(history.backdate(entry.ref, datetime.now(UTC) - timedelta(hours=1), entry.secrets.operations.terms()))
    with patch.dict(os.environ, FACTORYWAGER_HOME=os.path.abspath("other"), FACTORYWAGER_STORE="vault"):
        with Secrets() as other:
            for value in draw_values(random.choice([2, 10])):
                other.set(*entry.ref, value)
        fw("store backup saved --to", PUBLIC)
    Path("key").write_text(f"{KEY}\n")
    Path("key").chmod(0o600)
    return lambda: fw("store restore saved --key key")


def sync(entry: Entry) -> Step:
    with Path("factorywager.toml").open("a") as manifest:
        manifest.write(f'[sync.other]\nstore = "vault"\nservice = "{entry.service}.other"\n')
    fw("allow")
    fw("store sync")
    fw("set --store vault --service", f"{entry.service}.other", entry.name, stdin=make_value())
    return lambda: fw("store sync")


def undo_sync(entry: Entry) -> Step:
    sync(entry)()
    return lambda: fw("store sync --undo")


def pull_from_team(entry: Entry) -> Step:
    fw("team init alice")
    fw("set TOKEN --store team", stdin=make_value())
    entry.fill([make_value()])
    return lambda: fw("team pull TOKEN --force --yes")


def rotate(entry: Entry) -> Step:
    return lambda: fw("rotate TOKEN --driver generated")


def undo_rotation(entry: Entry) -> Step:
    rotate(entry)()
    return lambda: fw("rotate TOKEN --undo")


def integrate(entry: Entry) -> Step:
    """The file has two tokens for the registry. Mock: npm is not started to check the login."""

    def verify(verifier, login, calls):
        yield from ()
        return verifier.plan(login, calls)

    def step() -> None:
        path = os.pathsep.join([os.path.dirname(sys.executable), os.environ["PATH"]])
        with patch.object(LoginVerifier, "verify", verify):
            fw("integrate npm", env={"PATH": path, "NPM_CONFIG_USERCONFIG": os.path.abspath("npmrc")})

    Path("npmrc").write_text("".join(f"//a.test/:_authToken={make_value()}\n" for _ in range(2)))
    return step


def run_helper(program: str, *arguments: str, stdin: str) -> Step:
    command = [Path(sys.executable).with_name(program), *arguments]
    return lambda: subprocess.run(command, input=stdin.encode(), check=True, timeout=60)


def store_for_pip(entry: Entry) -> Step:
    return run_helper("factorywager-keyring", "set", *entry.ref, stdin=make_value())


def store_for_git(entry: Entry) -> Step:
    request = f"protocol=https\nhost=a.test\nusername=ada\npassword={make_value()}\n\n"
    return run_helper("git-credential-factorywager", "store", stdin=request)


def call_python_keyring(entry: Entry) -> Step:
    return patch.dict(os.environ, FACTORYWAGER_HISTORY="1")(lambda: Keyring().set_password(*entry.ref, make_value()))


def call_set(entry: Entry) -> Step:
    return lambda: entry.secrets.set(*entry.ref, make_value())


def call_set_many(entry: Entry) -> Step:
    return lambda: entry.secrets.set_many(entry.service, {entry.name: make_value(), "other": make_value()})


def call_restore(entry: Entry) -> Step:
    entry.fill([make_value()])
    return lambda: entry.secrets.restore(*entry.ref, number=entry.secrets.versions(*entry.ref)[-2].number)


def await_call(entry: Entry, call: Callable) -> Step:
    async def step() -> None:
        async with AsyncSecrets(service=entry.service, history=True) as secrets:
            await call(secrets)

    return lambda: asyncio.run(step())


def call_store_securely(entry: Entry) -> Step:
    return await_call(entry, lambda secrets: SecretsManager(secrets).store_securely(entry.name, make_value()))


def call_migrate(entry: Entry) -> Step:
    return patch.dict(os.environ, TIER_API_TOKEN=make_value())(await_call(entry, migrate_from_env_file))


def call_rotate(entry: Entry) -> Step:
    return await_call(entry, lambda secrets: Rotation(secrets).rotate(entry.name, "generated"))


def call_sync(entry: Entry) -> Step:
    async def apply(secrets: AsyncSecrets) -> None:
        async with AsyncSecrets("memory", service=entry.service) as other:
            pair = Sync(secrets, other=other)
            await pair.apply()
            await other.set(*entry.ref, make_value())
            await pair.apply()

    return await_call(entry, apply)


WRITERS = (
    *(set_value, generate, edit, store_token, store_db, generate_jwt, copy_twice, rename, move_from_the_vault),
    *(restore_previous, restore_by_number, import_file, undo_import, migrate, undo_migration, restore_backup),
    *(rotate, undo_rotation, store_for_pip),
    *(call_set, call_set_many, call_restore, call_store_securely, call_migrate, call_python_keyring),
)
# These skip or reject a protected secret.
UNPROTECTED_WRITERS = (sync, undo_sync, pull_from_team, integrate, store_for_git, call_rotate, call_sync)
HELPER_NAMES = {integrate: "npm:a.test", store_for_git: "git:https://ada@a.test"}
NAMES = {
    store_token: "tier-api-token",
    call_migrate: "tier-api-token",
    store_db: "db-password",
    generate_jwt: "jwt-signing-key",
}


@pytest.fixture(params=["vault", "secret-service"])
def secrets(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Secrets]:
    if request.param != "vault":
        request.getfixturevalue("keyring").start()
    monkeypatch.setenv("FACTORYWAGER_STORE", request.param)
    monkeypatch.setattr(Session, "unlock_key", lambda _, program, record, refs: make_unlocker().ask(record, refs))
    with Secrets(history=True) as secrets:
        yield secrets


@pytest.mark.parametrize("is_protected", [False, True], ids=["plain", "protected"])
def test_restore_brings_back_the_value_that_any_write_replaced(
    secrets: Secrets, is_protected: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    writers = [*WRITERS] if is_protected else [*WRITERS, *UNPROTECTED_WRITERS]
    random.shuffle(writers)
    # Protection hides that two values are equal. Ten repeats are more than a history holds.
    repeat_counts = cycle([0] if is_protected else [0, 1, 0, 1, 10])

    for writer, repeats in zip(writers, repeat_counts, strict=False):
        service = f"com.example.{writer.__name__}"
        (tmp_path / service).mkdir()
        monkeypatch.chdir(tmp_path / service)
        Path("factorywager.toml").write_text(f'[project]\nname = "shop"\nservice = "{service}"\n[secrets.TOKEN]\n')
        ref = Ref(service, NAMES.get(writer, "token"))
        if writer in HELPER_NAMES:
            ref = Ref(HELPERS_SERVICE, HELPER_NAMES[writer])
        entry = Entry(secrets, ref, is_protected=is_protected)
        entry.fill(draw_values(random.choices([1, 2, 10], weights=[6, 2, 1])[0]))
        replace = writer(entry)

        before = entry.get()
        replace()
        after = entry.get()
        assert after != before, writer.__name__
        for _ in range(repeats):
            secrets.set(*ref, after)

        entry.restore()
        assert entry.get() == before, f"{writer.__name__}, then {repeats} repeats"
