"""`init` and `add`: what a file of names is made of, that no value is in it, and that files stay as they are."""

import re
import tomllib
from pathlib import Path
from typing import Any

import pytest

from factorywager.formats.structured.toml_editing import UneditableTomlError
from factorywager.formats.structured.toml_writing import format_toml_value
from factorywager.project.kinds.inference import infer_type
from factorywager.project.kinds.registry import parse_type
from factorywager.project.manifest.writing import (
    add_declarations,
    format_declaration,
)
from harness.command_line import CommandLine

_SECRETS = ("hunter2-made-up", "sk_" + "test_4eC39HqLyjWDarjtT1zdp7dc", "Zq8vN2kLw0", "made.up@example.com", "8443")

_STAYS = ["store", "env", "dotenv"]  # where a value is looked for that may stay in .env
_ENV = f"""\
# {_SECRETS[1]} stood here
DATABASE_URL=postgresql://app:{_SECRETS[2]}@db.internal:5432/shop
STRIPE_KEY={_SECRETS[1]}
SESSION_SECRET={_SECRETS[0]}
ADMIN_EMAIL={_SECRETS[3]}
LISTEN_PORT={_SECRETS[4]}
DEBUG=false
EMPTY=
"""
_EXAMPLE = """\
# where the shop's data is
DATABASE_URL=postgresql://user:password@localhost:5432/app
# token=abc
STRIPE_KEY=sk_test_xxx
NEXT_PUBLIC_SITE=https://shop.example
"""
_PEERS = {
    "secretspec.toml": """\
[project]
name = "x"
revision = "1.0"
[profiles.default]
SPEC_KEY = { description = "of secretspec", required = true }
SPEC_LEVEL = { description = "a level", default = "info-of-mine" }
[profiles.production]
SPEC_LEVEL = { description = "a level", required = true }
""",
    "fnox.toml": """\
[secrets]
FNOX_KEY = { provider = "age", value = "YWdlLW1hZGUtdXA", description = "of fnox", env = false }
FNOX_MAYBE = { provider = "age", value = "YWdl", if_missing = "ignore" }
[profiles.dev.secrets]
FNOX_DEV = { default = "made-up-default" }
""",
    ".env.schema": """\
# @defaultSensitive=false
# ---

# where it listens
# @type=port @required
VAR_PORT=3000
# @sensitive @docs(https://varlock.example/docs)
VAR_KEY=
# @type=enum(dev, prod) @optional
VAR_ENV=
# @required=forEnv(production, staging)
VAR_THERE=
""",
}


@pytest.fixture
def project(command: CommandLine) -> Path:
    """A directory with the files of several tools."""
    (command.directory / ".env").write_text(_ENV)
    (command.directory / ".env.example").write_text(_EXAMPLE)
    for name, text in _PEERS.items():
        (command.directory / name).write_text(text)
    (command.directory / "app.py").write_text(
        'import os\nos.environ["STRIPE_KEY"]\nos.environ.get("SENTRY_DSN")\nos.environ["HOME"]\n'
    )
    (command.directory / "node_modules").mkdir()
    (command.directory / "node_modules/x.js").write_text("process.env.OF_A_PACKAGE")
    return command.directory


def _written(directory: Path) -> dict[str, Any]:
    return tomllib.loads((directory / "factorywager.toml").read_text())


