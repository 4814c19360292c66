"""A deployment's profile has only its own secrets, on every computer."""

import json
import re
import shutil
import sys

import pytest

from .server_clone import DEV_KEY, DEV_SESSION, FILES, LIVE_KEY, LIVE_SESSION, PRODUCTION, SHOW, clone, share_project
from .situations import write_project
from .team_offer import commit, start
from .user import User

pytestmark = pytest.mark.external

TYPED = "typed-8Hn3Vb6Yc1Ds"


def python(user, code, prefix=""):
    (user.directory / "probe.py").write_text(code)
    return user.shell(f"{prefix} {sys.executable} probe.py")


@pytest.fixture
def author(tmp_path):
    return share_project(tmp_path)


@pytest.fixture
def server(author):
    return clone(author)


def test_no_command_gives_a_servers_profile_the_teams_development_secret(server):
    (server.directory / "template").write_text("{{ SESSION_SECRET }}")
    for line in ("get SESSION_SECRET", "check", "export --secrets", "project inject template"):
        done = server.fw(f"{line} {PRODUCTION}", status=3)
        assert DEV_SESSION not in done.text
        assert f"`fw set SESSION_SECRET {PRODUCTION}`" in done.err
    assert "is required but missing" in server.fw(f"project explain SESSION_SECRET {PRODUCTION}").text
    assert "only development's value" in server.fw(f"run --profile eu {SHOW}", status=3).err
    for profile in ("test", "ci"):
        assert server.fw(f"run --profile {profile} {SHOW}").text.split() == [DEV_KEY, DEV_SESSION]

    # The ways on.
    assert "`--profile default,production`" in server.fw(f"run {PRODUCTION} {SHOW}", status=3).err
    assert server.fw(f"run --profile default,production {SHOW}").text.split() == [LIVE_KEY, DEV_SESSION]
    server.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_the_library_agrees_on_a_server(server):
    code = """
import factorywager
from factorywager.blocking import resolve
from factorywager.errors import NotFoundError
for call in (lambda: resolve("SESSION_SECRET", profile="production"), lambda: factorywager.load(profile="production")):
    try:
        call()
    except NotFoundError:
        print("missing")
"""
    assert python(server, code).split() == ["missing", "missing"]
    code = "from factorywager.blocking import resolve; print(resolve('SESSION_SECRET'))"
    nested = "factorywager run --only API_KEY --profile default,production --"
    assert python(server, code, nested).split() == [DEV_SESSION]


def test_a_copy_in_the_servers_store_or_a_sample_does_not_stand_in(server):
    server.fw("team pull SESSION_SECRET")
    (server.directory / ".env").unlink(missing_ok=True)
    for options in ("", "--store vault"):
        server.fw(f"get SESSION_SECRET {PRODUCTION} {options}", status=3)
    assert server.fw(f"run {PRODUCTION} {SHOW}", env={"SESSION_SECRET": "own"}).text.split() == [LIVE_KEY, "own"]

    shutil.copy(server.directory / ".env.example", server.directory / ".env")
    server.fw(f"run {PRODUCTION} {SHOW}", status=3)
    (server.directory / ".env").write_text("DEBUG=false\n")
    server.fw(f"run {PRODUCTION} {SHOW}", status=3)
    (server.directory / ".env").write_text(f"SESSION_SECRET={LIVE_SESSION}\n")
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_profile_inherits_in_no_checkout(author, server):
    server.fw("setup")
    author.fw(f"run {PRODUCTION} {SHOW}", status=3)
    author.shell("git worktree add -q ../feature")
    author.directory = author.home / "feature"
    for user in (server, author):
        assert "only development's value" in user.fw(f"run {PRODUCTION} {SHOW}", status=3).err
        assert user.fw(f"run --profile default,production {SHOW}").text.split() == [LIVE_KEY, DEV_SESSION]
    done = server.fw(f"run {SHOW}")
    assert (done.text.split(), done.err) == ([DEV_KEY, DEV_SESSION], "")


