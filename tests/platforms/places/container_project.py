"""A project whose app runs in a container, with the Docker CLI and Compose on Podman."""

import importlib.util
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

from harness.command_line import CommandLine
from harness.engine import Engine
from harness.runner import Result, Status
from migration.importing.workshop import read, write

APP = {
    "requirements.txt": "python-dotenv\n",
    "app.py": """\
import json, os
from dotenv import load_dotenv
load_dotenv()
print(json.dumps({name: os.getenv(name) for name in ("API_TOKEN", "NEW_TOKEN", "DATABASE_URL", "MAIL", "PRICE")}))
""",
    "conftest.py": 'from dotenv import load_dotenv\nload_dotenv(".env.test")\nimport app\n',
}
OFFLINE = "    network_mode: none\n    stop_signal: SIGKILL\n    working_dir: /app\n"
SERVICE = f"services:\n  app:\n    image: my-app\n{OFFLINE}"
RUN = "docker compose run --rm -T app"


class ContainerProject(CommandLine):
    """A project folder whose commands use the engine."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine.make_folder())
        self.env |= engine.env

    def shell(self, line: str, *, status: Status = 0) -> Result:
        """The engine may belong to another user, and has no network. The tests have no terminal."""
        __tracebackhide__ = True
        line = line.replace("docker run ", "docker run --network none ").replace(" -it ", " ")
        return super().shell(f"chmod -R a+rX .\n{line}", status=status)

    def check(self, line: str) -> str:
        return self.shell(line).text

    def read_values(self, prefix: str = "") -> list[dict[str, str]]:
        """What the app sees in the container, and what its tests see."""
        app, tests = self.check(f"{prefix} {RUN} sh -c 'python app.py; python conftest.py'").splitlines()
        return [json.loads(app), json.loads(tests)]

    def list_secrets(self, advice: str, file: str = "compose.yaml") -> None:
        """Edit the last service as a warning says."""
        moved = re.findall(r"will not get (.*) from it; list each one, without a value", advice)
        [names] = moved or re.findall(r"warning: (.*) stays? in .*; list it, without a value", advice)
        text = read(self, file)
        text += "" if "environment:" in text else "    environment:\n"
        text += "".join(f"      {name}:\n" for name in names.split(", "))
        write(self, {file: text})


def set_python_home(engine: Engine) -> None:
    """The image has Python at its real path, and its library under `sys.base_prefix`, which may be a link."""
    if Path(sys.base_prefix).resolve() != Path(sys.base_prefix):
        folder = engine.make_folder()
        (folder / "Dockerfile").write_text(f"FROM my-app\nENV PYTHONHOME={sys.base_prefix}\n")
        subprocess.run(["docker", "build", "-t", "my-app", folder], env=engine.env, check=True)


def build_image_with_fw(shop: ContainerProject) -> None:
    for package in ("factorywager", "cryptography", "apsw", "wcwidth"):
        shutil.copytree(Path(importlib.util.find_spec(package).origin).parent, shop.directory / package)
    shutil.copy(importlib.util.find_spec("_cffi_backend").origin, shop.directory)
    write(shop, {"Dockerfile": "FROM my-app\nCOPY . /packages\nENV PYTHONPATH=/packages FACTORYWAGER_DEBUG=1\n"})
    shop.check("docker build -t my-dev-image .")
