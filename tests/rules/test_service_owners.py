"""Two repositories that name one service: who may use it, as guides/projects.md promises."""

import json
import shutil

import pytest

from rules.service_owners import (
    CHAIN,
    HELPERS,
    MANIFEST,
    MINE,
    PUBLISH,
    READ,
    RELATIVES,
    SHARED,
    SOURCE,
    THEIRS,
    clone_stranger,
    commit,
    create,
    enter,
    read_owners_value,
)
from rules.user import User

pytestmark = pytest.mark.external

REJECTED = "error: local.api holds the secrets of ~/api, which is another repository\n"
HINT = (
    "hint: to share them, run `fw allow`; to keep the repositories apart, add the line "
    '`defaults.chain = ["env"]` at the top of factorywager.local.toml, or change `service` in factorywager.toml\n'
)


def assert_rejected(done):
    assert done.out == b"", done.err
    assert "local.api holds the secrets of ~/api" in done.err


@pytest.fixture
def ada(tmp_path):
    return User(tmp_path / "ada")


@pytest.fixture
def owner(ada):
    create(ada, "api")
    ada.fw("set API_KEY", stdin=MINE)
    return ada


def test_unrelated_clone_reads_the_owners_secrets_only_between_fw_allow_and_project_deny(owner):
    clone_stranger(owner)
    assert owner.fw(READ, status=4).err == REJECTED + HINT
    assert_rejected(owner.fw("set API_KEY", stdin=THEIRS, status=4))
    assert "local.api holds the secrets of ~/api" in owner.fw("allow --dry-run").err
    assert_rejected(owner.fw(READ, status=4))
    assert "local.api holds the secrets of ~/api" in owner.fw("allow").err
    assert owner.fw(READ).text.strip() == MINE
    owner.fw("project deny")
    assert_rejected(owner.fw(READ, status=4))


@pytest.mark.long
def test_every_command_in_an_unrelated_clone_is_denied_the_owner_s_service(owner):
    clone_stranger(owner)
    lines = (
        *("get API_KEY", "set OTHER", "delete API_KEY --yes", "list", "list --show", "export --secrets", "status"),
        *("setup API_KEY", "rotate API_KEY --driver generated", "secret history API_KEY", "secret copy API_KEY B"),
        *("set API_KEY --profile production", "run --profile production -- true", "agent run --give API_KEY -- true"),
        "push command --profile default --yes -- tee {name}",
    )
    for line in lines:
        done = owner.fw(line, stdin=THEIRS, status=4)
        assert "local.api holds the secrets of ~/api" in done.err, line
        assert MINE not in done.text, line
    owner.fw("check", status=4)
    (owner.directory / ".env").write_text(f"API_KEY={THEIRS}\n")
    assert_rejected(owner.fw("import --force --yes", status=4))
    assert REJECTED.removeprefix("error: ") in owner.start("python", "-c", "import factorywager as f; f.load()").err
    assert read_owners_value(owner) == owner.fw("get fw://local.api/api-key").text.strip() == MINE
    assert owner.fw("list --all --names").text.split() == ["local.api/api-key"]


@pytest.mark.long
def test_an_allow_from_before_the_service_had_an_owner_grants_no_access(ada):
    referring = MANIFEST + '[secrets.OTHER]\nfrom = "fw://local.api/api-key"\n'
    clone_stranger(ada, referring)
    ada.fw("allow --shell")
    create(ada, "api")
    ada.fw("set API_KEY", stdin=MINE)
    enter(ada, "demo")
    assert_rejected(ada.fw(READ, status=4))
    ada.fw("get OTHER", status=4)
    load = 'eval "$(fw hook bash)"; eval "$PROMPT_COMMAND"; echo "$API_KEY"'
    assert MINE not in ada.start("bash", "-c", load).text
    ada.fw("allow")
    assert MINE in ada.start("bash", "-c", load).text


@pytest.mark.long
def test_a_scan_in_the_clone_works_and_finds_the_owners_value(owner):
    clone_stranger(owner)
    owner.shell("echo text > notes; git add notes")
    owner.fw("scan --staged")
    owner.shell(f"echo {MINE} > notes; git add notes")
    owner.fw("scan --staged", status=20)


@pytest.mark.long
@pytest.mark.parametrize("case", RELATIVES)
def test_related_checkouts_need_no_allow_and_unrelated_clones_do(owner, case):
    owner.shell(RELATIVES[case])
    enter(owner, "other")
    assert owner.fw(READ).text.strip() == MINE
    owner.fw("set API_KEY --yes", stdin=MINE + "2")
    clone_stranger(owner)
    owner.fw(READ, status=4)
    assert all("pw@" not in path.read_text() for path in owner.home.rglob("owners/*"))


