"""Every way to read a project's variables from Python, as a program that tries each in a forked process.

It reads JSON lines of a directory, an environment and some code, and answers each with the code's ``result``.
"""

import asyncio
import dataclasses
import gc
import importlib
import io
import json
import logging
import os
import pkgutil
import sys
import warnings
from unittest.mock import Mock

import pydantic
from pydantic_settings import BaseSettings

import factorywager
from factorywager import aio, blocking
from factorywager.contrib import django, dotenv, ipython
from factorywager.contrib.logging import guard
from factorywager.testing import isolated  # noqa: F401 - for the tests' code

ENTRIES = {"TIER_API_TOKEN": "tier-api-token", "DATABASE_PASSWORD": "db-password", "DATABASE_HOST": "db-host"}
NAMES = list(ENTRIES)


@dataclasses.dataclass
class Plain(factorywager.Settings):
    tier_api_token: str
    database_password: str
    database_host: str = "default.test"
    never_set: str = ""


class Model(factorywager.Settings, pydantic.BaseModel):
    tier_api_token: str
    database_password: str
    database_host: str


class Sourced(BaseSettings):
    tier_api_token: str
    database_password: str
    database_host: str

    @classmethod
    def settings_customise_sources(cls, settings_cls, init_settings, env_settings, **others):
        return init_settings, factorywager.ProjectSource(settings_cls), env_settings


def select_values(variables):
    return {name: variables.get(name) for name in NAMES}


def read_fields(settings):
    return {name: getattr(settings, name.lower()) for name in NAMES}


def read_environment(_loaded):
    return select_values(os.environ)


def rename_entries(values):
    return {name: values[entry] for name, entry in ENTRIES.items()}


def parse_url(url):
    password, _, host = url.split(":")[2].partition("@")
    return {"DATABASE_PASSWORD": password, "DATABASE_HOST": host}


def read_django_setting(name):
    line = compile(f"str(secret({name!r}))", os.path.abspath("settings.py"), "eval")
    return eval(line, {"secret": django.secret})


def run_magic():
    shell = Mock(kernel=None)
    ipython.load_ipython_extension(shell)
    shell.register_magic_function.call_args.args[0](" ".join(NAMES))
    return shell.push.call_args.args[0]


def log_guarded(text):
    stream = io.StringIO()
    logging.basicConfig(stream=stream, format="%(message)s")
    guard()
    logging.warning(text)
    return stream.getvalue().strip()


CALLS = {
    "load": lambda: read_environment(factorywager.load()),
    "aio.load": lambda: read_environment(asyncio.run(aio.load())),
    "load_dotenv": lambda: read_environment(dotenv.load_dotenv(".env")),
    "resolve": lambda: {name: blocking.resolve(name) for name in NAMES},
    "aio.resolve_all": lambda: asyncio.run(aio.resolve_all(NAMES)),
    "Settings": lambda: read_fields(Plain.load()),
    "Settings.aload": lambda: read_fields(asyncio.run(Model.aload())),
    "ProjectSource": lambda: read_fields(Sourced()),
    "django": lambda: {name: read_django_setting(name) for name in NAMES},
    "%secrets": run_magic,
    "Config.resolve": lambda: {name: blocking.FactoryWagerConfig().resolve(ENTRIES[name]) for name in NAMES},
    "Config.resolve_many": lambda: rename_entries(asyncio.run(aio.HybridConfig().resolve_many(ENTRIES.values()))),
    "Config.get_api_token": lambda: {NAMES[0]: blocking.HybridConfig(blocking.Secrets(cache=60)).get_api_token()},
    "Config.get_database_url": lambda: parse_url(asyncio.run(aio.FactoryWagerConfig().get_database_url())),
}
# These ignore the caller's variables.
OVERRIDING_CALLS = {
    "load(override)": lambda: read_environment(factorywager.load(override=True)),
    "load_dotenv(override)": lambda: read_environment(dotenv.load_dotenv(".env", override=True)),
    "dotenv_values": lambda: select_values(dotenv.dotenv_values(".env")),
    "Manager": lambda: {NAMES[0]: blocking.SecretsManager().retrieve_securely("tier-api-token")},
    "aio.Manager": lambda: {NAMES[1]: asyncio.run(aio.SecretsManager().retrieve_securely("db-password"))},
}


def _raise_warning(warning, *_):
    if isinstance(warning, UserWarning):
        raise warning


def run_code(directory, environment, code):
    """Return the code's result, or the name of its error. A warning is an error."""
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    warnings.simplefilter("error", UserWarning)
    warnings.showwarning = _raise_warning  # for `warn_and_continue`
    warnings.filterwarnings("ignore", "no system keyring")
    try:
        exec(code, globals())
    except Exception as error:
        print(code, error, file=sys.stderr)
        return type(error.__cause__ or error).__name__
    return globals()["result"]


def serve_requests():
    for folder in ("api", "flow", "project", "middleware", "stores/vault", "stores/team", "contrib/redaction"):
        prefix = f"factorywager.{folder.replace('/', '.')}."
        for module in pkgutil.walk_packages([f"{factorywager.__path__[0]}/{folder}"], prefix):
            importlib.import_module(module.name)
    importlib.import_module("factorywager.formats.classification").find_suspicion("HOST", "example.test")
    gc.freeze()
    for line in sys.stdin:
        if os.fork() == 0:
            print(json.dumps(run_code(*json.loads(line))), flush=True)
            os._exit(0)
        assert os.wait()[1] == 0


if __name__ == "__main__":
    serve_requests()