def test_init_declares_the_variables_found_in_code_and_config_files(command: CommandLine, project: Path) -> None:
    done = command.fw("init --json")
    assert _written(project)["secrets"] == {
        "SPEC_KEY": {"about": "of secretspec"},
        "SPEC_LEVEL": {
            "about": "a level",
            "required": False,
            "secret": False,
            "profile": {"production": {"required": True}},
        },
        "FNOX_KEY": {"about": "of fnox", "deliver": "get"},
        "FNOX_MAYBE": {"required": False},
        "FNOX_DEV": {"required": False},
        "VAR_PORT": {"about": "where it listens", "type": "port", "required": False, "secret": False},
        "VAR_KEY": {"docs": "https://varlock.example/docs"},
        "VAR_ENV": {"type": {"enum": ["dev", "prod"]}, "required": False, "secret": False},
        "VAR_THERE": {"required": ["production", "staging"], "secret": False},
        "DATABASE_URL": {"about": "where the shop's data is", "type": "url"},
        "STRIPE_KEY": {"type": {"token": "stripe"}},
        "NEXT_PUBLIC_SITE": {"type": "url", "required": False, "secret": False},  # .env lacks it
        "SESSION_SECRET": {},
        "ADMIN_EMAIL": {"type": "email", "secret": False, "chain": _STAYS},
        "LISTEN_PORT": {"type": "port", "secret": False, "chain": _STAYS},
        "DEBUG": {"type": "bool", "secret": False, "chain": _STAYS},
        "EMPTY": {"required": False},
        "SENTRY_DSN": {"required": False},
    }
    document = done.json()
    (stripe,) = [each for each in document["variables"] if each["name"] == "STRIPE_KEY"]
    assert stripe["found"] == [".env.example:4", ".env:3", "app.py:2"]
    command.fw("schema --values")


def test_init_converts_secretspec_s_groups_and_defaults(command: CommandLine) -> None:
    """The forms are those of its reference (secretspec.dev, "secretspec.toml Reference")."""
    (command.directory / "secretspec.toml").write_text("""\
[project]
name = "x"
revision = "1.0"
[profiles.default.defaults]
required = false
providers = ["keyring"]
[profiles.default]
PASSWORD = { description = "p", required = { at_least_one = "account" } }
ACCESS_TOKEN = { description = "t", required = { at_least_one = ["account", "other"] } }
LAST_TOKEN = { description = "l", required = { at_least_one = "other" } }
SIGNING_KEY = { description = "k", required = true, type = "hex", generate = true }
LEVEL = { description = "v" }
[profiles.production]
LEVEL = { required = true }
""")
    command.fw("init")
    written = _written(command.directory)
    assert written["secrets"] == {
        "PASSWORD": {"about": "p"},
        "ACCESS_TOKEN": {"about": "t"},
        "LAST_TOKEN": {"about": "l"},
        "SIGNING_KEY": {"about": "k", "generate": {"kind": "hex"}},
        "LEVEL": {"about": "v", "required": False, "secret": False, "profile": {"production": {"required": True}}},
    }
    assert written["groups"] == {
        "account": {"at_least_one": ["PASSWORD", "ACCESS_TOKEN"]},
        "other": {"at_least_one": ["ACCESS_TOKEN", "LAST_TOKEN"]},
    }
    command.fw("set --service", written["project"].get("service", "x"), "access-token", stdin="x")
    command.fw("setup")  # makes the key
    command.fw("check")


@pytest.mark.long
def test_init_declares_a_profile_for_each_dotenv_file_and_suggests_importing_them(command: CommandLine) -> None:
    for profile in ("development", "production"):
        (command.directory / f".env.{profile}").write_text(f"API_TOKEN=made-up-{profile}\n")
    with (command.directory / ".env.production").open("a") as file:
        file.write("SENTRY_TOKEN=made-up-too\nPORT=443\n")
    done = command.fw("init")
    written = _written(command.directory)
    assert written["profiles"].keys() == {"development", "production"}
    port = {"type": "port", "required": ["production"], "secret": False, "chain": ["store", "env", "dotenv-of-profile"]}
    assert written["secrets"] == {"API_TOKEN": {}, "SENTRY_TOKEN": {"required": ["production"]}, "PORT": port}
    missing = command.fw("run --profile production -- true", status=3)
    assert "`fw import .env.production` to move" in missing.err
    (line,) = re.findall(r"`fw (import [^`]*)`", done.err)
    command.fw(line)
    for profile in written["profiles"]:
        done = command.fw("run --profile", profile, "--", "printenv", "API_TOKEN")
        assert done.text == f"made-up-{profile}\n", done.err
    assert command.fw("run --profile production -- printenv PORT").out == b"443\n"


