"""`fw import` of MCP configuration files.

The tests start each server as an agent would; see also tests/addons/sandbox/agents.
"""

import json
import os
import signal
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest

from factorywager.errors import ConflictError
from factorywager.formats.structured.json_editing import load_json
from factorywager.migration.mcp.configs import parse_config
from factorywager.migration.mcp.launching import choose_launcher
from factorywager.migration.mcp.planning import plan_mcp_import
from factorywager.migration.mcp.tokens import find_movable_tokens, find_tokens
from factorywager.migration.mcp.undoing import revert_import
from factorywager.project.migrated.file_records import FileRecord, FileTreatment
from harness.command_line import CommandLine

TOKEN = "ghp_" + "MadeUp7Qb2" * 3 + "aZ93kQ"
OTHER = "ghp_" + "Second4Xc8" * 3 + "bY71mR"
UUID = "3f2b8c1e-9a4d-4e6f-8b7a-1c2d3e4f5a6b"
URL = "postgresql://app:s3cr3t%40pw@db.test/shop"
SHOW = [
    "-IS",
    "-c",
    "import json, os, sys; os.environ.pop('COVERAGE_PROCESS_CONFIG', 0); "
    "print(json.dumps([sys.argv[1:], dict(os.environ)]))",
]

long = pytest.mark.long


def make_server(*args: str, **env: str) -> dict[str, Any]:
    return {"command": sys.executable, "args": [*SHOW, *args], "env": env}


def write_config(file: Path, **servers: Any) -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps({"mcpServers": servers}, indent=2))
    return file


@pytest.fixture
def project(directory: Path, tmp_path: Path) -> CommandLine:
    command = CommandLine(directory)
    (tmp_path / "user").mkdir()
    command.env |= {"PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin", "HOME": str(tmp_path / "user")}
    return command


def start_server(project: CommandLine, entry: dict[str, Any], **env: str) -> subprocess.CompletedProcess[str]:
    environment = {**project.env, "FACTORYWAGER_READY": "0", "LC_ALL": "C.UTF-8", **env, **entry.get("env", {})}
    words = [entry["command"], *entry["args"]]
    return subprocess.run(
        words, env=environment, cwd=project.directory, capture_output=True, text=True, timeout=60, check=False
    )


def observe_servers(project: CommandLine, file: Path, **env: str) -> dict[str, Any]:
    """The arguments and variables that each server gets, except for fw's own settings."""
    seen = {}
    for name, entry in load_json(file.read_text())["mcpServers"].items():
        done = start_server(project, entry, **env)
        assert done.returncode == 0
        assert done.stderr == ""
        args, variables = json.loads(done.stdout)
        seen[name] = args, {key: value for key, value in variables.items() if not key.startswith("FACTORYWAGER_")}
    return seen


def judge_entry(entry: dict[str, Any], file: str = ".mcp.json") -> list[tuple[str, str, bool]]:
    config = parse_config(json.dumps({"mcpServers": {"s": entry}}).encode(), file)
    return [(token.name, token.value, token.problem is None) for token in find_tokens(config)]


@pytest.mark.parametrize(
    ("args", "name", "value"),
    [
        (["-y", "@upstash/context7-mcp@1.0.14", "--api-key", f"ctx7sk-{UUID}"], "--api-key", f"ctx7sk-{UUID}"),
        (["-y", "@stripe/mcp", "--tools=all", f"--api-key={TOKEN}"], "--api-key", TOKEN),
        (["@smithery/cli@latest", "run", "exa", "--key", UUID], "--key", UUID),
        (["-y", "@modelcontextprotocol/server-postgres", URL], "argument 3", URL),
        (
            ["run", "-i", "--rm", "-e", f"GITHUB_TOKEN={TOKEN}", "-e", "TOOLSETS=repos", "mcp/github"],
            "GITHUB_TOKEN",
            TOKEN,
        ),
        (["run", "--env=DB_PASSWORD=a=b c", "mcp/db"], "DB_PASSWORD", "a=b c"),
        (["mcp-remote", "https://a.test/mcp", "--header", f"Authorization: Bearer {UUID}"], "Authorization", UUID),
        (["mcp-remote", f"https://a.test/mcp?exaApiKey={UUID}"], "argument 2", f"https://a.test/mcp?exaApiKey={UUID}"),
        (["--password", "PART=of-it"], "--password", "PART=of-it"),
        (["--config", f'{{"apiKey":"{UUID}"}}'], "--config", f'{{"apiKey":"{UUID}"}}'),
        (["--no-auth", "server.js", "--user", "root", "-p", "hunter2x"], "--password", "hunter2x"),
        (["--password", "Zq<ab>7k!x"], "--password", "Zq<ab>7k!x"),
        (["-c", f"MODE=dev server --token {UUID}"], "-c", f"MODE=dev server --token {UUID}"),
        (["DSN=db;UID=app;PWD=Zq7k91"], "DSN", "db;UID=app;PWD=Zq7k91"),
        (["/c", "npx", "-y", "server", TOKEN], "argument 5", TOKEN),
    ],
    ids=range(15),
)
def test_a_token_in_the_arguments_is_found(args: list[str], name: str, value: str) -> None:
    assert judge_entry({"command": "npx", "args": args}) == [(name, value, True)]


