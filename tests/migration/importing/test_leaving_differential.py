"""`import --undo --all` leaves the files that the same changes make of a plaintext copy, as real loaders read them."""

import json
import stat

import pytest
from dotenv import dotenv_values

from harness.loaders import HOME, find_node
from rules.user import User

from .workshop import OTHER, SECRET, read, write

pytestmark = pytest.mark.external

THIRD = "Hs5Vb8Nq1Kx4Zt7Lc2Wm"
PYTHON = {"requirements.txt": "python-dotenv\n", "app.py": "from dotenv import load_dotenv\nload_dotenv()\n"}
ENV = f"PORT=3000\nexport API_TOKEN='{SECRET}'  # ours\nDB_PASSWORD={SECRET}2\n"
PRODUCTION = f"DB_PASSWORD={SECRET}3\n"
FILES = {**PYTHON, ".gitignore": ".env\n.env.production\n", ".env": ENV, ".env.production": PRODUCTION}
COMMIT = "git init -qb main; git add -A; git commit -qm start"


@pytest.fixture
def user(tmp_path):
    made = User(tmp_path)
    made.directory = tmp_path / "shop"
    write(made, FILES)
    made.fw("import .env .env.production")
    return made


def _leave(user, options="", status=0):
    output = user.fw(f"import --undo --all {options}", status=status).unwrapped
    assert not any(value in output for value in (SECRET, OTHER, THIRD))
    return output


def _load(user, name=".env"):
    return dotenv_values(user.directory / name)


def _edit(user, name, text, file=".env"):
    """Replace a variable's line, if it has one."""
    lines = read(user, file).splitlines(keepends=True)
    write(user, {file: "".join(text if f"{name}=" in line else line for line in lines)})


def _set(user, name, value, profile=None, *, has_line=True):
    """Store a value. Without a line, it is as version 1.5.0 or a teammate leaves it."""
    before = {file: read(user, file) for file in (".env", ".env.production")}
    user.fw(f"set {name}" + (f" --profile {profile}" if profile else ""), stdin=value)
    if not has_line:
        write(user, before)


def _list_stored(user):
    return sorted(f"{row['service']}/{row['name']}" for row in user.fw("list --all --json").json())


def _read_all(user):
    files = [path for path in user.directory.rglob("*") if path.is_file() and ".git" not in path.parts]
    return {path.relative_to(user.directory).as_posix(): path.read_text() for path in files}


def _add_profile(user, name, parent="default"):
    write(
        user, {"factorywager.toml": read(user, "factorywager.toml") + f'[profiles.{name}]\ninherits = ["{parent}"]\n'}
    )


@pytest.mark.long
@pytest.mark.parametrize("has_record", [True, False])
@pytest.mark.parametrize("has_line", [True, False])
def test_undo_all_writes_only_a_profiles_own_values_to_its_dotenv_file(user, has_line, has_record):
    _set(user, "MAIL_TOKEN", f"{OTHER} #1", has_line=has_line)
    _set(user, "API_TOKEN", THIRD, "production", has_line=has_line)
    _set(user, "DB_PASSWORD", OTHER)
    if not has_record:
        user.fw("migrate --forget --all")
    before = (_read_all(user), _list_stored(user))
    planned = user.fw("import --undo --all --json --dry-run").json()
    assert (_read_all(user), _list_stored(user)) == before
    done = user.fw("import --undo --all --json").json()
    assert planned == done | {"dry_run": True, "outcome": "would-be-undone"}
    assert done["remaining"] == []
    assert _load(user) == {"PORT": "3000", "API_TOKEN": SECRET, "DB_PASSWORD": OTHER, "MAIL_TOKEN": f"{OTHER} #1"}
    assert _load(user, ".env.production") == {"DB_PASSWORD": f"{SECRET}3", "API_TOKEN": THIRD}
    assert read(user, "factorywager.toml") == before[0]["factorywager.toml"]
    _leave(user, status=3)


def test_an_import_that_is_undone_at_once_restores_every_byte(user):
    _leave(user)
    assert (_read_all(user), _list_stored(user)) == (FILES, [])


def test_undo_all_restores_the_original_files_even_if_the_production_profile_is_selected(user):
    user.fw("import --undo --all", env={"FACTORYWAGER_PROFILE": "production"})
    assert _read_all(user) == FILES


def test_undo_all_creates_a_mode_600_dotenv_file_for_a_profile_that_has_none(user):
    _add_profile(user, "staging", "production")
    _add_profile(user, "preview")
    _set(user, "API_TOKEN", OTHER, "staging")
    user.shell(COMMIT)
    assert "git does not ignore .env.staging" in _leave(user)
    assert _load(user, ".env.staging") == {"API_TOKEN": OTHER, "DB_PASSWORD": f"{SECRET}3"}
    assert stat.S_IMODE((user.directory / ".env.staging").stat().st_mode) == 0o600
    assert not (user.directory / ".env.preview").exists()