@pytest.mark.parametrize(
    "line", ["SESSION_SECRET=", "SESSION_SECRET=changeme", "# # SESSION_SECRET=fw://shop/session", ""]
)
def test_what_development_does_without_is_still_required_of_a_deployment(author, line):
    for store in ("vault", "team"):
        author.fw(f"delete SESSION_SECRET --yes --store {store}")
    (author.directory / ".env").write_text(f"DEBUG=true\n{line}\n")
    author.fw("run -- true")
    assert "SESSION_SECRET is missing" in author.fw(f"run {PRODUCTION} -- true", status=3).err


@pytest.mark.parametrize(("line", "status"), [("=", 3), ("=changeme", 3), (f"={LIVE_SESSION}", 0)])
def test_a_sample_in_the_profiles_own_file_is_no_value(author, line, status):
    (author.directory / ".env.production").write_text(f"SESSION_SECRET{line}\n")
    author.fw(f"run {PRODUCTION} -- true", status=status)


@pytest.mark.parametrize("value", ["typed$Rt9Kp7Zx2Qw", "redis://:typed-4Rt9Kp7Zx2Qw@${HOST}"])
def test_a_dollar_sign_does_not_make_a_developers_value_a_deployments(author, value):
    with (author.directory / ".env").open("a") as file:
        file.write(f"HOST=localhost\nSESSION_SECRET={value}\n")
    (author.directory / ".env.production").write_text("HOST=live\n")
    assert "the value in .env counts as development's" in author.fw(f"run {PRODUCTION} -- true", status=3).unwrapped


def test_a_server_that_imported_its_dotenv_for_the_profile_may_add_a_secret_there(server):
    dotenv = server.directory / ".env"
    dotenv.write_text(f"API_KEY={LIVE_KEY}\n")
    server.fw(f"import {PRODUCTION} .env")
    dotenv.write_text(f"{dotenv.read_text()}SESSION_SECRET={LIVE_SESSION}\n")
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]
    for line in (f"run {PRODUCTION} -- true", f"check {PRODUCTION}"):
        assert "`fw import .env`" not in server.fw(line, status=(0, 3)).unwrapped


def test_a_value_that_a_developer_typed_into_dotenv_is_not_a_deployments(author):
    with (author.directory / ".env").open("a") as file:
        file.write("SESSION_SECRET=typed-4Rt9Kp7Zx2Qw\n")
    assert author.fw(f"run {SHOW}").text.split() == [DEV_KEY, "typed-4Rt9Kp7Zx2Qw"]
    author.fw(f"run {PRODUCTION} {SHOW}", status=3)
    assert author.fw(f"run --profile default,production {SHOW}").text.split() == [LIVE_KEY, "typed-4Rt9Kp7Zx2Qw"]


def declare_session(user, keys):
    manifest = user.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("SESSION_SECRET = {}", f"SESSION_SECRET = {keys}"))


