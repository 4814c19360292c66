"""On a laptop, `fw check --profile production` says whether a fresh clone with production's key will start."""

import re

import pytest

from .server_clone import DEV_SESSION, FILES, LIVE_KEY, LIVE_SESSION, PRODUCTION, SHOW, clone, share_project
from .situations import write_project
from .team_offer import commit, send
from .user import User

pytestmark = pytest.mark.external

CHECK = f"check {PRODUCTION}"


def edit_manifest(user, old, new, name="factorywager.toml"):
    path = user.directory / name
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def declare(user, keys, name="SESSION_SECRET"):
    edit_manifest(user, f"{name} = {{}}", f"{name} = {{ {keys} }}")


def follow_hint(user, done, value=LIVE_SESSION):
    commands = re.findall(r"`((?:cd \S+ && )?(?:fw (?:set|team push) |git add )[^`]+)`", done.err.partition("hint:")[2])
    assert commands
    for command in commands:
        user.shell(f"printf %s {value} | ({command})")


def share_session(user, profile="production", value=LIVE_SESSION):
    user.fw(f"set SESSION_SECRET --profile {profile}", stdin=value)
    user.fw(f"team push SESSION_SECRET --profile {profile}")


def add_common(user):
    edit_manifest(user, '[profiles.production]\ninherits = ["default"', '[profiles.production]\ninherits = ["common"')
    edit_manifest(user, "[profiles.eu]", '[profiles.common]\ninherits = ["default"]\n[profiles.eu]')
    share_session(user, "common")


@pytest.fixture
def alice(tmp_path):
    return share_project(tmp_path, FILES | {".gitignore": FILES[".gitignore"] + "*.local.toml\n"})


@pytest.mark.parametrize("place", ["your vault", "your environment", ".env.production", "this checkout"])
def test_a_value_that_only_the_laptop_has_fails_the_check_until_its_hint_is_followed(alice, place):
    env = {}
    if place == "your vault":
        alice.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    elif place == "your environment":
        env = {"SESSION_SECRET": LIVE_SESSION}
    elif place == ".env.production":
        (alice.directory / place).write_text(f"SESSION_SECRET={LIVE_SESSION}\n")
    else:
        (alice.directory / "mine.json").write_text(f'{{"SESSION_SECRET": "{LIVE_SESSION}"}}')
        alice.shell("echo mine.json >> .gitignore")
        local = '[sources.mine]\nkind = "file"\npath = "mine.json"\n[secrets.SESSION_SECRET]\nchain = ["mine"]\n'
        (alice.directory / "factorywager.local.toml").write_text(local)
    server = clone(alice)
    assert alice.fw(f"run {PRODUCTION} {SHOW}", env=env).text.split() == [LIVE_KEY, LIVE_SESSION]
    server.fw(f"run {PRODUCTION} {SHOW}", status=3)

    done = alice.fw(CHECK, env=env, status=3)
    assert done.text.startswith(f"SESSION_SECRET is missing: it is only in {place}")
    assert LIVE_SESSION not in done.text + done.err

    follow_hint(alice, done)
    alice.fw(CHECK, env=env)
    send(alice, server)
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_restricted_profiles_key_cannot_read_a_parent_in_the_main_file(alice):
    add_common(alice)
    assert "Inherited from the profile common: SESSION_SECRET." in alice.fw(CHECK).err

    alice.fw("team restrict production")
    server = clone(alice, PRODUCTION)
    assert server.fw(f"run {PRODUCTION} {SHOW}", status=None).status  # which error is the server's business
    done = alice.fw(CHECK, status=3)
    assert "SESSION_SECRET is missing: it is only in factorywager.team, which production's key cannot" in done.text

    follow_hint(alice, done)
    alice.fw(CHECK)
    send(alice, server)
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_restricted_parent_counts_once_the_servers_key_is_added_to_it(alice):
    add_common(alice)
    alice.fw("team restrict production")
    alice.fw("team restrict common")
    server = clone(alice, PRODUCTION)
    assert "only in factorywager.common.team" in alice.fw(CHECK, status=3).text

    alice.fw("team add server --profile common", server.fw("team key").text.strip())
    alice.fw(CHECK)
    send(alice, server)
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_job_a_server_and_a_developers_selection_keep_their_own_variables(alice):
    alice.fw("team restrict production")
    server = clone(alice, PRODUCTION)
    own = {"SESSION_SECRET": LIVE_SESSION}
    alice.fw(CHECK, env=own, status=3)
    alice.fw(CHECK, env=own | {"CI": "true"})
    server.fw(CHECK, env=own)
    server.fw(CHECK, status=3)
    alice.fw("check --profile default,production")


@pytest.mark.parametrize("keys", ['profile.production.chain = ["store", "env"]', "profile.production.required = false"])
@pytest.mark.long
def test_a_secret_that_the_team_need_not_supply_passes(alice, keys):
    declare(alice, keys)
    alice.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    done = alice.fw(CHECK)
    assert ("A server starts without your SESSION_SECRET" in done.err) == ("required" in keys)


@pytest.mark.long
def test_the_hint_for_a_chain_without_the_users_store_writes_to_the_team(alice):
    declare(alice, 'chain = ["env", "team"]')
    follow_hint(alice, alice.fw(CHECK, env={"SESSION_SECRET": LIVE_SESSION}, status=3))
    alice.fw(CHECK)


