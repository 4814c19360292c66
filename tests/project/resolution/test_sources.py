"""File, program and store sources, and the references in their values."""

import asyncio
import json
import os
import subprocess
import sys
import threading
import time
import warnings
from base64 import urlsafe_b64encode
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    CorruptError,
    DeadlineError,
    ExpiredWarning,
    FactoryWagerError,
    LockedError,
    NotFoundError,
    PlatformError,
)
from factorywager.flow import Deadline, Flow, Pause, Work, asynchronous, blocking
from factorywager.flow.gather import FlowResult, Gather
from factorywager.model import Ref, Secret
from factorywager.project.outcome import ValueOutcome
from harness.parts import require
from harness.process import eventually, lives

from .projects import ResolverProject

_FILE = '[sources.team]\nkind = "file"\npath = "team.env"\n[secrets.A]\nchain = ["team", "env"]\n'
_COMMAND = (
    '[sources.tool]\nkind = "command"\ncommand = {argv}\n[secrets.A]\nname = "the entry"\nchain = ["tool", "env"]\n'
)


def _one(shop: ResolverProject) -> ValueOutcome:
    (outcome,) = shop.outcomes("A").values()
    return outcome


def _failure(shop: ResolverProject) -> FactoryWagerError:
    outcome = _one(shop)
    assert outcome.status == "failed", outcome
    assert outcome.error is not None
    return outcome.error


def test_chain_item_can_override_the_name_looked_up_in_a_store_env_or_file_source(tmp_path: Path) -> None:
    places = {"store": ("x/y", "of the store"), "env": ("OTHER", "of the environment"), "team": ("B", "of the file")}
    (tmp_path / "team.env").write_text("A=wrong\nB=of the file\n")
    for source, (name, found) in places.items():
        link = f'{{ source = "{source}", name = "{name}" }}'
        shop = ResolverProject(
            f'[sources.team]\nkind = "file"\npath = "team.env"\n[secrets.A]\nchain = [{link}]\n',
            {"a": "wrong"},
            {"A": "wrong", "OTHER": "of the environment"},
            root=str(tmp_path),
        )
        blocking.run(shop.operations.set(Ref("shop", "x/y"), Secret("of the store")))
        outcome = _one(shop)
        assert outcome.value is not None
        assert outcome.value.reveal() == found


def test_a_jwt_that_expires_soon_resolves_with_a_warning() -> None:
    def token(days: float) -> str:
        claims = json.dumps({"exp": time.time() + days * 86_400}).encode()
        return ".".join(urlsafe_b64encode(each).decode().rstrip("=") for each in (b'{"alg":"ES256"}', claims, b"x"))

    with pytest.warns(ExpiredWarning, match="A is a JWT that expires on 20"):
        assert _one(ResolverProject('[secrets.A]\ntype = "jwt"\n', {"a": token(13)})).status == "resolved"
    with warnings.catch_warnings():
        warnings.simplefilter("error", ExpiredWarning)
        assert _one(ResolverProject('[secrets.A]\ntype = "jwt"\n', {"a": token(15)})).status == "resolved"


# --- files ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("team.env", "B=x\nexport A='v 1'\n"),
        ("team.json", '{"A": "v 1"}'),
        ("team.toml", 'A = "v 1"'),
        ("t.yaml", "a: v 1"),
    ],
)
def test_a_file_source_reads_dotenv_json_toml_and_yaml(tmp_path: Path, path: str, text: str) -> None:
    (tmp_path / path).write_text(text)
    shop = ResolverProject(_FILE.replace("team.env", path), root=str(tmp_path))
    assert (shop.values(), _one(shop).source) == ({"A": "v 1"}, f"team ({tmp_path / path})")


def test_a_missing_source_file_falls_through_to_the_next_source(tmp_path: Path) -> None:
    shop = ResolverProject(_FILE, {}, {"A": "env"}, root=str(tmp_path))
    assert shop.values() == {"A": "env"}
    assert str(_one(shop).tried[0]) == f"team ({tmp_path}{os.sep}team.env) does not exist"


def test_file_source_replaces_the_profile_placeholder_in_its_path(tmp_path: Path) -> None:
    (tmp_path / "team.dev.env").write_text("A=dev")
    text = "[profiles.dev]\ninherits = ['default']\n" + _FILE.replace("team.env", "team.{profile}.env")
    assert ResolverProject(text, root=str(tmp_path), named=["dev"]).values() == {"A": "dev"}