@pytest.mark.parametrize(
    "keys",
    [
        "{ profile.production.required = false }",
        "{ required = false }",
        '{}\n[groups.login]\nat_least_one = ["SESSION_SECRET", "API_KEY"]',
    ],
    ids=["optional there", "optional", "in a group"],
)
def test_a_value_typed_into_developments_dotenv_stops_a_deployment_that_does_not_require_it(author, keys):
    declare_session(author, keys)
    commit(author)
    dotenv = author.directory / ".env"
    linked = dotenv.read_text()
    dotenv.write_text(f"{linked}SESSION_SECRET={TYPED}\n")
    said = author.fw(f"run {PRODUCTION} -- true", status=3).unwrapped
    assert "the value in .env counts as development's" in said
    assert "remove its line from .env" in said
    assert "required = false" not in said
    assert "fw import" not in said
    assert author.fw(f"get SESSION_SECRET {PRODUCTION}", status=3).text == ""

    # The ways on.
    assert author.fw(f"run --profile default,production {SHOW}").text.split() == [LIVE_KEY, TYPED]
    assert author.fw(f"run {PRODUCTION} {SHOW}", env={"SESSION_SECRET": "own"}).text.split() == [LIVE_KEY, "own"]
    for line in ("", "SESSION_SECRET=", "SESSION_SECRET=${SESSION_SECRET}"):
        dotenv.write_text(f"{linked}{line}\n")
        assert author.fw(f"run {PRODUCTION} -- sh -c", 'echo "$SESSION_SECRET"').text == "\n"
    dotenv.write_text(f"{linked}SESSION_SECRET={TYPED}\n")
    author.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    assert author.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_servers_own_dotenv_supplies_an_optional_secret(author):
    declare_session(author, "{ profile.production.required = false }")
    server = clone(author)
    server.fw(f"setup {PRODUCTION}")
    with (server.directory / ".env").open("a") as file:
        file.write(f"SESSION_SECRET={LIVE_SESSION}\n")
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_line_that_is_a_secret_only_in_another_profile_is_still_a_setting(command):
    files = {
        ".env": f"API_KEY={DEV_KEY}\nCACHE_URL=redis://cache\nQUEUE_URL=amqp://app:{DEV_SESSION}@queue\n",
        ".env.production": f"API_KEY={LIVE_KEY}\n",
        ".env.staging": f"API_KEY={LIVE_KEY}\nCACHE_URL=redis://:{LIVE_SESSION}@cache\n",
    }
    for name, text in files.items():
        (command.directory / name).write_text(text)
    (command.directory / ".gitignore").write_text(".env*\n")
    command.git("init -q")
    command.fw("import", *files)
    manifest = command.directory / "factorywager.toml"
    optional = "{ profile.production.required = false }"
    manifest.write_text(manifest.read_text().replace('{ required = ["default"] }', optional))
    assert command.fw(f"run {PRODUCTION} -- printenv CACHE_URL").text == "redis://cache\n"


@pytest.mark.parametrize("is_committed", [True, False])
def test_a_deployment_gets_the_default_that_the_import_left_for_an_optional_secret(command, is_committed):
    defaults = {"REDIS_URL": "redis://redis:6379", "MAILER_DSN": "null://null", "DB_URL": "sqlite:///app.db"}
    lines = "".join(f"{name}={value}\n" for name, value in defaults.items())
    (command.directory / ".env").write_text(lines)
    (command.directory / ".gitignore").write_text(".env*\n")
    for line in ("init -q", "add -f .env" if is_committed else "add .gitignore", "commit -qm defaults"):
        command.git(line)
    files = {
        ".env": f"{lines}API_KEY={DEV_KEY}\n",
        ".env.local": "".join(f"{name}=tcp://app:{DEV_SESSION}@dev\n" for name in defaults),
        ".env.production": f"API_KEY={LIVE_KEY}\n",
    }
    for name, text in files.items():
        (command.directory / name).write_text(text)
    command.fw("import --yes", *files)
    manifest = command.directory / "factorywager.toml"
    optional = "{ profile.production.required = false }"
    manifest.write_text(manifest.read_text().replace('{ required = ["default"] }', optional))
    assert manifest.read_text().count(optional) == len(defaults)

    (command.directory / ".env.local").unlink()  # as in a fresh clone
    assert command.fw(f"run {PRODUCTION} -- printenv", *defaults).text.split() == [*defaults.values()]


def append_session(user, value):
    with (user.directory / ".env").open("a") as file:
        file.write(f"SESSION_SECRET={value}\n")


def test_a_credential_typed_in_place_of_the_link_stops_a_deployment(author):
    declare_session(author, "{ profile.production.required = false }")
    commit(author)
    dotenv = author.directory / ".env"
    dotenv.write_text(re.sub("(?m)^# SESSION_SECRET=fw:.*", f"SESSION_SECRET={TYPED}", dotenv.read_text()))
    author.fw(f"run {PRODUCTION} -- true", status=3)

    author.fw("import --yes --force .env")
    assert author.fw(f"run {PRODUCTION} -- sh -c", 'echo "$SESSION_SECRET"').text == "\n"


def test_a_typed_line_that_is_built_from_the_profiles_secret_supplies_an_optional_one(author):
    declare_session(author, "{ profile.production.required = false }")
    commit(author)
    append_session(author, "session-${API_KEY}")
    assert author.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, f"session-{LIVE_KEY}"]
    author.fw(f"check {PRODUCTION}")

    # It is not development's value, even if `fw` cannot build it.
    manifest = author.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("API_KEY = {}", "API_KEY = { required = false }"))
    author.fw(f"delete API_KEY {PRODUCTION} --yes")
    author.fw(f"delete API_KEY {PRODUCTION} --store team --yes")
    author.fw(f"run {PRODUCTION} -- true")


