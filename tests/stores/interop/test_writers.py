"""What python-keyring, keytar, keyring-rs and go-keyring keep: recognised, shown as theirs, taken over when told to."""

from pathlib import Path

import pytest

from factorywager.errors import ConflictError
from factorywager.flow import asynchronous, blocking
from factorywager.migration import adopt
from factorywager.operations import Operations
from factorywager.stores.credential_manager import advapi
from factorywager.stores.credential_manager import foreign as windows_foreign
from factorywager.stores.secret_service.foreign import recognize_entry
from factorywager.stores.secret_service.store import SecretServiceStore
from harness.command_line import CommandLine
from harness.pages.reference import problems
from harness.runner import Result
from harness.samples import ODD_TEXTS
from harness.servers.gnome_keyring import GnomeKeyring
from harness.writers import GoKeyring, Peer

pytestmark = pytest.mark.external

SERVICE = "com.example.writers"
PEERS = ("python-keyring", "keytar", "keyring-rs")
WRITERS = (*PEERS, "go-keyring")


@pytest.fixture
def command(daemon: GnomeKeyring, tmp_path: Path) -> CommandLine:
    command = CommandLine(tmp_path)
    command.env["FACTORYWAGER_STORE"] = "secret-service"
    command.env["FACTORYWAGER_SERVICE"] = SERVICE
    return command


def _writer(name: str, daemon: GnomeKeyring) -> Peer | GoKeyring:
    return GoKeyring(daemon.bus) if name == "go-keyring" else Peer(name, daemon.bus.env)


def _adopted(done: Result) -> dict[tuple[str, str], str]:
    document = done.json()
    assert problems("adopt", document) == []
    return {(entry["writer"], entry["name"]): entry["outcome"] for entry in document["entries"]}


def _values(command: CommandLine) -> dict[str, str]:
    """What this library gives, by name."""
    return {entry["name"]: entry["value"] for entry in command.fw("list --show --json").json()}


@pytest.mark.long
def test_list_all_writers_shows_which_library_wrote_each_entry(daemon: GnomeKeyring, command: CommandLine) -> None:
    for name in WRITERS:
        _writer(name, daemon).set(SERVICE, f"of-{name}", f"value of {name}")
    command.fw("set of-bun", stdin="value of bun")
    with daemon.raw() as raw:  # a program that nobody here knows
        raw.create({"service": SERVICE, "username": "of-nobody"}, b"x", label="my own label")
    done = command.fw("list --all-writers --json")
    document = done.json()
    assert problems("list", document) == []
    assert {entry["name"]: entry["writer"] for entry in document} == {f"of-{name}": name for name in (*WRITERS, "bun")}
    assert b"value of" not in done.out
    table = command.fw("list --all --all-writers --show").text
    for name in WRITERS:
        (row,) = [line for line in table.splitlines() if f"of-{name} " in line]
        assert row.endswith(f"value of {name}")
    # and without being asked for, none of theirs is shown or read
    assert [entry["name"] for entry in command.fw("list --all --json").json()] == ["of-bun"]
    command.fw("get of-keytar", status=3)


@pytest.mark.long
def test_list_mentions_that_other_applications_have_entries(daemon: GnomeKeyring, command: CommandLine) -> None:
    GoKeyring(daemon.bus).set(SERVICE, "token", "made up")
    assert "Other applications have entries" in command.fw("list").err
    assert "Other applications" not in command.fw("list --service com.example.none").err


@pytest.mark.long
@pytest.mark.parametrize("name", WRITERS)
def test_adopt_copies_an_entry_and_keeps_the_original_until_remove(
    name: str, daemon: GnomeKeyring, command: CommandLine
) -> None:
    writer = _writer(name, daemon)
    writer.set(SERVICE, "token", "密码🔒 made up")
    plan = command.fw("adopt --json --dry-run")
    assert _adopted(plan) == {(name, "token"): "new"}
    command.fw("get token", status=3)  # the dry run wrote nothing
    done = command.fw("adopt token")
    assert "made up" not in done.output
    assert "--remove" in done.err
    assert command.fw("get token -n").text == "密码🔒 made up"
    assert writer.get(SERVICE, "token") == "密码🔒 made up"
    again = command.fw("adopt --json --remove")
    assert _adopted(again) == {(name, "token"): "unchanged"}
    assert again.json()["entries"][0]["removed"] is True
    command.fw("adopt", status=3)
    assert command.fw("get token -n").text == "密码🔒 made up"
    with daemon.raw() as raw:
        assert len(raw.search({"service": SERVICE})) == 1


