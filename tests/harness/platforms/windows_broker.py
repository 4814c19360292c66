"""`WindowsBrokerProject`: a project under Wine whose token may go to an HTTPS server on loopback."""

import re
from collections.abc import Mapping
from pathlib import Path

import pytest

from ..brokered import DATABASE, TOKEN, Services
from ..runner import Result, Status
from .windows_project import WindowsProject
from .wine import Wine

_TABLES = """\
[secrets.GITHUB_TOKEN]
requests = ["GET {host}/user"]

[secrets.STRIPE_KEY]
requests = ["{host}/charges"]

[secrets.DATABASE_URL]
"""
# In one process, because each takes a second to start.
_SET_UP = """\
from factorywager.blocking import Secrets
from factorywager.cli.main import main
with Secrets(service='com.example.shop') as secrets:
    secrets.set('github-token', sys.argv[1])
    secrets.set('database-url', sys.argv[2])
sys.exit(main(['allow']))
"""


class WindowsBrokerProject(WindowsProject):
    """The program runs as it is, so the server is named by its address.

    Attributes:
        host: the server's address and port.
    """

    def __init__(self, wine: Wine, directory: Path, monkeypatch: pytest.MonkeyPatch, services: Services) -> None:
        super().__init__(wine, directory, monkeypatch)
        self.services = services
        self.host = f"127.0.0.1:{services.answer_as('127.0.0.1')}"
        self.env.update(SSL_CERT_FILE=wine.path(services.authority.file), API=f"https://{self.host}")
        self.declare(_TABLES.format(host=self.host))
        self.drive(_SET_UP, TOKEN, DATABASE)

    def extend(self, tables: str) -> None:
        """Add to the manifest, and allow it."""
        with (self.directory / "factorywager.toml").open("a") as file:
            file.write(tables)
        self.fw("allow")

    def behind(self, code: str, *options: str, env: Mapping[str, str] | None = None, status: Status = 0) -> Result:
        """Run Python code behind the broker."""
        return self.fw("run --broker", *options, "--", *self.script(code), env=env, status=status)


def drop_wine_notices(text: str) -> str:
    """Output without the lines that Wine itself writes to standard error."""
    return re.sub(r"(?m)^wine: .*\n", "", text)
