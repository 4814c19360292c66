"""`Dialect`: which client a connection string was written for, since clients interpret TLS options differently."""

from typing import Final, NamedTuple

from factorywager.errors import ArgumentValueError
from factorywager.matching.tls_names import Syntax, normalize_name

# libpq rejects every other spelling of a name, and other clients ignore it.
_LIBPQ_NAMES: Final = (
    *("sslmode", "requiressl", "sslrootcert", "sslcert", "sslkey", "sslpassword", "sslcertmode", "sslcrl", "sslcrldir"),
    *("ssl_min_protocol_version", "ssl_max_protocol_version", "sslnegotiation", "sslsni", "sslcompression"),
    *("channel_binding", "require_auth", "gssencmode"),
)
_POSTGRESQL_URL_NAMES: Final = (
    *_LIBPQ_NAMES,
    "ssl",  # node-postgres, asyncpg, JDBC
    "sslaccept",  # Prisma
    *("ssl-mode", "ssl-root-cert", "ssl-ca", "ssl-cert", "ssl-key"),  # SQLx
    *("channelBinding", "gssEncMode", "sslNegotiation", "sslfactory"),  # JDBC
)
# The options that name a CA file, and the one that accepts a certificate for another host name.
_CA_OPTIONS: Final = {
    "postgresql": ("sslmode=verify-full&sslrootcert=FILE", "verify-ca instead"),
    "mysql": ("ssl-mode=VERIFY_IDENTITY&ssl-ca=FILE", "VERIFY_CA instead"),
    "redis": ("ssl_ca_certs=FILE", "ssl_check_hostname=false too"),
    "amqp": ("cacertfile=FILE", "ssl_check_hostname=false too"),
}


class Dialect(NamedTuple):
    """The kind of server, the form in which its options were written, and the URL's scheme."""

    engine: str
    syntax: Syntax
    scheme: str = ""

    @property
    def is_libpq(self) -> bool:
        """Whether values mean what they mean to libpq.  Of PostgreSQL's clients, only Npgsql has words of its own."""
        return self.engine == "postgresql" and self.syntax != "ado"

    def check_name(self, name: str, source: str) -> None:
        """Check the name of a TLS option, if it comes from a PostgreSQL URL.

        Raises:
            ArgumentValueError: the name is a misspelling of an option of a PostgreSQL URL.
            LookupError: no PostgreSQL client has this option in URLs.
        """
        if not self.is_libpq or self.syntax == "members" or name in _POSTGRESQL_URL_NAMES:
            return
        for known in _LIBPQ_NAMES:
            if normalize_name(known) == normalize_name(name):
                raise ArgumentValueError(f"misspelled TLS option in {source}; did you mean {known}?")
        raise LookupError(name)

    def needs_ca_file(self, name: str, text: str) -> bool:
        """Whether the client that has this option fails without a CA file, instead of using the system's CAs.

        Args:
            name: normalized.
        """
        if self.is_libpq:
            return text == "verify-full" or (self.syntax, name) == ("jdbc", "ssl")
        return self.engine == "mysql" and self.syntax != "jdbc" and text.lower() == "verify_identity"

    def format_ca_advice(self) -> str:
        """Return what to add to the URL so that the server's certificate verifies."""
        options, for_other_host = _CA_OPTIONS[self.engine]
        return (
            f"to trust this server, add {options} to the URL, where FILE has the certificate of its CA "
            f"(use {for_other_host} if the server's certificate is for another host name)"
        )

    def explain_missing_ca(self, *, verifies_host: bool) -> ArgumentValueError:
        """The error for a mode that verifies the server, without a CA file.  The broker shows only its message."""
        if self.engine == "mysql":
            option, full, hint = "ssl-ca", "ssl-mode=VERIFY_IDENTITY", "the mysql client also requires ssl-ca here"
        else:
            option, full = "sslrootcert", "sslmode=verify-full"
            hint = "if your client does not accept that in its URL, set PGSSLROOTCERT instead"
        system = f"{option}=system" if verifies_host else f"{full}&{option}=system"
        return ArgumentValueError(
            f"verifying the server needs a CA file: add {option}=FILE, or use {system} to trust the system's CAs",
            hint=hint,
        )
