"""Follows the README with the installed `fw`, and stops at the first step that fails.

    python .github/journey.py bash|zsh|pwsh|powershell STORE

STORE is the store that `fw` should choose by itself. The script changes that store, the home directory and the hook
for Node, so run it only on a throwaway machine. tests/platforms/workflow runs it on Linux and in the emulations.
"""

# ruff: noqa: S603, T201
import os
import shutil
import subprocess
import sys
import venv
from pathlib import Path

SHELL, STORE = sys.argv[1:]
PROJECT = Path.home() / f"shop-{SHELL}"
PYTHON = Path(".venv", "Scripts" if os.name == "nt" else "bin", "python")
DEVELOPMENT, PRODUCTION = "made-up-9f8Qz7Lk2Xw4Vb6N", "made-up-Hd3Rt8Yp5Cm1Js7E"
PRODUCTION_FILE = f"# with a Windows newline\r\nSESSION_SECRET={PRODUCTION}\r\n".encode()
STARTED = "got the secret from the store"  # server.js has compared it
NINA = {"FACTORYWAGER_HOME": f"{PROJECT}-nina", "FACTORYWAGER_STORE": "vault"}  # a teammate, with her own key
POWERSHELL_HOOK = "factorywager hook powershell | Out-String | Invoke-Expression"


def check(is_true: bool, expected: str) -> None:
    if not is_true:
        sys.exit(f"FAILED: expected {expected}")


def run(line: str, shows: str = "", *, status: int = 0, user: dict[str, str] | None = None) -> None:
    """Type a line at the first prompt of a new shell that has the shell hook."""
    print(f"\n$ {line}", flush=True)
    if SHELL in ("pwsh", "powershell"):
        # A script has to call `prompt` itself. The status stays 127 if no program runs, as with the alias `fw`.
        script = f"{POWERSHELL_HOOK}; $null = prompt; $global:LASTEXITCODE = 127; {line}; exit $LASTEXITCODE"
        options, typed = ["-NoProfile", "-NonInteractive", "-Command", script], ""
    else:
        options = ["--norc" if SHELL == "bash" else "--no-rcs", "-i"]
        typed = f'eval "$(fw hook {SHELL})"\n{line}; exit $?\n'
    done = subprocess.run(
        [SHELL, *options],
        input=typed.encode(),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env=os.environ | (user or {}),
        start_new_session=True,  # an interactive shell would take over the terminal
        check=False,
    )
    output = done.stdout.decode("ascii", "backslashreplace")  # any code page can print that
    print(output, flush=True)
    check(done.returncode == status, f"status {status} from `{line}`, but got {done.returncode}")
    check(shows in output, f"`{line}` to print {shows!r}")


def create_project() -> None:
    shutil.copytree(Path(__file__).with_name("project"), PROJECT)
    os.chdir(PROJECT)
    shutil.copy("example.env", ".env")
    venv.create(".venv", symlinks=os.name != "nt")
    if shutil.which("git"):  # Wine has none
        run("git init -q")


def import_project() -> None:
    run("fw import")
    run("fw run -- npm start", STARTED)
    run(f"fw run --store {STORE} -- npm start", STARTED)  # fails if the import fell back to the vault


def keep_commands() -> None:
    run("fw integrate node", "From the next prompt")
    run("npm start", STARTED)
    run(f"{PYTHON} app.py", "app.py has None")  # the shell holds no secret
    run("fw integrate python")
    run(f"{PYTHON} app.py", f"app.py has {DEVELOPMENT}")


def share_with_team() -> None:
    run("fw team init alice")
    run("fw team push SESSION_SECRET --yes")
    Path(".env.production").write_bytes(PRODUCTION_FILE)
    run("fw import .env.production")
    run("fw team restrict production")
    run("fw team push SESSION_SECRET --profile production --yes")
    run("fw team key > nina.pub", user=NINA)  # Windows PowerShell writes UTF-16
    run("fw team add nina nina.pub")
    run("fw run -- npm start", STARTED, user=NINA)
    run(f"fw run --profile production -- {PYTHON} app.py", status=4, user=NINA)


def deploy() -> None:
    run(f"fw push command --profile production --yes -- {PYTHON} host.py '{{name}}'")
    pushed = {path.stem: path.read_bytes() for path in Path().glob("*.pushed")}
    check(pushed == {"SESSION_SECRET": PRODUCTION.encode()}, f"`fw push` to send the production secret, not {pushed}")


def undo() -> None:
    run("fw integrate node --undo")
    run("fw import --undo")  # the latest, of .env.production
    run("fw import --undo")
    for name, original in {".env": Path("example.env").read_bytes(), ".env.production": PRODUCTION_FILE}.items():
        check(Path(name).read_bytes() == original, f"`fw import --undo` to restore {name}")
    run(f"{PYTHON} app.py", "app.py has None")


for step in (create_project, import_project, keep_commands, share_with_team, deploy, undo):
    step()
print("All steps passed.")