@pytest.mark.parametrize(
    "value",
    [
        *("${TOKEN}", "${TOKEN:-}", "${env:TOKEN}", "{env:TOKEN}", "{file:~/.token}", "${input:token}", "$TOKEN", ""),
        *("Bearer ${TOKEN}", "Bearer {env:TOKEN}", "postgres://app:${PASSWORD}@db/shop", "fw://a/b", "op://a/b/c"),
        *("<YOUR_TOKEN>", "YOUR_API_KEY", "fc-YOUR_API_KEY", "ghp_your_token_here", '"your-api-key"', "Bearer <token>"),
    ],
)
def test_variables_and_samples_are_not_tokens(value: str) -> None:
    local = {"command": "npx", "args": ["--api-key", value, "-e", f"API_KEY={value}"], "env": {"API_KEY": value}}
    assert judge_entry(local) == judge_entry({"url": "https://a.test", "headers": {"Authorization": value}}) == []


@pytest.mark.parametrize(
    ("entry", "file"),
    [
        ({"url": "https://a.test/mcp", "headers": {"Authorization": f"Bearer {TOKEN}"}}, ".mcp.json"),
        ({"httpUrl": f"https://a.test/mcp?apiKey={UUID}"}, ".gemini/settings.json"),
        ({"url": "https://a.test/mcp", "oauth": {"clientSecret": UUID}}, ".mcp.json"),
        ({"command": "x", "env": {"DB": "postgres://app:s3cr3tpw@${HOST}/shop"}}, ".mcp.json"),
        ({"command": "x", "env": {"TOKEN": f"${{TOKEN:-{TOKEN}}}"}}, ".mcp.json"),
        ({"command": "x", "env": {"DB_PASSWORD": "pa$word91"}}, ".gemini/settings.json"),
        ({"command": "x", "env": {"DB_PASSWORD": 80417723}}, ".mcp.json"),
        ({"command": f"npx server --api-key {TOKEN}"}, ".cursor/mcp.json"),
        ({"command": "npx -y server", "env": {"TOKEN": TOKEN}}, ".cursor/mcp.json"),
        ({"command": "x", "env": {"TOKEN": TOKEN, "HOME": "/elsewhere"}}, ".mcp.json"),
        ({"command": "x", "env": {"TOKEN": TOKEN, "PATH": "/elsewhere"}}, "/shop/.mcp.json"),
    ],
    ids=range(11),
)
def test_a_token_that_cannot_move_is_reported(entry: dict[str, Any], file: str) -> None:
    assert [is_movable for _, _, is_movable in judge_entry(entry, file)] == [False]