@pytest.mark.parametrize("kind", ["tracked", "link", "UTF-16"])
def test_undo_all_adds_no_secret_to_a_tracked_linked_or_utf_16_file(user, kind):
    _add_profile(user, "staging")
    _set(user, "API_TOKEN", OTHER, "staging")
    path = user.directory / ".env.staging"
    if kind == "link":
        path.symlink_to(user.home / "outside")
    path.write_text("HOST=staging\n", encoding="utf-16" if kind == "UTF-16" else "utf-8")
    before = path.read_bytes()
    if kind == "tracked":
        user.shell(COMMIT)
    assert "Could not write API_TOKEN into" in _leave(user, status=20)
    assert path.read_bytes() == before
    assert user.fw("get -n API_TOKEN --profile staging").text == OTHER


def test_a_tracked_file_gets_its_secrets_back_with_a_warning(user):
    user.shell(f"rm .gitignore; {COMMIT}")
    assert "git tracks .env," in _leave(user)
    assert read(user, ".env") == ENV


def test_undo_all_keeps_a_manifest_that_is_committed_to_git(user):
    user.shell(COMMIT)
    output = _leave(user)
    assert "Kept factorywager.toml" in output
    assert "git " not in output
    assert user.shell("git status --porcelain") == ""


@pytest.mark.long
@pytest.mark.smoke
def test_undo_all_keeps_a_reimported_value_in_the_store_for_another_worktree(user):
    user.shell(f"{COMMIT}; git worktree add -q ../other; cp .env ../other")
    _edit(user, "API_TOKEN", f"API_TOKEN={OTHER}\n")
    user.fw("import --force")
    _leave(user)
    assert SECRET + "'" not in read(user, ".env")
    assert _load(user)["API_TOKEN"] == OTHER
    user.directory = user.home / "other"
    assert user.fw("get -n API_TOKEN").text == OTHER
    _leave(user)
    assert _load(user) == {"PORT": "3000", "API_TOKEN": OTHER, "DB_PASSWORD": f"{SECRET}2"}


@pytest.mark.long
@pytest.mark.smoke
def test_undo_all_writes_the_latest_value_of_a_reimported_secret_and_empties_the_store(user):
    _edit(user, "API_TOKEN", f"API_TOKEN={OTHER}\n")
    user.fw("import --force")
    _leave(user)
    assert (_load(user)["API_TOKEN"], _list_stored(user)) == (OTHER, [])


@pytest.mark.parametrize("line", ["kept", "deleted", "switched off", "undeclared"])
def test_undo_all_does_not_restore_a_secret_that_was_deleted_from_the_store(user, line):
    text = read(user, ".env")
    user.fw("delete API_TOKEN --yes" + " --undeclare" * (line == "undeclared"))
    write(user, {".env": text})
    if line in ("deleted", "switched off"):
        _edit(user, "API_TOKEN", "" if line == "deleted" else "# # API_TOKEN=fw://local.shop/api-token\n")
    output = _leave(user, status=20 if line == "kept" else 0)
    assert ("API_TOKEN" in output) == (line == "kept")
    assert _load(user) == {"PORT": "3000", "DB_PASSWORD": f"{SECRET}2"}
    assert f"'{SECRET}'" not in read(user, ".env")
    assert (_list_stored(user) == []) == (line != "kept")


def test_undo_all_inserts_a_deleted_dotenv_line_above_the_line_that_expands_it(user):
    _set(user, "API_TOKEN", OTHER)
    _edit(user, "API_TOKEN", "")
    write(user, {".env": read(user, ".env") + "URL=https://${API_TOKEN}@example.com"})
    _leave(user)
    assert _load(user)["URL"] == f"https://{OTHER}@example.com"


@pytest.mark.parametrize("typed", [OTHER, ""])
def test_undo_all_keeps_a_hand_written_dotenv_value_and_reports_the_stored_one(user, typed):
    _edit(user, "API_TOKEN", f"API_TOKEN={typed}\n")
    expected = "No dotenv file has the stored value of API_TOKEN."
    assert expected in _leave(user)
    assert read(user, ".env") == f"PORT=3000\nAPI_TOKEN={typed}\nDB_PASSWORD={SECRET}2\n"
    assert _list_stored(user) == ["local.shop/api-token"]


def test_undo_all_does_not_write_an_outdated_value_to_a_commented_out_line(user):
    _set(user, "API_TOKEN", OTHER)
    _edit(user, "API_TOKEN", "# # API_TOKEN=fw://local.shop/api-token\n")
    assert "No dotenv file has the stored value of API_TOKEN." in _leave(user)
    assert "API_TOKEN" not in _load(user)
    assert f"'{SECRET}'" not in read(user, ".env")


@pytest.mark.long
@pytest.mark.smoke
def test_undo_all_writes_back_protected_and_rotated_values(user):
    _set(user, "MAIL_TOKEN", OTHER, has_line=False)
    user.fw("rotate DB_PASSWORD --driver generated")
    rotated = user.fw("get -n DB_PASSWORD").text
    user.prepare_protection()
    user.fw("protect MAIL_TOKEN")
    user.fw("protect API_TOKEN")
    assert "No dotenv file has" not in _leave(user)
    assert _load(user) == {"PORT": "3000", "API_TOKEN": SECRET, "DB_PASSWORD": rotated, "MAIL_TOKEN": OTHER}


