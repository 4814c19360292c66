"""`import` and its undo, after a workspace's apps were copied, renamed or deleted."""

import os
import re
import shutil
from pathlib import Path

import pytest

import factorywager
from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.middleware.stack import Unlocker
from factorywager.migration.migrations import Migrator
from factorywager.model import Ref, Secret
from factorywager.model.secret import is_protected
from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore
from harness.colleagues import Colleague
from harness.in_process import InProcess, fw
from harness.protection import make_unlocker, protect, reveal
from harness.workspace_team import enter, import_workspace, invite_bob, read_app

from .workshop import NEXT, read, read_manifest, write

pytestmark = pytest.mark.external

API, WEB, LIVE, NEW = "api7Qx2Lm9Rt4KpZ", "web5Nw8Hs3Jc6VbY", "live2Gd6Tf1Mq9XsW", "new8Kc4Bv7Hn3PzU"
FILES = {
    "apps/api/.env": f"API_TOKEN={API}\n",
    "apps/web/.env": f"API_TOKEN={WEB}\n",
    "apps/web/.env.production": f"API_TOKEN={LIVE}\n",
}
PACKAGES = {
    "package.json": '{"name": "shop", "workspaces": ["apps/*"], "scripts": {"dev": "npm run dev --workspaces"}}',
    "apps/api/package.json": '{"name": "api", "scripts": {"dev": "node ."}, "dependencies": {"dotenv": "17"}}',
    "apps/web/package.json": NEXT["package.json"],
}