def test_init_writes_and_prints_no_secret_value(command: CommandLine, project: Path) -> None:
    done = command.fw("init")
    everything = (project / "factorywager.toml").read_text() + done.output
    for each in (*_SECRETS, "info-of-mine", "made-up-default", "YWdl", "db.internal", "token=abc"):
        assert each not in everything, each


def test_init_reports_non_secret_settings_that_teammates_will_be_asked_for(command: CommandLine) -> None:
    """It copies none, as none can be told from a secret for sure."""
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\nPORT=80\nLEVEL=info\n")
    said = (
        "with 3 variables. Teammates will be asked for PORT, LEVEL unless you add a `default` under [secrets.PORT].\n"
    )
    assert said in command.fw("init --dry-run").err
    assert said in command.fw("migrate --declare").err
    file = command.directory / "factorywager.toml"
    file.write_text(re.sub(r"(\[secrets\.(?:PORT|LEVEL)\]\n)", r'\1default = "80"\n', file.read_text()))
    (command.directory / ".env").unlink()  # as after a clone
    assert command.fw("setup").err == "No required values are missing.\n"


def test_init_and_fw_run_suggest_importing_the_dotenv_file_that_has_the_values(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made-up-1\nPORT=80\n")
    assert "run `fw import .env` to move the secrets to the store.\n" in command.fw("init").err
    done = command.fw("run -- true", status=3)
    assert "`fw import .env` to move the values" in done.err
    command.fw("import .env")
    assert "made-up-1" not in (command.directory / ".env").read_text()
    command.fw("run -- true")


@pytest.mark.parametrize("declaration", ["{}", "{ secret = false }"])
def test_import_command_that_fw_run_suggests_also_moves_a_declared_non_secret_value(
    command: CommandLine, declaration: str
) -> None:
    (command.directory / ".env").write_text("REGION=north\n")
    (command.directory / "factorywager.toml").write_text(
        f'[project]\nname = "shop"\n[secrets]\nREGION = {declaration}\n'
    )
    (line,) = re.findall(r"`fw (import [^`]*)`", command.fw("run -- true", status=3).err)
    command.fw(line)
    assert command.fw("run -- printenv REGION").out == b"north\n"


def test_a_value_that_op_dotenvx_or_sops_supplies_is_declared_optional(command: CommandLine) -> None:
    """`op run --env-file .env`, `dotenvx run` and `sops exec-env` give it to the program."""
    sops = "sops_version=3.9.0\nsops_mac=ENC[AES256_GCM,data:a,iv:b,tag:c,type:str]\n"
    (command.directory / ".env").write_text(f"API_TOKEN=op://Dev/shop/token\nSTRIPE_KEY=encrypted:BE9Y7LKA\n{sops}")
    command.fw("migrate --declare")
    assert _written(command.directory)["secrets"] == {name: {"required": False} for name in ("API_TOKEN", "STRIPE_KEY")}
    command.fw("run -- true")
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_TOKEN]\n')
    assert "hint: run `fw setup API_TOKEN` to enter a value" in command.fw("run -- true", status=3).err
    command.fw("set api-token", stdin="made-up-1")
    assert command.fw("run -- true").err == ""


