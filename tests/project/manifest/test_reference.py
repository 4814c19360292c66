"""docs/reference/manifest.md matches the manifest's grammar, and its example works as documented."""

import json
import re
import subprocess
from base64 import b64encode
from pathlib import Path

import pytest

from factorywager.project.manifest.compiled import ChainItem, Manifest
from factorywager.project.manifest.grammar import LEASES
from factorywager.project.project import load_project
from harness.command_line import CommandLine
from harness.pages.manifest_page import EXAMPLE, PATH, SHORT_EXAMPLE, generated
from harness.parts import require

pytestmark = pytest.mark.external


def test_the_documented_tables_match_the_manifest_grammar(request: pytest.FixtureRequest) -> None:
    made = generated(PATH.read_text())
    if request.config.getoption("--write-pages"):
        PATH.write_text(made)
    else:
        assert made == PATH.read_text(), "docs/reference/manifest.md differs from the code; --write-pages writes it"


@pytest.mark.parametrize("issuer", LEASES)
def test_leases_page_documents_every_manifest_key_of_each_lease_issuer(issuer: str) -> None:
    sections = PATH.with_name("leases.md").read_text().split("\n## ")
    (section,) = [each for each in sections if f"\n{issuer} = {{" in each]
    documented = {*re.findall(r"`(\w+)`", section), *re.findall(r"(\w+) = ", section)}
    assert set(LEASES[issuer]) <= documented


def test_documented_short_manifest_has_one_required_and_one_optional_secret(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(SHORT_EXAMPLE)
    assert _statuses(command, status=3) == {"STRIPE_KEY": "missing_required", "SENTRY_DSN": "missing_optional"}


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    """The example, word for word, in a repository that has what it extends."""
    command.git("init -q")
    shared, own = command.directory / "shared", command.directory / "services" / "shop"
    shared.mkdir()
    (shared / "factorywager.toml").write_text('[project]\nname = "shared"\n[secrets.LOG_LEVEL]\nrequired = false\n')
    own.mkdir(parents=True)
    (own / "factorywager.toml").write_text(EXAMPLE)
    command.directory = own
    return command


def test_the_example_parses_as_documented(shop: CommandLine) -> None:
    manifest = load_project(str(shop.directory), [], {}, "1.4.0").manifest
    assert (manifest.project, manifest.services) == ("shop-api", ["shop-api", "shared"])
    assert manifest.services_of("DB_PASSWORD") == ["shop-api"]
    password, host, tls, gcp, github = (
        manifest.declarations[name] for name in ("DB_PASSWORD", "DB_HOST", "TLS_KEY", "GCP_KEY", "GITHUB_TOKEN")
    )
    assert password.entry == "db-password"
    assert password.required is True
    assert password.secret is True
    assert password.delivery == "run"
    assert password.chain == [ChainItem("store"), ChainItem("env")]
    assert host.secret is False
    assert host.default == "localhost"
    assert host.type == "host"
    assert tls.entry == "tls/private-key"
    assert tls.file == ("tls.key", 0o400, "TLS_KEY")
    assert gcp.file == ("gcp.json", 0o400, "GOOGLE_APPLICATION_CREDENTIALS")
    assert github.foreign_entry == "git:https://github.com"
    assert manifest.scopes == {"web": ["DATABASE_URL", "STRIPE_KEY", "TLS_KEY"], "worker": ["DATABASE_URL"]}
    line = EXAMPLE.splitlines().index('default = "localhost"') + 1
    assert manifest.origin("DB_HOST", "default") == [f"factorywager.toml:{line}:1"]
    assert Manifest(json.loads(json.dumps(manifest.document))).declarations["DB_HOST"].table == host.table


def _statuses(shop: CommandLine, *arguments: str, status: int) -> dict[str, str]:
    variables = shop.fw("check --json", *arguments, status=status).json()["variables"]
    return {each["name"]: each["status"] for each in variables}


def _set(shop: CommandLine, entry: str, value: str) -> None:
    shop.fw("set", entry, "--service", "shop-api", stdin=value)


_PEM = f"-----BEGIN PRIVATE KEY-----\n{b64encode(b'made up').decode()}\n-----END PRIVATE KEY-----\n"


@pytest.mark.long
def test_the_example_runs_as_documented(shop: CommandLine) -> None:
    shop.fw("allow --profile dev")  # it reads an entry of git's
    missing = {
        "LOG_LEVEL": "missing_optional",
        "DB_PASSWORD": "would_generate",
        "DATABASE_URL": "would_generate",
        "DB_HOST": "defaulted",
        "STRIPE_KEY": "missing_required",
        "TLS_KEY": "missing_required",
        "GCP_KEY": "missing_required",
        "OTP": "would_ask",
        "GITHUB_TOKEN": "missing_optional",
        "GITHUB_APP_KEY": "missing_optional",
    }
    assert _statuses(shop, "--profile", "dev", status=3) == missing
    assert _statuses(shop, status=4)["DB_PASSWORD"] == "missing_required"
    shop.fw("setup DB_PASSWORD --profile dev")
    _set(shop, "stripe-key", "sk_live_" + "a1B2" * 6)
    _set(shop, "tls/private-key", _PEM)
    _set(shop, "gcp-key", json.dumps({"prod": {"key": b64encode(b'{"type": "made up"}').decode()}}))
    _set(shop, "github-app-key", _PEM)
    assert _statuses(shop, "--profile", "dev", status=14)["STRIPE_KEY"] == "invalid"
    _set(shop, "stripe-key", "sk_test_" + "a1B2" * 6)
    shop.fw("check --profile dev")
    web = 'echo "${GCP_KEY-no}${GOOGLE_APPLICATION_CREDENTIALS-no} $DATABASE_URL"; cat "$TLS_KEY"'
    done = shop.fw("run --profile dev --scope web -- sh -c", web)
    first, _, key = done.text.partition("\n")
    assert first.startswith("nono postgresql://app:"), done.err
    assert first.endswith("@localhost:5432/shop")
    assert key == _PEM


def test_the_example_s_prod_profile_requires_a_reason_and_composes_the_url(shop: CommandLine) -> None:
    shop.fw("check --profile prod", status=2)  # nobody says why
    found = _statuses(shop, "--profile", "prod", "--reason", "a test", status=4)
    assert found["DB_PASSWORD"] == "failed"  # no package brings `openbao`, which may have it
    shop.env |= {"DB_HOST": "db.internal", "DB_PASSWORD": "made-up-and-long-enough"}
    line = ("run", "--profile", "prod", "--reason", "a test", "--only", "DATABASE_URL", "printenv", "DATABASE_URL")
    assert shop.fw(*line).out == b"postgresql://app:made-up-and-long-enough@db.internal:5432/shop\n"


def test_the_example_reads_a_value_from_its_age_encrypted_file(shop: CommandLine) -> None:
    age, keygen = require("age", "age-keygen")
    key = shop.directory / "key.txt"
    subprocess.run([keygen, "-o", key], check=True, capture_output=True, timeout=60)
    subprocess.run(
        [age, "-e", "-i", key, "-o", shop.directory / "legacy.env.age"], input=b"LOG_LEVEL=x\n", check=True, timeout=60
    )
    _set(shop, "age-identity", key.read_text())
    own = Path(shop.directory, "factorywager.local.toml")
    own.write_text('[secrets.LOG_LEVEL]\nchain = ["legacy"]\n')
    assert shop.fw("run --only LOG_LEVEL printenv LOG_LEVEL").out == b"x\n"
