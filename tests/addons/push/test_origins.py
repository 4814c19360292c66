"""Whose value a variable has, by all that it is built from, and so whether a push sends it. The host is in memory."""

import os
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from factorywager.errors import SecretReleasedError
from factorywager.flow.blocking import run
from factorywager.model import __version__
from factorywager.operations import Operations
from factorywager.project.deployment.local_values import locate_values, read_local_values
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.project import load_project
from factorywager.project.resolver import Resolver
from factorywager.records.fingerprints import Fingerprints
from factorywager.stores.vault.store import VaultStore

from .memory_host import DEVELOPMENT, DOTENV, MemoryProject

pytestmark = pytest.mark.external

PLAIN = "made-up-4f7d2b9c1a6e"
FILE = '[sources.file]\nkind = "file"\npath = "{}"\n'
SHELL = '{ chain = ["env", "store"] }'


@pytest.fixture
def shop(tmp_path, monkeypatch):
    shop = MemoryProject(tmp_path, monkeypatch)
    shop.store(own="own")
    shop.store(DEVELOPMENT, dev="dev")
    return shop


def write_project(shop, secrets="", production="", development="", tables=""):
    shop.declare(f"OWN = {{}}\nDEV = {{}}\n{secrets}", DOTENV + tables)
    Path(".env").write_text(f"{development}\n")
    Path(".env.production").write_text(f"{production}\n")


@pytest.mark.parametrize(
    ("secrets", "production", "development", "sent"),
    [
        ('X = { compose = "a:${OWN}" }', "", "", "a:own"),
        ("", "X=a:${OWN}", "", "a:own"),
        ("", "", "X=a:${OWN}", "a:own"),
        ("X = {}", "X=a:${OWN}", "", "a:own"),
        ("", "PART=a:${OWN}\nX=${PART}@b", "", "a:own@b"),
        ("", "HOST=live\nX=${OWN}@${HOST}", "HOST=local", "own@live"),
        ('HOST = { secret = false, default = "b" }\nX = { compose = "${OWN}@${HOST}" }', "", "", "own@b"),
        ("MORE = { required = false }", "X=${OWN}:${MORE:-none}", "", "own:none"),
        ("MORE = {}", "MORE=\nX=${OWN}:${MORE}", "", "own:"),
        ("", "API_TOKEN=changeme\nX=${OWN}:${API_TOKEN}", "", "own:changeme"),
        ("", "PART=h7Gq2Lx9\nX=postgres://app:${PART}@db", "", "postgres://app:h7Gq2Lx9@db"),
        ("", "X=plain", "", None),
        ("", "X=${HOST}", "HOST=local", None),
    ],
)
def test_push_sends_a_composed_value_whose_secrets_all_belong_to_the_pushed_profile(
    shop, secrets, production, development, sent
):
    write_project(shop, secrets, production, development)
    shop.push(status=(0, 22))
    assert shop.host.get("X") == sent