def test_a_typed_value_does_not_make_a_plain_check_report_a_lacking_profile(author):
    declare_session(author, "{ profile.production.required = false }")
    commit(author)
    append_session(author, TYPED)
    done = author.fw("check")
    assert "production lacks" not in done.text + done.err
    author.fw(f"run {PRODUCTION} -- true", status=3)


@pytest.mark.parametrize(
    "link", ["SESSION_SECRET=${FW_SESSION_SECRET_7F3A9C1E}", "# SESSION_SECRET=${FW_SESSION_SECRET_7F3A9C1E}"]
)
def test_a_value_typed_below_a_reference_stops_a_deployment_unless_it_is_a_sample(author, link):
    declare_session(author, "{ profile.production.required = false }")
    commit(author)
    dotenv = author.directory / ".env"
    dotenv.write_text(re.sub("(?m)^# SESSION_SECRET=fw:.*", link, dotenv.read_text()))
    append_session(author, "changeme")
    author.fw(f"run {PRODUCTION} -- true")
    append_session(author, "postgres")  # no secret by its looks, but it overrides one
    author.fw(f"run {PRODUCTION} -- true", status=3)


def test_a_deployment_stops_without_a_composed_secret(author):
    manifest = author.directory / "factorywager.toml"
    composed = 'SESSION_SECRET = { required = false }\nURL = { compose = "db://${SESSION_SECRET}" }'
    manifest.write_text(manifest.read_text().replace("SESSION_SECRET = {}", composed))
    assert author.fw("run -- printenv URL").text.strip() == f"db://{DEV_SESSION}"
    author.fw(f"run {PRODUCTION} -- true", status=3)


def test_a_line_without_a_declaration_gives_a_deployment_no_development_secret(author):
    manifest = author.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("SESSION_SECRET = {}", ""))
    assert DEV_SESSION in author.fw("run -- env").text
    assert DEV_SESSION not in author.fw(f"run {PRODUCTION} -- env").text


def test_a_file_of_secrets_is_no_deployment(command):
    (command.directory / ".env").write_text(f"API_KEY={DEV_KEY}\n")
    (command.directory / ".env.secrets").write_text(f"SESSION_SECRET={DEV_SESSION}\n")
    assert "lacks" not in command.fw("import .env .env.secrets").err
    assert command.fw(f"run --profile secrets {SHOW}").text.split() == [DEV_KEY, DEV_SESSION]


