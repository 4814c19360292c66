"""Both sides of the conditions that let a migration or its undo read, overwrite or write a value."""

import json
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from factorywager.flow.blocking import run
from factorywager.formats.found import FoundValue
from factorywager.migration.adopt import choose_entries
from factorywager.migration.checkout import Checkout, load_project
from factorywager.migration.earlier_entries import find_earlier_entries
from factorywager.migration.leaving.originals import ImportedFile, restore_dotenv_lines
from factorywager.migration.mcp.configs import parse_config
from factorywager.migration.mcp.tokens import find_tokens
from factorywager.migration.mcp.wrapping import McpLauncher, wrap_server
from factorywager.migration.merging_edits import revert_edit
from factorywager.migration.migrations import _absorb_superseded
from factorywager.migration.ownership import find_entries_of_other_folders
from factorywager.migration.plan import MigrationPlan, MigrationStep, build_plan_from_steps
from factorywager.migration.selection import ChosenValue, MigrationSelection, reuse_earlier_entries, select_values
from factorywager.migration.write_back import read_dotenvs
from factorywager.model import Ref, Secret
from factorywager.model.paths import identify_path
from factorywager.operations import Operations
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.project.value_files import parse_value_file
from factorywager.records.fingerprints import Fingerprints
from factorywager.stores.vault.store import VaultStore

TOKEN = "ghp_" + "MadeUp7Qb2" * 3 + "aZ93kQ"
A, STORED_A = "A=made-up-a\n", "# A=fw://shop/a\n"
B, STORED_B = "B=made-up-b\n", "# B=fw://shop/b\n"
PORT = "PORT=80\n"


@pytest.mark.parametrize(
    ("now", "only", "expected"),
    [
        pytest.param(STORED_A + STORED_B, None, A + B, id="a deleted setting stays deleted"),
        pytest.param(STORED_A + STORED_B, {"A"}, A + STORED_B, id="another variable stays stored"),
        pytest.param("Z=1\n", None, f"{A}{B}{PORT}Z=1\n", id="an overwritten file gets its settings"),
        pytest.param("Z=1\n", {"A"}, f"{A}Z=1\n", id="an overwritten file gets only the named line"),
        pytest.param(f"A=typed\n{STORED_B}", None, f"A=typed\n# {A}{B}", id="a typed value still counts"),
        pytest.param(f"# {STORED_A}{STORED_B}", None, f"# {A}{B}", id="a disabled line stays off"),
    ],
)
def test_revert_edit_restores_only_selected_variables_and_keeps_later_edits(now, only, expected):
    before, after = A + B + PORT, STORED_A + STORED_B + PORT
    assert revert_edit(before.encode(), after.encode(), now.encode(), only=only).decode() == expected


@pytest.mark.parametrize(("typed", "expected"), [("", ["A"]), ("A=typed\n", [])])
def test_read_dotenvs_ignores_a_placeholder_comment_if_the_variable_also_has_a_value(tmp_path, typed, expected):
    (tmp_path / ".env").write_text(STORED_A + typed)
    [file] = read_dotenvs(Checkout(str(tmp_path), {}, []), [str(tmp_path / ".env")], {})
    assert [mark.variable for mark in file.placeholders] == expected


def test_revert_edit_keeps_the_placeholder_of_an_earlier_import():
    earlier = "# A=fw://earlier/a\n"
    before, after = (earlier + A).encode(), (earlier + STORED_A).encode()
    assert revert_edit(before, after, after) == before


@pytest.mark.parametrize(("value", "expected"), [("made-up-a", A), ("replaced", STORED_A), (None, STORED_A)])
@pytest.mark.parametrize("added", ["", PORT])
def test_restore_dotenv_lines_restores_an_original_line_only_if_its_value_is_still_stored(value, expected, added):
    fingerprints = Mock(matches=Mock(return_value=not added))
    imported = ImportedFile("run", ".env", Mock(entries=()), fingerprints, A.encode(), STORED_A.encode(), frozenset())
    values = {} if value is None else {"A": Secret(value)}
    assert restore_dotenv_lines(imported, (STORED_A + added).encode(), values, []).decode() == expected + added


@pytest.mark.parametrize(
    ("values", "taken", "expected"),
    [
        pytest.param({"alice": "old"}, set(), {"alice": "gmail"}, id="the same value"),
        pytest.param({"alice": "changed"}, set(), {"alice": "gmail"}, id="a changed value"),
        pytest.param({"alice": "new", "bob": "old"}, set(), {"bob": "gmail"}, id="the same value comes first"),
        pytest.param({"alice": "old", "bob": "old"}, set(), {"alice": "gmail"}, id="two equal values"),
        pytest.param({"alice": "new", "bob": "newer"}, set(), {"alice": "gmail"}, id="two changed values"),
        pytest.param({"alice": "old"}, {"gmail"}, {}, id="another value goes there"),
        pytest.param({"carol": "old"}, set(), {}, id="it has its own entry"),
        pytest.param({"alice": "fw://shop/other"}, set(), {}, id="a reference"),
    ],
)
def test_find_earlier_entries_assigns_an_entry_to_at_most_one_item(tmp_path, values, taken, expected):
    titled = {name: FoundValue(name, value, title=name, short_title="gmail") for name, value in values.items()}
    with closing(Operations(VaultStore(str(tmp_path / "store")))) as operations:
        for name in ("gmail", "carol"):
            run(operations.set(Ref("shop", name), Secret("old")))
        assert run(find_earlier_entries(operations, "shop", titled, {*titled, *taken})) == expected