@pytest.mark.parametrize(
    ("secrets", "production", "development", "reason", "status"),
    [
        ('X = { compose = "a:${DEV}" }', "", "", "inherited", 0),
        ('X = { compose = "${OWN}:${DEV}" }', "", "", "inherited", 22),
        ("", "X=a:${DEV}", "", "inherited", 22),
        ("", "", "X=a:${DEV}", "inherited", 0),
        ("X = {}", "", "HOST=local\nX=http://${HOST}", "inherited", 0),
        ('X = { default = "sample" }', "", "", "missing", 0),
        ("X = {}", f"X={PLAIN}", "", "dotenv", 22),
        ("X = {}", f"X={PLAIN}$word", "", "dotenv", 22),
        ("X = {}", f"X={PLAIN}$X", "", "dotenv", 22),
        ("X = {}", "", f"X={PLAIN}", "dotenv", 0),
        ("", "X=sk_live_madeupZZZZ9999madeup", "", "dotenv", 0),
        ("X = {}", "X=changeme", "", "inherited", 22),
        ('X = { name = "own" }', f"X={PLAIN}", "", "dotenv", 22),
        ("X = {}", "## X=fw://local.shop/production/x", "", "dotenv", 22),
        ("", f"API_TOKEN={PLAIN}\nX=${{OWN}}:${{API_TOKEN}}", "", "dotenv", 22),
        ("", "X=${NOWHERE:-${OWN}}x\nNOWHERE=", "", "dotenv", 22),
        ("", "X=${OWN}@${NOWHERE}", "", "missing", 22),
        ("MORE = {}", "# MORE=fw://local.shop/production/more\nX=a:${MORE}", "", "missing", 22),
        ("MORE = { required = false }", "X=a:${MORE}", "", "missing", 0),
        ("MORE = { required = false }", "X=${OWN}:${MORE}", "", "missing", 22),
        ("X = {}", "", "", "missing", 0),
        ("X = {}", "# X=fw://local.shop/production/x", "", "missing", 22),
        ("X = { required = false }", "# X=fw://local.shop/production/x", "", "missing", 0),
        ('X = { required = ["production"] }', "", "", "missing", 22),
        ('X = { name = "own", as = { file = "key" } }', "", "", "file", 22),
        ('MORE = { deliver = "never" }', "X=${OWN}:${MORE}", "", "withheld", 0),
        ('MORE = { deliver = "get" }\nX = {}', "X=${OWN}:${MORE}", "", "withheld", 0),
    ],
)
def test_push_skips_a_value_from_outside_the_profile_and_exits_22_if_the_profile_needs_it(
    shop, secrets, production, development, reason, status
):
    write_project(shop, secrets, production, development)
    assert (shop.push(status=status)["X"], shop.host) == (reason, {"OWN": "own"})


@pytest.mark.parametrize(("name", "status"), [("own", 22), ("dev", 0)])
def test_placeholder_dotenv_line_fails_the_push_only_if_it_hides_a_secret_of_the_profile(
    shop, monkeypatch, name, status
):
    write_project(shop, f'X = {{ name = "{name}" }}', "X=changeme")
    monkeypatch.setattr(DotenvLayout, "is_set_up", True)
    assert (shop.push(status=status)["X"], shop.host) == ("dotenv", {"OWN": "own"})


@pytest.mark.parametrize("line", [f"X={PLAIN}", "X=a:${OWN}:${MORE}"])
def test_push_with_only_option_still_sends_no_plaintext_dotenv_secret_or_withheld_secret(shop, monkeypatch, line):
    write_project(shop, f'X = {SHELL}\nMORE = {{ deliver = "never" }}', line)
    shop.store(more="m")
    monkeypatch.setenv("X", "shell")
    shop.push("--only X --force", status=2 if "MORE" in line else 22)
    assert shop.host == {}


@pytest.mark.parametrize(("path", "action"), [("shared.env", "inherited"), ("{profile}.env", "add")])
def test_push_skips_a_value_from_a_file_source_that_the_development_profile_shares(shop, path, action):
    write_project(shop, 'X = { chain = ["file"] }', tables=FILE.format(path))
    Path(path.format(profile="production")).write_text("X=from-file\n")
    assert shop.push()["X"] == action


def test_push_with_scope_includes_a_dotenv_line_only_if_all_its_secrets_are_in_the_scope(shop):
    lines = f"BOTH=${{OWN}}:${{MORE}}\nONE=a:${{OWN}}\nAPI_TOKEN={PLAIN}"
    write_project(
        shop, 'MORE = {}\nX = { compose = "a:${OWN}" }', lines, tables='[scopes]\nweb = ["OWN"]\njob = ["X"]\n'
    )
    shop.store(more="m")
    shop.push("--scope typo", status=2)
    assert shop.push("--scope web") == {"OWN": "add", "ONE": "add"}
    assert shop.push("--scope job", status=22)["X"] == "add"


def test_push_keeps_a_dollar_sign_in_a_secret_that_a_dotenv_line_references(shop):
    write_project(shop, "X = {}", "X=a:$OWN@b")
    shop.store(own="new$word")
    shop.push()
    assert shop.host["X"] == "a:new$word@b"