@pytest.mark.parametrize(
    ("file", "text"),
    [
        (".mcp.json", '{"mcpServers":{"a":{"command":"x","env":{"TOKEN":"@"}}}}'),
        (".mcp.json", '{"mcpServers":{"a":{"command":"x","args":[],"env":{"TOKEN":"@"},"disabled":true}}}'),
        (".vscode/mcp.json", '\ufeff{\r\n"servers":{"a":{"command":"x","args":[1, // note\r\n"@",],},},}'),
        ("opencode.jsonc", '{"mcp":{"a":{"type":"local","command":["x"],/* note */"environment":{"TOKEN":"@"}}}}'),
        ("opencode.json", '{"mcp":{"a":{"type":"local","command":["x","--token=@"]}}}'),
        (".claude.json", '{"projects":{"/a/b":{"mcpServers":{"a":{"command":"x","args":["@"]}}},"/c":{}}}'),
        (".codex/config.toml", "[mcp_servers.a]\r\ncommand = \"x\" # note\r\n[mcp_servers.a.env]\r\nTOKEN = '@'\r\n"),
        (".codex/config.toml", '[mcp_servers."a.b"]\ncommand = "x"\nargs = [ # note\n "@",\n]\nenv_vars = ["A"]'),
        (".codex/config.toml", '[mcp_servers]\na = { env = { TOKEN = "@" }, args = [], command = "x" }\n'),
        (".codex/config.toml", 'mcp_servers.a.env.TOKEN = "@"\nmcp_servers.a.command = "x"'),
    ],
    ids=range(10),
)
def test_import_wraps_the_server_in_fw_run_and_undo_unwraps_it_in_each_config_layout(file: str, text: str) -> None:
    raw = text.replace("@", TOKEN).encode()
    config = parse_config(raw, file)
    plan = plan_mcp_import(config, raw, find_tokens(config), "s", choose_launcher(config, "/bin/fw", None), "b", set())
    assert plan.job is not None
    assert plan.job.edit is not None
    (after,) = plan.job.edit.contents.values()
    (server,) = parse_config(after, file).servers
    assert (server.argv[1:3], server.argv[server.argv.index("--") + 1]) == (["run", "--no-project"], "x")
    assert TOKEN.encode() not in after
    assert find_tokens(parse_config(after, file)) == []
    for kept in (b"note", "\ufeff".encode()):
        assert (kept in after) == (kept in raw)
    assert b"\r\n" not in raw or after.count(b"\n") == after.count(b"\r\n")
    note = FileRecord(file, file, "toml" if config.is_toml else "json", "s", FileTreatment.REPLACE, "", "", 0, ())
    (restored,) = parse_config(revert_import(note, raw, after, after + b" "), file).servers
    assert (restored.argv, restored.env) == (config.servers[0].argv, config.servers[0].env)


def test_find_movable_tokens_returns_nothing_for_invalid_missing_or_non_mcp_files(tmp_path: Path) -> None:
    file = write_config(tmp_path / "mcp_config.json", github=make_server(TOKEN=TOKEN, LEVEL="debug"))
    assert repr(find_movable_tokens(str(file))) == "[McpToken('TOKEN (github)')]"
    file.write_text(file.read_text()[:-2])
    (tmp_path / "other.json").write_text(json.dumps({"TOKEN": TOKEN}))
    assert [find_movable_tokens(str(tmp_path / name)) for name in (file.name, "other.json", ".mcp.json")] == [[]] * 3


@long
def test_servers_get_the_same_values_and_no_other_secret(project: CommandLine) -> None:
    (project.directory / ".env").write_text(f"STRIPE_SECRET_KEY={UUID}\nGITHUB_TOKEN=of-the-app-7Qb2aZ93\n")
    file = write_config(
        project.directory / "real.json",
        work=make_server(GITHUB_TOKEN=TOKEN, LEVEL="debug", DB_PASSWORD=' a "b"\\\né '),
        home=make_server(GITHUB_TOKEN=OTHER),
        db=make_server(URL, "--header", f"Authorization: Bearer {TOKEN}", "-e", f"API_KEY={OTHER}"),
        plain=make_server("--verbose"),
    )
    file.chmod(0o640)
    (project.directory / ".mcp.json").symlink_to(file.name)
    original, before = (
        file.read_bytes(),
        observe_servers(project, file, INHERITED="fw://local.project/stripe-secret-key"),
    )
    assert "would report:\nMoved 6 secrets" in project.fw("import .mcp.json --dry-run").text
    assert file.read_bytes() == original
    done = project.fw("import .mcp.json --yes --json")
    assert [each["outcome"] for each in done.json()["entries"]] == ["migrated"] * 6
    for text in (TOKEN, OTHER, URL, str(project.directory)):
        assert text not in file.read_text() + done.output
    project.fw("import")
    assert 'service = "local.project"\n' in (project.directory / "factorywager.toml").read_text()
    assert observe_servers(project, file, INHERITED="fw://local.project/stripe-secret-key") == before
    assert file.stat().st_mode & 0o777 == 0o640
    assert b"Nothing was changed" in project.fw("import .mcp.json").out
    project.fw("import --undo .mcp.json")
    assert file.read_bytes() == original
    assert (project.directory / ".mcp.json").is_symlink() is True
    assert b"github" not in project.fw("list --service local.project.mcp").out


