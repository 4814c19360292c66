"""`Lending`: an OpenBao server whose database engine makes users of a PostgreSQL server, both real."""

from pathlib import Path
from typing import Any

from factorywager.detection.login import Login

from ..command_line import CommandLine
from ..process import eventually
from .logins import can_log_in
from .openbao import Development
from .postgres import ADMIN, Postgres

LENT = """
[project]
name = "shop"
[sources.database]
kind = "lease"
path = "database/creds/shop"
[secrets.DB_USER]
chain = [{ source = "database", name = "username" }]
[secrets.DB_PASSWORD]
chain = [{ source = "database", name = "password" }]
"""

STAYS = "exec tail -f /dev/null"  # in a shell: until it gets a signal

_POLICY = """
path "auth/token/create" { capabilities = ["update"] }
path "auth/token/create/*" { capabilities = ["update"] }
path "database/creds/*" { capabilities = ["read"] }
path "pki/issue/shop" { capabilities = ["update"] }
path "nowhere/*" { capabilities = ["read"] }
"""


class Lending:
    """
    Attributes:
        token: of a user who may have credentials made.
    """

    def __init__(self, home: Path) -> None:
        self.server = Development(home)
        try:
            self.database = Postgres()
        except BaseException:
            self.server.stop()
            raise
        url = f"postgresql://{{{{username}}}}:{{{{password}}}}@127.0.0.1:{self.database.port}/postgres?sslmode=require"
        self._tell("sys/mounts/database", type="database")
        self._tell(
            "database/config/shop",
            plugin_name="postgresql-database-plugin",
            allowed_roles="*",
            username=ADMIN.user,
            password=ADMIN.password,
            connection_url=url,
            password_authentication="scram-sha-256",
        )
        made = "CREATE ROLE \"{{name}}\" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'"
        self._tell("database/roles/shop", db_name="shop", default_ttl="1h", creation_statements=[made])
        self._tell("database/roles/brief", db_name="shop", default_ttl="4s", max_ttl="8s", creation_statements=[made])
        away = {"plugin_name": "postgresql-database-plugin", "allowed_roles": "*", "verify_connection": False}
        self._tell("database/config/away", connection_url="postgresql://127.0.0.1:1/postgres", **away)
        self._tell("database/roles/away", db_name="away", creation_statements=[made])
        self._tell("sys/mounts/pki", type="pki")
        self._tell("pki/root/generate/internal", common_name="made up")
        self._tell("pki/roles/shop", allow_any_name=True, generate_lease=True, ttl="1h")
        self._tell("auth/token/roles/shop", orphan=False, renewable=True)
        self._tell("auth/token/roles/stray", orphan=True)
        self._tell("sys/policies/acl/shop", policy=_POLICY)
        self.token = self._tell("auth/token/create", policies=["shop"])["auth"]["client_token"]

    def _tell(self, path: str, **said: Any) -> Any:
        status, answer = self.server.api("POST", path, said)
        assert 200 <= status < 300, (path, answer)
        return answer

    def stop(self) -> None:
        self.database.stop()
        self.server.stop()

    def users(self) -> list[str]:
        """Those that the server has made, and that are there still."""
        with self.database.session() as session:
            return [row[0] for row in session.query("select rolname from pg_roles where rolname like 'v-%'")]

    def are_gone(self) -> None:
        """Wait until it has removed all of them: it does so after it has answered."""
        eventually(lambda: not self.users(), "the server has removed its users", within=120)

    def accepts(self, user: str, password: str) -> bool:
        """Whether somebody can log in to the database with these."""
        return can_log_in(self.database.session, Login(user, password))


def leave(command: CommandLine) -> None:
    """A project ``p`` whose source ``s`` lends by a program, and a lease of it that a killed run has left."""
    program = command.directory / "lend"
    program.write_text('#!/bin/sh\n[ "$1" != obtain ] || echo \'{"values": {"token": "made-up"}}\'\n')
    program.chmod(0o755)
    text = '[project]\nname = "p"\n[sources.s]\nkind = "lease"\ncommand = ["./lend"]\n'
    text += '[secrets.TOKEN]\nchain = [{ source = "s", name = "token" }]\n'
    (command.directory / "factorywager.toml").write_text(text)
    command.fw("allow")
    command.fw("run sh -c", f"(kill -KILL $PPID); {STAYS}", status=-9)