def test_push_validates_and_unlocks_a_referenced_secret_even_if_the_reference_has_a_default(shop):
    write_project(shop, 'COUNT = { type = "int" }\nMORE = {}', "X=${OWN}${MORE:-}:${COUNT:-0}")
    shop.store(count="many")
    shop.push("--only X", status=14)
    shop.protect(count="7")
    shop.push("--only X")
    assert shop.host == {"X": "own:7"}
    shop.protect(count="8")
    assert (shop.push("--only X"), shop.push("--only X")) == ({"X": "update"}, {"X": "unchanged"})


def test_value_composed_from_a_shell_variable_is_pushed_only_with_the_only_option(shop, monkeypatch):
    write_project(shop, f'KEY = {SHELL}\nHOST = {{ secret = false }}\nX = {{ compose = "${{KEY}}@${{HOST}}" }}')
    shop.protect(key="stored")
    monkeypatch.setenv("KEY", "shell")
    monkeypatch.setenv("HOST", "live")
    assert shop.push(status=22)["X"] == "environment"
    assert "X" not in shop.host
    shop.protect(key="new")
    shop.push("--only KEY --only X")
    assert shop.host == {"OWN": "own", "KEY": "new", "X": "new@live"}
    monkeypatch.setenv("KEY", "another")
    assert set(shop.push("--only KEY --only X").values()) == {"unchanged"}


def test_push_reports_a_missing_reference_in_a_value_that_also_uses_a_protected_secret(shop):
    write_project(shop, production="X=${OWN}@${NOWHERE}")
    shop.protect(own="locked")
    assert shop.push(status=22)["X"] == "missing"


def test_push_takes_a_referenced_variable_from_the_shell_only_if_it_has_no_default(shop, monkeypatch):
    write_project(shop, production="X=${OWN}@${HOST:-live}\nGAP=${OWN}@${PORT}\nHALF=${GAP}/${NOWHERE}")
    monkeypatch.setenv("HOST", "local")
    monkeypatch.setenv("PORT", "80")
    assert shop.push(status=22)["GAP"] == "environment"
    assert read_values(["HALF"])["HALF"].origin == "profile"
    shop.push("--only GAP")
    assert shop.host == {"OWN": "own", "X": "own@live", "GAP": "own@80"}


@pytest.mark.parametrize(("value", "origin"), [("dev", "inherited"), ("shell", "environment")])
def test_origin_is_environment_only_if_the_shell_changes_the_value(shop, monkeypatch, value, origin):
    shop.declare(f"DEV = {SHELL}")
    monkeypatch.setenv("DEV", value)
    shop.push("--only DEV")
    assert (shop.host, shop.records[0].secrets["DEV"].origin) == ({"DEV": value}, origin)


def test_push_wipes_every_resolved_secret_from_memory(shop, monkeypatch):
    def resolve_all(*arguments, **options):
        outcomes = yield from original(*arguments, **options)
        secrets.extend(each.value for each in outcomes.values() if each.value is not None)
        return outcomes

    original, secrets = Resolver.resolve_all, []
    write_project(shop, 'KEY = {}\nX = {}\nMORE = { name = "dev", chain = ["env", "store"] }', "X=a:${OWN}")
    shop.protect(key="k")
    monkeypatch.setenv("MORE", "shell")
    monkeypatch.setattr(Resolver, "resolve_all", resolve_all)
    shop.push("--only MORE --only KEY --only X")
    assert shop.host == {"MORE": "shell", "KEY": "k", "X": "a:own"}
    for each in secrets:
        with pytest.raises(SecretReleasedError):
            each.reveal()


@contextmanager
def open_resolver(profile="production"):
    project = load_project(None, (profile,), os.environ, __version__)
    with (
        closing(VaultStore()) as store,
        closing(Resolver(project, Operations(store), environment=os.environ, allowed=lambda: True)) as resolver,
    ):
        yield resolver


