"""The apps, and every way of starting them. Each app prints the variables that it got from its real loader."""

import json
import shlex
import sysconfig
import venv
from dataclasses import replace
from typing import NamedTuple

from harness.loaders import MODULES, find_node, require_compose


class Environment(NamedTuple):
    file: str
    options: tuple[str, ...]

    @property
    def start_options(self):
        """The plaintext copy loads a profile's file over ``.env``, and so has development's other secrets."""
        return ("--profile", _LAYERED) if self.options else ()


_LAYERED = "default,production"
DEVELOPMENT = Environment(".env", ())
PRODUCTION = Environment(".env.production", ("--profile", "production"))


class App(NamedTuple):
    """A project's code.

    Attributes:
        files: the code, by file name.
        command: what starts it in development.
        production: what starts it with ``.env.production`` over ``.env``.
        names_production: whether the code itself names ``.env.production``. If not, a profile replaces that command.
        expands: whether the loader expands ``${NAME}``, so that people build values from others.
        is_container: whether the app gets only what the files say, and not the environment of its command.
        hook: the start hook that gives it its secrets in place of `fw run`.
    """

    files: dict[str, str]
    command: str
    production: str
    names_production: bool = False
    expands: bool = True
    is_container: bool = False
    hook: str | None = None


_PRINT_PYTHON = "print(json.dumps(dict(os.environ)))\n"
_IMPORT_PYTHON = "import json\nimport os\n\nfrom dotenv import load_dotenv\n\n"
_SERVICE = "services:\n  app:\n    image: shop\n    env_file: {}\n"

APPS = {
    "python": App(
        {"requirements.txt": "python-dotenv\n", "app.py": f"{_IMPORT_PYTHON}load_dotenv()\n{_PRINT_PYTHON}"},
        "python app.py",
        """python -c 'import dotenv; dotenv.load_dotenv(".env.production"); import app'""",
    ),
    "python-modes": App(
        {
            "requirements.txt": "python-dotenv\n",
            "app.py": f'{_IMPORT_PYTHON}if os.getenv("APP_ENV") == "production":\n'
            f'    load_dotenv(".env.production")\nload_dotenv()\n{_PRINT_PYTHON}',
        },
        "python app.py",
        "env APP_ENV=production python app.py",
        names_production=True,
    ),
    "node": App(
        {
            "package.json": json.dumps({"scripts": {"start": "node index.js"}, "dependencies": {"dotenv": "17"}}),
            "index.js": 'require("dotenv").config({ quiet: true });\nconsole.log(JSON.stringify(process.env));\n',
        },
        "node index.js",
        """node -e 'require("dotenv").config({ path: ".env.production", quiet: true }); require("./index.js")'""",
        expands=False,
    ),
    "compose": App(
        {
            "compose.yaml": _SERVICE.format(".env"),
            "compose.production.yaml": _SERVICE.format("[.env, .env.production]"),
        },
        "docker-compose config --format json",
        "docker-compose -f compose.production.yaml config --format json",
        names_production=True,
        is_container=True,
    ),
}
APPS |= {f"{runtime}-hook": APPS[runtime]._replace(hook=runtime) for runtime in ("python", "node")}


def install_programs(app, user):
    """Put the app's programs on the user's PATH."""
    if "package.json" in app.files:
        user.env["PATH"] = f"{find_node().parent}:{user.env['PATH']}"
        user.env["NODE_PATH"] = str(MODULES)
    if app.hook == "python" and not (user.home / "venv").exists():
        venv.create(user.home / "venv", symlinks=True)
        (site_packages,) = user.home.glob("venv/lib/*/site-packages")
        (site_packages / "packages.pth").write_text(sysconfig.get_path("purelib"))
        user.env["PATH"] = f"{user.home}/venv/bin:{user.env['PATH']}"
    if app.is_container:
        user.env["PATH"] = f"{require_compose().parent}:{user.env['PATH']}"


def parse_variables(app, output):
    printed = json.loads(output)
    if app.is_container:
        return printed["services"]["app"].get("environment", {})
    return printed


def choose_plain_command(app, environment):
    return shlex.split(app.production if environment is PRODUCTION else app.command)


def choose_command(app, environment):
    """The command to which `fw` gives an environment's values."""
    return choose_plain_command(app, environment if app.names_production else DEVELOPMENT)


def start_without_fw(checkout, environment, variables):
    return checkout.start(choose_plain_command(checkout.app, environment), variables)


def start_with_run(checkout, environment, variables):
    command = choose_command(checkout.app, environment)
    return checkout.try_fw(["run", *environment.start_options, "--", *command], variables=variables)


def start_deployment(checkout, environment, variables):
    """Start as a server does, with only the profile's own secrets."""
    command = choose_command(checkout.app, environment)
    return checkout.try_fw(["run", *environment.options, "--", *command], variables=variables)


def start_with_hook(checkout, environment, variables):
    """An app that its hook has given nothing counts as not started, as under `fw run`."""
    if checkout.app.hook == "node":  # as the shell hook does
        script = checkout.user.home / ".local/share/factorywager/start-hooks/start.cjs"
        variables = variables | {"NODE_OPTIONS": f'--require "{script}"'}
    if environment is PRODUCTION:
        variables = variables | {"FACTORYWAGER_PROFILE": _LAYERED}
    done = checkout.start(choose_command(checkout.app, environment), variables)
    checkout.record_messages(done.err)
    return replace(done, status=1) if "the program starts without" in done.err else done


def start_after_export(checkout, environment, variables):
    """As a script does that begins with ``eval "$(fw export --secrets)"``."""
    exported = checkout.try_fw(["export", "--secrets", *environment.start_options], variables=variables)
    if exported.status:
        return exported
    command = shlex.join(choose_command(checkout.app, environment))
    (checkout.user.home / "exported").write_bytes(exported.out)
    checkout.record("# with that output in ~/exported")
    return checkout.start(["bash", "-c", f'eval "$(cat ~/exported)"; exec {command}'], variables)
