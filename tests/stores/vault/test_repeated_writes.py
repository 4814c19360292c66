"""Writing the same value again gets a version number, and pushes no other value out of the vault's history."""

import random
from collections.abc import Iterator
from itertools import groupby

import pytest

from factorywager import Secrets
from factorywager.errors import CorruptError
from factorywager.flow.blocking import run
from factorywager.stores.vault.store import VaultStore
from harness.backups import KEY, PUBLIC
from harness.in_process import fw

SERVICE = "com.example.repeats"


@pytest.fixture
def secrets(monkeypatch: pytest.MonkeyPatch, tmp_path) -> Iterator[Secrets]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setenv("FACTORYWAGER_SERVICE", SERVICE)
    with Secrets(VaultStore(), service=SERVICE) as secrets:
        yield secrets


def write(secrets: Secrets, *values: str, name: str = "token") -> None:
    for value in values:
        secrets.set(name, value)


def read_history(secrets: Secrets, name: str = "token") -> dict[int, str | None]:
    return {version.number: secrets.get_version(name, number=version.number) for version in secrets.versions(name)}


def drop_repeats(values) -> list[str]:
    return [value for value, _ in groupby(values)]


def test_the_vault_keeps_the_last_ten_versions_and_the_last_ten_values(secrets: Secrets) -> None:
    # The first ten writes and those after a long time without repeats take different paths.
    counts = [1, 2, *[1] * 22, 12, *random.choices([1, 1, 2, 4], k=12)]
    written = []
    for index, count in enumerate(counts):
        for value in [f"made-up-{index:02}"] * count:
            write(secrets, value)
            written.append(value)

            history = read_history(secrets)
            assert list(history.items())[-10:] == list(enumerate(written, 1))[-10:]
            assert drop_repeats(history.values()) == drop_repeats(written)[-10:]
            older = list(history.values())[:-10]
            assert older == drop_repeats(older)


@pytest.mark.parametrize("repeats", [2, 12])
def test_restore_skips_the_versions_that_equal_the_current_value(secrets: Secrets, repeats: int) -> None:
    write(secrets, "older", "good", *["wrong"] * repeats)
    assert fw("secret restore token --json").json()["restored"] == 2
    assert secrets.get("token") == "good"
    fw("secret restore token")
    assert secrets.get("token") == "wrong"


def test_restore_succeeds_if_every_version_has_the_same_value(secrets: Secrets) -> None:
    write(secrets, "same", "same", "same")
    assert fw("secret restore token --json").json()["restored"] == 2


@pytest.mark.parametrize("line", ["set token -", "secret restore token"])
def test_a_damaged_value_with_a_full_history_can_be_replaced(secrets: Secrets, line: str) -> None:
    write(secrets, *["good"] * 10)
    damage = "update versions set sealed = zeroblob(length(sealed)) where number = 10"
    store = secrets.operations.store.chosen
    run(store.access.write(lambda entries: entries._engine.execute(damage), secrets.operations.terms()))
    fw("get token", status=CorruptError.exit_status)

    fw(line, stdin="good")
    assert secrets.get("token") == "good"


def test_rename_keeps_every_value_of_a_history_with_repeats_and_needs_no_yes(secrets: Secrets) -> None:
    values = [f"made-up-{index}" for index in range(10)]
    write(secrets, *values, *values[-1:] * 12)
    assert fw("rename token new --json").json()["lost"] == []
    assert list(read_history(secrets, "new").values()) == values


def test_repeating_a_copy_adds_no_version(secrets: Secrets) -> None:
    write(secrets, *(f"made-up-{index}" for index in range(10)))
    write(secrets, "replaced", name="target")
    fw("copy token target --yes")
    history = read_history(secrets, "target")
    fw("copy token target")
    assert read_history(secrets, "target") == history


@pytest.mark.parametrize("is_backup_newer", [True, False])
def test_merging_a_backup_drops_repeats_before_other_values(secrets: Secrets, tmp_path, is_backup_newer: bool) -> None:
    other = {"FACTORYWAGER_HOME": str(tmp_path / "other")}
    (tmp_path / "key").write_text(f"{KEY}\n")
    write(secrets, "good", *["wrong"] * 9)
    fw("set token", stdin="other", env=other)
    fw("store backup saved --to", PUBLIC, env=other)
    if not is_backup_newer:
        write(secrets, "wrong")

    fw("store restore saved --key key")
    assert set(read_history(secrets).values()) == {"good", "wrong", "other"}


def test_restoring_an_old_backup_again_does_not_bury_the_value_that_a_copy_replaced(secrets: Secrets, tmp_path) -> None:
    (tmp_path / "key").write_text(f"{KEY}\n")
    write(secrets, "replaced")
    fw("store backup saved --to", PUBLIC)
    write(secrets, "one", "two", name="source")
    fw("copy source token --yes")

    fw("store restore saved --key key")
    fw("secret restore token")
    assert secrets.get("token") == "replaced"


@pytest.mark.external
@pytest.mark.parametrize("repeats", [2, 12])
@pytest.mark.parametrize(
    "line", ["secret move token --to-store secret-service", "store restore saved --key key --store secret-service"]
)
def test_the_value_before_the_repeats_reaches_the_keyring(
    keyring, secrets: Secrets, tmp_path, line: str, repeats: int
) -> None:
    keyring.start()
    (tmp_path / "key").write_text(f"{KEY}\n")
    write(secrets, "good", *["wrong"] * repeats)
    fw("store backup saved --to", PUBLIC)

    fw(line)
    fw("secret restore token --store secret-service")
    assert fw("get token --store secret-service").text == "good\n"