@pytest.mark.parametrize("path", ["../outside.env", "{tmp}/outside.env", "link.env"])
def test_a_file_outside_of_the_project_is_read_only_if_allowed(tmp_path: Path, path: str) -> None:
    root = tmp_path / "project"
    root.mkdir()
    (tmp_path / "outside.env").write_text("A=out")
    (root / "link.env").symlink_to(tmp_path / "outside.env")
    text = _FILE.replace("team.env", path.replace("{tmp}", str(tmp_path)))
    assert isinstance(_failure(ResolverProject(text, {}, {"A": "env"}, root=str(root))), AccessDeniedError)
    assert ResolverProject(text, root=str(root), allowed=True).values() == {"A": "out"}


@pytest.mark.parametrize(
    "raw",
    [b"A=encrypted:BDqDBibm4wsYqMpCjTQ6BsDHmMadg9K3\n", b"A=\xff\n", b"A='x"],
)
def test_an_unparsable_source_file_fails_instead_of_falling_through(tmp_path: Path, raw: bytes) -> None:
    (tmp_path / "team.env").write_bytes(raw)
    assert isinstance(_failure(ResolverProject(_FILE, {}, {"A": "env"}, root=str(tmp_path))), CorruptError)


@pytest.fixture
def sealed(tmp_path: Path) -> str:
    """A file of values that is sealed to a key of age and to one of SSH; the first one's identity."""
    age, keygen, ssh = require("age", "age-keygen", "ssh-keygen")
    subprocess.run([ssh, "-q", "-t", "ed25519", "-N", "", "-f", tmp_path / "ssh"], check=True, timeout=60)
    identity = subprocess.run([keygen], check=True, capture_output=True, text=True, timeout=60).stdout
    (tmp_path / "age").write_text(identity)
    recipients = ["-i", tmp_path / "age", "-R", tmp_path / "ssh.pub"]
    argv = [age, "--encrypt", *recipients, "--armor", "-o", tmp_path / "team.env.age"]
    subprocess.run(argv, input=b"A='v 1'\n", check=True, timeout=60)
    return identity


_SEALED = _FILE.replace("team.env", "team.env.age")


@pytest.mark.external
@pytest.mark.parametrize("world", ["blocking", "asyncio"])
def test_a_sealed_file_is_opened_with_the_identity_in_the_store(tmp_path: Path, sealed: str, world: str) -> None:
    there = {"PATH": os.environ["PATH"]}
    shop = ResolverProject(_SEALED, {"age-identity": sealed}, there, root=str(tmp_path))
    flow = shop.resolver.resolve_all()
    found = blocking.run(flow) if world == "blocking" else asyncio.run(asynchronous.run(flow))
    assert found["A"].value == Secret("v 1")


@pytest.mark.external
def test_auth_identity_selects_where_the_age_identity_is_read_from(tmp_path: Path, sealed: str) -> None:
    there = {"PATH": os.environ["PATH"], "KEY": (tmp_path / "ssh").read_text()}
    for where in ("env:KEY", "store:key", "fw://shop/key"):
        text = _SEALED.replace('.age"\n', f'.age"\nauth = {{ identity = "{where}" }}\n')
        assert ResolverProject(text, {"key": sealed}, there, root=str(tmp_path)).values() == {"A": "v 1"}


@pytest.mark.external
def test_a_sealed_file_that_cannot_be_decrypted_fails_with_the_reason(tmp_path: Path, sealed: str) -> None:
    there = {"PATH": os.environ["PATH"], "A": "env"}
    error = _failure(ResolverProject(_SEALED, {}, there, root=str(tmp_path)))
    assert isinstance(error, LockedError)
    assert "no identity was found in store (memory: shop/age-identity)" in str(error)
    (other,) = require("age-keygen")
    key = subprocess.run([other], check=True, capture_output=True, text=True, timeout=60).stdout
    assert isinstance(
        _failure(ResolverProject(_SEALED, {"age-identity": key}, there, root=str(tmp_path))), AuthenticationError
    )
    assert "install age" in str(
        _failure(ResolverProject(_SEALED, {"age-identity": sealed}, {"PATH": ""}, root=str(tmp_path))).hint
    )


# --- programs -------------------------------------------------------------------------------


def _program(code: str, *arguments: str) -> str:
    return _COMMAND.format(argv=[sys.executable, "-c", code, *arguments])