@pytest.mark.long
def test_an_unrelated_clone_at_the_deleted_owner_s_path_is_denied(owner):
    shutil.rmtree(owner.directory)
    clone_stranger(owner, folder="api")
    owner.fw(READ, status=4)


@pytest.mark.long
def test_an_import_before_the_first_commit_owns_the_service(ada):
    (enter(ada, "api") / ".env").write_text(f"API_KEY={MINE}\n")
    ada.fw("import --yes")
    clone_stranger(ada)
    assert_rejected(ada.fw(READ, status=4))
    enter(ada, "api")
    commit(ada)
    ada.fw(READ)
    ada.shell(f"{PUBLISH}; cd ..; rm -rf api; git clone -q remote.git again")
    enter(ada, "again")
    assert ada.fw(READ).text.strip() == MINE
    enter(ada, "demo")
    ada.fw(READ, status=4)


def test_the_owner_keeps_access_with_only_a_folder_record_or_no_record(ada):
    (enter(ada, "api") / ".env").write_text(f"API_KEY={MINE}\n")
    ada.fw("import --yes")
    commit(ada)
    state = ada.home / ".local/state/factorywager"
    shutil.rmtree(state / "owners")
    clone_stranger(ada)
    assert_rejected(ada.fw(READ, status=4))
    shutil.rmtree(state / "owners")
    shutil.rmtree(state / "folders")
    enter(ada, "api")
    assert ada.fw(READ).text.strip() == MINE


@pytest.mark.long
def test_the_ownership_check_runs_no_git_in_a_known_checkout(owner):
    owner.shell("git clone -q . ../other; git -C ../other remote remove origin")
    enter(owner, "other")
    owner.fw(READ)
    spy = enter(owner, "spy") / "git"
    spy.write_text(f"#!/bin/sh\ntouch {spy}.started\nexit 1\n")
    spy.chmod(0o755)
    for folder in ("api", "other"):
        enter(owner, folder)
        owner.shell("git remote add new https://example.com/a/b")
        assert owner.fw(READ, env={"PATH": f"{spy.parent}:{owner.env['PATH']}"}).text.strip() == MINE
    assert not spy.with_suffix(".started").exists()


@pytest.mark.long
def test_clone_whose_local_manifest_omits_the_store_uses_team_values_not_the_owners(ada):
    create(ada, "demo")
    ada.fw("team init ada")
    ada.fw("set API_KEY --store team", stdin=THEIRS)
    create(ada, "api")
    ada.fw("set API_KEY", stdin=MINE)
    enter(ada, "demo")
    for line in (READ, "team pull API_KEY --yes --force", "team push API_KEY --yes --force"):
        assert_rejected(ada.fw(line, status=4))
    (ada.directory / "factorywager.local.toml").write_text('[defaults]\nchain = ["env", "team"]\n')
    assert "holds" not in ada.fw("allow").err
    for line in (READ, "get API_KEY", "list --show", "export --secrets"):
        assert THEIRS in ada.fw(line).text
    for line in ("check", "status", "setup", "rotate API_KEY --driver generated"):
        ada.fw(line)
    for line in ("set API_KEY", "delete API_KEY --yes", "team pull --yes", "team push --yes", "store sync --yes"):
        ada.fw(line, stdin=THEIRS, status=(2, 4))
    ada.fw("set API_KEY --store team --yes", stdin=THEIRS + "2")
    assert ada.fw(READ).text.strip() == THEIRS + "2"
    assert read_owners_value(ada) == MINE


def import_monorepo(user, folder, value):
    app = enter(user, folder) / "apps/web"
    app.mkdir(parents=True)
    (app / "package.json").write_text(json.dumps({"name": "web", "dependencies": {"dotenv": "16"}}))
    (app / ".env").write_text(f"API_KEY={value}\n")
    commit(user)
    user.fw("import apps/web/.env --yes")
    commit(user)


@pytest.mark.long
@pytest.mark.smoke
def test_two_monorepos_with_the_same_app_names_do_not_share_secrets(ada, tmp_path):
    import_monorepo(ada, "one", MINE)
    import_monorepo(ada, "two", THEIRS)
    for folder, value in (("one", MINE), ("two", THEIRS)):
        enter(ada, f"{folder}/apps/web")
        assert ada.fw("get API_KEY").text.strip() == value
    bob = User(tmp_path / "bob")
    import_monorepo(bob, "one", THEIRS)
    enter(ada, "")
    ada.shell(f"git clone -q {bob.directory} shop")
    enter(ada, "shop/apps/web")
    assert "~/one" in ada.fw("get API_KEY", status=4).err
    enter(ada, "shop")
    for line, status in (("run -- env", 4), ("export --secrets", 4), ("list --show", 0), ("set API_KEY --yes", 0)):
        assert MINE not in ada.fw(line, stdin=THEIRS, status=status).text
    assert "~/one" in ada.fw("allow").err
    enter(ada, "shop/apps/web")
    assert ada.fw("get API_KEY").text.strip() == MINE