@pytest.mark.long
def test_adopt_dry_run_reports_the_same_conflict_as_the_real_run_and_changes_nothing(
    daemon: GnomeKeyring, command: CommandLine
) -> None:
    Peer("keytar", daemon.bus.env).set(SERVICE, "token", "theirs, made up")
    command.fw("set token", stdin="ours, made up")
    for options in ((), ("--remove",)):
        real = command.fw("adopt", *options, status=12)
        dry = command.fw("adopt", *options, "--dry-run", status=12)
        assert dry.err == real.err
    assert command.fw("get token -n").out == b"ours, made up"
    command.fw("delete token")
    dry = command.fw("adopt --remove --dry-run --json")
    assert dry.json()["entries"][0]["removed"] is False
    assert Peer("keytar", daemon.bus.env).get(SERVICE, "token") == "theirs, made up"
    command.fw("get token", status=3)


@pytest.mark.long
def test_adopt_takes_only_the_selected_entries(daemon: GnomeKeyring, command: CommandLine) -> None:
    theirs = Peer("python-keyring", daemon.bus.env)
    theirs.set(SERVICE, "one", "1")
    theirs.set(SERVICE, "two", "2")
    theirs.set("com.example.elsewhere", "three", "3")
    Peer("keytar", daemon.bus.env).set(SERVICE, "four", "4")
    command.fw("adopt one nothing", status=3)
    assert _values(command) == {}
    assert _adopted(command.fw("adopt one --json")) == {("python-keyring", "one"): "adopted"}
    assert _values(command) == {"one": "1"}
    assert _adopted(command.fw("adopt --from keytar --json")) == {("keytar", "four"): "adopted"}
    assert _values(command) == {"one": "1", "four": "4"}
    assert len(_adopted(command.fw("adopt --all --json"))) == 4
    assert command.fw("get three -n --service com.example.elsewhere").out == b"3"
    command.fw("adopt one --all", status=2)


@pytest.mark.long
@pytest.mark.smoke
def test_adopt_writes_nothing_if_an_entry_conflicts_with_an_existing_value(
    daemon: GnomeKeyring, command: CommandLine
) -> None:
    theirs = Peer("python-keyring", daemon.bus.env)
    theirs.set(SERVICE, "token", "theirs")
    theirs.set(SERVICE, "other", "made up")
    command.fw("set token", stdin="ours")
    done = command.fw("adopt --json --remove", status=12)
    assert _adopted(done) == {("python-keyring", "token"): "conflict", ("python-keyring", "other"): "not-written"}
    assert "hint:" in done.err
    assert _values(command) == {"token": "ours"}
    assert theirs.get(SERVICE, "token") == "theirs"


@pytest.mark.long
def test_adopt_needs_the_from_option_if_two_libraries_store_different_values_for_one_name(
    daemon: GnomeKeyring, command: CommandLine
) -> None:
    Peer("python-keyring", daemon.bus.env).set(SERVICE, "token", "snake")
    Peer("keytar", daemon.bus.env).set(SERVICE, "token", "electron")
    command.fw("adopt", status=12)
    assert _values(command) == {}
    command.fw("adopt --from keytar")
    assert _values(command) == {"token": "electron"}


@pytest.mark.long
@pytest.mark.parametrize(
    "value", [b"\xff\xfe made up", pytest.param(b"made\0up", marks=pytest.mark.smoke), "made up".encode("utf-16")]
)
def test_adopt_fails_on_a_non_text_value_without_printing_it(
    value: bytes, daemon: GnomeKeyring, command: CommandLine
) -> None:
    go = GoKeyring(daemon.bus)
    go.set(SERVICE, "binary", value)
    go.set(SERVICE, "text", "fine")
    done = command.fw("adopt", status=14)
    assert f"{SERVICE}/binary: the value stored by go-keyring is not valid text" in done.err
    assert "hint:" in done.err
    assert "made" not in done.err
    assert _values(command) == {}
    command.fw("adopt text")
    assert _values(command) == {"text": "fine"}