@pytest.mark.external
def test_run_in_a_worktree_suggests_copying_the_main_worktree_s_dotenv(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made-up-token-1234567\nPORT=80\n")
    (command.directory / ".gitignore").write_text(".env\n/other\n")
    command.fw("migrate --declare")
    command.fw("migrate --replace")
    for line in ("init -q", "add .", "commit -qm a", "worktree add -q other"):
        command.git(line)
    done = command.shell("cd other && factorywager run -- true", status=3)
    assert "hint: run `cp ../.env .env` to copy the values from the main worktree" in done.err
    done = command.shell("cd other && cp ../.env .env && factorywager run -- printenv API_TOKEN PORT")
    assert done.out == b"made-up-token-1234567\n80\n"


def test_symfony_s_default_values_are_not_treated_as_secrets(command: CommandLine) -> None:
    """The values are in `.env.local`, and `.env` is committed."""
    (command.directory / ".env").write_text(
        'DATABASE_URL="postgresql://app:!ChangeMe!@127.0.0.1:5432/app"\nMAILER_DSN=null://null\n'
    )
    (command.directory / ".env.local").write_text("DATABASE_URL=postgresql://app:made-up-1@127.0.0.1/app\n")
    assert "To move the secrets in .env.local, run `fw import .env.local`." in command.fw("migrate --declare").err
    assert "`fw import .env.local` to move" in command.fw("run -- true", status=3).err
    command.fw("migrate --declare .env.local")
    done = command.fw("run -- printenv DATABASE_URL MAILER_DSN")
    assert (done.out, done.err) == (b"postgresql://app:made-up-1@127.0.0.1/app\nnull://null\n", "")


def test_migrate_suggests_importing_env_local_if_dotenv_has_only_settings(command: CommandLine) -> None:
    """Next.js has settings in `.env`, which is committed, and secrets in `.env.local`."""
    (command.directory / ".env").write_text("PORT=80\n")
    (command.directory / ".env.local").write_text("API_TOKEN=made-up-token-1234567\n")
    assert command.fw("migrate --declare").err.endswith(
        "To move the secrets in .env.local, run `fw import .env.local`.\n"
    )
    missing = command.fw("run -- true", status=3).err
    assert "`fw import .env.local` to move" in missing
    command.fw("migrate --declare .env.local")
    assert command.fw("run -- printenv API_TOKEN PORT").out == b"made-up-token-1234567\n80\n"


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("wrangler.toml", 'name = "shop"\n[secrets]\nrequired = ["API_TOKEN", "-"]\n'),
        ("wrangler.jsonc", '{"secrets": {"required": ["API_TOKEN", "-"]}, /* c */}'),
    ],
)
def test_migrate_of_dev_vars_declares_the_variable_that_makes_wrangler_read_the_environment(
    command: CommandLine, file: str, text: str
) -> None:
    """`wrangler dev` 4.86 gives it the environment only with this variable, and only without a `.dev.vars`."""
    (command.directory / file).write_text(text)
    (command.directory / ".dev.vars").write_text("API_TOKEN=made-up-token-1234567\n")
    command.fw("migrate --declare .dev.vars")
    written = _written(command.directory)["secrets"]
    assert written.pop("CLOUDFLARE_INCLUDE_PROCESS_ENV").items() >= {"secret": False, "default": "true"}.items()
    assert written == {"API_TOKEN": {}}
    done = command.fw("run -- printenv CLOUDFLARE_INCLUDE_PROCESS_ENV API_TOKEN")
    assert done.out == b"true\nmade-up-token-1234567\n"
    assert "CLOUDFLARE" not in command.fw("check --code").err


@pytest.mark.parametrize(("file", "text"), [("wrangler.toml", "["), ("wrangler.json", "{"), ("wrangler.jsonc", "[]")])
def test_init_succeeds_despite_an_invalid_wrangler_config(command: CommandLine, file: str, text: str) -> None:
    (command.directory / file).write_text(text)
    done = command.fw("init")
    assert (f"skipped {file}" in done.err) == (text != "[]")


def test_init_does_not_overwrite_an_existing_manifest(command: CommandLine, project: Path) -> None:
    command.fw("init")
    before = (project / "factorywager.toml").read_bytes()
    again = command.fw("init", status=12)
    assert again.out == b""
    assert (project / "factorywager.toml").read_bytes() == before
    (project / "factorywager.toml").unlink()
    (project / "pyproject.toml").write_text('[tool.factorywager.project]\nname = "p"\n')
    command.fw("init", status=12)
    assert not (project / "factorywager.toml").exists()


