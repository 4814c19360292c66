"""Store database credentials (host, port, user, password and database), atomically if the store supports it.

Instead of five arguments you can pass one URL, `postgresql://USER:PASSWORD@HOST:PORT/DATABASE`, as printed by
`fw get-db --url`. Use `-` as HOST to read the URL from standard input, or as PASSWORD to read the password.

At a terminal you are prompted for missing arguments, and asked before different values are replaced unless you pass
`--yes`.
"""

from typing import TYPE_CHECKING

from factorywager.api import database
from factorywager.cli.entries.naming import find_named_declaration
from factorywager.cli.intent import Intent
from factorywager.cli.options import ConfirmedOptions, optional
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.terminal.secret_input import read_secret
from factorywager.errors import ArgumentValueError
from factorywager.model import Ref, Secret, standard_names
from factorywager.model.ref import describe_store
lazy from factorywager.cli.entries.hints import format_command

from .shortcuts import DATABASE_NAMES, choose_service_to_write
from .storing import confirm_replacing

if TYPE_CHECKING:
    from .documents import StoredMany


class Options(ConfirmedOptions):
    host: str | None = optional(
        "HOST", "host name, IP address, Unix socket directory or URL; - reads a URL from standard input"
    )
    port: str | None = optional("PORT", "port number")
    user: str | None = optional("USER", "user name")
    password: str | None = optional("PASSWORD", "password; - reads standard input")
    database: str | None = optional("DATABASE", "database name")

    def get_intent(self) -> Intent:
        return Intent(prefers_shared_service=True)


def _read_credentials(session: Session, options: Options) -> database.DatabaseCredentials:
    """The credentials from the arguments, and from the answers to questions about the rest."""
    fields = {field: given for field in database.FIELDS if (given := getattr(options, field)) is not None}

    def text(field: str, default: str | None = None) -> str:
        given = fields.get(field)
        return database.validate_field(
            field, session.prompts.line(field.capitalize(), default) if given is None else given
        )

    host = text("host", "localhost")
    if not (is_url := host == "-" or "://" in host):
        fields["host"] = host
    elif len(fields) > 1:
        raise ArgumentValueError("a URL cannot be combined with other arguments")
    else:
        url = Secret(host) if options.host is None else read_secret(session, host, "URL")
        fields = {"port": "5432"} | database.parse_url(url)
    host, port, user, name = text("host", "localhost"), text("port", "5432"), text("user"), text("database")
    if not is_url:
        password = read_secret(session, options.password, "Password")
    else:
        password = Secret(fields["password"]) if "password" in fields else session.prompts.secret("Password")
    return database.DatabaseCredentials(host, port, user, password, name)


def _warn_if_run_ignores(session: Session) -> None:
    declaration = find_named_declaration(session, "DATABASE_PASSWORD")
    if declaration is not None and declaration.entry not in standard_names.DATABASE_ENTRIES:
        command = format_command(session, "set", declaration.variable)
        session.output.warning(
            f"`fw run` does not pass this login to your app; to change its password, run `{command}`"
        )


def run(session: Session, options: Options) -> Result[StoredMany]:
    credentials = _read_credentials(session, options)
    service = choose_service_to_write(session, DATABASE_NAMES)
    confirm_replacing(session, {Ref(service, key): value for key, value in credentials.values().items()})
    session.run(database.store(session.operations, service, credentials))
    _warn_if_run_ignores(session)

    names = list(standard_names.DATABASE_ENTRIES)
    return Result(
        lambda: {
            "service": service,
            "store": session.store,
            "stored": [] if options.dry_run else names,
            "dry_run": options.dry_run,
        },
        note=f"{options.past_or_would('stored', 'store').capitalize()} {', '.join(names)} for service {service} in "
        f"{describe_store(session.store)}.",
    )