@pytest.mark.long
def test_adopt_skips_and_keeps_a_python_keyring_entry_with_an_empty_value(
    daemon: GnomeKeyring, command: CommandLine
) -> None:
    """python-keyring keeps one; here an empty value deletes."""
    Peer("python-keyring", daemon.bus.env).set(SERVICE, "token", "")
    assert _adopted(command.fw("adopt --json --remove")) == {("python-keyring", "token"): "empty"}
    assert len(command.fw("list --all-writers --json").json()) == 1


@pytest.mark.long
@pytest.mark.parametrize("writer", ["python-keyring", "go-keyring"])
def test_adopt_skips_and_reports_a_password_without_a_user_name(
    writer: str, daemon: GnomeKeyring, command: CommandLine
) -> None:
    """gh stores its active token like this; here an entry needs a name."""
    python_keyring = Peer("python-keyring", daemon.bus.env)
    (GoKeyring(daemon.bus) if writer == "go-keyring" else python_keyring).set(SERVICE, "", "made-up")
    assert python_keyring.get(SERVICE, "") == "made-up"  # as the note suggests
    (listed,) = command.fw("list --all --all-writers --json").json()
    assert (listed["service"], listed["name"], listed["writer"]) == (SERVICE, "", writer)
    done = command.fw("adopt --all --json --remove")
    assert _adopted(done) == {}
    assert [(each["service"], each["writer"]) for each in done.json()["left"]] == [(SERVICE, writer)]
    assert f"Skipped a password in {SERVICE}: the entry has no user name" in done.err
    assert len(command.fw("list --all-writers --json").json()) == 1


@pytest.mark.long
def test_adopt_preserves_unusual_services_names_and_values(daemon: GnomeKeyring, command: CommandLine) -> None:
    theirs = Peer("python-keyring", daemon.bus.env)
    calls = [{"verb": "set", "service": f"{SERVICE}{text}", "name": text, "value": text} for text in ODD_TEXTS]
    assert theirs.run(calls) == [{"value": None}] * len(calls)
    outcomes = _adopted(command.fw("adopt --all --json"))
    assert outcomes == {("python-keyring", text): "adopted" for text in ODD_TEXTS}
    shown = command.fw("list --all --show --json").json()
    assert {(entry["service"], entry["name"], entry["value"]) for entry in shown} == {
        (f"{SERVICE}{text}", text, text) for text in ODD_TEXTS
    }


@pytest.mark.long
def test_adopt_supports_python_keyrings_keepassxc_scheme(daemon: GnomeKeyring, command: CommandLine) -> None:
    Peer("python-keyring", daemon.bus.env).set(SERVICE, "token", "made-up", scheme="KeePassXC")
    assert _adopted(command.fw("adopt --json")) == {("python-keyring", "token"): "adopted"}
    assert _values(command) == {"token": "made-up"}


@pytest.mark.long
def test_adopt_and_list_all_writers_exit_with_8_if_the_keyring_is_locked(
    daemon: GnomeKeyring, command: CommandLine
) -> None:
    Peer("python-keyring", daemon.bus.env).set(SERVICE, "token", "made-up")
    daemon.lock()
    for arguments in (("list", "--all-writers"), ("adopt",)):
        done = command.fw(*arguments, "--no-input", status=8)
        assert done.out == b""
    daemon.unlock_without_prompt()
    command.fw("adopt")


def test_adopt_exits_with_3_on_the_vault_because_it_has_no_entries_of_other_programs(command: CommandLine) -> None:
    done = command.fw("adopt --store vault", status=3)
    assert "no entries from other programs found" in done.err
    command.fw("list --all-writers --store vault")


# --- below the command line ---------------------------------------------------------------------------


