"""An inner `fw run` reads each value again, and reuses the outer run's only if that would prompt or fail."""

import os
import sys

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.project.nested_runs.inheritance import OUTER_RUN
from factorywager.system.libc import create_memory_file
from harness.protection import protect

from .repository import STORED_LINE, Repository, enter_run, reveal

_LEASE = '[sources.lease]\nkind = "lease"\npath = "database/creds/shop"\n'


def _run_again(repo: Repository, folder: str = "") -> str:
    """Return the KEY that `fw run` delivers to a user who types "typed" at a prompt."""
    resolver = repo.open(folder, ask=lambda _: Secret("typed"))
    return reveal(resolver.resolve_for_program(["KEY"], ask=True, callers_first=True))["KEY"]


@pytest.mark.parametrize(
    ("keys", "stored", "expected"),
    [
        ("", "new", "new"),
        ("", None, "<missing_required>"),
        ('type = "int"', "ten", "<invalid>"),
        ('default = "default"', None, "default"),
        ('chain = ["store", "env", "prompt"]', "new", "new"),
        ('chain = ["store", "env", "prompt"]\ntype = "int"', "ten", "<invalid>"),
        ('chain = ["env", "prompt"]', None, "outer"),
        ('chain = ["env", "prompt"]\ndefault = "default"', None, "outer"),
        ('chain = ["env", "lease"]', None, "outer"),
        ('chain = ["prompt", "env"]', None, "typed"),
        ('chain = ["lease", "env"]', None, "<would_lease>"),
        ('chain = ["prompt"]', None, "typed"),
        ('chain = ["prompt"]\ndefault = "default"', None, "typed"),
    ],
)
def test_nested_run_reuses_the_outer_value_only_instead_of_prompting_or_requesting_a_lease(
    repo: Repository, keys, stored, expected
) -> None:
    repo.add(f"{_LEASE}[secrets.KEY]\n{keys}")
    enter_run(repo.open(), {"KEY": "outer"})
    if stored is not None:
        repo.set("shop/key", stored)
    assert _run_again(repo) == expected


@pytest.mark.parametrize(
    ("keys", "dotenvs", "expected"),
    [
        ("", None, "outer"),
        ('chain = ["store"]', None, "<failed>"),
        ('chain = ["store"]', {".env": STORED_LINE}, "outer"),
    ],
)
def test_nested_run_with_a_locked_store_reuses_the_outer_value_if_env_is_a_permitted_source(
    repo: Repository, keys, dotenvs, expected
) -> None:
    repo.add(f"[secrets.KEY]\n{keys}", dotenvs)
    enter_run(repo.open(), {"KEY": "outer"})
    repo.store.is_locked = True
    assert _run_again(repo) == expected


def test_nested_run_with_a_locked_store_reuses_the_outer_value_without_an_unlock_dialog(repo: Repository) -> None:
    repo.add("[secrets.KEY]")
    repo.set("shop/key", "stored")
    enter_run(repo.open(), {"KEY": "outer"}, timestamp=1)  # before the entry was changed
    repo.store.is_locked = True
    repo.operations.interactive = True
    outcome = run(repo.open().resolve_for_program(["KEY"]))["KEY"]
    assert (outcome.value, outcome.source) == (Secret("outer"), OUTER_RUN)
    assert "the store is locked" in outcome.problem
    assert repo.store.dialogs == 0


def test_nested_run_returns_reused_and_newly_resolved_values_in_manifest_order(repo: Repository) -> None:
    repo.add('[secrets]\nOTHER = { default = "other" }\nKEY = { chain = ["env", "prompt"] }\nURL = {}')
    enter_run(repo.open(), {"KEY": "outer"})
    values = reveal(repo.open().resolve_for_program(["KEY", "OTHER"]))
    assert list(values.items()) == [("OTHER", "other"), ("KEY", "outer")]
    with pytest.raises(ArgumentValueError, match="UNKNOWN is not declared"):
        run(repo.open().resolve_for_program(["UNKNOWN"]))


def test_a_dotenv_line_wins_over_the_outer_run_s_value(repo: Repository) -> None:
    repo.add("[secrets.KEY]", {".env": "KEY=line"})
    repo.set("shop/key", "outer")
    enter_run(repo.open(), {"KEY": "outer"})
    assert _run_again(repo) == "line"


@pytest.mark.parametrize(("stored", "expected"), [(None, "given"), ("stored", "stored")])
def test_nested_run_uses_the_value_of_a_projectless_outer_run_only_if_none_is_stored(
    repo: Repository, stored, expected
) -> None:
    repo.add("[secrets.KEY]")
    enter_run(None, {"KEY": "given"})
    if stored is not None:
        repo.set("shop/key", stored)
    assert _run_again(repo) == expected


def test_nested_run_with_a_locked_store_reuses_the_outer_secret_file_while_it_exists(repo: Repository) -> None:
    repo.add('[secrets.KEY]\nas = { file = "key.pem", variable = "key_path" }')
    path = repo.root / "key.pem"
    path.write_text("outer" * 10_000)
    enter_run(repo.open(), {"key_path": str(path)})
    repo.store.is_locked = True
    assert _run_again(repo) == "outer" * 10_000
    path.unlink()
    assert _run_again(repo) == "<failed>"


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_nested_run_with_a_locked_store_reuses_the_outer_in_memory_secret_file(repo: Repository) -> None:
    repo.add('[secrets.KEY]\nas = { file = "key.pem" }')
    with open(create_memory_file("key.pem"), "wb", buffering=0) as file:
        file.write(b"outer")
        enter_run(repo.open(), {"KEY": f"/proc/{os.getpid()}/fd/{file.fileno()}"})
        repo.store.is_locked = True
        assert _run_again(repo) == "outer"


# --- protected secrets ----------------------------------------------------------------------


@pytest.mark.parametrize(("delay_ms", "expected", "prompts"), [(0, "outer", 0), (-2, "stored", 1)])
def test_a_protected_secret_prompts_only_if_it_has_changed(repo: Repository, delay_ms, expected, prompts) -> None:
    repo.use_vault()
    repo.add('[secrets.KEY]\nchain = ["store"]')
    protect(repo.store, "shop", "key", "stored")
    (info,) = run(repo.operations.list("shop"))
    enter_run(repo.open(), {"KEY": "outer"}, timestamp=int(info.modified.timestamp() * 1000) + delay_ms)
    outcome = run(repo.open().resolve_for_program(["KEY"]))["KEY"]
    assert (outcome.value, outcome.problem) == (Secret(expected), None)
    assert len(repo.prompts) == prompts


@pytest.mark.parametrize(("service", "expected"), [("shop", "outer"), ("shop.web", "stored")])
def test_nested_run_in_an_app_reuses_the_root_s_protected_secret_unless_the_app_has_its_own(
    repo: Repository, service, expected
) -> None:
    repo.use_vault()
    repo.add("[secrets.KEY]")
    repo.add("", None, "web", "shop.web")
    protect(repo.store, service, "key", "stored")
    enter_run(repo.open(), {"KEY": "outer"})
    assert _run_again(repo, "web") == expected


def test_a_value_from_a_run_without_a_project_never_replaces_a_protected_secret(repo: Repository) -> None:
    repo.use_vault()
    repo.add("[secrets.KEY]")
    repo.add("", None, "web", "shop.web")
    protect(repo.store, "shop", "key", "stored")
    enter_run(None, {"KEY": "given"})
    assert _run_again(repo, "web") == "stored"
    assert repo.prompts == [[Ref("shop", "key")]]
