"""A variable of a workspace has one home, also after it has moved or was split."""

import tomllib

import pytest

from .colleagues import NEW, OLD, OTHER, PRODUCTION, Colleague

pytestmark = pytest.mark.external

_ROOT = "factorywager.toml"
_APP = "web/factorywager.toml"


@pytest.fixture
def alice(tmp_path):
    """The root has ROOT_TOKEN in two profiles, and the app has TOKEN."""
    user = Colleague(tmp_path, "alice")
    user.shell(
        f"git init -q --bare -b main {user.origin}; git init -q -b main; git remote add origin {user.origin}\n"
        f"echo '.env*' > .gitignore; echo ROOT_TOKEN={OLD} > .env; echo ROOT_TOKEN={NEW} > .env.production\n"
        f"mkdir web; echo TOKEN={OLD} > web/.env; echo python-dotenv > web/requirements.txt"
    )
    user.fw("import --yes .env .env.production web/.env")
    return user


def _declare(user, manifest, line):
    path = user.directory / manifest
    path.write_text(path.read_text().replace("[secrets]\n", f"[secrets]\n{line}\n"))


def _undeclare(user, manifest):
    path = user.directory / manifest
    path.write_text(path.read_text().replace("\nTOKEN = {}\n", "\n"))


def _read(user, name, options=""):
    return user.shell(f"cd web; fw run {options} --only {name} -- printenv {name}").strip()


def test_splitting_a_secret_changes_neither_the_root_s_value_nor_production(alice):
    _declare(alice, _APP, "ROOT_TOKEN = { own = true }")
    alice.shell(f"cd web; printf {OTHER} | fw set ROOT_TOKEN")
    assert _read(alice, "ROOT_TOKEN") == OTHER
    assert _read(alice, "ROOT_TOKEN", PRODUCTION) == NEW
    assert alice.fw("get ROOT_TOKEN").text.strip() == OLD


def test_deleting_an_app_s_own_secret_never_deletes_the_root_s(alice):
    _declare(alice, _APP, "ROOT_TOKEN = { own = true }")
    alice.shell("cd web; fw delete ROOT_TOKEN --undeclare")
    assert "ROOT_TOKEN" not in (alice.directory / _APP).read_text()
    assert alice.fw("get ROOT_TOKEN").text.strip() == OLD


def test_in_a_team_an_app_keeps_its_migrated_value_which_is_shared_only_once_it_is_declared(alice):
    alice.fw("team init alice")
    alice.fw("team push ROOT_TOKEN")
    alice.shell(f"""cd web; echo '{{"ROOT_TOKEN": "{OTHER}"}}' > keys.json; fw migrate --all --keep keys.json""")
    assert "own = true" in alice.shell("cd web; fw team push ROOT_TOKEN 2>&1 || test $? = 22")
    assert _read(alice, "ROOT_TOKEN") == OTHER

    _declare(alice, _APP, "ROOT_TOKEN = { own = true }")
    alice.shell("cd web; fw team push ROOT_TOKEN")
    assert _read(alice, "ROOT_TOKEN") == OTHER


def test_an_app_s_undeclared_value_is_shared_if_the_root_has_none(alice):
    _declare(alice, _ROOT, "MAIL_TOKEN = { required = false }")
    alice.fw("team init alice")
    alice.shell(f"""cd web; echo '{{"MAIL_TOKEN": "{OTHER}"}}' > keys.json; fw migrate --all --keep keys.json""")
    alice.shell("cd web; fw team push MAIL_TOKEN")


def test_check_does_not_name_the_copy_of_an_app_s_entry_that_the_team_has_deleted(alice):
    alice.fw("team init alice")
    alice.shell("cd web; fw team push TOKEN")
    service = tomllib.loads((alice.directory / _APP).read_text())["project"]["service"]
    _undeclare(alice, _APP)
    _declare(alice, _ROOT, "TOKEN = {}")
    alice.fw("set TOKEN", stdin=NEW)
    alice.fw(f"delete token --store team --service {service}")
    assert alice.fw(f"get token --service {service}").text.strip() == OLD
    assert "comes before" not in alice.fw("check").unwrapped
    assert _read(alice, "TOKEN") == NEW


def test_a_copy_of_the_team_s_entry_that_is_left_in_an_app_does_not_hide_the_root_s_value(alice):
    alice.fw("team init alice")
    alice.shell("cd web; fw team push TOKEN")
    _undeclare(alice, _APP)
    _declare(alice, _ROOT, "TOKEN = {}")
    alice.fw("set TOKEN", stdin=NEW)
    assert _read(alice, "TOKEN") == NEW

    # The team's entry may also be one that was shared without a declaration.
    warning = alice.fw("check").unwrapped.partition("TOKEN comes before your value in web")[2]
    alice.shell(warning.split("`")[3])
    assert "comes before" not in alice.fw("check").unwrapped
    assert _read(alice, "TOKEN") == NEW


@pytest.mark.long
@pytest.mark.parametrize("deletes", [True, False])
def test_a_secret_moves_to_the_root_and_back_for_a_teammate_who_has_a_copy(alice, tmp_path, deletes):
    bob, job = Colleague(tmp_path, "bob"), Colleague(tmp_path, "job")
    alice.fw("team init alice")
    for member in (bob, job):
        alice.fw("team add", member.name, member.fw("team key").text.strip())
    alice.shell("cd web; fw team push TOKEN")
    alice.share()
    for member in (bob, job):
        member.shell(f"git clone -q {member.origin} .")
    bob.shell("cd web; fw team pull TOKEN")

    def read_all(options=""):
        alice.share()
        for member in (bob, job):
            member.pull()
        return [_read(member, "TOKEN", options) for member in (alice, bob, job)]

    if deletes:
        alice.shell("cd web; fw delete TOKEN --store team; fw delete TOKEN")
    _undeclare(alice, _APP)
    _declare(alice, _ROOT, "TOKEN = {}")
    for value, options in ((NEW, ""), (OTHER, PRODUCTION)):
        alice.shell(f"printf {value} | fw set TOKEN {options}; fw team push TOKEN {options}")
    assert read_all() == [NEW] * 3
    assert read_all(PRODUCTION) == [OTHER] * 3

    _undeclare(alice, _ROOT)
    _declare(alice, _APP, "TOKEN = {}")
    alice.shell(f"cd web; printf {NEW}2 | fw set TOKEN; fw team push TOKEN --force")
    assert read_all() == [f"{NEW}2"] * 3