@pytest.fixture
def operations(daemon: GnomeKeyring):
    operations = Operations(SecretServiceStore(), interactive=False)
    yield operations
    operations.close()


def test_get_foreign_and_delete_foreign_ignore_an_item_renamed_or_deleted_since_listing(
    daemon: GnomeKeyring, operations: Operations
) -> None:
    GoKeyring(daemon.bus).set(SERVICE, "token", "made-up")
    (entry,) = blocking.run(operations.list_foreign(SERVICE))
    with daemon.raw() as raw:
        raw.set_attributes(entry.handle, {"service": SERVICE, "username": "somebody else"})
    assert blocking.run(operations.get_foreign(entry)) is None
    assert blocking.run(operations.delete_foreign(entry)) is False
    with daemon.raw() as raw:
        raw.delete(entry.handle)
    assert blocking.run(operations.get_foreign(entry)) is None
    assert blocking.run(operations.delete_foreign(entry)) is False


def test_adopt_does_not_remove_the_original_if_its_value_changed_after_planning(
    daemon: GnomeKeyring, operations: Operations
) -> None:
    theirs = GoKeyring(daemon.bus)
    theirs.set(SERVICE, "token", "old")
    steps = blocking.run(adopt.plan_adoptions(operations, blocking.run(operations.list_foreign(SERVICE))))
    theirs.set(SERVICE, "token", "new")
    done: dict[str, bool] = {}
    with pytest.raises(ConflictError, match="was not removed"):
        blocking.run(adopt.apply_adoptions(operations, steps, done, remove=True))
    assert done == {}
    assert theirs.get(SERVICE, "token") == "new"


def test_adoption_works_in_asyncio(daemon: GnomeKeyring) -> None:
    import asyncio

    GoKeyring(daemon.bus).set(SERVICE, "token", "made-up")

    async def main() -> str | None:
        operations = Operations(SecretServiceStore(), interactive=False)
        try:
            steps = await asynchronous.run(
                adopt.plan_adoptions(operations, await asynchronous.run(operations.list_foreign()))
            )
            await asynchronous.run(adopt.apply_adoptions(operations, steps, {}, remove=True))
            assert await asynchronous.run(operations.list_foreign()) == []
            value = await asynchronous.run(operations.require(steps[0].entry.ref))
            return value.reveal()
        finally:
            operations.close()

    assert asyncio.run(main()) == "made-up"


@pytest.mark.parametrize(
    ("attributes", "label", "whose"),
    [
        ({"application": "rust-keyring", "service": "s", "username": "n", "target": "default"}, "any", "keyring-rs"),
        ({"application": "Python keyring library", "service": "s", "username": "n"}, "any", "python-keyring"),
        ({"application": "rust-keyring", "service": "", "username": "n"}, "any", None),
        ({"application": "other", "service": "s", "username": "n"}, "Password for 'n' on 's'", None),
        ({"xdg:schema": "org.freedesktop.Secret.Generic", "service": "s", "account": "n"}, "s/n", "keytar"),
        ({"xdg:schema": "org.freedesktop.Secret.Generic", "service": "s", "account": "n"}, "n", None),
        ({"xdg:schema": "com.oven-sh.bun.Secret", "service": "s", "account": "n"}, "s/n", None),
        ({"service": "s\0", "username": "n"}, "Password for 'n' on 's\0'", None),
        ({}, "", None),
        ({}, "/", None),
        ({}, "Password for '' on ''", None),
    ],
)
def test_recognize_entry_identifies_the_writer_by_attributes_and_label(
    attributes: dict[str, str], label: str, whose: str | None
) -> None:
    assert recognize_entry(attributes, label) == (None if whose is None else (whose, "s", "n"))


def test_a_windows_credential_without_a_user_name_is_recognised() -> None:
    """The structure is made here, as go-keyring's ``keyring_windows.go`` fills it for gh."""
    credential = advapi.Credential(type=advapi.GENERIC, target="gh:github.com:")
    assert windows_foreign.recognize_entry(credential) == ("go-keyring", "gh:github.com", "")
    assert windows_foreign.recognize_entry(advapi.Credential(type=advapi.GENERIC, target=".other")) is None
