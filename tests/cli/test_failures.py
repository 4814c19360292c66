"""What commands report when a store fails partway."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager.cli import main as module
from factorywager.errors import PlatformError, StorageFullError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.choice import FixedChoice
from factorywager.stores.memory import MemoryStore
from factorywager.stores.registry import Registry
from factorywager.stores.store import Options, Terms


class Faulty(MemoryStore):
    """A memory store that survives its commands, takes ``room`` writes, and may forget or alter what it is given."""

    def __init__(self, room: int = 1000, alter: bool = False) -> None:
        super().__init__()
        self.room = room
        self.alter = alter

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        self._take_room()
        return super().set(ref, Secret("altered") if self.alter else value, terms, options)

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        self._take_room()
        return super().create(ref, Secret("altered") if self.alter else value, terms, options)

    def _take_room(self) -> None:
        if self.room == 0:
            raise StorageFullError("no space left")
        self.room -= 1

    def close(self) -> None:
        pass


@pytest.fixture
def serve(monkeypatch: pytest.MonkeyPatch) -> Callable[[MemoryStore], None]:
    """Makes a store the one that commands of this process use."""

    def use(store: MemoryStore) -> None:
        monkeypatch.setattr(Registry, "select_store", lambda *_: FixedChoice(store))

    return use


@pytest.fixture
def env_file(tmp_path: Path) -> str:
    (tmp_path / "project").mkdir()
    file = tmp_path / "project/three.env"
    file.write_text("DATABASE_HOST=one\nDATABASE_USER=two\nTIER_API_TOKEN=three\n")
    return str(file)


def _outcomes(out: str) -> dict[str, str]:
    return {entry["variable"]: entry["outcome"] for entry in json.loads(out)["entries"]}


@pytest.mark.parametrize("room", [0, 1, 2])
def test_a_migration_that_fails_halfway_reports_it_and_resumes(
    room: int, serve: Any, env_file: str, capfd: pytest.CaptureFixture[str]
) -> None:
    store = Faulty(room)
    serve(store)
    assert module.main(["migrate", env_file, "--json"]) == 16
    out, err = capfd.readouterr()
    variables = ["DATABASE_HOST", "DATABASE_USER", "TIER_API_TOKEN"]
    expected = dict(zip(variables, ["migrated"] * room + ["not-written"] * (3 - room), strict=True))
    assert _outcomes(out) == expected
    assert "error: com.factorywager.cli/" in err
    assert "(store: memory)" in err
    assert "still contains" not in err
    store.room = 1000
    assert module.main(["migrate", env_file, "--json"]) == 0
    expected = dict(zip(variables, ["unchanged"] * room + ["migrated"] * (3 - room), strict=True))
    assert _outcomes(capfd.readouterr().out) == expected


@pytest.mark.parametrize("force", [False, True])
def test_migrate_fails_if_the_store_alters_values(
    force: bool, serve: Any, env_file: str, capfd: pytest.CaptureFixture[str]
) -> None:
    store = Faulty()
    serve(store)
    if force:
        assert module.main(["set", "database-host", "before", "--quiet", "--service", "local.project"]) == 0
    store.alter = True
    options = ["--force", "--only", "DATABASE_HOST"] if force else []
    assert module.main(["migrate", env_file, "--service", "local.project", *options]) == (17 if force else 12)
    out, err = capfd.readouterr()
    assert "migrated" not in out
    assert "replaced" not in out
    assert ("verification failed" if force else "a different value") in err


def test_migrate_writes_nothing_if_one_value_conflicts(
    serve: Any, env_file: str, capfd: pytest.CaptureFixture[str]
) -> None:
    serve(Faulty())
    module.main(["store-token", "before", "--service", "local.project"])
    assert module.main(["migrate", env_file, "--json", "--service", "local.project"]) == 12
    outcomes = _outcomes(capfd.readouterr().out)
    assert outcomes == {"DATABASE_HOST": "not-written", "DATABASE_USER": "not-written", "TIER_API_TOKEN": "conflict"}
    assert module.main(["list", "--all", "--json"]) == 0
    assert [entry["name"] for entry in json.loads(capfd.readouterr().out)] == ["tier-api-token"]


@pytest.mark.external  # git
def test_doctor_reports_a_store_that_alters_values(serve: Any, capfd: pytest.CaptureFixture[str]) -> None:
    store = Faulty(alter=True)
    serve(store)
    assert module.main(["doctor", "--json"]) == PlatformError.exit_status
    document = json.loads(capfd.readouterr().out)
    assert document["works"] is False
    assert document["exit_status"] == PlatformError.exit_status
    assert document["sections"]["round trip"][0]["state"] == "problem"
    assert store._entries == {}, "the throw-away entry was left behind"


def test_generate_jwt_keeps_a_key_that_was_created_concurrently(serve: Any, capfd: pytest.CaptureFixture[str]) -> None:
    class Raced(Faulty):
        def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
            yield from super().create(ref, Secret("theirs"), terms, options)
            return (yield from super().create(ref, value, terms, options))

    serve(Raced())
    assert module.main(["generate-jwt"]) == 12
    assert module.main(["get", "jwt-signing-key"]) == 0
    assert capfd.readouterr().out == "theirs\n"