def test_defaults_generated_composed_and_commanded_values_pass(alice):
    share_session(alice)
    declarations = """[secrets]
REGION = { secret = false, default = "eu" }
SALT = { generate = { kind = "hex" } }
HOSTED = { chain = ["env"] }
HEADER = { compose = "${API_KEY}:${REGION}:${SALT}:${HOSTED}" }
ISSUED = { chain = ["team", "issuer"] }
"""
    edit_manifest(alice, "[secrets]\n", f'[sources.issuer]\nkind = "command"\ncommand = ["echo", "x"]\n{declarations}')
    alice.fw("allow", *PRODUCTION.split())
    env = {"HOSTED": "example"}
    alice.fw(f"run {PRODUCTION} -- true", env=env)
    alice.fw(CHECK, env=env)


def test_a_project_without_a_team_passes_with_the_users_own_values(tmp_path):
    user = User(tmp_path / "ada")
    write_project(user, user.home / "shop", FILES | {".env.production": f"API_KEY={LIVE_KEY}\n"})
    user.fw("import .env .env.production")
    assert "SESSION_SECRET is missing" in user.fw(CHECK, status=3).text  # the import has spared only a server
    user.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    user.fw(CHECK)

    # Now that production has the secret, a server must not go without it.
    user.fw("team init ada")
    user.fw(f"team push API_KEY {PRODUCTION}")
    assert user.fw(CHECK, status=3).text.startswith("SESSION_SECRET is missing: it is only in your vault")


def test_a_profile_that_only_fw_push_deploys_needs_nothing_from_the_team(alice):
    alice.fw(f"delete API_KEY --store team --yes {PRODUCTION}")
    for name in ("API_KEY", "SESSION_SECRET"):
        alice.fw(f"set {name} {PRODUCTION}", stdin=LIVE_SESSION + name)
    alice.fw(CHECK, status=3)

    alice.fw(f"push command {PRODUCTION} --yes -- sh -c", "cat > ~/{name}")
    alice.fw(CHECK)
    assert "production" not in alice.fw("check").err


def test_the_teams_value_must_be_valid_even_if_the_users_is(alice):
    share_session(alice, value="short-7Qx2")
    alice.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    alice.fw(CHECK)
    declare(alice, "min_length = 16")
    done = alice.fw(CHECK, status=14)
    assert "SESSION_SECRET in team" in done.text
    follow_hint(alice, done)
    alice.fw(CHECK)


def test_a_teams_reference_to_the_users_store_fails(alice):
    alice.fw(f"set other {PRODUCTION}", stdin=LIVE_SESSION)
    alice.fw(f"set SESSION_SECRET {PRODUCTION} --store team", stdin="fw://local.shop%2Fproduction/other")
    assert alice.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]
    assert "refers to a secret that is not shared" in alice.fw(CHECK, status=3).text


@pytest.mark.long
def test_a_group_must_hold_in_a_clone(alice):
    edit_manifest(
        alice, "[secrets]\n", '[groups.login]\nat_least_one = ["SESSION_SECRET", "JWT"]\n[secrets]\nJWT = {}\n'
    )
    alice.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    done = alice.fw(CHECK, status=3)
    assert done.text.startswith("group login: at least one")
    follow_hint(alice, done)
    alice.fw(CHECK)


def test_an_inherited_value_does_not_stand_in_for_an_unshared_one(tmp_path):
    user = User(tmp_path / "ada")
    manifest = (
        '[project]\nname = "shop"\n[profiles.production]\ninherits = ["default"]\n[secrets]\nSESSION_SECRET = {}\n'
    )
    write_project(user, user.home / "shop", {"factorywager.toml": manifest})
    user.fw("team init ada")
    share_session(user, "default", DEV_SESSION)
    user.fw(CHECK)
    user.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    assert "only in your vault" in user.fw(CHECK, status=3).text


@pytest.mark.long
def test_the_check_names_an_optional_secret_that_only_development_has(alice):
    declare(alice, "required = false")
    assert "The profile production does without development's SESSION_SECRET." in alice.fw(CHECK).err


def test_a_monorepos_root_and_its_app_both_name_the_apps_unshared_secret(tmp_path):
    user = User(tmp_path / "ada")
    files = {
        ".gitignore": ".env*\n",
        "package.json": '{"workspaces": ["apps/*"]}',
        "apps/api/package.json": '{"name": "api", "dependencies": {"dotenv": "16"}}',
        "apps/api/.env": f"SESSION_SECRET={DEV_SESSION}\n",
        "apps/api/.env.production": f"SESSION_SECRET={LIVE_SESSION}\n",
    }
    root = user.home / "shop"
    write_project(user, root, files)
    user.fw("import apps/api/.env apps/api/.env.production")
    user.fw("team init ada")
    commit(user)

    assert (
        "The profile production lacks SESSION_SECRET in apps/api; run `cd apps/api && fw team" in user.fw("check").err
    )
    user.directory = root / "apps/api"
    user.fw(CHECK, status=3)
    user.directory = root
    done = user.fw(CHECK, status=3)
    assert "apps/api: SESSION_SECRET is missing: it is only in your vault" in done.err
    follow_hint(user, done)
    user.fw(CHECK)
    assert "lacks" not in user.fw("check").err
