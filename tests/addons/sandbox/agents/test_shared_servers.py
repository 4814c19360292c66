"""Background servers keep the first environment that they got.  A command under the broker stays away from them."""

import os

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.running.shared_servers import avoid_codex_server, reject_server_commands
from factorywager.testing.waiting import eventually
from harness.agents import API, TOKEN, Workstation
from harness.parts import require

_STEP = f'echo "<$GITHUB_TOKEN>"; curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user'


def _converse(machine: Workstation, line: str) -> str:
    """Start an interactive Codex in tmux, let it carry out one step, and close its terminal; return the result."""
    require("tmux")
    # `kill-server` returns before the server has ended, and a new session on its socket would end with it.
    # The socket is in /tmp, which parallel tests share.
    tmux = ("tmux", "-L", f"terminal-{os.getpid()}-{len(machine.model.requests)}")
    model = machine.model
    model.steps, model.results = [_STEP], []

    def read_screen() -> str:
        return machine.check(*tmux, "capture-pane", "-p")

    machine.check(*tmux, "new", "-d", "-x", "150", "-y", "40", f"{line}; echo exit status $?; read _")
    try:
        if line.endswith("agents"):  # it lists the sessions, and takes no prompt as an argument
            eventually(lambda: "Inactive" in read_screen(), "the list", within=60)
            machine.check(*tmux, "send-keys", "n")
            eventually(lambda: "Ask Codex" in read_screen() and "scripted" in read_screen(), "the prompt", within=60)
            machine.check(*tmux, "set-buffer", "hi", ";", "paste-buffer", "-p", ";", "send-keys", "Enter")
        eventually(lambda: model.results, "the result", within=60)
    except AssertionError:
        pytest.fail(read_screen())
    machine.check(*tmux, "kill-server")
    return model.results[0]


def _has_server(machine: Workstation) -> bool:
    return "app-server" in machine.check("ps", "-eww", "-o", "args")


@pytest.mark.long
@pytest.mark.release
def test_codex_avoids_a_running_server_that_has_real_values(machine: Workstation) -> None:
    machine.install_agent("codex")
    with (machine.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[commands.agent]\nrun = ["codex", "hi"]\n')
    machine.write_file("shop/start.sh", "codex hi\n")
    machine.check("fw", "allow")
    machine.check("codex", "app-server", "daemon", "start", env={"GITHUB_TOKEN": TOKEN})
    for command in (
        "codex hi",
        "npx --offline codex hi",
        "@agent",
        "bash start.sh",
        "codex resume --last hi",
        "codex agents",
    ):
        assert '"login": "ada"' in _converse(machine, f"fw agent run -- {command}"), command
        assert not machine.model.has_seen(TOKEN), command
    assert TOKEN in _converse(machine, "codex hi")  # the server was there all along


@pytest.mark.long
@pytest.mark.parametrize("options", ["", "--broker"])
def test_codex_under_fw_run_leaves_no_background_server_running(machine: Workstation, options: str) -> None:
    machine.install_agent("codex")
    assert '"login": "ada"' in _converse(machine, f"fw run {options} -- codex hi")
    assert not _has_server(machine)
    assert "<>" in _converse(machine, "codex hi")
    assert _has_server(machine)


@pytest.mark.long
@pytest.mark.parametrize("inside", [False, pytest.param(True, marks=pytest.mark.smoke)])
@pytest.mark.parametrize("temporary", ["/tmp", None])
def test_tmux_starts_a_server_of_its_own(machine: Workstation, inside: bool, temporary: str | None) -> None:
    require("tmux")
    machine.env |= {"TMUX_TMPDIR": machine.env["XDG_RUNTIME_DIR"], "TMPDIR": temporary or machine.env["TMPDIR"]}
    machine.check("tmux", "new", "-d", env={"GITHUB_TOKEN": TOKEN})
    outer = {"TMUX": machine.check("tmux", "display", "-p", "#{socket_path},#{pid},0").strip()} if inside else {}
    script = (
        "tmux new -d 'printenv GITHUB_TOKEN > seen; tmux wait -S done; read'; tmux wait done; printenv GITHUB_TOKEN"
    )
    placeholder = machine.check("fw", "run", "--broker", "--", "sh", "-c", script, env=outer)
    assert (machine.directory / "seen").read_text() == placeholder != f"{TOKEN}\n"


@pytest.mark.long
def test_screen_opens_no_window_in_the_callers_session(machine: Workstation) -> None:
    require("screen")
    machine.env["SCREENDIR"] = machine.env["XDG_RUNTIME_DIR"]
    machine.write_file("shop/inner.sh", "printenv GITHUB_TOKEN > part; mv part seen\n")
    script = "fw agent run -- screen sh inner.sh; read"
    terminal = machine.open_terminal("screen", "bash", "-c", script, env={"GITHUB_TOKEN": TOKEN})
    eventually((machine.directory / "seen").exists, "the variable", within=60)
    seen = (machine.directory / "seen").read_text()
    assert seen[:4] == "ghp_"
    assert TOKEN not in seen
    machine.close()
    terminal.end()


@pytest.mark.parametrize(
    "line",
    [
        "codex --remote unix://",
        "codex resume --remote=unix://",
        "npx -y @openai/codex@latest app-server daemon start",
        "/usr/local/bin/codex remote-control start",
        "codex queue --thread a --message b",
        "opencode attach http://localhost:4096",
        "npx opencode-ai run --attach http://localhost:4096 hi",
    ],
)
def test_commands_that_ask_for_a_shared_server_are_rejected(line: str) -> None:
    with pytest.raises(ArgumentValueError, match="uses a shared server"):
        reject_server_commands(line.split())


@pytest.mark.parametrize(
    "argv",
    [
        ["codex", "queue the job and explain --remote to me"],
        ["codex", "exec", "queue"],
        ["codex", "app-server"],
        ["codex", "app-server", "daemon", "stop"],
        ["git", "submodule", "update", "--remote", "codex"],
    ],
)
def test_reject_server_commands_accepts_commands_without_a_shared_server(argv: list[str]) -> None:
    assert reject_server_commands(argv) is None


def test_avoid_codex_server_keeps_a_user_defined_exec_server_url() -> None:
    own = {b"CODEX_EXEC_SERVER_URL": b"ws://exec.example.test"}
    assert avoid_codex_server(own) == own
