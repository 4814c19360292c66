"""Commands in a clone that names another repository's service get neither its secrets nor its records."""

import os
import shutil
import time
from contextlib import closing

import pytest

from factorywager.blocking import Secrets, SecretsManager
from factorywager.cli.command_session import CommandSession
from factorywager.cli.output import Output
from factorywager.cli.project import current
from factorywager.cli.reader import parse_options
from factorywager.cli.registry import load
from factorywager.errors import AccessDeniedError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret, __version__
from factorywager.operations import Operations
from factorywager.project.outcome import reveal_and_wipe
from factorywager.project.ownership.owners import read_record
from factorywager.project.project import load_project
from factorywager.project.resolver import Resolver
from factorywager.stores.registry import open_store
from harness.backups import KEY
from harness.parts import require_from_conda
from project.dotenv.checkout import PYTHON, Checkout
from rules.service_owners import MANIFEST, MINE, THEIRS, clone_stranger, commit, create, enter, read_owners_value
from rules.service_records import SYNCED, create_team, keep_apart, read_records

pytestmark = pytest.mark.external

DENIED = 4
CACHED = 'chain = ["tool"]\n[sources.tool]\nkind = "command"\ncommand = ["false"]\nmax_age = "30d"'


@pytest.fixture
def owner(ada):
    create(ada, "api")
    ada.fw("set API_KEY", stdin=MINE)
    return ada


def write_dotenv(user, value=THEIRS, name="API_KEY"):
    (user.directory / ".env").write_text(f"{name}={value}\n")


def commit_without_reflog(user):
    """Then only a claim records the first commit."""
    commit(user)
    user.shell("rm -r .git/logs")


def is_shared():
    return bool(read_record("local.api")["shared"])


def open_session(options=""):
    session = CommandSession("list", parse_options(load("list").Options, options.split(), "fw list", 0), Output())
    current.project(session)
    return closing(session)


def test_commands_access_another_repositorys_service_only_if_the_user_specifies_it(owner):
    clone_stranger(owner)
    for line in ("get API_KEY", "delete API_KEY --yes", "list", "status", "export --secrets", "check"):
        owner.fw(line, status=DENIED)
    owner.fw("export --secrets", env={"FACTORYWAGER_SERVICE": "local.blog"}, status=DENIED)
    assert owner.fw("get fw://local.api/api-key").text.strip() == read_owners_value(owner) == MINE
    owner.fw("secret history fw://local.api/api-key")
    owner.fw("status --all")


def test_the_library_does_not_read_the_owners_secret(owner):
    with Secrets() as secrets:
        manager = SecretsManager(secrets)
        assert manager.retrieve_securely("api-key") == MINE
        clone_stranger(owner)
        assert manager.retrieve_securely("api-key") is None


@pytest.mark.parametrize(
    ("options", "service", "store", "is_foreign"),
    [
        ("", "local.api", None, True),
        ("", "local.api", "team", False),
        ("--store memory", "local.api", None, False),
        ("--store memory", "local.api", "vault", True),
        ("--service local.api", "local.api", None, False),
        ("--service local.api", "local.api/production", None, True),
        ("--service local.blog", "local.api", None, True),
        ("", "local.blog", None, False),
    ],
)
def test_is_foreign_applies_to_the_user_s_store_unless_the_service_is_specified(
    owner, options, service, store, is_foreign
):
    clone_stranger(owner)
    with open_session(options) as session:
        assert session.is_foreign(service, store) is is_foreign


@pytest.mark.parametrize("keys", ["", CACHED], ids=["stored", "cached"])
def test_resolver_used_outside_the_cli_returns_no_secret_of_another_repository(owner, keys):
    def resolve():
        (owner.directory / "factorywager.toml").write_text(MANIFEST + keys)
        resolver = Resolver(load_project(None, (), os.environ, __version__), operations, environment={})
        return reveal_and_wipe(run(resolver.resolve_all(["API_KEY"])))

    with closing(Operations(open_store())) as operations:
        run(operations.set(Ref("local.api/kept/tool", "api-key"), Secret(f"{int(time.time())}\n{MINE}")))
        assert resolve() == {"API_KEY": MINE}
        clone_stranger(owner)
        assert resolve() == {}


def test_a_reference_in_the_environment_needs_allow(owner):
    def export(status=0):
        return owner.fw("export --secrets", env={"API_KEY": "fw://local.api/api-key"}, status=status).text

    clone_stranger(owner, MANIFEST.replace("local.api", "local.demo"))
    assert MINE not in export(status=DENIED)
    owner.fw("allow")
    assert MINE in export()


def test_overridden_dotenv_reference_to_another_repositorys_service_raises_access_denied(owner):
    owner.fw("set api-key.base --service local.api", stdin=MINE)
    files = {".env": "API_KEY= # shadowed reference", ".env.local": "API_KEY= # reference"}
    clone_stranger(owner)
    clone = Checkout(owner.directory)
    owner.shell("cp ../published/.git/HEAD .git")  # which `Checkout` has emptied
    clone.add(files, PYTHON, declare={"API_KEY": 'chain = ["env"], required = false'})
    owner.shell("sed -i '/^service/s/shop/local.api/' factorywager.toml")
    with closing(Operations(open_store())) as clone.operations, pytest.raises(AccessDeniedError):
        clone.deliver()


def test_a_monorepos_root_guards_the_service_of_each_app(owner):
    (enter(owner, "published/web") / "factorywager.toml").write_text(MANIFEST)
    clone_stranger(owner, '[project]\nname = "shop"\nservice = "local.shop"\nmembers = ["web"]\n')
    with open_session() as session:
        assert [session.is_foreign(service) for service in ("local.shop", "local.api")] == [False, True]