class Workspace(InProcess):
    """A workspace outside of git, whose root is the current directory."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def fw_in(self, app: str, line: str, stdin: str = "", status: int = 0) -> str:
        os.chdir(self.directory / "apps" / app)
        try:
            done = fw(line, stdin=stdin, status=status)
        finally:
            os.chdir(self.directory)
        return done.unwrapped if status else done.text.strip()

    def read_files(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in self.directory.rglob("*") if path.is_file()}


@pytest.fixture
def plaintext(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workspace:
    shop = Workspace(tmp_path.resolve() / "shop")
    write(shop, PACKAGES | FILES)
    monkeypatch.chdir(shop.directory)
    return shop


@pytest.fixture
def imported(plaintext: Workspace) -> Workspace:
    fw("import", *FILES)
    return plaintext


@pytest.fixture
def copied(imported: Workspace) -> Workspace:
    shutil.copytree("apps/web", "apps/admin")
    return imported


def list_entries() -> list[str]:
    return sorted(f"{info.service}/{info.name}" for info in run(Operations(open_vault()).list()))


def open_vault() -> VaultStore:
    return VaultStore(os.environ["FACTORYWAGER_HOME"])


def test_the_first_import_names_the_apps_after_the_root(imported: Workspace) -> None:
    assert read_manifest(imported, "apps/api")["project"]["service"] == "local.shop.api"


def test_the_root_gets_the_profiles_of_its_apps(imported: Workspace) -> None:
    assert read_manifest(imported)["profiles"] == {"production": {"inherits": ["default"]}}


@pytest.mark.parametrize("inherits", [True, False])
def test_an_older_root_gets_a_profile_unless_an_app_would_inherit_through_it(
    imported: Workspace, inherits: bool
) -> None:
    write(imported, {"factorywager.toml": read(imported, "factorywager.toml").partition("[profiles")[0]})
    if not inherits:
        manifest = Path("apps/web/factorywager.toml")
        manifest.write_text(manifest.read_text().replace('inherits = ["default"]', ""))
    fw("import")
    assert ("profiles" in read_manifest(imported)) == inherits


def test_the_recommended_command_starts_the_apps_without_secrets_too(plaintext: Workspace) -> None:
    write(plaintext, {"apps/api/.env": "PORT=80\n"})
    assert "Start your app: fw run -- npm run dev" in fw("import").unwrapped


def test_a_deliberate_null_is_no_secret_to_fill_in(plaintext: Workspace) -> None:
    write(plaintext, {"apps/api/.env": f"API_TOKEN={API}\nREDIS_PASSWORD=null\n"})
    assert "Fill in" not in fw("import").unwrapped


def test_import_lists_a_renamed_app_under_its_new_name(imported: Workspace) -> None:
    os.rename("apps/api", "apps/backend")
    fw("import")
    assert read_manifest(imported)["project"]["members"] == ["apps/web", "apps/backend"]
    assert imported.fw_in("backend", "get API_TOKEN") == API


@pytest.mark.parametrize(("folder", "is_app"), [("tools/seed", True), ("tests/demo", False)])
def test_project_init_lists_a_new_app(imported: Workspace, folder: str, is_app: bool) -> None:
    write(imported, {".git/HEAD": "", f"{folder}/.env.example": "SEED_TOKEN=\n"})
    imported.fw_in(f"../{folder}", "project init")
    assert (folder in read_manifest(imported)["project"]["members"]) == is_app


def test_allow_at_the_root_trusts_only_the_listed_apps(imported: Workspace) -> None:
    source = '[sources.tool]\nkind = "command"\ncommand = ["echo", "made-up"]\n[secrets.TOOL_KEY]\nchain = ["tool"]\n'
    write(imported, {"apps/new/factorywager.toml": f'[project]\nname = "new"\nmember = true\n{source}'})
    write(imported, {"apps/api/factorywager.toml": read(imported, "apps/api/factorywager.toml") + source})
    assert "run `cd apps/new && fw allow`" in fw("allow").unwrapped
    assert "not allowed to run commands" in imported.fw_in("new", "get TOOL_KEY", status=4)
    assert imported.fw_in("api", "get TOOL_KEY") == "made-up"


def test_allow_at_the_root_gives_an_unlisted_app_no_secrets_of_another_repository(tmp_path: Path) -> None:
    alice = import_workspace(Colleague(tmp_path, "alice"), FILES)
    other = enter(alice, "api")
    other.directory = alice.home / "other"
    write(other, {".env": f"OTHER_TOKEN={NEW}\n"})
    other.git("init -q")
    other.fw("import --yes .env")
    write(alice, {"apps/other/factorywager.toml": read(other, "factorywager.toml")})
    alice.fw("allow")
    assert "another repository" in enter(alice, "other").fw("get OTHER_TOKEN", status=4).unwrapped


def test_a_value_that_no_copy_would_stand_in_for_stops_the_separation(imported: Workspace) -> None:
    fw("team init alice")
    with Path("apps/web/factorywager.toml").open("a") as manifest:
        manifest.write('[secrets.FAR_KEY]\nchain = ["team"]\n')
    imported.fw_in("web", "set FAR_KEY --store team", NEW)
    shutil.copytree("apps/web", "apps/admin")
    before = imported.read_files(), list_entries()
    assert "cannot copy FAR_KEY" in fw("import", status=12).unwrapped
    assert (imported.read_files(), list_entries()) == before


def test_a_copy_keeps_an_expiry_date(copied: Workspace) -> None:
    copied.fw_in("web", "set API_TOKEN --expires 30d", NEW)
    fw("import")
    original, copy = (run(Operations(open_vault()).list(f"local.shop.{app}"))[0] for app in ("web", "admin"))
    assert copy.expires == original.expires is not None


@pytest.mark.parametrize("line", ["set API_TOKEN", "set API_TOKEN --profile production", "delete API_TOKEN --yes"])
def test_a_copy_cannot_change_its_original(copied: Workspace, line: str) -> None:
    assert "apps/admin is a copy of apps/web" in copied.fw_in("admin", line, NEW, status=12)
    assert copied.fw_in("web", "get API_TOKEN") == WEB


def test_a_copy_reads_and_its_original_writes(copied: Workspace) -> None:
    copied.fw_in("web", "set API_TOKEN", NEW)
    assert copied.fw_in("admin", "get API_TOKEN") == NEW


def test_the_library_generates_nothing_in_the_service_of_a_copy(copied: Workspace) -> None:
    with Path("apps/admin/factorywager.toml").open("a") as manifest:
        manifest.write('[secrets.SESSION_KEY]\ngenerate = { kind = "hex" }\n')
    before = list_entries()
    os.chdir("apps/admin")
    with pytest.raises(ConflictError, match="is a copy"):
        factorywager.load(mint=True)
    assert list_entries() == before


@pytest.mark.parametrize("folder", ["admin", ".."])
def test_import_gives_a_copy_its_own_values_in_every_profile(copied: Workspace, folder: str) -> None:
    copied.fw_in(folder, "import")
    assert copied.fw_in("admin", "get API_TOKEN") == WEB
    copied.fw_in("admin", "set API_TOKEN", NEW)
    assert copied.fw_in("web", "get API_TOKEN") == WEB
    assert copied.fw_in("admin", "get API_TOKEN --profile production") == LIVE
    assert read(copied, "apps/admin/.env") != read(copied, "apps/web/.env")
    assert read_manifest(copied)["project"]["members"] == ["apps/api", "apps/web", "apps/admin"]


def test_importing_another_app_does_not_list_a_copy(copied: Workspace) -> None:
    copied.fw_in("api", "import")
    copied.fw_in("admin", "set API_TOKEN", NEW, status=12)


def test_a_copy_with_its_own_value_is_imported_without_force(copied: Workspace) -> None:
    write(copied, {"apps/admin/.env": f"API_TOKEN={NEW}\n"})
    fw("import --dry-run")
    fw("import")
    assert copied.fw_in("admin", "get API_TOKEN") == NEW
    assert copied.fw_in("web", "get API_TOKEN") == WEB
    assert copied.fw_in("admin", "get API_TOKEN --profile production") == LIVE


def test_a_renamed_app_and_its_copy_are_separated(imported: Workspace) -> None:
    os.rename("apps/api", "apps/backend")
    shutil.copytree("apps/backend", "apps/worker")
    os.utime("apps/backend/factorywager.toml", (0, 0))
    fw("import")
    services = [read_manifest(imported, f"apps/{app}")["project"]["service"] for app in ("backend", "worker")]
    assert services == ["local.shop.api", "local.shop.worker"]


@pytest.mark.parametrize("lines", [["import --dry-run"], ["import", "import --undo"]])
def test_a_dry_run_or_an_undo_leaves_a_copy_as_it_was(copied: Workspace, lines: list[str]) -> None:
    before = copied.read_files(), list_entries()
    outputs = [fw(line).unwrapped for line in lines]
    assert "apps/admin its own service, local.shop.admin, with copies of 2 secrets of apps/web" in outputs[0]
    assert (copied.read_files(), list_entries()) == before


@pytest.mark.parametrize("finished", range(4))
def test_an_interrupted_separation_is_finished_by_the_same_command(copied: Workspace, finished: int) -> None:
    migrate, calls = Migrator.migrate, iter(range(finished))

    def interrupt(*arguments, **keywords):
        if next(calls, None) is None:
            raise KeyboardInterrupt
        return migrate(*arguments, **keywords)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Migrator, "migrate", interrupt)
        fw("import", status=130)
    assert copied.fw_in("admin", "get API_TOKEN --profile production") == LIVE
    fw("import")
    assert fw("get api-token --service local.shop.admin/production").text.strip() == LIVE


def test_a_copy_does_not_take_over_the_secrets_of_a_deleted_app(copied: Workspace) -> None:
    fw("set api-token --service local.shop.admin", stdin=NEW)
    fw("import")
    assert fw("get api-token --service local.shop.admin").text.strip() == NEW
    assert copied.fw_in("admin", "get API_TOKEN") == WEB


def test_an_undo_removes_the_copy_of_a_binary_value(copied: Workspace) -> None:
    run(Operations(open_vault()).set(Ref("local.shop.web", "keystore"), Secret(b"\xff\xfe")))
    before = list_entries()
    fw("import --dry-run")
    assert list_entries() == before
    fw("import")
    assert any("admin" in entry and "keystore" in entry for entry in list_entries())
    fw("import --undo")
    assert list_entries() == before


def test_a_protected_value_is_copied_only_when_unlocked_and_stays_protected_until_an_undo(
    copied: Workspace, monkeypatch: pytest.MonkeyPatch
) -> None:
    protect(open_vault(), "local.shop.web/production", "api-token", LIVE)
    before = copied.read_files(), list_entries()
    fw("import", status=5)
    assert (copied.read_files(), list_entries()) == before

    unlocker: Unlocker = make_unlocker()
    monkeypatch.setattr("factorywager.cli.session.Session.unlocker", unlocker)
    monkeypatch.setattr("factorywager.cli.session.Session.allow_protected", lambda *_: None)
    fw("import")
    assert is_protected(run(Operations(open_vault()).stored().require(Ref("local.shop.admin/production", "api-token"))))
    assert reveal(open_vault(), "local.shop.admin/production", "api-token") == LIVE

    fw("import --undo")
    assert (copied.read_files(), list_entries()) == before


@pytest.mark.parametrize("lines", [[], ["import"]])
def test_undo_all_fills_the_files_of_a_copy_and_of_its_original(copied: Workspace, lines: list[str]) -> None:
    for line in (*lines, "import --undo --all"):
        fw(line)
    for app in ("web", "admin"):
        assert read(copied, f"apps/{app}/.env") == FILES["apps/web/.env"]
        assert read(copied, f"apps/{app}/.env.production") == FILES["apps/web/.env.production"]


def test_undo_all_writes_a_copy_s_value_that_no_file_refers_to(copied: Workspace) -> None:
    os.remove("apps/admin/.env.production")
    fw("import")
    fw("import --undo --all")
    assert LIVE in read(copied, "apps/admin/.env.production")


def test_undo_all_in_a_copy_does_not_advise_deleting_the_original_s_secrets(copied: Workspace) -> None:
    assert "delete" not in copied.fw_in("admin", "import --undo --all")


@pytest.mark.parametrize("new", ["apps/backend", "backend"])
def test_undo_all_writes_a_moved_app_where_it_is_now(imported: Workspace, new: str) -> None:
    os.rename("apps/api", new)
    fw("import --undo --all")
    assert read(imported, f"{new}/.env") == FILES["apps/api/.env"]
    assert list_entries() == []


def test_undo_all_lists_and_keeps_the_secrets_of_a_deleted_app(imported: Workspace) -> None:
    fw("set later --service local.shop.api", stdin=NEW)
    shutil.rmtree("apps/api")
    output = fw("import --undo --all").unwrapped
    assert "stored value of later, api-token. To read it: fw get later --service local.shop.api" in output
    assert fw("get api-token --service local.shop.api").text.strip() == API
    assert read(imported, "apps/web/.env") == FILES["apps/web/.env"]


@pytest.fixture
def with_root(imported: Workspace) -> Workspace:
    """The root has a dotenv file too, which the apps do not load."""
    write(imported, {".env": "ROOT_TOKEN=root7Qx2Lm9Rt4Kp\n"})
    fw("import .env")
    return imported


def move_to_root(shop: Workspace, *apps: str) -> str:
    """Move ``API_TOKEN`` as `fw set` advises, and return its messages."""
    said = fw("set API_TOKEN", stdin=NEW).unwrapped
    for app in apps:
        (advice,) = [part for part in said.split("`")[1::2] if "--undeclare" in part]
        shop.fw_in(app, advice.removeprefix("fw "))
    return said


def test_set_at_the_root_says_how_to_move_an_app_s_secret_there(with_root: Workspace) -> None:
    assert "to use the root's value, run `fw delete API_TOKEN --undeclare` there" in move_to_root(with_root, "api")
    assert with_root.fw_in("api", "get API_TOKEN") == NEW
    assert with_root.fw_in("web", "get API_TOKEN") == WEB


@pytest.mark.parametrize("is_at_root", [True, False])
def test_the_hint_for_an_app_s_missing_value_offers_the_root_s(with_root: Workspace, is_at_root: bool) -> None:
    with_root.fw_in("api", "delete API_TOKEN")
    if is_at_root:
        fw("set API_TOKEN", stdin=NEW)
    offer = "`cd apps/api && fw delete API_TOKEN --undeclare` to use the root's value"
    assert (offer in fw("check", status=3).unwrapped) == is_at_root


@pytest.mark.parametrize("app", ["api", "admin"])
def test_undo_all_gives_an_app_the_secret_that_has_moved_to_the_root(with_root: Workspace, app: str) -> None:
    shutil.copytree("apps/api", "apps/admin")
    fw("import")
    move_to_root(with_root, app)
    fw("set API_TOKEN --profile production", stdin=LIVE)
    fw("import --undo --all")
    assert read(with_root, f"apps/{app}/.env") == f"API_TOKEN={NEW}\n"
    assert read(with_root, f"apps/{app}/.env.production") == f"API_TOKEN={LIVE}\n"


def test_undo_all_writes_no_shared_secret_into_an_app_that_never_named_it(with_root: Workspace) -> None:
    write(with_root, {"apps/api/.env.example": "MAIL_TOKEN=\n"})
    fw("set MAIL_TOKEN", stdin=NEW)
    said = fw("import --undo --all").unwrapped
    assert "MAIL_TOKEN is not passed to apps/web." in said
    assert "ROOT_TOKEN is not passed" not in said
    assert read(with_root, "apps/web/.env") == FILES["apps/web/.env"]
    assert NEW in read(with_root, "apps/api/.env")


def test_the_undo_of_a_separation_reports_no_line_as_broken(copied: Workspace) -> None:
    fw("import")
    assert "removed secrets" not in fw("import --undo").unwrapped
    assert copied.fw_in("admin", "get API_TOKEN") == WEB


def test_the_undo_of_a_separation_warns_of_no_plaintext(tmp_path: Path) -> None:
    alice = import_workspace(Colleague(tmp_path, "alice"), FILES)
    (alice.directory / ".gitignore").write_text("")
    shutil.copytree(alice.directory / "apps/web", alice.directory / "apps/admin")
    alice.fw("import --yes")
    assert "gets plaintext" not in alice.fw("import --undo --yes").unwrapped


def test_undo_all_still_stops_if_an_app_has_only_lost_its_file(imported: Workspace) -> None:
    os.remove("apps/api/.env")
    assert "no longer exists" in fw("import --undo --all", status=12).err


@pytest.fixture
def team(tmp_path: Path) -> tuple[Colleague, Colleague]:
    alice = import_workspace(Colleague(tmp_path, "alice"), FILES)
    alice.fw("team init alice")
    enter(alice, "web").fw("team push API_TOKEN")
    enter(alice, "web").fw("team push API_TOKEN --profile production")
    return alice, invite_bob(alice)


def test_a_teammate_s_copy_gets_the_team_s_values_and_shares_nothing(team: tuple[Colleague, Colleague]) -> None:
    _, bob = team
    shutil.copytree(bob.directory / "apps/web", bob.directory / "apps/admin")
    before = bob.read_files()["factorywager.team"]
    enter(bob, "admin").fw("set API_TOKEN --store team", stdin=NEW, status=12)
    bob.fw("import")
    assert read_app(bob, "admin", "API_TOKEN") == WEB
    assert read_app(bob, "admin", "API_TOKEN", "--profile production") == LIVE
    assert bob.read_files()["factorywager.team"] == before


def test_an_outsider_s_copy_has_no_value_in_a_restricted_profile(team: tuple[Colleague, Colleague]) -> None:
    alice, bob = team
    alice.fw("team restrict production alice")
    alice.share()
    bob.git("pull -q origin main")
    shutil.copytree(bob.directory / "apps/web", bob.directory / "apps/admin")
    assert "one of its members must store API_TOKEN" in bob.fw("import").unwrapped
    bob.fw("get api-token --service local.shop.admin/production", status=3)


def test_setup_names_the_file_that_a_pulled_rename_has_left_behind(team: tuple[Colleague, Colleague]) -> None:
    alice, bob = team
    enter(alice, "api").fw("team push API_TOKEN")
    alice.share()
    bob.git("pull -q")
    assert "left behind" not in bob.fw("setup").unwrapped
    alice.git("mv apps/api apps/backend")
    alice.share()
    bob.git("pull -q")
    said = bob.fw("setup").unwrapped
    assert "apps/api/.env was left behind when its app moved; copy your settings to apps/backend/.env" in said
    (bob.directory / "apps/api/.env").unlink()
    assert "left behind" not in bob.fw("setup").unwrapped


@pytest.mark.parametrize("store", ["", "--store team"])
def test_the_hint_after_an_undeclare_spares_the_root_s_value(team: tuple[Colleague, Colleague], store: str) -> None:
    alice, _ = team
    alice.fw("set API_TOKEN", stdin=NEW)
    alice.fw("set API_TOKEN --store team", stdin=NEW)
    web = enter(alice, "web")
    hints = re.findall(r"`fw (delete [^`]+)`", web.fw(f"delete API_TOKEN --undeclare {store}").unwrapped)
    assert hints
    for hint in hints:
        assert "`fw delete API_TOKEN" not in web.fw(hint).unwrapped
    assert alice.fw("get API_TOKEN --store team").text.strip() == NEW
    assert read_app(alice, "web", "API_TOKEN") == NEW