@pytest.mark.parametrize("example", [None, "PORT=3000\nAPI_TOKEN=changeme\nDB_PASSWORD=\n"])
@pytest.mark.parametrize("is_set_up", [True, False])
def test_undo_all_writes_the_dotenv_files_in_a_clone_that_never_imported(user, example, is_set_up):
    if example:
        write(user, {".env.example": example})
    user.shell(f"{COMMIT}; git clone -q . ../clone")
    user.directory = user.home / "clone"
    if is_set_up:
        user.fw("setup")
    elif example:
        write(user, {".env": example})
    stored = _list_stored(user)
    _leave(user)
    assert _load(user) == {"API_TOKEN": SECRET, "DB_PASSWORD": f"{SECRET}2"} | ({"PORT": "3000"} if example else {})
    assert _load(user, ".env.production") == {"DB_PASSWORD": f"{SECRET}3"}
    assert (_list_stored(user), user.shell("git status --porcelain")) == (stored, "")


@pytest.mark.long
def test_each_app_of_a_monorepo_gets_its_own_additions(tmp_path):
    user = User(tmp_path)
    root = user.directory = tmp_path / "mono"
    write(user, {"package.json": '{"workspaces": ["apps/*"]}', ".env": f"ROOT_TOKEN={SECRET}\n"})
    for app in ("api", "web"):
        write(user, {f"apps/{app}/package.json": '{"dependencies": {"dotenv": "*"}}'})
        write(user, {f"apps/{app}/.env": f"API_TOKEN={SECRET}{app}\n"})
    user.fw("import")
    user.directory = root / "apps/web"
    before = read(user, ".env")
    user.fw("set MAIL_TOKEN", stdin=OTHER)
    write(user, {".env": before})
    user.directory = root
    _leave(user)
    assert _load(user) == {"ROOT_TOKEN": SECRET}
    assert _load(user, "apps/api/.env") == {"API_TOKEN": f"{SECRET}api"}
    assert _load(user, "apps/web/.env") == {"API_TOKEN": f"{SECRET}web", "MAIL_TOKEN": OTHER}


@pytest.mark.long
def test_node_s_dotenv_reads_the_added_lines(tmp_path):
    user = User(tmp_path)
    user.directory = tmp_path / "shop"
    write(user, {"package.json": '{"dependencies": {"dotenv": "*"}}', ".env": ENV, ".env.production": PRODUCTION})
    user.fw("import .env .env.production")
    added = {"MAIL_TOKEN": f"{OTHER} #1 $HOME", "TLS_SECRET": f"{THIRD}\nit's two lines"}
    for name, value in added.items():
        _set(user, name, value, has_line=False)
    _leave(user)
    script = f"console.log(JSON.stringify(require('{HOME}/node_modules/dotenv').parse(fs.readFileSync('.env'))))"
    loaded = json.loads(user.start(find_node(), "-e", script).out)
    assert loaded == {"PORT": "3000", "API_TOKEN": SECRET, "DB_PASSWORD": f"{SECRET}2", **added}


def test_undo_all_reports_a_secret_that_is_delivered_as_a_file(user):
    manifest = read(user, "factorywager.toml")
    write(user, {"factorywager.toml": manifest + '[secrets.TLS_KEY]\nas = { file = "key.pem" }\n'})
    _set(user, "TLS_KEY", OTHER, has_line=False)
    assert "TLS_KEY into .env: `fw run` delivers it as a file" in _leave(user, status=20)
    assert read(user, ".env") == ENV


@pytest.mark.parametrize("options", ["", "--all"])
def test_a_removed_setting_is_reported_and_not_restored(user, options):
    _edit(user, "PORT", "")
    assert "since the import: PORT." in user.fw(f"import --undo {options}").text
    assert "PORT" not in read(user, ".env")


@pytest.mark.parametrize(("options", "line"), [("", "PORT=3000"), ("--all", "# PORT=3000")])
def test_undo_restores_the_settings_of_a_dotenv_file_that_was_emptied(user, options, line):
    write(user, {".env": ""})
    user.fw(f"import --undo {options}")
    assert line in read(user, ".env").splitlines()
    assert _load(user)["API_TOKEN"] == SECRET


def test_undo_all_recreates_a_deleted_dotenv_with_current_values_only_with_force_flag(user):
    _set(user, "DB_PASSWORD", OTHER)
    (user.directory / ".env").unlink()
    assert "no longer exists" in user.fw("import --undo --all", status=12).err
    _leave(user, "--force")
    assert read(user, ".env") == ENV.replace(f"{SECRET}2", OTHER)


def test_undo_all_replaces_a_reference_written_by_migrate_with_the_current_value(tmp_path):
    user = User(tmp_path)
    user.directory = tmp_path / "shop"
    write(user, {".env": ENV})
    user.fw("migrate --secrets --replace --service shop")
    user.fw("set api-token --service shop", stdin=OTHER)
    _leave(user)
    assert _load(user) == {"PORT": "3000", "API_TOKEN": OTHER, "DB_PASSWORD": f"{SECRET}2"}
