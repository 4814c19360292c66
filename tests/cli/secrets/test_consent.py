"""Commands lose a value or trust a project only with consent, and make no protected value readable."""

from contextlib import closing
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from factorywager.cli.session import Session
from factorywager.errors import CanceledError, ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.model.secret import is_protected
from factorywager.operations import Operations
from factorywager.operations.leaks import LeakRecords
from factorywager.operations.previous_versions import find_previous_versions
from factorywager.project.inventory import Inventory
from factorywager.stores.vault.store import VaultStore
from factorywager.system.terminal.prompts import Prompts
from harness.in_process import fw
from harness.protection import make_unlocker, protect, read_stored, reveal

PLAIN, LOCKED = Ref("shop", "plain"), Ref("shop", "locked")
MANIFEST = Path("factorywager.toml")


@pytest.fixture
def store(tmp_path, monkeypatch):
    """A vault with a protected secret, and a readable one that has a previous version."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setattr(Session, "unlock_key", lambda _, program, record, refs: make_unlocker().ask(record, refs))
    for value in ("older", "example"):
        fw(f"set fw://{PLAIN}", stdin=value)
    with closing(VaultStore()) as store:
        protect(store, *LOCKED, "example")
        yield store


def answer_at_terminal(monkeypatch, *, agrees):
    monkeypatch.setattr(Session, "can_prompt_at_terminal", True)
    monkeypatch.setattr(Prompts, "confirm", Mock(return_value=agrees))


@pytest.mark.parametrize("line", [f"delete fw://{PLAIN}", f"protect fw://{PLAIN}", f"copy fw://{LOCKED} fw://{PLAIN}"])
def test_delete_protect_and_copy_write_only_after_confirmation(store, monkeypatch, line):
    before = store.access.stamp()
    answer_at_terminal(monkeypatch, agrees=False)
    fw(line, status=CanceledError.exit_status)
    assert store.access.stamp() == before

    answer_at_terminal(monkeypatch, agrees=True)
    fw(f"{line} --dry-run")
    assert store.access.stamp() == before
    fw(line)
    assert store.access.stamp() != before


def test_copying_a_protected_secret_over_an_unprotected_one_requires_the_yes_flag(store):
    line = f"copy fw://{LOCKED} fw://{PLAIN}"
    fw(line, status=ConflictError.exit_status)
    assert read_stored(store, *PLAIN) == "example"

    fw(f"{line} --yes")
    assert reveal(store, *PLAIN) == "example" != read_stored(store, *PLAIN)


@pytest.mark.external
@pytest.mark.parametrize("has_undo_data", [False, True])
def test_copying_a_protected_secret_requires_the_yes_flag_if_the_target_has_migration_undo_data(store, has_undo_data):
    Path(".env").write_text("API_TOKEN=example\n")
    line = "migrate .env --only API_TOKEN --service shop" if has_undo_data else "set fw://shop/api-token"
    fw(line, stdin="example")

    fw(f"copy fw://{LOCKED} fw://shop/api-token", status=ConflictError.exit_status if has_undo_data else 0)
    assert (read_stored(store, "shop", "api-token") == "example") == has_undo_data


@pytest.mark.parametrize(("option", "read"), [("", []), ("--show", ["PLAIN"])])
def test_list_reads_a_secondary_store_only_for_unprotected_values_with_the_show_flag(store, monkeypatch, option, read):
    MANIFEST.write_text(
        '[project]\nname = "shop"\n[sources.other]\nkind = "vault"\n'
        '[secrets.PLAIN]\nchain = ["other"]\n[secrets.LOCKED]\nchain = ["other"]\n'
    )
    fw("project allow")
    monkeypatch.setenv("FACTORYWAGER_STORE", "memory")

    with patch.object(Inventory, "read_value", autospec=True, side_effect=Inventory.read_value) as read_value:
        rows = fw(f"list --json {option}").json()
    assert [call.args[1].variable for call in read_value.call_args_list] == read
    assert {row["name"]: row.get("value") for row in rows} == {"plain": "example" if read else None, "locked": None}


def test_copying_a_protected_secret_twice_succeeds_and_leaves_every_target_version_encrypted(store):
    protect(store, *LOCKED, "newer")
    target = Ref("shop", "target")
    for _ in range(2):
        fw(f"copy fw://{LOCKED} fw://{target}")

    stored = Operations(store).stored()
    values = [run(stored.get_version(target, version.number)) for version in run(stored.versions(target))]
    assert list(map(is_protected, values)) == [True, True]


@pytest.mark.parametrize(("decrypt", "expected"), [(False, None), (True, "example")])
def test_find_previous_versions_decrypts_a_protected_version_only_if_decrypt_is_true(store, decrypt, expected):
    protect(store, *LOCKED, "newer")
    operations = Operations(store, unlocker=make_unlocker())
    no_leaks = Mock(LeakRecords, leaks=[], is_revoked=lambda _: False)
    (version,) = run(find_previous_versions(operations, [LOCKED], no_leaks, decrypt=decrypt)).values
    assert (None if version.value is None else version.value.reveal()) == expected


@pytest.mark.parametrize(("option", "stays_declared"), [("", False), ("--yes", True)])
def test_delete_removes_the_manifest_declaration_after_a_prompt_but_not_with_the_yes_flag(
    store, monkeypatch, option, stays_declared
):
    MANIFEST.write_text('[project]\nname = "shop"\n[secrets.PLAIN]\n')
    answer_at_terminal(monkeypatch, agrees=True)
    fw(f"delete PLAIN {option}")
    assert ("PLAIN" in MANIFEST.read_text()) == stays_declared


@pytest.mark.external
@pytest.mark.parametrize(("answer", "team_value"), [("mine", b"example"), ("team", b"")])
def test_delete_removes_the_value_from_the_team_file_only_if_the_user_chooses_that(
    store, monkeypatch, answer, team_value
):
    MANIFEST.write_text('[project]\nname = "shop"\n[secrets.PLAIN]\n')
    for line in ("team init alice", "team push PLAIN --yes"):
        fw(line)

    answer_at_terminal(monkeypatch, agrees=False)  # a second question would cancel
    monkeypatch.setattr("factorywager.cli.secrets.team_offer.ask_team_question", Mock(return_value=answer))
    fw("delete PLAIN")
    assert not run(Operations(store).exists(PLAIN))
    assert fw(f"get fw://{PLAIN} --store team", status=0 if team_value else 3).out.strip() == team_value


def test_rename_onto_an_existing_variable_keeps_its_other_profile_values(store, monkeypatch):
    MANIFEST.write_text('[project]\nname = "shop"\n[secrets.OLD]\n[secrets.NEW]\n[profiles.production]\n')
    values = {"OLD": "test", "OLD --profile production": "live", "NEW --profile production": "another"}
    for name, value in values.items():
        fw(f"set {name}", stdin=value)

    fw("rename OLD NEW --yes")
    assert fw("get NEW --profile production").out.strip() == b"another"

    fw("set OLD", stdin="again")
    answer_at_terminal(monkeypatch, agrees=True)
    fw("rename OLD NEW")
    assert fw("get NEW").out.strip() == b"again"
    assert fw("get NEW --profile production").out.strip() == b"another"


@pytest.mark.external
@pytest.mark.parametrize(("agrees", "team_name"), [(False, b"plain"), (True, b"new")])
def test_rename_changes_the_name_in_the_team_file_only_if_the_user_confirms(store, monkeypatch, agrees, team_name):
    MANIFEST.write_text('[project]\nname = "shop"\n[secrets.PLAIN]\n')
    for line in ("team init alice", "team push PLAIN --yes"):
        fw(line)

    answer_at_terminal(monkeypatch, agrees=agrees)
    fw("rename PLAIN NEW", status=0 if agrees else CanceledError.exit_status)
    assert fw("list --store team --service shop --names").out.strip() == team_name


@pytest.mark.external
def test_set_replaces_a_hand_edited_dotenv_line_only_after_confirmation(store, monkeypatch):
    dotenv = Path(".env")
    dotenv.write_text("API_TOKEN=k3Jd8sLq0PzX7vBn\n")
    fw("import .env --yes")
    dotenv.write_text("API_TOKEN=t9Wm2RcY5hGa4eUf\n")

    for agrees in (False, True):
        answer_at_terminal(monkeypatch, agrees=agrees)
        monkeypatch.setattr(Session, "confirm", Mock())  # the question about the stored value
        fw("set API_TOKEN --generate")
        assert ("t9Wm2RcY5hGa4eUf" not in dotenv.read_text()) == agrees


def test_project_allow_dry_run_does_not_mark_the_project_as_trusted(store):
    MANIFEST.write_text('[project]\nname = "shop"\n[secrets.PLAIN]\n')
    fw("project allow --dry-run")
    assert fw("project allow --json").json()["changed"]
    assert not fw("project allow --json").json()["changed"]