def test_a_monorepos_root_without_dotenv_follows_the_rule_of_its_apps(tmp_path):
    user = User(tmp_path / "alice")
    files = {
        ".gitignore": ".env\n",
        "package.json": '{"workspaces": ["apps/*"]}',
        "apps/web/package.json": "{}",
        "apps/web/.env": f"API_KEY={DEV_KEY}\n",
    }
    write_project(user, user.home / "shop", files)
    user.fw("import")
    with (user.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[profiles.production]\ninherits = ["default"]\n')
    user.fw("set SESSION_SECRET", stdin=DEV_SESSION)
    user.fw(f"get SESSION_SECRET {PRODUCTION}", status=3)
    user.fw(f"export --secrets --format dotenv {PRODUCTION}", status=3)

    commit(user)
    user.shell("git clone -q . ../clone")
    user.directory = user.home / "clone"
    assert "only development's value" in user.fw(f"run {PRODUCTION} -- printenv SESSION_SECRET", status=3).err
    assert user.fw("get SESSION_SECRET --profile default,production").text.strip() == DEV_SESSION

    # So does an app that has only a manifest.
    write_project(user, user.directory / "apps/job", {"factorywager.toml": '[project]\nname = "job"\n'})
    shutil.rmtree(user.directory / ".git")
    assert user.fw("get SESSION_SECRET").text.strip() == DEV_SESSION
    user.fw(f"get SESSION_SECRET {PRODUCTION}", status=3)


def test_a_command_at_the_root_deploys_no_app_without_its_secret(tmp_path):
    user = User(tmp_path / "alice")
    files = {".gitignore": ".env\n", "package.json": '{"workspaces": ["apps/*"]}'}
    for app, line in (("web", f"API_KEY={DEV_KEY}"), ("api", f"SESSION_SECRET={DEV_SESSION}")):
        files |= {f"apps/{app}/package.json": f'{{"name": "{app}"}}', f"apps/{app}/.env": f"{line}\n"}
    write_project(user, user.home / "shop", files | {"apps/web/.env.production": f"API_KEY={LIVE_KEY}\n"})
    user.fw("import apps/web/.env apps/web/.env.production apps/api/.env")

    for line in (f"run {PRODUCTION} -- true", f"export --secrets --format sh {PRODUCTION}"):
        hint = user.fw(line, status=3).unwrapped
        assert f"cd apps/api && fw set SESSION_SECRET {PRODUCTION}" in hint
    assert user.fw(f"run {PRODUCTION} -- sh -c", "cd apps/web && env").err == ""

    user.shell(f"cd apps/api && printf {LIVE_SESSION} | fw set SESSION_SECRET {PRODUCTION}")
    assert user.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]

    # A developer may lack the secrets of another app.
    user.shell("cd apps/api && fw delete SESSION_SECRET --yes --store vault")
    user.fw("run -- true")


@pytest.mark.parametrize(("profile", "status"), [("production", 3), ("test", 0)])
def test_a_new_profile_of_a_project_without_an_import_inherits_only_if_it_is_no_deployment(tmp_path, profile, status):
    user = User(tmp_path / "alice")
    write_project(user, user.home / "shop", {".env.example": "API_KEY=\nSESSION_SECRET=\n"})
    user.fw("project init")
    user.fw("set SESSION_SECRET", stdin=DEV_SESSION)
    terminal = start(user, f"set API_KEY --profile {profile} --generate")
    terminal.expect(f"Create {profile}?")
    terminal.type("y\n")
    assert terminal.end() == 0
    user.fw(f"get SESSION_SECRET --profile {profile}", status=status)
    assert user.fw(f"get SESSION_SECRET --profile default,{profile}").text.strip() == DEV_SESSION


def test_a_handwritten_manifest_inherits_as_it_says(command):
    manifest = '[project]\nname = "shop"\n[secrets.API_KEY]\n[profiles.production]\ninherits = ["default"]\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    command.fw("set API_KEY", stdin=DEV_KEY)
    assert command.fw(f"run {PRODUCTION} -- printenv API_KEY").text.split() == [DEV_KEY]
    assert DEV_KEY in command.fw(f"export --secrets --format json {PRODUCTION}").text


def test_developments_value_never_replaces_a_lost_one(command):
    (command.directory / ".env").write_text(f"API_KEY={DEV_KEY}\n")
    (command.directory / ".env.production").write_text(f"API_KEY={LIVE_KEY}\n")
    command.fw("import .env .env.production")
    linked = (command.directory / ".env.production").read_text()
    command.fw(f"delete API_KEY --yes {PRODUCTION}")
    (command.directory / ".env.production").write_text(linked)

    command.fw(f"get API_KEY {PRODUCTION}", status=3)
    for profile in ("production", "default,production"):
        done = command.fw(f"run --profile {profile} -- printenv API_KEY", status=3)
        assert "not the one that .env.production refers to" in done.err
    command.fw(f"setup API_KEY {PRODUCTION}", stdin=LIVE_KEY)
    assert command.fw(f"run {PRODUCTION} -- printenv API_KEY").text.split() == [LIVE_KEY]


def test_deleting_a_deployments_secret_says_that_its_start_stops(author):
    author.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    said = author.fw(f"delete SESSION_SECRET --yes {PRODUCTION}").unwrapped
    assert "production now lacks SESSION_SECRET, so its start stops" in said
    assert "inherits" not in said
    assert "--undeclare" not in said


