"""What each way in imports: start-up is most of what a command costs, so what it does not use must not be loaded.

The times are in the benchmarks; here is the list, which is the same on every machine.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.cli.registry import find_module_name
from harness.monorepo import create_workspace
from harness.stores import enter_bus

pytestmark = [pytest.mark.external, pytest.mark.unmeasured]

SERVICE = "com.example.imports"

# Each costs milliseconds, or brings along what does.
DEAR = {
    "asyncio",
    "ast",
    "concurrent.futures",
    "dataclasses",
    "decimal",
    "dis",
    "email",
    "hashlib",
    "hmac",
    "http",
    "importlib.metadata",
    "inspect",
    "jeepney",
    "json",
    "logging",
    "multiprocessing",
    "pathlib",
    "pydantic",
    "random",
    "secrets",
    "shutil",
    "socket",
    "ssl",
    "statistics",
    "subprocess",
    "tempfile",
    "tokenize",
    "traceback",
    "unittest",
    "urllib",
    "uuid",
    "zipfile",
    "argcomplete",
    "dotenv",
    "keyring",
    "cryptography.x509",
    "cryptography.hazmat.primitives.serialization",
    "cryptography.hazmat.primitives.asymmetric",
}
ENGINE = {"apsw"}
BUS = {"_socket", "factorywager.stores.secret_service", "factorywager.system.bus"}
VAULT = {"factorywager.stores.vault"}
CRYPTO = {"cryptography"}
COMMANDS = {"argparse", "gettext", "locale", "factorywager.cli"}
CACHE = {"factorywager.middleware.cache", "factorywager.model.arena"}
WRITING_ONLY = {
    "factorywager.middleware.verbs.entries",
    "factorywager.stores.abilities",
    "factorywager.cli.entries.hints",
}
FACADES = {"factorywager.aio", "factorywager.flow.asynchronous", "factorywager.system.bus.asynchronous"}


def _imported(code: str, data: str = "made up", **env: str) -> set[str]:
    """The modules that a program has loaded at its end, without those that every program here has."""
    environment = {"PATH": os.environ["PATH"], **env}
    tail = "\nimport sys; print(*sys.modules, sep='\\n', file=sys.stderr)"

    def run(program: str) -> set[str]:
        done = subprocess.run(
            [sys.executable, "-c", program + tail],
            env=environment,
            input=data,  # for `set`
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        return set(done.stderr.splitlines())  # a message ends in "keyring", which is also a module

    return run(code) - run("")


def _among(imported: set[str], unwanted: set[str]) -> list[str]:
    return sorted(
        name for name in unwanted if name in imported or any(each.startswith(f"{name}.") for each in imported)
    )


@pytest.fixture(params=["vault", "secret-service"])
def env(request: pytest.FixtureRequest, tmp_path: Path) -> dict[str, str]:
    """The environment of a program that uses this store, which holds one entry."""
    env = {"HOME": str(tmp_path), "FACTORYWAGER_STORE": request.param, "FACTORYWAGER_INTERACTIVE": "0"}
    if request.param == "vault":
        env["FACTORYWAGER_HOME"] = str(tmp_path / "vault")
    else:
        env["DBUS_SESSION_BUS_ADDRESS"] = enter_bus(request.getfixturevalue).bus.address
    code = f"from factorywager.blocking import secrets; secrets.set({SERVICE!r}, 'token', 'one')"
    _imported(code, **env)
    return env


def _others(env: dict[str, str]) -> set[str]:
    """What only the other store needs."""
    return BUS if env["FACTORYWAGER_STORE"] == "vault" else ENGINE | VAULT


def test_importing_the_package_loads_no_submodule() -> None:
    imported = _imported("import factorywager")
    own = sorted(name for name in imported if name.startswith("factorywager."))
    assert own == []
    assert _among(imported, DEAR | BUS | ENGINE | CRYPTO | COMMANDS | {"ctypes", "threading", "mmap", "typing"}) == []


def test_importing_the_blocking_api_loads_no_heavy_module() -> None:
    imported = _imported("import factorywager.blocking")
    assert _among(imported, DEAR | BUS | ENGINE | VAULT | CRYPTO | COMMANDS | CACHE | FACADES | {"datetime"}) == []


def test_importing_the_asyncio_api_loads_no_store_or_crypto_module() -> None:
    imported = _imported("import factorywager.aio") - _imported("import asyncio")  # which its users need in any case
    assert _among(imported, (DEAR | BUS | ENGINE | VAULT | CRYPTO | COMMANDS | CACHE | {"datetime"})) == []


@pytest.mark.parametrize(
    "call",
    [f"get({SERVICE!r}, 'token')", f"get_many({SERVICE!r}, ['token'])", f"exists({SERVICE!r}, 'token')"],
    ids=["get", "get_many", "exists"],
)
def test_library_read_loads_no_unneeded_module(env: dict[str, str], call: str) -> None:
    imported = _imported(f"from factorywager.blocking import secrets\nassert secrets.{call}", **env)
    assert _among(imported, DEAR | _others(env) | COMMANDS | CACHE | FACADES | {"datetime", "ctypes", "copy"}) == []


def test_cache_modules_are_imported_when_caching_is_enabled(env: dict[str, str]) -> None:
    code = f"from factorywager import Secrets\ns = Secrets(cache=60)\nassert s.get({SERVICE!r}, 'token') == 'one'"
    imported = _imported(code, **env)
    assert _among(imported, CACHE) == sorted(CACHE)
    assert _among(imported, DEAR | _others(env) | COMMANDS | FACADES | {"datetime"}) == []


# --- commands -------------------------------------------------------------------------------

# What commands of one kind import of this package, without the stores' rooms: one list, so that a module that is added
# to the way to a secret is added here on purpose.  Besides these, each has its own module and those of its store.
READING = frozenset(
    {
        "cli", "cli.intent", "cli.main", "cli.options", "cli.output", "cli.reader",
        "cli.registry", "cli.results", "cli.session", "cli.command_session",
        "cli.secrets", "cli.secrets.commands", "errors",
        "flow", "flow.blocking", "flow.forks", "flow.lock",
        "flow.request",
        "model", "model.home", "model.locked", "model.named_tuple", "model.operation", "model.ref",
        "model.paths", "model.secret", "model.settings",
        "middleware", "middleware.stack", "middleware.verbs",
        "middleware.audit", "middleware.history", "operations",
        "stores", "stores.choice", "stores.provider", "stores.registry", "stores.store",
    }
)  # fmt: skip
FOLLOWING = READING | {"model.reference", "operations.follow"}
# What verbs other than `get` need, and whether a store has an ability.
ENTRIES = READING | {"model.info", "middleware.verbs.entries", "stores.abilities"}
SPANS = {"cli.times", "model.duration"}
WRITING = (
    ENTRIES
    | SPANS
    | {
        "cli.terminal",
        "cli.terminal.secret_input",
        "model.storable",
        "model.utf8",
        "middleware.best_practices",
        "middleware.verbs.protecting",
        "system.files",
    }
)
# Besides, an OS store may have a history.  Opening it takes as long as opening the vault: only replacing does.
HISTORY = {"middleware.history.store"}
# Whether the service is that of a project at hand, in which a secret has its variable's name too.
LABELS = {
    "cli.entries", "cli.entries.labels", "cli.entries.naming", "model.plurals", "model.stored_format",
    "stores.spelling", "cli.project", "cli.project.current", "project", "project.folder_services", "project.location",
}  # fmt: skip
STORES = (
    "stores.secret_service",
    "flow.wakeup",
    "flow.fork_guard",
    "stores.vault",
    "stores.cipher",
    "stores.snapshots",
    "system",
)

KINDS = {
    "get": (["get", "--service", SERVICE, "token"], FOLLOWING),
    "get-token": (
        ["get-token", "--service", SERVICE],
        FOLLOWING | {"cli.secrets.commands.get", "model.standard_names"},
    ),
    "set": (
        ["set", "--service", SERVICE, "new"],
        WRITING | HISTORY | LABELS | {"cli.secrets.commands.storing", "cli.secrets.replacing"},
    ),
    "store-token": (
        ["store-token", "--service", SERVICE],
        WRITING
        | HISTORY
        | LABELS
        | {"cli.secrets.commands.storing", "cli.secrets.replacing", "model.standard_names", "project.legacy_names"},
    ),
    "delete": (
        ["delete", "--service", SERVICE, "token"],
        ENTRIES
        | HISTORY
        | LABELS
        | {"cli.changes"}
        | {"cli.secrets.deleting", "cli.changes.reference_warnings", "model.plurals", "records", "records.deletions"},
    ),
    "list": (
        ["list", "--service", SERVICE],
        ENTRIES | SPANS | LABELS | {"cli.secrets.commands.list_table", "system.terminal", "system.terminal.width"},
    ),
}

# A tool's question reads one entry, of a name that is known or has to be found.
ANSWERING = ENTRIES - {"cli.secrets", "cli.secrets.commands"} | {
    "middleware.verbs.reading", "cli.terminal", "cli.terminal.secret_input", "model.partial_values",
    "addons", "addons.integrations", "addons.integrations.commands", "addons.integrations.commands.helper",
    "addons.integrations.helpers", "addons.integrations.helpers.lookup", "system.files",
    "model.credential_request", "operations.tool_credentials",
}  # fmt: skip

# What `run` needs beyond a read, until it has become its command.
RUNNING = READING - {"cli.secrets", "cli.secrets.commands"} | {
    "middleware.verbs.reading", "model.reference", "model.partial_values",
    "cli.project", "cli.project.current", "project", "project.location", "project.sources", "project.sources.bulk",
    "running", "running.commands", "running.commands.run", "running.environment", "running.child_environment",
    "running.execution", "running.options", "running.plan", "running.references", "running.resources",
    "running.recording", "project.nested_runs", "project.nested_runs.delivery_record", "model.digests", "model.wsl",
    # it looks whether a `.env` beside the project's file has other values
    "detection", "detection.credential_patterns", "detection.lazy_pattern", "detection.spelling", "detection.tokens",
    "formats", "formats.document", "formats.dotenv", "formats.found", "formats.names",
}  # fmt: skip

# `argparse` and `gettext`: 3 ms; `ctypes`: 1.4 ms (CPython 3.11); `compile`: see `model.named_tuple`.
LIBRARY = {"argparse", "gettext", "locale", "ctypes", "copy", "weakref"}


def _command(*argv: str) -> str:
    return f"from factorywager.cli.main import main\nassert main({list(argv)!r}) == 0"


def _own(imported: set[str]) -> set[str]:
    """Modules of this package, without those of the store in use."""
    names = {name.removeprefix("factorywager.") for name in imported if name.startswith("factorywager.")}
    return {name for name in names if not name.startswith(STORES)}


@pytest.mark.parametrize("name", KINDS)
def test_command_imports_only_the_modules_allowed_for_its_kind(env: dict[str, str], name: str) -> None:
    argv, allowed = KINDS[name]
    if name == "get-token":
        _imported(_command("store-token", "--service", SERVICE), **env)
    imported = _imported(_command(*argv), **env)
    module = find_module_name(name).removeprefix("factorywager.")
    own = _own(imported)
    assert module in own
    assert sorted(own - allowed - {module}) == []
    unused = set() if name == "list" else {"datetime"}  # it shows when entries were changed
    assert _among(imported, DEAR | _others(env) | CACHE | FACADES | LIBRARY | unused) == []


# by tool: the entry that answers, the arguments, what the tool writes, and what may be loaded besides
_USERS = {"json", "datetime"}  # entries are listed where the tool names no user
TOOLS = {
    "git": ("git:https://alice@example.com", "get", "protocol=https\nhost=example.com\nusername=alice\n", set()),
    "docker": ("docker:alice@example.com", "get", "example.com", _USERS),
    "cargo": (
        "cargo:sparse+https://example.com/",
        "--cargo-plugin",
        '{"v":1,"registry":{"index-url":"sparse+https://example.com/"},"kind":"get"}\n',
        {"json"},
    ),
    "kubectl": ("kubectl:one", "one", "", {"json"}),
    "terraform": ("terraform:example.com", "get example.com", "", {"json"}),
    "google": ("google:one", "one", "", {"json"}),
    "bazel": ("bazel:https://example.com", "get", '{"uri":"https://example.com/a"}', _USERS),
}


@pytest.mark.long
@pytest.mark.parametrize("tool", TOOLS)
def test_credential_helper_imports_only_read_and_protocol_modules(env: dict[str, str], tool: str) -> None:
    name, words, data, besides = TOOLS[tool]
    _imported(
        f"from factorywager.blocking import secrets; secrets.set('com.factorywager.helpers', {name!r}, 'x')", **env
    )
    imported = _imported(_command("helper", tool, *words.split()), data, **env)
    asked = {f"addons.integrations.helpers.{tool}", "addons.integrations.registry"}
    assert sorted(_own(imported) - ANSWERING) == sorted(asked)
    assert set(_among(imported, DEAR | _others(env) | CACHE | FACADES | LIBRARY | {"datetime"})) <= besides


_RUN = """
import os
def stop(*_): raise SystemExit
os.execve = stop
from factorywager.cli.main import main
try: raise AssertionError(main(['run', '--', 'true']))
except SystemExit: pass
"""


def test_run_imports_only_allowed_modules_before_exec(env: dict[str, str]) -> None:
    imported = _imported(_RUN, REFERRING=f"fw://{SERVICE}/token", **env)
    assert "factorywager.system.launch" in imported
    assert sorted(_own(imported) - RUNNING) == []
    unwanted = DEAR | _others(env) | CACHE | FACADES | LIBRARY | {"datetime", "tomllib", "signal"}
    assert _among(imported, unwanted) == []


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("env", ["vault"], indirect=True)
def test_get_and_run_load_no_heavy_module_in_a_project_or_team(env: dict[str, str], tmp_path: Path) -> None:
    project = tmp_path / "shop"
    project.mkdir()
    (project / ".env").write_text("API_TOKEN=madeUpZq8Lm4Vx7Kp2Rt9\nPORT=3000\n")
    (project / "app.py").write_text("import dotenv, os\ndotenv.load_dotenv()\nos.getenv('API_TOKEN')\n")
    there = f"import os; os.chdir({str(project)!r})\n"
    get = _command("get", "API_TOKEN")
    unwanted = DEAR | BUS | CACHE | FACADES | LIBRARY | WRITING_ONLY | {"datetime", "tomllib"}
    stages = [
        (["import --yes"], set()),
        (["team init ada", "allow", "team push --yes"], {"json", "datetime", "factorywager.stores.abilities"}),
    ]
    for lines, needed in stages:
        steps = [_command(*line.split()) for line in lines]
        _imported("\n".join([there, *steps, _RUN]), **env)  # which also compiles the manifest
        for code in (get, _RUN):
            assert _among(_imported(_WATCHED + there + code, **env), unwanted - needed) == []


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("env", ["vault"], indirect=True)
def test_run_in_a_workspace_loads_no_unneeded_module(env: dict[str, str], tmp_path: Path) -> None:
    create_workspace(tmp_path / "shop", 2)
    root, app = (f"import os; os.chdir({str(tmp_path / path)!r})\n" for path in ("shop", "shop/packages/app0"))
    _imported("\n".join([root, _command("import", "--yes"), _RUN, app, _RUN]), **env)  # which compiles the manifests

    unwanted = DEAR | {"threading", "factorywager.cli.entries", "factorywager.project.survey.scripts.package_scripts"}
    assert _among(_imported(root + _RUN, **env), unwanted) == []
    assert _among(_imported(app + _RUN, **env), unwanted | {"factorywager.project.dotenv.delivery.members"}) == []


@pytest.mark.parametrize("env", ["vault"], indirect=True)
def test_load_imports_no_heavy_module_and_nothing_that_writes_files(env: dict[str, str], tmp_path: Path) -> None:
    project = tmp_path / "shop"
    project.mkdir()
    (project / ".env").write_text("API_TOKEN=madeUpZq8Lm4Vx7Kp2Rt9\nPORT=3000\nURL='http://localhost:${PORT}'\n")
    (project / ".env.test").write_text("API_TOKEN=test\n")
    (project / "app.py").write_text("import dotenv\ndotenv.load_dotenv()\n")
    there = f"import os; os.chdir({str(project)!r})\n"
    load = "import factorywager; factorywager.load(); assert os.environ['URL'] == 'http://localhost:3000'"
    _imported(f"{there}{_command('import', '--yes')}\n{_RUN}", **env)  # which also compiles the manifest
    _imported(there + load, **env)

    unwanted = DEAR | BUS | CACHE | COMMANDS | FACADES | WRITING_ONLY | {"datetime", "tomllib"}
    unwanted |= {"factorywager.system.files.writing", "factorywager.detection.tokens"}
    unwanted -= {"json", "ast"}  # python-dotenv's parser uses `typing.NamedTuple`, which imports the latter
    assert _among(_imported(there + load, **env), unwanted) == []


@pytest.mark.parametrize("store", ["keychain", "credential_manager"])
def test_macos_and_windows_stores_load_no_heavy_module(store: str) -> None:
    imported = _imported(f"{_WATCHED}import factorywager.stores.{store}.store")
    assert _among(imported, DEAR | BUS | ENGINE | VAULT | CRYPTO | COMMANDS | CACHE | FACADES | WRITING_ONLY) == []


def test_connecting_to_the_keychain_does_not_import_its_diagnostics_module() -> None:
    code = """