def test_a_dry_run_of_init_writes_nothing(command: CommandLine, project: Path) -> None:
    done = command.fw("init --dry-run")
    assert "Would write factorywager.toml" in done.err
    assert not (project / "factorywager.toml").exists()


def test_init_with_from_option_reads_only_the_given_files(command: CommandLine, project: Path) -> None:
    command.fw("init --from .env.example --from app.py")
    assert list(_written(project)["secrets"]) == ["DATABASE_URL", "STRIPE_KEY", "NEXT_PUBLIC_SITE", "SENTRY_DSN"]


def test_init_skips_an_unparsable_file_with_a_warning(command: CommandLine, project: Path) -> None:
    (project / "fnox.toml").write_text("[secrets\n")
    done = command.fw("init")
    assert "warning: skipped fnox.toml" in done.err
    assert "SPEC_KEY" in _written(project)["secrets"]
    (project / "factorywager.toml").unlink()
    command.fw("init --from fnox.toml", status=14)
    assert not (project / "factorywager.toml").exists()


def test_init_below_a_project_declares_what_is_not_inherited(command: CommandLine) -> None:
    inner = command.directory / "api"
    inner.mkdir()
    (command.directory / ".git").mkdir()
    (command.directory / "factorywager.toml").write_text('[project]\nname = "all"\n[secrets.SHARED]\n')
    (inner / ".env.example").write_text("SHARED=\nOWN=\n")
    command.directory = inner
    command.fw("init")
    assert _written(inner) == {"project": {"name": "api", "service": "all.api"}, "secrets": {"OWN": {}}}