@pytest.mark.long
def test_import_avoids_an_owned_service_unless_it_is_specified(owner):
    for folder, options, value in (("a/api", "", THEIRS), ("b/api", "--service local.api", MINE)):
        (enter(owner, folder) / ".env").write_text(f"API_KEY={value}\n")
        commit(owner)
        owner.fw(f"import --yes {options}")
        assert owner.fw(READ).text.strip() == value
    assert read_owners_value(owner) == MINE


@pytest.mark.long
def test_an_undone_import_leaves_no_owner(ada):
    (enter(ada, "api") / ".env").write_text(f"API_KEY={MINE}\n")
    commit(ada)
    ada.fw("import --yes")
    ada.fw("import --undo")
    clone_stranger(ada)
    ada.fw("set API_KEY", stdin=THEIRS)


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize(("service", "status"), [("com.example.acme.api", 4), ("com.example.shared", 0), ("api", 0)])
def test_only_a_service_name_derived_from_the_remote_is_owned(ada, service, status):
    manifest = MANIFEST.replace("local.api", service)
    create(ada, "api", manifest)
    ada.shell("git remote add origin git@example.com:Acme/api.git")
    ada.fw("set API_KEY", stdin=MINE)
    clone_stranger(ada, manifest)
    ada.fw(READ, status=status)


REACHING = {
    "source": (HELPERS, SOURCE.format(kind="store", service=HELPERS, key=CHAIN)),
    "vault source": ("acme", SOURCE.format(kind="vault", service="acme", key=CHAIN)),
    "reference": ("acme", SOURCE.format(kind="store", service="acme", key='from = "fw://acme/api-key"')),
    "project": (HELPERS, MANIFEST.replace("local.api", HELPERS)),
    "shared": (SHARED, MANIFEST.replace("local.api", SHARED)),
}


@pytest.mark.parametrize(
    "case", [pytest.param(case, marks=() if case == "source" else pytest.mark.long) for case in REACHING]
)
def test_manifest_that_reads_another_service_exits_with_4_until_fw_allow(ada, case):
    service, manifest = REACHING[case]
    clone_stranger(ada, manifest)
    if case != "reference":
        assert ada.fw(READ, env={"API_KEY": THEIRS}).text.strip() == THEIRS  # as in CI, whose store is empty
    ada.fw(f"set api-key --service {service}", stdin=MINE)
    for line in (READ, "get API_KEY"):
        done = ada.fw(line, status=4)
        assert done.out == b"", done.err
        assert "run `fw allow`" in done.err
    ada.fw("set API_KEY --yes", stdin=THEIRS, status=0 if case == "reference" else 4)
    assert ada.fw(f"get api-key --service {service}").text.strip() == MINE
    ada.fw("allow")
    assert ada.fw(READ).text.strip() == MINE


def test_project_named_like_a_git_credential_needs_fw_allow_to_read_that_credential(ada):
    entry = "git:https://example.com"
    ada.fw("helper git store", stdin=f"protocol=https\nhost=example.com\nusername=ada\npassword={MINE}\n")
    clone_stranger(ada, f'[project]\nname = "demo"\nservice = "{entry}"\n[secrets.API_KEY]\nfrom = "{entry}"\n')
    ada.fw(READ, status=4)
    ada.fw("allow")
    assert ada.fw(READ).text.strip() == MINE


@pytest.mark.parametrize(
    "manifest",
    [
        '[secrets.API_KEY]\ndefault = "{}"\n',
        '[secrets.API_KEY]\ncompose = "{}"\n',
        '[dotenv]\nfiles = ["values"]\n[secrets.API_KEY]\n',
        '[dotenv]\nfiles = ["values"]\n',
        '[sources.file]\nkind = "file"\npath = "values"\n[secrets.API_KEY]\nchain = ["file"]\n',
    ],
    ids=["default", "compose", "line", "setting", "file"],
)
def test_reference_committed_in_an_unrelated_clone_does_not_reveal_the_owners_secret(owner, manifest):
    reference = "fw://local.api/api-key"
    (enter(owner, "published") / "values").write_text(f"API_KEY={reference}\n")
    clone_stranger(owner, '[project]\nname = "api"\nservice = "local.api"\n' + manifest.format(reference))
    for line in (READ, "get API_KEY", "export --secrets"):
        # A command is denied, or does not follow the reference. `printenv` exits with 1 if the variable is unset.
        assert MINE not in owner.fw(line, status=(0, 1, 4)).text, line