from factorywager.stores.keychain.store import KeychainStore
KeychainStore._run_with_frameworks = lambda *_: ()
list(KeychainStore().reach(None))
"""
    assert "factorywager.stores.keychain.examine" not in _imported(code)


@pytest.mark.parametrize(("line", "commands"), [("fw ", []), ("fw get A", ["get"])])
def test_tab_completion_imports_only_the_module_of_the_typed_command(line: str, commands: list[str]) -> None:
    imported = _imported(f"from factorywager.cli.completion import build_line_parser\nbuild_line_parser({line!r})")
    assert [name for name in imported if ".commands." in name] == [find_module_name(name) for name in commands]


def test_shell_hook_loads_no_store_module_if_nothing_changed(tmp_path: Path) -> None:
    """The shell runs it whenever its directory changes."""
    project = tmp_path / "project"
    project.mkdir()
    (project / "factorywager.toml").write_text('[project]\nname = "com.example.imports"\n[secrets.TOKEN]\n')
    env = {"HOME": str(tmp_path), "FACTORYWAGER_STORE": "vault"}
    there = f"import os; os.chdir({str(project)!r})\n"
    _imported(there + _command("allow"), **env)
    state = tmp_path / "state"
    hook = _command("hook", "bash", "--update")
    _imported(f"{there}os.dup2(os.open({str(state)!r}, os.O_CREAT | os.O_WRONLY), 1)\n{hook}", **env)
    name, _, value = state.read_text().splitlines()[0].removeprefix("export ").partition("=")
    imported = _imported(there + hook, **env, **{name: value.strip("'")})
    assert "factorywager.project.nested_runs.hook_state" in imported
    unwanted = DEAR | BUS | ENGINE | VAULT | CRYPTO | CACHE | FACADES | LIBRARY | {"datetime", "tomllib"}
    unwanted |= {"factorywager.operations", "factorywager.middleware", "factorywager.stores.registry"}
    unwanted |= {"factorywager.running.exports.export"}
    assert _among(imported, unwanted - {"json"}) == []


def test_importing_the_resolver_does_not_load_the_manifest_parser() -> None:
    """A manifest that was compiled before is read as it is."""
    code = "from factorywager.project import project, resolver"
    unwanted = {"tomllib", "ctypes", "asyncio", "subprocess", "dataclasses", "inspect", "difflib", "hashlib"}
    unwanted |= {"factorywager.system.files.writing"}
    unwanted |= {
        f"factorywager.project.{name}" for name in ("manifest.grammar", "manifest.effective", "kinds.registry")
    }
    assert _among(_imported(code), unwanted) == []


_WATCHED = """
import builtins, sys
real = builtins.compile
def watching(source, *rest, **named):
    if "typing" in sys._getframe(1).f_globals["__name__"]:
        raise AssertionError(f"typing compiles {source!r}: see model/named_tuple.py")
    return real(source, *rest, **named)