def test_list_shows_only_what_the_profile_gets(server):
    assert "session" not in server.fw(f"list --show {PRODUCTION}").text.lower()
    server.fw("team pull SESSION_SECRET")
    (server.directory / ".env").unlink(missing_ok=True)
    assert "session" not in server.fw(f"list --show {PRODUCTION}").text.lower()
    assert DEV_SESSION in server.fw("list --show --profile default,production").text


@pytest.mark.parametrize("profile", ["production", "default,production"])
def test_setup_with_a_profile_writes_only_the_secrets_lines_and_leaves_room_for_development(tmp_path, profile):
    compose = "services:\n  app:\n    image: app\n    env_file: .env\n"
    server = clone(share_project(tmp_path, {**FILES, "compose.yaml": compose}))
    server.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    assert "also lists DEBUG" in server.fw(f"setup --profile {profile}").err
    dotenv = server.directory / ".env"
    assert "DEBUG" not in dotenv.read_text()
    done = server.fw(f"run {PRODUCTION} -- sh -c", '. ./.env; echo "$API_KEY $SESSION_SECRET"; grep -c FW_ .env')
    assert (done.text.split(), done.err) == ([LIVE_KEY, LIVE_SESSION, "2"], "")

    server.fw(f"delete SESSION_SECRET --yes {PRODUCTION}")
    server.fw(f"run {PRODUCTION} {SHOW}", status=3)

    # A developer who began with a profile can still set the clone up.
    server.fw("setup")
    assert "DEBUG=true" in dotenv.read_text()
    assert server.fw(f"run {SHOW}").text.split() == [DEV_KEY, DEV_SESSION]
    server.fw(f"run {PRODUCTION} {SHOW}", status=3)


def test_the_advice_on_a_server_keeps_its_profile(tmp_path):
    author = share_project(tmp_path, {**FILES, "compose.yaml": "services:\n  app:\n    env_file: .env\n"})
    author.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    author.fw(f"team push SESSION_SECRET {PRODUCTION}")
    manifest = author.directory / "factorywager.toml"
    manifest.write_text(f"{manifest.read_text()}[secrets.EXTRA]\nrequired = false\n")
    server = clone(author)
    server.fw(f"setup {PRODUCTION}")
    code = """
from factorywager.blocking import resolve
try:
    resolve("EXTRA", profile="production")
except Exception as error:
    print(error.hint)
"""
    assert f"`fw setup EXTRA {PRODUCTION}`" in python(server, code)

    author.fw(f"delete SESSION_SECRET --store team --yes {PRODUCTION}")
    manifest.write_text(manifest.read_text().replace("SESSION_SECRET = {}\n", ""))
    commit(author)
    server.shell("git pull -q")
    assert f"renamed or deleted; run `fw setup {PRODUCTION}`" in server.fw(f"run {PRODUCTION} -- true").err
    server.fw(f"setup {PRODUCTION}")
    assert "renamed" not in server.fw(f"run {PRODUCTION} -- true").err
    server.fw("run --profile eu -- true", status=3)


def test_setup_with_a_profile_keeps_a_servers_own_settings(server):
    dotenv = server.directory / ".env"
    dotenv.write_text("DEBUG=false\n")
    server.fw(f"setup SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    assert "DEBUG=false" in dotenv.read_text()
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]
    server.fw(f"run --profile eu {SHOW}", status=3)