@long
def test_reimport_reuses_the_fw_run_wrapper_and_needs_force_flag_for_a_changed_token(project: CommandLine) -> None:
    file = write_config(project.directory / ".mcp.json", a=make_server(URL, TOKEN=TOKEN, API_KEY=UUID))
    before = observe_servers(project, file)
    assert b"Left 2 secrets in plaintext" in project.fw("import .mcp.json --only TOKEN").out
    project.fw("import .mcp.json")
    assert (observe_servers(project, file), file.read_text().count('"run"')) == (before, 1)
    file.write_text(file.read_text().replace("fw://local.project.mcp/claude.a.token", OTHER))
    assert "a different value is already stored" in project.fw("import .mcp.json", status=12).err
    project.fw("import .mcp.json --force")
    assert observe_servers(project, file)["a"][1]["TOKEN"] == OTHER


@long
@pytest.mark.parametrize("place", ["variable", "argument"])
def test_a_renewed_token_is_imported_if_it_replaced_the_only_reference(project: CommandLine, place: str) -> None:
    server = make_server(TOKEN=TOKEN) if place == "variable" else make_server("--token", TOKEN)
    file = write_config(project.directory / ".mcp.json", a=server)
    expected = write_config(project.directory / "expected.json", a=json.loads(json.dumps(server).replace(TOKEN, OTHER)))
    project.fw("import .mcp.json")
    imported = file.read_text()
    file.write_text(imported.replace("fw://local.project.mcp/claude.a.token", OTHER))

    project.fw("import .mcp.json --force")

    assert file.read_text() == imported
    assert observe_servers(project, file) == observe_servers(project, expected)
    project.fw("import --undo --all .mcp.json")
    assert load_json(file.read_text()) == load_json(expected.read_text())


@long
def test_import_reports_secrets_left_in_plaintext_and_exits_20(project: CommandLine) -> None:
    remote = {"url": "https://a.test/mcp", "headers": {"Authorization": f"Bearer {OTHER}"}}
    file = write_config(project.directory / ".mcp.json", a=make_server(TOKEN=TOKEN), remote=remote)
    file.write_text(f'// "API_KEY": "{UUID}"\n{file.read_text()}')
    done = project.fw("import .mcp.json", status=20)
    said = " ".join(done.err.split())
    assert b"Left 2 secrets in plaintext" in done.out
    assert "Authorization (remote) stays in .mcp.json: a remote server has no command to wrap; run `fw set " in said
    assert "line 1 stays in .mcp.json: a comment" in said
    assert not any(value in said for value in (TOKEN, OTHER, UUID))


@long
@pytest.mark.parametrize("has_record", [True, False])
def test_undo_keeps_what_the_agent_wrote_since(project: CommandLine, has_record: bool) -> None:
    file = write_config(Path(project.env["HOME"], ".claude.json"), a=make_server(URL, TOKEN=TOKEN))
    original = json.loads(file.read_text())
    project.fw("import", str(file))
    changed = {"numStartups": 7, **json.loads(file.read_text())}
    assert os.path.isabs(changed["mcpServers"]["a"]["command"])
    assert json.loads(start_server(project, changed["mcpServers"]["a"], PATH="/bin").stdout)[1]["TOKEN"] == TOKEN
    file.write_text(json.dumps(changed))
    if not has_record:
        project.fw("migrate --forget", str(file))
    done = project.fw("import --undo", *([] if has_record else ["--all"]), str(file))
    assert json.loads(file.read_text()) == {"numStartups": 7, **original}, done.err


@long
@pytest.mark.smoke
def test_undo_does_not_drop_the_token_of_a_deleted_server(project: CommandLine) -> None:
    file = write_config(project.directory / ".mcp.json", a=make_server(TOKEN=TOKEN))
    project.fw("import .mcp.json")
    write_config(file)
    assert "no longer refers to every imported secret" in project.fw("import --undo", status=12).err
    assert project.fw("get fw://local.project.mcp/claude.a.token").out.strip() == TOKEN.encode()


@long
def test_undo_all_does_not_write_another_projects_secret(project: CommandLine) -> None:
    project.fw("set fw://other/token", stdin=TOKEN)
    entry = {
        "command": "fw",
        "args": ["run", "--no-project", "--only", "A", "--", "x"],
        "env": {"A": "fw://other/token"},
    }
    file = write_config(project.directory / ".mcp.json", a=entry)
    project.fw("import --undo --all", status=20)
    assert TOKEN not in file.read_text()