@pytest.mark.external
def test_command_source_runs_only_if_the_project_is_trusted(tmp_path: Path) -> None:
    code = "import os, sys; open('ran', 'w'); print(sys.argv[1] + '|' + os.environ['B'])"
    text = _program(code, "{name}; $B")
    assert isinstance(
        _failure(ResolverProject(text, {}, {"A": "env", "B": "b"}, root=str(tmp_path))), AccessDeniedError
    )
    assert not (tmp_path / "ran").exists()
    environment = {"B": "b", "FACTORYWAGER_VAULT_PASSPHRASE_FILE": "/x"}
    assert ResolverProject(text, {}, environment, root=str(tmp_path), allowed=True).values() == {"A": "the entry; $B|b"}
    assert (tmp_path / "ran").exists()


@pytest.mark.external
def test_a_program_s_output_is_cached_until_max_age(tmp_path: Path) -> None:
    counts = "import os; n = len(os.listdir('.')); open(str(n), 'w'); print(f'{n} times\\nbefore')"
    text = _program(counts).replace("[secrets.A]", 'max_age = "1h"\n[secrets.A]')
    shop = ResolverProject(text, {}, root=str(tmp_path), allowed=True)
    assert shop.values() == {"A": "0 times\nbefore"}
    assert shop.values(mint=True) == {"A": "1 times\nbefore"}  # what only looks keeps nothing
    assert shop.values(mint=True) == shop.values() == {"A": "1 times\nbefore"}
    old = f"{time.time() - 3601:.0f}\nold"
    blocking.run(shop.operations.set(Ref("shop/kept/tool", "the entry"), Secret(old)))
    assert shop.values() == {"A": "2 times\nbefore"}


@pytest.mark.external
def test_the_error_of_a_failed_program_omits_its_output(tmp_path: Path) -> None:
    text = _program("import sys; sys.exit('hunter2')")
    error = _failure(ResolverProject(text, {}, {"A": "env"}, root=str(tmp_path), allowed=True))
    assert isinstance(error, PlatformError)
    assert "exited with status 1" in str(error)
    assert "hunter2" not in f"{error} {error.hint}"


@pytest.mark.external
def test_a_program_with_empty_output_falls_through_to_the_next_source(tmp_path: Path) -> None:
    assert ResolverProject(_program("print()"), {}, {"A": "env"}, root=str(tmp_path), allowed=True).values() == {
        "A": "env"
    }


@pytest.mark.external
def test_a_hanging_program_fails_at_the_timeout(tmp_path: Path) -> None:
    text = _program("import os, select; open(f'{os.getpid()}.pid', 'w'); select.select([], [], [])")
    assert isinstance(
        _failure(ResolverProject(text, {}, {}, root=str(tmp_path), allowed=True, timeout=0.3)), DeadlineError
    )
    eventually(lambda: not any(lives(int(file.stem)) for file in tmp_path.glob("*.pid")), "the program has ended")


@pytest.mark.external
def test_generator_command_runs_only_if_the_project_is_trusted(tmp_path: Path) -> None:
    argv = [sys.executable, "-c", "print('made')"]
    text = f"[secrets.A]\ngenerate = {{ kind = 'command', command = {argv} }}\n"
    assert ResolverProject(text, root=str(tmp_path)).statuses(mint=True) == {"A": "failed"}
    shop = ResolverProject(text, root=str(tmp_path), allowed=True)
    assert (shop.values(mint=True), shop.stored("a")) == ({"A": "made"}, "made")


# --- further stores -------------------------------------------------------------------------


def test_vault_source_reads_from_the_vault_instead_of_the_selected_store() -> None:
    vault = Secrets("vault")
    vault.set("shop", "a", "of the vault")
    vault.close()
    shop = ResolverProject('[sources.safe]\nkind = "vault"\n[secrets.A]\nchain = ["safe"]\n', {"a": "of memory"})
    assert shop.values() == {"A": "of the vault"}
    shop.resolver.close()


def test_unusable_store_source_fails_only_the_secrets_that_use_it() -> None:
    shop = ResolverProject(
        '[sources.x]\nkind = "openbao"\n[secrets.A]\nchain = ["x", "env"]\n[secrets.B]\n', {"b": "1"}, {"A": "e"}
    )
    assert shop.statuses() == {"A": "failed", "B": "resolved"}


# --- references -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("fw://shop/token", "p/w"),
        ("postgres://u:fw://shop/token|percent@h/db", "postgres://u:p%2Fw@h/db"),
        ("fw://shop/alias", "fw://shop/token"),  # once
        ("fw://shop/doc?field=/k", "part"),
        ("no reference: sfw://x", "no reference: sfw://x"),
    ],
)
def test_fw_references_in_an_environment_variable_are_resolved_but_not_recursively(text: str, value: str) -> None:
    entries = {"token": "p/w", "alias": "fw://shop/token", "doc": '{"k": "part"}'}
    assert ResolverProject("[secrets.A]\nchain = ['env']\n", entries, {"A": text}).values() == {"A": value}