@pytest.mark.parametrize(
    "imports",
    [
        [".env .env.production"],
        pytest.param([".env", ".env.production"], marks=pytest.mark.long),
        pytest.param([".env.production", ".env"], marks=pytest.mark.long),
    ],
)
def test_a_server_starts_without_a_secret_that_its_imported_file_lacks(tmp_path, imports):
    alice = User(tmp_path / "alice")
    write_project(alice, alice.home / "shop", {**FILES, ".env.production": f"API_KEY={LIVE_KEY}\n"})
    for files in imports:
        done = alice.fw(f"import {files}")
    assert "production lacks SESSION_SECRET, so a server gets no value" in done.err
    # Here, the app had development's value, and must not get an empty one instead.
    hint = alice.fw(f"run {PRODUCTION} {SHOW}", status=3).unwrapped
    assert "`profile.production.required = false`" in hint
    linked = (alice.directory / ".env").read_text()
    (alice.directory / ".env").write_text(f"{linked}SESSION_SECRET=\n")
    alice.fw(f"run {PRODUCTION} -- true", status=3)
    (alice.directory / ".env").write_text(linked)
    for line in ("team init alice", "team push SESSION_SECRET", f"team push API_KEY {PRODUCTION}"):
        alice.fw(line)

    server = clone(alice)
    done = server.fw(f"run {PRODUCTION} -- sh -c", 'echo "$API_KEY ${SESSION_SECRET-unset}"', env={"DEBUG": "0"})
    assert (done.text.split(), done.err) == ([LIVE_KEY, "unset"], "")
    shutil.copy(server.directory / ".env.example", server.directory / ".env")
    server.fw(f"run {PRODUCTION} -- true", status=3)

    done = alice.fw(f"export --secrets --format json {PRODUCTION}")
    assert json.loads(done.text) == {"API_KEY": LIVE_KEY}
    assert "skipped SESSION_SECRET, for which production has no value" in done.err

    manifest = alice.directory / "factorywager.toml"
    optional = 'required = ["default"], profile.production.required = false'
    manifest.write_text(manifest.read_text().replace('required = ["default"]', optional))
    assert alice.fw(f"run {PRODUCTION} -- sh -c", 'echo "${SESSION_SECRET-unset}"').text == "unset\n"


@pytest.mark.parametrize("development", [FILES[".env"], f"API_KEY={DEV_KEY}\n"], ids=["both", "only production"])
def test_staging_stops_without_a_secret_that_its_build_took_from_productions_file(tmp_path, development):
    user = User(tmp_path / "alice")
    live = f"API_KEY={LIVE_KEY}\nSESSION_SECRET={LIVE_SESSION}\n"
    files = {"package.json": '{"dependencies": {"next": "16"}}', ".env.staging": f"API_KEY={LIVE_KEY}2\n"}
    write_project(user, user.home / "shop", {**FILES, **files, ".env": development, ".env.production": live})
    user.fw("import .env .env.production .env.staging")
    (user.directory / ".env").unlink()
    assert "SESSION_SECRET is missing" in user.fw("run --profile staging -- true", status=3).err
    (user.directory / ".env.production").unlink()
    user.fw("run --profile staging -- true")


def test_a_list_that_spares_production_changes_nothing_for_other_profiles(command):
    (command.directory / ".env").write_text(FILES[".env"])
    (command.directory / ".env.production").write_text(f"API_KEY={LIVE_KEY}\n")
    (command.directory / ".env.staging").write_text(f"API_KEY={LIVE_KEY}\nSESSION_SECRET={LIVE_SESSION}\n")
    command.fw("import .env .env.production")
    command.fw("import .env.staging")
    manifest = command.directory / "factorywager.toml"
    assert 'SESSION_SECRET = { required = ["default", "staging"] }' in manifest.read_text()

    manifest.write_text(f'{manifest.read_text()}[profiles.eu]\ninherits = ["default"]\n')
    assert "SESSION_SECRET is missing" in command.fw("export --secrets --format json --profile eu", status=3).err

    # A developer whose .env does not use the secret can still start without it.
    command.fw("delete SESSION_SECRET --yes")
    (command.directory / ".env").write_text("DEBUG=true\n")
    command.fw("run -- true")


def test_get_db_prints_no_development_password_in_a_clone(command):
    parts = {"HOST": "db", "PORT": "5432", "USER": "app", "NAME": "shop", "PASSWORD": DEV_KEY}
    manifest = '[project]\nname = "shop"\n[dotenv]\nfiles = [".env"]\n[profiles.production]\ninherits = ["default"]\n'
    (command.directory / "factorywager.toml").write_text(f"{manifest}[secrets.DATABASE_PASSWORD]\n")
    for part, value in parts.items():
        command.fw(f"set database-{part.lower()} --service shop", stdin=value)
    assert DEV_KEY in command.fw("get-db --url --profile default,production").text
    command.fw(f"get-db --url {PRODUCTION}", status=3)