@pytest.mark.long
@pytest.mark.smoke
def test_a_clone_cannot_read_or_change_the_owner_s_sync_and_rotation_records(ada):
    create(ada, "api", SYNCED)
    ada.fw("set API_KEY", stdin=MINE)
    for line in ("team init ada", "allow", "store sync --yes", "rotate API_KEY --driver generated"):
        ada.fw(line)
    before = read_records(ada, "syncs"), read_records(ada, "rotations"), read_owners_value(ada)
    create_team(ada, "demo", THEIRS, SYNCED)
    keep_apart(ada)
    ada.fw("allow")
    assert "API_KEY" not in ada.fw("rotate --status").text.upper().replace("-", "_")
    for line in ("store sync --undo --dry-run", "store sync --status", "rotate --leaked --all", "team push --yes"):
        ada.fw(line, status=DENIED)
    assert (read_records(ada, "syncs"), read_records(ada, "rotations"), read_owners_value(ada)) == before


def test_rotate_in_an_unrelated_clone_changes_its_team_file_not_the_service_owners_secret(owner):
    create_team(owner, "demo", MINE)
    owner.fw("rotate API_KEY --driver generated --store team")
    assert owner.fw("get API_KEY --store team").text.strip() != MINE
    owner.fw("rotate --undo --store team")
    assert owner.fw("get API_KEY --store team").text.strip() == read_owners_value(owner) == MINE


@pytest.mark.parametrize("line", ["import --force --yes", "secret migrate .env --force"])
def test_an_import_does_not_fill_another_repositorys_service(owner, line):
    clone_stranger(owner)
    write_dotenv(owner)
    owner.fw(line, status=DENIED)
    owner.fw(f"{line} --service local.blog", status=12 if line.startswith("import") else 0)
    assert is_shared() is False
    assert read_owners_value(owner) == MINE


@pytest.mark.parametrize(
    ("line", "shares"),
    [("import --yes", True), ("secret migrate .env", False), ("secret migrate .env --declare", True)],
)
def test_the_service_option_shares_a_service_only_if_a_manifest_is_created(owner, line, shares):
    enter(owner, "blog")
    write_dotenv(owner, name="BLOG_TOKEN")
    commit(owner)
    owner.fw(f"{line} --service local.api --dry-run")
    assert not is_shared()
    owner.fw(f"{line} --service local.api")
    assert is_shared() == (owner.directory / "factorywager.toml").exists() == shares


def test_import_of_a_sops_file_claims_its_service_and_is_denied_another_repositorys(ada, monkeypatch):
    def import_encrypted(value, options="", status=0):
        write_dotenv(ada, value)
        ada.shell(f"sops encrypt --in-place --age {KEY.public} .env")
        ada.fw(f"import --yes --force {options}", status=status)

    monkeypatch.setenv("PATH", os.path.dirname(require_from_conda("sops")), prepend=os.pathsep)
    monkeypatch.setenv("SOPS_AGE_KEY", str(KEY))
    enter(ada, "api")
    commit_without_reflog(ada)
    import_encrypted(MINE)
    assert read_record("local.api")["commits"]
    clone_stranger(ada)
    import_encrypted(THEIRS, status=DENIED)
    assert read_owners_value(ada) == MINE
    import_encrypted(MINE, "--service local.api")
    assert is_shared() is True


def test_an_import_chooses_a_service_that_has_no_owner(owner):
    enter(owner, "work/api")
    write_dotenv(owner)
    commit(owner)
    owner.fw("import --yes")
    assert (owner.fw("get API_KEY").text.strip(), read_owners_value(owner)) == (THEIRS, MINE)


@pytest.fixture
def imported(ada):
    enter(ada, "api")
    write_dotenv(ada, MINE)
    commit(ada)
    ada.fw("import --yes")
    return ada


def test_an_import_owns_its_service_before_any_other_command(ada):
    enter(ada, "api")
    write_dotenv(ada, MINE)
    commit_without_reflog(ada)
    ada.fw("import --yes")
    ada.shell("rm -rf ../api")
    clone_stranger(ada)
    ada.fw("get API_KEY", status=DENIED)


@pytest.mark.parametrize("has_manifest", [True, False])
def test_an_unrelated_clone_at_the_owner_s_path_cannot_undo_the_import(imported, has_manifest):
    shutil.move(imported.directory, imported.home / "moved")
    clone_stranger(imported, folder="api")
    if not has_manifest:
        (imported.directory / "factorywager.toml").unlink()
    for line in ("import --undo", "secret migrate --undo", "secret migrate --forget"):
        imported.fw(f"{line} --force", status=DENIED)
    imported.fw("secret migrate - --force", stdin=f"API_KEY={THEIRS}", status=DENIED)
    imported.fw("import --undo --force", env={"FACTORYWAGER_SERVICE": "local.blog"}, status=DENIED)
    assert read_owners_value(imported) == MINE
    assert (imported.directory / ".env").exists() is False
    imported.fw("secret migrate --forget --force --service local.api")
    assert not is_shared()


@pytest.mark.parametrize("remaining", [None, "local.api", "local.api/production"])
def test_import_undo_gives_up_ownership_of_a_service_only_if_no_secret_remains_in_it(imported, remaining):
    imported.fw(f"set other --service {remaining or 'local.blog'}", stdin=MINE)
    imported.fw("import --undo")
    assert bool(read_record("local.api")) == bool(remaining)