def test_stored_value_is_resolved_as_an_fw_reference_only_if_it_contains_nothing_else() -> None:
    shop = ResolverProject(
        "[secrets.A]\n[secrets.B]\n", {"a": "fw://shop/token", "b": "see fw://shop/token", "token": "t"}
    )
    assert shop.values() == {"A": "t", "B": "see fw://shop/token"}


@pytest.mark.parametrize(
    ("text", "kind", "says"),
    [
        ("fw://shop/tokne", NotFoundError, "did you mean token?"),
        ("fw://com.example.other/x", AccessDeniedError, "outside this project"),
        ("fw://com.factorywager.vault/x", AccessDeniedError, "reserved for FactoryWager"),
        ("fw://shop/a?verson=1", CorruptError, "reserved"),
        ("http://fw://shop/token?x=1", CorruptError, "where the reference at character 8 ends"),
        ("x fw://shop/token|upper", CorruptError, "unknown filter"),
        ("x fw://", CorruptError, "character 3"),
    ],
)
def test_an_unresolvable_reference_is_a_failure(text: str, kind: type[FactoryWagerError], says: str) -> None:
    shop = ResolverProject(
        "[secrets.A]\nchain = ['env']\n", {"token": "t", "com.example.other/x": "theirs"}, {"A": text}
    )
    error = _failure(shop)
    assert isinstance(error, kind)
    assert says in str(error)


def test_references_of_an_allowed_project_reach_other_services() -> None:
    entries = {"com.example.other/x": "theirs"}
    shop = ResolverProject("[secrets.A]\nchain = ['env']\n", entries, {"A": "fw://com.example.other/x"}, allowed=True)
    assert shop.values() == {"A": "theirs"}


# --- side by side ---------------------------------------------------------------------------


def _both(flow: Flow[list[FlowResult[str]]], world: str) -> list[FlowResult[str]]:
    return blocking.run(flow) if world == "blocking" else asyncio.run(asynchronous.run(flow))


def _together(flows: Sequence[Flow[str]], seconds: float) -> Flow[list[FlowResult[str]]]:
    return (yield Gather(flows, Deadline(seconds), "it did not answer"))


@pytest.mark.parametrize("world", ["blocking", "asyncio"])
def test_concurrent_source_lookups_overlap_in_blocking_and_asyncio_mode(world: str) -> None:
    both = threading.Barrier(2, timeout=30)

    def meets(name: str) -> Flow[str]:
        yield Work(both.wait, Deadline(30))
        return name

    assert _both(_together([meets("a"), meets("b")], 30), world) == [("a", None), ("b", None)]


@pytest.mark.parametrize("world", ["blocking", "asyncio"])
def test_failed_or_slow_source_lookup_does_not_affect_concurrent_lookups(world: str) -> None:
    def fails() -> Flow[str]:
        yield Pause(0)
        raise LockedError("locked")

    def late() -> Flow[str]:
        while not over.is_set():
            yield Pause(0.01)
        return "late"

    def here() -> Flow[str]:
        yield Pause(0)
        return "here"

    over = threading.Event()
    try:
        first, second, third = _both(_together([fails(), late(), here()], 0.3), world)
        if any(isinstance(quick.failure, DeadlineError) for quick in (first, third)):  # the machine has stalled
            first, second, third = _both(_together([fails(), late(), here()], 20), world)
    finally:
        over.set()
    assert isinstance(first.failure, LockedError)
    assert isinstance(second.failure, DeadlineError)
    assert third == ("here", None)


@pytest.mark.parametrize("world", ["blocking", "asyncio"])
def test_unexpected_exception_in_a_concurrent_source_lookup_propagates(world: str) -> None:
    def breaks() -> Flow[str]:
        yield Pause(0)
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        _both(_together([breaks(), breaks()], 30), world)


def test_store_and_file_sources_resolve_together_sync_and_async(tmp_path: Path) -> None:
    """With both the blocking and the asyncio driver."""
    (tmp_path / "team.env").write_text("B=file")
    text = '[sources.team]\nkind = "file"\npath = "team.env"\n[secrets.A]\n[secrets.B]\nchain = ["team"]\n'
    shop = ResolverProject(text, {"a": "store"}, root=str(tmp_path))
    assert shop.values() == {"A": "store", "B": "file"}
    values: Mapping[str, ValueOutcome] = asyncio.run(asynchronous.run(shop.resolver.resolve_all()))
    assert {name: each.value for name, each in values.items()} == {"A": Secret("store"), "B": Secret("file")}
