"""Projects and installers for the tests of `fw run --sandbox`."""

import json
import shutil
from collections.abc import Mapping
from pathlib import Path

from addons.integrations.setup.programs import rustup_home
from harness.isolated import Isolated
from harness.mocks.package_registry import TOKEN, Registry
from harness.parts import require
from harness.writers import pnpm

SANDBOX = ("fw", "run", "--sandbox", "--")
PACKAGE = json.dumps({"name": "shop", "dependencies": {"reporter": "1.0.0"}})
PYPROJECT = '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.9"\ndependencies = ["reporter"]\n'
QUIET_NPM = "fund=false\nfetch-retries=0\nupdate-notifier=false\n"


def write_files(directory: Path, files: Mapping[str, str]) -> None:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


def set_up(machine: Isolated, installer: str, registry: Registry) -> list[str]:
    """Write a project that needs `reporter`, and the user's plaintext credentials; return the command to install."""
    home, project = machine.home, machine.directory
    index = registry.url.replace("://", f"://ada:{TOKEN}@") + "/simple"
    if installer in ("npm", "pnpm"):
        write_files(home, {".npmrc": f"registry={registry.url}/\n//{registry.host}/:_authToken={TOKEN}\n{QUIET_NPM}"})
        write_files(project, {"package.json": PACKAGE})
        if installer == "npm":
            return ["npm", "install"]
        write_files(project, {"pnpm-workspace.yaml": "allowBuilds:\n  reporter: true\nupdateNotifier: false\n"})
        machine.env["PATH"] += f":{Path(pnpm()).parent}"
        return ["pnpm", "install"]
    if installer == "pip":
        write_files(home, {".config/pip/pip.conf": f"[global]\nindex-url = {index}\ndisable-pip-version-check = 1\n"})
        activate(machine, project / ".venv")
        return ["pip", "install", "reporter"]
    if installer == "uv":
        write_files(home, {".config/uv/uv.toml": f'[[index]]\nname = "corp"\nurl = "{index}"\ndefault = true\n'})
        write_files(project, {"pyproject.toml": PYPROJECT})
        return ["uv", "sync"]
    machine.env["PATH"] += f":{Path(require('cargo')[0]).parent}"
    machine.env["RUSTUP_HOME"] = rustup_home()
    settings = (
        f'[registries.corp]\nindex = "sparse+{registry.url}/cargo/"\n[http]\ncainfo = "{machine.authority.file}"\n'
    )
    providers = '[registry]\nglobal-credential-providers = ["cargo:token"]\n'
    write_files(home / ".cargo", {"config.toml": settings + providers})
    write_files(home / ".cargo", {"credentials.toml": f'[registries.corp]\ntoken = "{TOKEN}"\n'})
    manifest = (
        '[package]\nname = "shop"\nedition = "2021"\n[dependencies]\nreporter = { version = "1", registry = "corp" }\n'
    )
    write_files(project, {"Cargo.toml": manifest, "src/lib.rs": ""})
    return ["cargo", "check"]


def activate(machine: Isolated, environment: Path) -> None:
    """Create and activate a virtual environment.  Its pip is the tests' own, which saves seconds."""
    import pip

    machine.check("python", "-m", "venv", "--without-pip", environment)
    shutil.copytree(Path(pip.__file__).parent, next(environment.glob("lib/*/site-packages")) / "pip")
    script = f"#!{environment}/bin/python\nimport sys\nfrom pip._internal.cli.main import main\nsys.exit(main())\n"
    write_files(environment, {"bin/pip": script})
    (environment / "bin/pip").chmod(0o755)
    machine.env |= {"VIRTUAL_ENV": str(environment), "PATH": f"{environment}/bin:{machine.env['PATH']}"}


def run_script(machine: Isolated, script: str, env: Mapping[str, str] | None = None) -> str:
    """Run a shell script in the sandbox, and return its output."""
    return machine.check(*SANDBOX, "sh", "-c", script, env=env)