builtins.compile = watching
"""


def test_library_get_compiles_no_type_annotations(env: dict[str, str]) -> None:
    _imported(_WATCHED + f"from factorywager.blocking import secrets\nassert secrets.get({SERVICE!r}, 'token')", **env)


@pytest.mark.parametrize("name", KINDS)
def test_common_cli_commands_compile_no_type_annotations(env: dict[str, str], name: str) -> None:
    argv, _ = KINDS[name]
    if name == "get-token":
        _imported(_command("store-token", "--service", SERVICE), **env)
    _imported(_WATCHED + _command(*argv), **env)


def test_top_level_help_imports_no_command_module(env: dict[str, str]) -> None:
    imported = _imported(_command("--help"), **env)
    location = {"project", "project.location"}  # whether this folder has a project
    assert _own(imported) <= READING | location | {
        "cli.command_tree",
        "cli.help",
        "cli.mistyped",
        "model.suggestions",
        "system.terminal",
        "system.terminal.width",
    }
    assert "difflib" not in imported  # compares names, for the error that there is no such command
    assert not {name for name in imported if ".commands." in name}
    assert _among(imported, DEAR | BUS | ENGINE | VAULT | CRYPTO | LIBRARY | {"datetime"}) == []


def test_import_check_detects_heavy_modules() -> None:
    assert _among(_imported("import asyncio, dotenv"), {"asyncio", "dotenv"}) == ["asyncio", "dotenv"]


def test_every_public_name_is_importable_without_pydantic() -> None:
    """`help`, `import *` and tools that replace things in tests, such as freezegun, ask for all of them."""
    code = """
import inspect, pydoc, sys
sys.modules["pydantic_settings"] = None
import factorywager
assert "ProjectSource" in dict(inspect.getmembers(factorywager))
pydoc.render_doc(factorywager)
from factorywager import *
try:
    ProjectSource(object)
except ModuleNotFoundError as error:
    assert "requires pydantic-settings" in str(error)
else:
    raise AssertionError
"""
    _imported(code)