def read_values(names, profile="production"):
    with open_resolver(profile) as resolver:
        resolver.limit_environment({})
        return run(read_local_values(resolver, names, Fingerprints()))


def test_parts_of_a_value_are_classified_as_own_inherited_or_unset(shop):
    secrets = """
        SAME = { secret = false, default = "a" }
        CHANGED = { secret = false, default = "a" }
        SAMPLE = { default = "a" }
        NONE = { secret = false }
        OFF = {}
        BUILT = { compose = "${OWN}" }
    """
    parts = ["OWN", "DEV", "SAME", "CHANGED", "ADDED", "SAMPLE", "NONE", "OFF", "BUILT", "LIVE", "LOCAL", "NOWHERE"]
    line = "".join(f"${{{name}}}" for name in parts)
    write_project(shop, secrets, f"## OFF=fw://local.shop/production/off\nLIVE=1\nX={line}", "LOCAL=1")
    Path("factorywager.production.toml").write_text(
        '[secrets]\nCHANGED = { default = "b" }\nADDED = { secret = false, default = "b" }\n'
    )
    local = read_values(["X"])["X"]
    assert set(local.inherited) == {"SAME", "LOCAL", "OFF"}
    assert set(local.unset) == {"DEV", "SAMPLE", "NONE", "NOWHERE"}
    assert set(local.secrets) == set(local.places) == {"OWN", "DEV", "SAMPLE", "OFF"}
    assert local.own_secrets == ["OWN"]


def test_default_profile_values_including_its_dotenv_lines_never_count_as_inherited(shop):
    secrets = 'HOST = { secret = false, default = "a" }\nX = { compose = "${DEV}${HOST}" }\nKEY = {}'
    write_project(shop, secrets, development=f"KEY={PLAIN}")
    values = read_values(["X", "KEY"], "default")
    assert (values["X"].origin, values["X"].inherited) == ("profile", [])
    assert values["KEY"].origin == "dotenv"
    assert values["KEY"].fingerprint is None
    assert values["KEY"].is_own is True


def test_secret_belongs_to_a_profile_if_only_that_profiles_manifest_declares_it(shop):
    shop.declare('OTHER = { required = ["staging"] }', "[profiles.staging]\n")
    Path("factorywager.production.toml").write_text("[secrets.X]\n")
    assert {name: each.is_own for name, each in read_values(["X", "OTHER"]).items()} == {"X": True, "OTHER": False}


def test_value_from_the_example_file_is_not_treated_as_a_plaintext_secret(shop):
    write_project(shop, production=f"API_TOKEN={PLAIN}\nX=${{OWN}}:${{API_TOKEN}}")
    Path(".env.example").write_text(f"API_TOKEN={PLAIN}\n")
    assert read_values(["X"])["X"].origin == "profile"


def test_value_from_the_shell_or_a_shared_service_is_not_the_profiles_own(shop, monkeypatch):
    source = '[sources.shared]\nkind = "store"\nservice = "local.shared"\n'
    shop.declare(f'OWN = {SHELL}\nKEY = {SHELL}\nX = {{ chain = ["shared"] }}', source)
    shop.store("local.shared", x="shared")
    monkeypatch.setenv("KEY", "shell")
    with open_resolver() as resolver:
        values = run(locate_values(resolver, run(resolver.resolve_all(["OWN", "KEY", "X"]))))
    assert {name: each.origin for name, each in values.items()} == {
        "OWN": "profile",
        "KEY": "environment",
        "X": "inherited",
    }


@pytest.mark.parametrize(("words", "origin"), [('"echo", "live"', "profile"), ('"true"', "inherited")])
def test_value_counts_as_inherited_if_the_profiles_command_source_prints_nothing(shop, words, origin):
    shop.declare('DEV = {}\nX = { compose = "a:${DEV}" }')
    Path("factorywager.production.toml").write_text(
        f'[sources.tool]\nkind = "command"\ncommand = [{words}]\n[secrets.DEV]\nchain = ["tool", "store"]\n'
    )
    assert {each.origin for each in read_values(["DEV", "X"]).values()} == {origin}