def test_init_after_migrate_declares_the_migrated_service_and_entry_names(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\nPORT=80\n")
    command.fw("migrate --replace --service com.example.shop --map API_TOKEN=the-token")
    command.fw("init")
    made = _written(command.directory)
    assert made["project"] == {"name": "shop", "service": "com.example.shop"}
    port = {"type": "port", "secret": False, "chain": _STAYS}
    assert made["secrets"] == {"API_TOKEN": {"name": "the-token"}, "PORT": port}
    ran = command.fw("run -- sh -c", "echo $API_TOKEN $PORT")
    assert ran.out == b"made_up_token_123456 80\n", ran.err


# --- add ------------------------------------------------------------------------------------

_FILE = """\
# ours
[project]   # the project
name = "p"

[secrets.A]
about = "x"   # a comment

# the groups
[groups]
g = { exactly_one = ["A"] }
"""


def test_add_inserts_the_declaration_and_keeps_all_other_lines(command: CommandLine) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text(_FILE)
    done = command.fw("add B --about", 'say "hi"', "--type", "{ int = { min = 1 } }", "--optional", "--json")
    lines = file.read_text().splitlines()
    new = ["[secrets.B]", 'about = "say \\"hi\\""', "type = { int = { min = 1 } }", "required = false", ""]
    assert lines == [*_FILE.splitlines()[:7], *new, *_FILE.splitlines()[7:]]
    assert done.json()["line"] == lines.index("[secrets.B]") + 1


def test_add_rejects_a_variable_that_is_already_declared(command: CommandLine) -> None:
    (command.directory / ".git").mkdir()
    (command.directory / "factorywager.toml").write_text(_FILE)
    inner = command.directory / "api"
    inner.mkdir()
    (inner / "factorywager.toml").write_text("[secrets.C]\n")
    command.directory = inner
    done = command.fw("add A", status=12)
    assert "factorywager.toml:5" in done.err
    command.fw("add C", status=12)
    assert (inner / "factorywager.toml").read_text() == "[secrets.C]\n"


@pytest.mark.parametrize(
    ("line", "status"),
    [
        (["B-1"], 2),
        (["B", "--type", "nubmer"], 2),
        (["B", "--type", "{ int = "], 2),
        (["B", "--default", "x"], 2),
        (["B", "--dry-run"], 0),
    ],
)
def test_add_writes_nothing_for_invalid_arguments_or_a_dry_run(
    command: CommandLine, line: list[str], status: int
) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text(_FILE)
    command.fw("add", *line, status=status)
    assert file.read_text() == _FILE


def test_add_without_a_project_fails_and_suggests_init(command: CommandLine) -> None:
    done = command.fw("add B", status=3)
    assert "fw project init" in done.err


@pytest.mark.parametrize(
    "text",
    [
        "",
        "# only a comment",
        _FILE,
        _FILE.replace("\n", "\r\n"),
        "[secrets]\n",
        "[secrets.A.profile.x]\n[a]\n",
        '"s" = 1',
    ],
)
def test_add_declarations_preserves_the_existing_manifest_data(text: str) -> None:
    made = add_declarations(text, {"B": {"about": "x\x7f\n'", "as": {"file": "f"}, "tags": ["a"]}})
    before, after = tomllib.loads(text), tomllib.loads(made)
    assert after["secrets"].pop("B") == {"about": "x\x7f\n'", "as": {"file": "f"}, "tags": ["a"]}
    before.setdefault("secrets", {})
    assert after == before


def test_add_declarations_rejects_an_inline_secrets_table() -> None:
    with pytest.raises(UneditableTomlError):
        add_declarations("secrets = { A = {} }\n", {"B": {}})


def test_pyproject_holds_declarations_too() -> None:
    text = '[tool.factorywager.project]\nname = "p"\n[tool.factorywager.secrets.A]\n[tool.ruff]\n'
    made = add_declarations(text, {"B": {}}, ("tool", "factorywager"))
    assert made.index("secrets.A") < made.index("secrets.B") < made.index("tool.ruff")


def test_format_declaration_round_trips_through_toml() -> None:
    said = {
        "type": {"url": {"schemes": ["a"]}},
        "profile": {"prod": {"required": False}},
        "min_length": 3,
        "absent": True,
    }
    assert tomllib.loads(format_declaration("A", said))["secrets"]["A"] == said
    assert tomllib.loads(f"x = {format_toml_value({})}")["x"] == {}


# --- shapes ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("PORT", "8000", "port"),
        ("PORT", "80000", None),
        ("RETRIES", "3", "int"),
        ("ZIP", "01234", None),
        ("RATE", "0.25", "float"),
        ("DEBUG", "True", "bool"),
        ("DEBUG", "yes", None),
        ("URL", "https://a.example/x", "url"),
        ("DB", "postgresql://u:made-up-1@h/d", "url"),
        ("MAIL", "a@b.example", "email"),
        ("ID", "f81d4fae-7dec-11d0-a765-00a0c91e6bf6", "uuid"),
        ("KEY", "-----BEGIN PRIVATE KEY-----\nTUFERQ==\n-----END PRIVATE KEY-----", "pem"),
        ("KEY", "-----BEGIN PRIVATE KEY-----broken", None),
        ("OPTIONS", '{"a": 1}', "json"),
        ("OPTIONS", "{a}", None),
        ("DB_HOST", "db.internal", "host"),
        ("NAME", "db.internal", None),
        ("FILE", "/etc/x", "path"),
        ("TOKEN", "ghp_" + "a1B2" * 9, {"token": "github"}),
        ("X", "fw://a/b", None),
        ("X", "op://a/b/c", None),
        ("X", "changeme", None),
        ("X", "", None),
    ],
)
def test_infer_type_proposes_a_type_that_accepts_the_value(name: str, text: str, expected: object) -> None:
    proposed = infer_type(name, text)
    assert proposed == expected
    if proposed is not None:
        parse_type(proposed).convert(text)


