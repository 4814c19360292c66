"""What commands report when a store fails partway."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager.errors import PlatformError, StorageFullError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.choice import FixedChoice
from factorywager.stores.memory import MemoryStore
from factorywager.stores.registry import Registry
from factorywager.stores.store import Options, Terms
from harness.in_process import fw
from harness.runner import Result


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


def _outcomes(done: Result) -> dict[str, str]:
    return {entry["variable"]: entry["outcome"] for entry in done.json()["entries"]}


@pytest.mark.parametrize("room", [0, 1, 2])
def test_a_migration_that_fails_halfway_reports_it_and_resumes(room: int, serve: Any, env_file: str) -> None:
    store = Faulty(room)
    serve(store)
    done = fw("migrate", env_file, "--json", status=16)
    variables = ["DATABASE_HOST", "DATABASE_USER", "TIER_API_TOKEN"]
    expected = dict(zip(variables, ["migrated"] * room + ["not-written"] * (3 - room), strict=True))
    assert _outcomes(done) == expected
    assert "error: com.factorywager.cli/" in done.err
    assert "(store: memory)" in done.err
    assert "still contains" not in done.err
    store.room = 1000
    done = fw("migrate", env_file, "--json")
    expected = dict(zip(variables, ["unchanged"] * room + ["migrated"] * (3 - room), strict=True))
    assert _outcomes(done) == expected


@pytest.mark.parametrize("force", [False, True])
def test_migrate_fails_if_the_store_alters_values(force: bool, serve: Any, env_file: str) -> None:
    store = Faulty()
    serve(store)
    if force:
        fw("set database-host before --quiet --service local.project")
    store.alter = True
    options = ["--force", "--only", "DATABASE_HOST"] if force else []
    done = fw("migrate", env_file, "--service", "local.project", *options, status=17 if force else 12)
    assert "migrated" not in done.text
    assert "replaced" not in done.text
    assert ("verification failed" if force else "a different value") in done.err


def test_migrate_writes_nothing_if_one_value_conflicts(serve: Any, env_file: str) -> None:
    serve(Faulty())
    fw("store-token before --service local.project")
    done = fw("migrate", env_file, "--json", "--service", "local.project", status=12)
    outcomes = _outcomes(done)
    assert outcomes == {"DATABASE_HOST": "not-written", "DATABASE_USER": "not-written", "TIER_API_TOKEN": "conflict"}
    assert [entry["name"] for entry in fw("list --all --json").json()] == ["tier-api-token"]


@pytest.mark.external  # git
def test_doctor_reports_a_store_that_alters_values(serve: Any) -> None:
    store = Faulty(alter=True)
    serve(store)
    document = fw("doctor --json", status=PlatformError.exit_status).json()
    assert document["works"] is False
    assert document["exit_status"] == PlatformError.exit_status
    assert document["sections"]["round trip"][0]["state"] == "problem"
    assert store._entries == {}, "the throw-away entry was left behind"


def test_generate_jwt_keeps_a_key_that_was_created_concurrently(serve: Any) -> None:
    class Raced(Faulty):
        def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
            yield from super().create(ref, Secret("theirs"), terms, options)
            return (yield from super().create(ref, value, terms, options))

    serve(Raced())
    fw("generate-jwt", status=12)
    assert fw("get jwt-signing-key").text == "theirs\n"