@pytest.mark.parametrize(
    ("path", "service", "state", "expected"),
    [
        ("/blog/.env", "shared", "conflict", ["KEY"]),
        ("/blog/.env", "shared", "unchanged", []),
        ("/blog/.env", "blog", "conflict", []),
        ("/shop/.env.local", "shared", "conflict", []),
        (None, "shared", "conflict", []),
    ],
)
def test_find_entries_of_other_folders_returns_only_conflicts_in_the_same_service(path, service, state, expected):
    step = SimpleNamespace(source=Mock(path="/shop/.env"), found=FoundValue("KEY", "made-up"), name="key", state=state)
    journal = Mock(items=[Mock(path=path, service=service, entries=[SimpleNamespace(name="key")])])
    assert find_entries_of_other_folders(Mock(service="shared", steps=[step]), [journal]) == expected


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, []),
        ({"secrets": True}, ["SHOP_TOKEN"]),
        ({"references": True}, ["LINK"]),
        ({"include_all": True, "only": ["PORT"]}, ["PORT"]),
        ({"include_all": True, "without": ["LINK", "API_KEY"]}, ["SHOP_TOKEN", "PORT"]),
    ],
)
def test_select_values_returns_only_variables_that_match_the_selection_options(options, expected):
    text = f"SHOP_TOKEN={TOKEN}\n{PORT}LINK=fw://shop/link\nAPI_KEY=your-api-key\nFOR_OP=op://dev/shop/key\n"
    chosen = select_values([parse_value_file(text.encode(), ".env", {})], MigrationSelection(**options), "shop")
    assert [value.found.key for value in chosen] == expected


@pytest.mark.parametrize(("names", "writers", "expected"), [([], [], "ab"), (["a"], [], "a"), ([], ["keytar"], "b")])
def test_choose_entries_filters_foreign_keyring_entries_by_name_and_writer(names, writers, expected):
    def list_foreign(*_, **__):
        yield from ()
        return [SimpleNamespace(name="a", writer="keyring"), SimpleNamespace(name="b", writer="keytar")]

    chosen = run(choose_entries(Mock(list_foreign=list_foreign), None, names, writers))
    assert [entry.name for entry in chosen] == list(expected)


def parse_server(command="npx", **entry):
    return parse_config(json.dumps({"mcpServers": {"s": {"command": command, **entry}}}).encode(), ".mcp.json")


@pytest.mark.parametrize(
    ("entry", "settings", "expected"),
    [
        ({"env": {"TOKEN": TOKEN, "MODE": "fast"}}, (), ["TOKEN"]),
        ({"env": {"REGION": "west", "MODE": "fast"}}, ["MODE"], ["MODE"]),
        ({"env": {"REGION": "west", "MODE": "very-{env:MODE}"}, "args": ["server"]}, None, ["REGION"]),
        ({"env": {"FACTORYWAGER_TOKEN": TOKEN, "FACTORYWAGER_TIMEOUT": "5"}}, None, []),
        ({"env": {"TOKEN": f"{TOKEN}\0"}}, (), []),
        ({"command": TOKEN}, (), []),
        ({"command": "~/server", "env": {"TOKEN": TOKEN, "MODE": "fast"}}, None, []),
        ({"command": "/opt/My Tools/server", "env": {"TOKEN": TOKEN, "HOME": "${env:HOME}"}}, (), ["TOKEN"]),
        ({"args": ["fw://shop/key"], "env": {"TOKEN": TOKEN}}, (), []),
    ],
)
def test_a_value_leaves_an_mcp_file_only_if_the_server_still_gets_it(entry, settings, expected):
    assert [token.name for token in find_tokens(parse_server(**entry), settings) if token.problem is None] == expected


def test_wrap_server_resolves_only_moved_variables_and_keeps_the_mcp_servers_own_env():
    config = parse_server(env={"A": "fw://shop/a", "B": "fw://shop/b", "C": "own"})
    path = config.servers[0].path
    [server] = wrap_server(config, path, [(*path, "env", "A")], McpLauncher("fw", env={"C": "c", "D": "d"})).servers
    assert server.argv == ["fw", "run", "--no-project", "--only", "A", "--", "npx"]
    assert (server.env["C"], server.env["D"]) == ("own", "d")