@pytest.mark.parametrize("treatment", ["--blank", "--keep"])
def test_migrate_declares_what_it_moves(command: CommandLine, treatment: str) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\nDATABASE_PASSWORD=made-up\nLEVEL=info\n")
    done = command.fw("migrate --declare", treatment, "--dry-run")
    assert "Would write factorywager.toml with 3 variables" in done.err
    done = command.fw("migrate --declare", treatment)
    assert "Wrote factorywager.toml with 3 variables" in done.err, done.err
    assert _written(command.directory)["project"]["service"] == f"local.{command.directory.name}"
    assert command.fw("run --only DATABASE_PASSWORD printenv DATABASE_PASSWORD").out == b"made-up\n"
    with (command.directory / ".env").open("a") as file:
        file.write("NEW_URL=https://me:made-up@example.com\n")
    done = command.fw("migrate --declare", treatment)
    assert "Declared NEW_URL in factorywager.toml" in done.err, done.err
    assert _written(command.directory)["secrets"]["NEW_URL"] == {"type": "url"}
    assert command.fw("run --only NEW_URL printenv NEW_URL").out == b"https://me:made-up@example.com\n"


def test_init_finds_what_was_migrated_before_there_was_a_project(command: CommandLine) -> None:
    """In the guide's own service some entries have names of their own."""
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\nDATABASE_PASSWORD=made-up\nLEVEL=info\n")
    command.fw("migrate --secrets")
    command.fw("init")
    assert command.fw("run printenv DATABASE_PASSWORD LEVEL").out == b"made-up\ninfo\n"


def test_migrate_moves_values_to_the_projects_service(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\n")
    command.fw("init")
    command.fw("check", status=3)
    command.fw("migrate --all --replace")
    command.fw("check")


def test_two_variables_never_share_an_entry_by_accident(command: CommandLine) -> None:
    """Terraform's variables are lower case, and stand beside the same names in capitals."""
    text = "TF_VAR_db_password=made-up-one\nTF_VAR_DB_PASSWORD=made-up-two\n"
    (command.directory / ".env").write_text(text)
    for lines in (["init", "migrate --replace"], ["import"]):
        for line in lines:
            command.fw(line)
        for name, stored in (("TF_VAR_db_password", b"made-up-one\n"), ("TF_VAR_DB_PASSWORD", b"made-up-two\n")):
            assert command.fw("run -- printenv", name).out == stored
            assert command.fw("get", name).out == stored
        command.fw("import --undo")
        assert (command.directory / ".env").read_text() == text
    command.fw("set TF_VAR_db_password", stdin="one")
    command.fw("set TF_VAR_DB_PASSWORD", stdin="two")
    assert command.fw("run -- printenv TF_VAR_db_password").out == b"one\n"


def test_init_reports_the_fnox_and_secretspec_profiles_that_it_does_not_convert(command: CommandLine) -> None:
    (command.directory / "fnox.toml").write_text("[secrets]\nA = {}\n[profiles.staging.secrets]\nA = {}\nB = {}\n")
    (command.directory / "secretspec.toml").write_text(
        "[profiles.default]\nC = {}\n[profiles.ci]\nC = { required = false }\n[profiles.demo]\nC = {}\n"
    )
    done = command.fw("init")
    assert list(_written(command.directory)["profiles"]) == ["ci"]
    dropped = [line.split() for line in done.err.splitlines() if "not taken over" in line]
    assert [(words[4], words[15]) for words in dropped] == [("secretspec.toml", "demo;"), ("fnox.toml", "staging;")]


def test_add_writes_the_docs_and_example_options_into_the_declaration(command: CommandLine) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text(_FILE)
    command.fw("project add B --docs https://example.com/keys --example sk_test_123")
    assert '[secrets.B]\ndocs = "https://example.com/keys"\nexample = "sk_test_123"\n' in file.read_text()
