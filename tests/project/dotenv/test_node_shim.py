"""With the `node` shim, an app gets its secrets although a script overwrites ``NODE_OPTIONS``."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from factorywager.project.dotenv import node_shim
from factorywager.project.dotenv.node_shim import SHIMS, add_shim
from factorywager.project.dotenv.preload import HIDING_VARIABLES, PRELOAD, build_node_options
from harness.command_line import CommandLine
from harness.parts import node_home

pytestmark = [pytest.mark.external, pytest.mark.posix("Bash")]

_SECRET = "Zt5Mv8Qa1Kd4Xw7Hc3Ns"
_OWN = "--no-warnings"
_APP = "process.loadEnvFile(); console.log(process.env.KEY, process.env.NODE_OPTIONS);"
_SCRIPT = f"NODE_OPTIONS={_OWN} node app.js"
_RIGHT = f"{_SECRET} {_OWN}\n"


def _make_path(*folders: Path) -> str:
    return ":".join(map(str, [*folders, node_home() / "bin", "/usr/bin", "/bin"]))


def _write_program(path: Path, text: str) -> Path:
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)
    return path.parent


def _run_script(folder: Path, script: str, *, line: str = "", **variables: str) -> str:
    """Run a script with the variables that `fw run` would give it."""
    (folder / ".env").write_text(f"KEY=${{FW_KEY_7F3A9C1E}}\n{line}")
    (folder / "app.js").write_text(_APP)
    (folder / "package.json").write_text(json.dumps({"scripts": {"dev": _SCRIPT}}))
    given = {"PATH": _make_path(), "FW_KEY_7F3A9C1E": _SECRET, "NODE_OPTIONS": build_node_options({}), **variables}
    environment = {os.fsencode(name): os.fsencode(value) for name, value in given.items()}
    environment |= add_shim(environment, ["bash"])
    return subprocess.check_output(["/bin/bash", "-c", script], cwd=folder, env=environment, text=True, timeout=60)


def _spawn_from_node(call: str) -> str:
    return f"node -e \"require('child_process').{call}\""


@pytest.mark.parametrize(
    "script",
    [
        _SCRIPT,
        "node --run dev",
        "node --no-deprecation --run=dev",
        f"NODE_OPTIONS=--no-deprecation {_spawn_from_node(f'execSync({_SCRIPT!r}, {{ stdio: [0, 1, 2] }})')}",
        _spawn_from_node(f"fork('app.js', {{ env: {{ ...process.env, NODE_OPTIONS: '{_OWN}' }} }})"),
    ],
)
def test_the_app_gets_its_secret_and_sees_only_the_script_s_options(script: str, tmp_path: Path) -> None:
    assert _run_script(tmp_path, script) == _RIGHT


def test_a_launcher_cannot_put_its_own_node_before_the_shim(tmp_path: Path) -> None:
    """Yarn does, and the `node` that it has chosen must still be the one that runs."""
    own = _write_program(tmp_path / "yarn/node", f'#!/bin/sh\necho chosen\nexec "{node_home()}/bin/node" "$@"\n')
    options = f"{{ stdio: 'inherit', env: {{ ...process.env, PATH: '{own}:' + process.env.PATH }} }}"
    assert (
        _run_script(tmp_path, _spawn_from_node(f"spawn('sh', ['-c', '{_SCRIPT}'], {options})")) == f"chosen\n{_RIGHT}"
    )


def test_a_wrapper_that_searches_the_path_does_not_come_back_to_the_shim(tmp_path: Path) -> None:
    text = '#!/bin/bash\n[[ $SEEN ]] && exit 1\nSEEN=1 exec "$(type -ap node | grep -vxF "$0" | head -1)" "$@"\n'
    wrappers = _write_program(tmp_path / "manager/node", text)
    assert _run_script(tmp_path, _SCRIPT, PATH=_make_path(wrappers)) == _RIGHT


def test_the_shim_changes_no_other_variable_or_argument(tmp_path: Path) -> None:
    code = "JSON.stringify([process.env['app.port'], process.argv.slice(1)])"
    script = f"env app.port=80 NODE_OPTIONS={_OWN} node -p \"{code}\" 'a b' '' '*' --run"
    assert json.loads(_run_script(tmp_path, script)) == ["80", ["a b", "", "*", "--run"]]


def test_a_command_line_that_names_a_reference_s_variable_stays_as_it_is(tmp_path: Path) -> None:
    script = _spawn_from_node("spawnSync('echo', ['pass', 'FW_KEY_7F3A9C1E'], { stdio: 'inherit' })")
    assert _run_script(tmp_path, script) == "pass FW_KEY_7F3A9C1E\n"


def test_a_program_without_the_secrets_gets_no_preload(tmp_path: Path) -> None:
    assert _run_script(tmp_path, "env -i PATH=$PATH node -p process.env.NODE_OPTIONS") == "undefined\n"


def test_a_link_to_the_shim_still_starts_node(tmp_path: Path) -> None:
    assert _run_script(tmp_path, 'ln -s "$(command -v node)" node; NODE_OPTIONS= PATH=$PWD:$PATH node -p 1') == "1\n"


@pytest.mark.parametrize(
    "start",
    [
        "node --env-file=.env -p process.env.KEY+process.title",
        _spawn_from_node(
            "spawn(process.execPath, ['--env-file=.env', '-p', 'process.env.KEY+process.title'], { stdio: 'inherit' })"
        ),
    ],
)
def test_node_obeys_the_options_line_of_its_env_file(start: str, tmp_path: Path) -> None:
    output = _run_script(tmp_path, start, line="NODE_OPTIONS=--title=shop\n", **{HIDING_VARIABLES[0]: "1"})
    assert output == f"{_SECRET}shop\n"


def test_there_is_no_shim_without_a_node_for_it_to_start(tmp_path: Path) -> None:
    """Bun would take the shim for Node."""
    environment = {b"NODE_OPTIONS": os.fsencode(PRELOAD), b"PATH": os.fsencode(f"{SHIMS}:{tmp_path}")}
    assert add_shim(environment, ["bun"]) == {}

    script = f"PATH={tmp_path} {node_home()}/bin/node -p process.env.PATH"
    assert _run_script(tmp_path, script) == f"{tmp_path}\n"


def test_a_shim_that_cannot_run_stays_out_of_the_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    copy = tmp_path / "dotenv"
    shutil.copytree(SHIMS, copy / "shims", copy_function=shutil.copyfile)  # without the mode
    shutil.copy(PRELOAD, copy)
    monkeypatch.setattr(node_shim, "SHIMS", str(copy / "shims"))
    script = f"printenv PATH; NODE_OPTIONS='--require {copy}/preload.cjs' node -p process.env.PATH"
    assert _run_script(tmp_path, script).splitlines() == [_make_path()] * 2


def test_run_gives_an_npm_script_the_secret_but_exports_no_shim(command: CommandLine) -> None:
    command.env["PATH"] = _make_path()
    command.git("init -q")
    files = {
        ".gitignore": ".env*\n",
        ".env": f"KEY={_SECRET}\n",
        ".env.test": "KEY=test\n",
        "app.js": _APP,
        "package.json": json.dumps({"scripts": {"dev": _SCRIPT}}),
    }
    for name, text in files.items():
        (command.directory / name).write_text(text)
    assert "NODE_OPTIONS" not in command.fw("import --all").output

    npm = ["node", str(node_home() / "lib/node_modules/npm/bin/npm-cli.js"), "run", "--silent", "dev"]
    for words in (npm, ["sh", "-c", _SCRIPT]):
        done = command.fw("run --", *words)
        assert (done.text, done.err) == (_RIGHT, "")
    exported = command.fw("export --secrets --format sh").text
    assert PRELOAD in exported
    assert SHIMS not in exported


def test_a_wrapper_that_has_recorded_the_shim_s_path_is_not_started_again(tmp_path: Path) -> None:
    """nodeenv writes one, with the answer of ``which node``."""
    text = f'#!/bin/sh\n[ "$SEEN" ] && exit 1\nSEEN=1 exec "{SHIMS}/node" "$@"\n'
    wrappers = _write_program(tmp_path / "nodeenv/node", text)
    assert _run_script(tmp_path, f"PATH={wrappers}:$PATH {_SCRIPT}") == _RIGHT