def test_env_vars_that_are_an_array_of_tables_are_rejected() -> None:
    raw = f'[mcp_servers.a]\ncommand = "x"\nenv.TOKEN = "{TOKEN}"\n[[mcp_servers.a.env_vars]]\nname = "A"\n'.encode()
    config = parse_config(raw, ".codex/config.toml")
    with pytest.raises(ConflictError, match="cannot edit"):
        plan_mcp_import(config, raw, find_tokens(config), "s", choose_launcher(config, "/bin/fw", None), "b", set())


@long
def test_codex_undo_restores_the_file(project: CommandLine) -> None:
    file = project.directory / ".codex/config.toml"
    file.parent.mkdir()
    file.write_text(text := f'[mcp_servers.a]\ncommand = "x"\n\n[mcp_servers.a.env]\nTOKEN = "{TOKEN}"\n')
    project.fw("import .codex/config.toml")
    assert "DBUS_SESSION_BUS_ADDRESS" in tomllib.loads(file.read_text())["mcp_servers"]["a"]["env_vars"]
    project.fw("import --undo")
    assert file.read_text() == text


@long
def test_imported_server_masks_its_token_under_the_broker_and_reports_a_deleted_token(project: CommandLine) -> None:
    file = write_config(project.directory / ".mcp.json", a=make_server(TOKEN=TOKEN))
    project.fw("import .mcp.json")
    entry = json.loads(file.read_text())["mcpServers"]["a"]
    done = start_server(project, entry, FACTORYWAGER_BROKER="http://127.0.0.1:1")
    assert done.returncode == 0
    assert TOKEN not in done.stdout
    assert "[masked:TOKEN]" in done.stdout
    project.fw("delete fw://local.project.mcp/claude.a.token --yes")
    assert "fw set fw://local.project.mcp/claude.a.token" in start_server(project, entry).stderr


@long
def test_import_without_arguments_and_scan_suggest_importing_the_mcp_config(project: CommandLine) -> None:
    write_config(project.directory / ".cursor/mcp.json", a=make_server(TOKEN=TOKEN))
    assert "`fw import .cursor/mcp.json`" in project.fw("import", status=3).err
    assert "`fw import .cursor/mcp.json`" in project.fw("scan .", status=21).err  # no secret to search for


@long
def test_import_keeps_the_token_in_the_file_if_fw_is_not_in_path(project: CommandLine) -> None:
    file = write_config(project.directory / ".mcp.json", a=make_server(TOKEN=TOKEN))
    assert "fw is not in PATH" in project.fw("import .mcp.json", env={"PATH": str(project.directory)}, status=17).err
    assert TOKEN in file.read_text()


@long
@pytest.mark.parametrize("line", ["--resolve-args", "--no-project --broker", "--no-project --only UNSET_NAME"])
def test_run_rejects_options_without_effect(project: CommandLine, line: str) -> None:
    project.fw("run", *line.split(), "--", "true", status=2)


_KILL = """
import contextlib, os, sys
from factorywager.cli import main
from factorywager.cli.terminal import progress

def kill(step):
    if step.what == sys.argv[1]:
        os.kill(os.getpid(), 9)

progress.make_step_progress = lambda output: contextlib.nullcontext(kill)
main.main(["import", ".mcp.json"])
"""


@long
@pytest.mark.parametrize("phase", ["preparing files", "storing values", "verifying values", "updating files"])
def test_a_killed_import_loses_nothing_and_resumes(project: CommandLine, phase: str) -> None:
    file = write_config(project.directory / ".mcp.json", a=make_server(URL, TOKEN=TOKEN))
    original, before = file.read_bytes(), observe_servers(project, file)
    killed = subprocess.run(
        [sys.executable, "-c", _KILL, phase], env=project.env, cwd=project.directory, timeout=60, check=False
    )
    assert killed.returncode == -signal.SIGKILL
    assert observe_servers(project, file) == before
    project.fw("migrate --resume")
    assert TOKEN not in file.read_text()
    assert observe_servers(project, file) == before
    project.fw("import --undo")
    assert file.read_bytes() == original
    assert os.listdir(project.directory) == [".mcp.json"]