def make_step(state):
    """The step that moves ``A`` from a dotenv file to the entry ``a``."""
    source = parse_value_file(A.encode(), ".env", {})._replace(path="/shop/.env")
    return MigrationStep(source, source.values[0], "a", Secret("made-up-a"), state, "")


@pytest.mark.parametrize(
    ("state", "is_replaced"),
    [("new", True), ("unchanged", True), ("conflict", True), ("empty", False), ("reference", False)],
)
def test_migration_plan_rewrites_a_dotenv_line_only_if_the_store_will_have_its_value(state, is_replaced):
    plan = build_plan_from_steps("shop", FileTreatment.REPLACE, [make_step(state)], Fingerprints(), None)
    assert [rewrite.after for rewrite in plan.rewrites] == ([b"A=fw://shop/a\n"] if is_replaced else [])


def absorb(monkeypatch, *, steps=(), changes=(), earlier_entries=(), earlier_changes=()):
    """The plan of a migration that takes the place of an interrupted one."""

    def read_side_files(*_):
        yield from ()
        return earlier_changes

    monkeypatch.setattr(file_records, "read_side_files", read_side_files)
    plan = MigrationPlan("shop", FileTreatment.REPLACE, steps, (), Fingerprints(), manifest_changes=changes)
    return run(_absorb_superseded(plan, [Mock(items=[Mock(entries=earlier_entries)])], Mock()))


@pytest.mark.parametrize(
    ("earlier_name", "earlier_state", "state", "expected"),
    [
        pytest.param("a", "new", "unchanged", "new", id="it created the entry"),
        pytest.param("b", "new", "unchanged", "unchanged", id="it created another entry"),
        pytest.param("a", "unchanged", "unchanged", "unchanged", id="the entry was there before"),
        pytest.param("a", "new", "conflict", "conflict", id="the value has changed since"),
    ],
)
def test_only_an_entry_that_the_interrupted_migration_created_counts_as_new(
    monkeypatch, earlier_name, earlier_state, state, expected
):
    entry = SimpleNamespace(name=earlier_name, state=earlier_state)
    [step] = absorb(monkeypatch, steps=[make_step(state)], earlier_entries=[entry]).steps
    assert step.state == expected


@pytest.mark.parametrize(
    ("path", "before", "is_taken_over"),
    [("factorywager.toml", b"first", True), ("factorywager.toml", b"edited", False), (".gitignore", None, True)],
)
def test_new_plan_includes_an_interrupted_manifest_change_unless_the_manifest_was_edited(
    monkeypatch, path, before, is_taken_over
):
    earlier = ManifestChange("factorywager.toml", None, b"first")
    later = ManifestChange(path, before, b"second")
    plan = absorb(monkeypatch, changes=[later], earlier_changes=[earlier])
    assert plan.manifest_changes == ([earlier, later] if is_taken_over else [later])


@pytest.mark.parametrize(("other_entry", "expected"), [("other", "db-key"), ("db-key", "current")])
def test_reuse_earlier_entries_picks_a_legacy_name_only_if_no_other_value_uses_it(monkeypatch, other_entry, expected):
    def find_legacy_names(*_):
        yield from ()
        return {"A": "db-key"}

    monkeypatch.setattr("factorywager.migration.commands.init.find_legacy_names", find_legacy_names)
    monkeypatch.setattr("factorywager.project.legacy_names.find_legacy_names", find_legacy_names)
    source = parse_value_file((A + B).encode(), ".env", {})
    chosen = [ChosenValue(source, source.values[0], "current"), ChosenValue(source, source.values[1], other_entry)]
    renamed = run(reuse_earlier_entries(Mock(), "shop", chosen, {"B"}))
    assert [value.name for value in renamed] == [expected, other_entry]


@pytest.mark.parametrize(
    ("file_name", "line", "expected"),
    [
        (".env", "# A=fw://blog/a", True),
        (".env", "A=fw://shop/other", False),
        ("unlisted.env", "# A=fw://shop/a", True),
        ("unlisted.env", "# A=fw://blog/a", False),
    ],
)
def test_read_dotenvs_marks_a_placeholder_as_declared_only_if_it_belongs_to_the_project(
    tmp_path, file_name, line, expected
):
    (tmp_path / "factorywager.toml").write_text(
        '[project]\nname = "shop"\nservice = "shop"\n'
        '[dotenv]\nfiles = [".env"]\nloaders = ["python-dotenv"]\n[secrets]\nA = {}\n'
    )
    (tmp_path / file_name).write_text(line)
    folder = identify_path(str(tmp_path))
    checkout = Checkout(folder, {folder: load_project(folder)}, [folder])
    [file] = read_dotenvs(checkout, [str(tmp_path / file_name)], {})
    assert [mark.is_declared for mark in file.placeholders] == [expected]
