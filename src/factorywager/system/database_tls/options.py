"""`read_tls_policy`: the one place that interprets the TLS options of a database URL.

Clients spell the same settings differently, so each option is first translated to a common setting.  Where options
contradict each other, the stricter one wins.  An option that looks like TLS and is not known is an error: ignoring it
could send a password to a server that the user's own client rejects.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, Literal, get_args
from urllib.parse import SplitResult, unquote

from factorywager.errors import ArgumentValueError
from factorywager.matching.tls_names import Syntax, is_tls_option, normalize_name

from .client_defaults import read_libpq_defaults, read_mysql_defaults
from .dialects import Dialect
from .policy import TlsMode, TlsPolicy

Engine = Literal["postgresql", "mysql", "redis", "amqp"]
TlsSettings = dict[str, Any]

TLS_SCHEMES: Final = ("rediss", "valkeys", "amqps")
_LIBPQ_MODES: Final = {
    "disable": TlsMode.DISABLE,
    "allow": TlsMode.DISABLE,  # libpq tries TLS second; we do not
    "prefer": TlsMode.PREFER,
    "require": TlsMode.REQUIRE,
    "verify-ca": TlsMode.VERIFY_CA,
    "verify-full": TlsMode.VERIFY_FULL,
}
_POSTGRESQL_MODES: Final = {**_LIBPQ_MODES, "no-verify": TlsMode.REQUIRE}  # node-postgres
_ADO_MODES: Final = {name.replace("-", ""): mode for name, mode in _LIBPQ_MODES.items()}  # Npgsql, in any case
_MYSQL_MODES: Final = {  # in lower case
    **_POSTGRESQL_MODES,
    **_ADO_MODES,
    "disabled": TlsMode.DISABLE,
    "none": TlsMode.DISABLE,
    "preferred": TlsMode.PREFER,
    "required": TlsMode.REQUIRE,
    "verify_ca": TlsMode.VERIFY_CA,
    "verify_identity": TlsMode.VERIFY_FULL,
    "skip-verify": TlsMode.REQUIRE,  # Go's driver
    "trust": TlsMode.REQUIRE,  # MariaDB's Connector/J
}
_BOOLEANS: Final = {
    **dict.fromkeys(("true", "1", "yes", "on"), True),
    **dict.fromkeys(("false", "0", "no", "off"), False),
}
_NEGATED: Final = {word: not flag for word, flag in _BOOLEANS.items()}
_CERT_REQUIREMENTS: Final = {
    **dict.fromkeys(("none", "cert_none", "false", "0"), False),
    **dict.fromkeys(("required", "cert_required", "optional", "cert_optional", "1", "2"), True),
}
_VERSIONS: Final = {"tlsv1": "TLSv1", "tlsv1.1": "TLSv1_1", "tlsv1.2": "TLSv1_2", "tlsv1.3": "TLSv1_3"}
_AUTH_METHODS: Final = frozenset({"password", "md5", "gss", "sspi", "scram-sha-256", "oauth", "none"})

# The keys of the next two tables are normalized option names.
_TEXT_OPTIONS: Final = {
    **dict.fromkeys(("sslrootcert", "rootcertificate", "sslca", "sslcapath", "sslcacerts", "sslcadata"), "ca"),
    **dict.fromkeys(("cacertfile", "cafile", "capath", "attrsslca", "serversslcert"), "ca"),
    **dict.fromkeys(("sslcert", "sslcertfile", "certfile"), "cert"),
    **dict.fromkeys(("sslkey", "sslkeyfile", "keyfile"), "key"),
    **dict.fromkeys(("sslcrldir", "sslcrlpath"), "crl_dir"),
    "sslcrl": "crl",
    "sslpassword": "key_password",
}
_CHOICE_OPTIONS: Final[Mapping[str, tuple[str, Mapping[str, Any]]]] = {
    **dict.fromkeys(("sslverifycert", "sslverifyservercert", "verifyservercertificate"), ("verify", _BOOLEANS)),
    **dict.fromkeys(("sslrejectunauthorized", "tlsrejectunauthorized"), ("verify", _BOOLEANS)),
    **dict.fromkeys(("trustservercertificate", "noverifyssl"), ("verify", _NEGATED)),
    **dict.fromkeys(("sslverifyidentity", "sslcheckhostname"), ("verify_host", _BOOLEANS)),
    "disablesslhostnameverification": ("verify_host", _NEGATED),
    "sslfactory": ("verify", {"org.postgresql.ssl.nonvalidatingfactory": False}),
    "sslcertreqs": ("verify", _CERT_REQUIREMENTS),
    "sslaccept": ("verify", {"strict": True, "accept_invalid_certs": False}),
    "verify": ("verify", {"verify_peer": True, "verify_none": False}),
    "requiressl": ("encrypt", _BOOLEANS),
    "ssldisabled": ("enable", _NEGATED),
    "skipssl": ("enable", _NEGATED),
    "sslminprotocolversion": ("min_version", _VERSIONS),
    "sslmaxprotocolversion": ("max_version", _VERSIONS),
    "channelbinding": ("channel_binding", {word: word for word in ("disable", "prefer", "require")}),
    "sslcertmode": ("send_cert", {"allow": True, "disable": False}),
    # These values change nothing about what a server must prove.
    "gssencmode": ("", {"disable": None, "prefer": None}),
    "sslnegotiation": ("", {"postgres": None}),
    "sslsni": ("", _BOOLEANS),
    "sslcompression": ("", _BOOLEANS),
}
_CASE_SENSITIVE: Final = ("channelbinding", "sslcertmode", "gssencmode", "sslnegotiation")  # their values, in libpq
_SWITCHES: Final = ("ssl", "tls", "usessl", "usetls", "sslenabled", "tlsenabled", "enablessl", "enabletls")
# For these settings, the larger value is the stricter one.
_STRICTEST_WINS: Final = ("mode", "enable", "encrypt", "verify", "verify_host", "channel_binding", "min_version")


def read_tls_policy(engine: Engine, url: SplitResult, environment: Mapping[str, str]) -> TlsPolicy:
    """The TLS policy for a URL.  Its options override the defaults in the client's variables and files.

    Raises:
        ArgumentValueError: a mode or a TLS option is unknown, or cannot be enforced.
    """
    options = split_options(url)
    sources = []
    if engine == "postgresql":
        sources = read_libpq_defaults(dict(options).get("service"), environment)
    elif engine == "mysql":
        sources = read_mysql_defaults(environment)

    defaults: TlsSettings = {}
    for source, pairs in sources:
        defaults |= _parse_options(Dialect(engine, "url"), pairs, source)

    syntax: Syntax = next((name for name in get_args(Syntax) if url.scheme.endswith(f"+{name}")), "url")
    dialect = Dialect(engine, syntax, url.scheme.partition("+")[0])
    settings = _parse_options(dialect, options, "the connection string")
    if dialect.scheme in TLS_SCHEMES:
        settings["enable"] = True
    if {"sslaccept", "sslcert"} <= dict(options).keys() and "cert" in settings and not {"ca", "key"} & settings.keys():
        settings["ca"] = settings.pop("cert")  # that is what Prisma means by `sslcert`

    if "mode" not in settings and (settings.get("enable") or settings.get("verify") or "ca" in settings):
        # The URL asks for TLS, so a default mode may only make it stricter.
        settings["mode"] = max(_choose_mode(engine, settings), defaults.get("mode", TlsMode.DISABLE))
    elif "mode" in settings:
        defaults.pop("needs_ca", None)
    return _build_policy(dialect, defaults | settings)


def mark_syntax(url: SplitResult, syntax: Syntax) -> SplitResult:
    """A URL that tells `read_tls_policy` the syntax from which its options were taken."""
    return url._replace(scheme=f"{url.scheme}+{syntax}")


def split_options(url: SplitResult) -> list[tuple[str, str]]:
    """A URL's options, split as libpq does: ``+`` and ``#`` are ordinary characters."""
    query = f"{url.query}#{url.fragment}" if url.fragment else url.query
    pairs = (option.partition("=") for option in query.split("&") if option)
    return [(unquote(name), unquote(value)) for name, _, value in pairs]


def _parse_options(dialect: Dialect, options: Iterable[tuple[str, str]], source: str) -> TlsSettings:
    settings: TlsSettings = {}
    for name, text in options:
        if not is_tls_option(name):
            continue

        shown = name if re.fullmatch(r"[A-Za-z_. -]{1,40}", name) else "a TLS option"
        try:
            dialect.check_name(name, source)
            translated = list(_translate_option(dialect, normalize_name(name), text))
        except ArgumentValueError:
            raise
        except LookupError:
            raise ArgumentValueError(
                f"{shown} in {source} is not a supported TLS option",
                hint='fix or remove the option; see "TLS options" in docs/reference/rotation.md',
            ) from None
        except ValueError as error:
            raise ArgumentValueError(f"{shown} in {source} has an unsupported value; use {error}") from None

        if dialect.needs_ca_file(normalize_name(name), text):
            settings["needs_ca"] = True
        for setting, value in translated:
            if setting in _STRICTEST_WINS:
                settings[setting] = max(value, settings.get(setting, value))
            elif setting and settings.setdefault(setting, value) != value:
                raise ArgumentValueError(f"{shown} in {source} contradicts an earlier option; remove one of them")
    return settings


def _translate_option(dialect: Dialect, name: str, text: str) -> Iterator[tuple[str, Any]]:
    """The settings that one option stands for.

    Raises:
        LookupError: the option is unknown.
        ValueError: its value is unknown; the message lists valid ones.
    """
    if name in _SWITCHES and text.startswith("{"):  # mysql2: ssl={"rejectUnauthorized":true}
        try:
            members = json.loads(text)
        except ValueError, RecursionError:
            raise ValueError("a JSON object") from None
        yield "enable", True
        for member, value in members.items():
            yield from _translate_option(dialect, f"ssl{normalize_name(member)}", str(value))
    elif name in _SWITCHES and text.lower() in _BOOLEANS:
        # useSSL=true verifies the server in MariaDB's Connector/J, but not in MySQL's.
        only_encrypts = (dialect.engine, name) == ("mysql", "usessl") and dialect[1:] != ("jdbc", "mariadb")
        yield "encrypt" if only_encrypts else "enable", _BOOLEANS[text.lower()]
    elif name in _SWITCHES or name == "sslmode":
        yield "mode", _parse_mode(dialect, text)
    elif name in _TEXT_OPTIONS:
        if text:
            yield _TEXT_OPTIONS[name], text
    elif name == "requireauth":
        if text:
            yield "auth_methods", _parse_auth_methods(text)
    elif name in ("tlsversion", "tlsversions", "enabledtlsprotocols"):
        versions = [_choose(_VERSIONS, version.strip()) for version in text.split(",")]
        yield from (("min_version", min(versions)), ("max_version", max(versions)))
    else:
        setting, choices = _CHOICE_OPTIONS[name]
        yield setting, _choose(choices, text, exactly=dialect.is_libpq and name in _CASE_SENSITIVE)
        if name.endswith("rejectunauthorized"):  # a member of Node's `ssl` object, whose presence turns TLS on
            yield "enable", True


def _choose(choices: Mapping[str, Any], text: str, *, exactly: bool = False) -> Any:
    if (text if exactly else text.lower()) not in choices:
        raise ValueError(f"one of: {', '.join(choices)}")
    return choices[text.lower()]


def _parse_mode(dialect: Dialect, text: str) -> TlsMode:
    if dialect.engine == "mysql":
        if text.lower() not in _MYSQL_MODES:
            raise ValueError("one of: DISABLED, PREFERRED, REQUIRED, VERIFY_CA, VERIFY_IDENTITY")
        return _MYSQL_MODES[text.lower()]
    if dialect.syntax == "ado":
        if text.lower() not in _ADO_MODES:
            raise ValueError("one of: Disable, Allow, Prefer, Require, VerifyCA, VerifyFull")
        return _ADO_MODES[text.lower()]
    if text not in _POSTGRESQL_MODES:
        raise ValueError(f"one of: {', '.join(_LIBPQ_MODES)}")
    return _POSTGRESQL_MODES[text]


def _parse_auth_methods(text: str) -> frozenset[str]:
    """``require_auth``: a list of allowed methods, or of excluded ones with a leading ``!``."""
    words = frozenset(text.split(","))
    if words <= _AUTH_METHODS:
        return words
    if words <= {f"!{method}" for method in _AUTH_METHODS}:
        return _AUTH_METHODS - {word[1:] for word in words}
    raise ValueError(f"a list of: {', '.join(sorted(_AUTH_METHODS))}")


def _choose_mode(engine: str, settings: TlsSettings, *, ca_implies_tls: bool = True) -> TlsMode:
    verifying_mode = TlsMode.VERIFY_CA if settings.get("verify_host") is False else TlsMode.VERIFY_FULL
    is_sql = engine in ("postgresql", "mysql")

    if "mode" in settings:
        mode: TlsMode = settings["mode"]
    elif settings.get("enable"):
        # `ssl=true` verifies the server, unless an option such as MySQL's `ssl_verify_cert=false` turns that off.
        mode = TlsMode.REQUIRE if settings.get("verify") is False else verifying_mode
    elif settings.get("ca") == "system":
        mode = TlsMode.VERIFY_FULL
    elif "ca" in settings and ca_implies_tls:
        mode = TlsMode.VERIFY_CA if is_sql else verifying_mode
    else:
        mode = TlsMode.PREFER if is_sql else TlsMode.DISABLE

    # Where options conflict, as in `sslmode=disable&ssl=true`, the stricter one wins.
    if settings.get("enable") or settings.get("encrypt"):
        mode = max(mode, TlsMode.REQUIRE)
    if settings.get("verify") or settings.get("verify_host"):
        mode = max(mode, verifying_mode)

    # Every login to Redis or RabbitMQ sends the password itself, so over TLS the server is always verified.
    # Only a URL that names a CA can waive the check of the host name.
    if mode >= TlsMode.REQUIRE and engine in ("redis", "amqp"):
        return max(mode, verifying_mode) if "ca" in settings else TlsMode.VERIFY_FULL
    return mode


def _choose_ca(dialect: Dialect, settings: TlsSettings, mode: TlsMode) -> str | None:
    """The CA that must have signed the server's certificate; ``None`` leaves any verification to the system's CAs.

    Raises:
        ArgumentValueError: the mode needs a CA file, or is too weak for the system's CAs.
    """
    # Except for PostgreSQL, an option such as `ssl_verify_cert=false` turns off a CA file that the mode does not need.
    if dialect.engine != "postgresql" and settings.get("verify") is False and mode < TlsMode.VERIFY_CA:
        return None

    ca: str | None = settings.get("ca")
    if ca == "system":
        if mode < TlsMode.VERIFY_FULL:
            raise ArgumentValueError("sslrootcert=system requires sslmode=verify-full")
        return None
    if ca is not None:
        return ca

    # As in psql and mysql, `verify-ca` fails without a CA file.
    if mode == TlsMode.VERIFY_CA and dialect.engine in ("postgresql", "mysql"):
        raise dialect.explain_missing_ca(verifies_host=False)
    # So does libpq's `verify-full`, whereas .NET's `SSL Mode=VerifyFull` uses the system's CAs.
    if mode == TlsMode.VERIFY_FULL and settings.get("needs_ca"):
        raise dialect.explain_missing_ca(verifies_host=True)
    return None


def _build_policy(dialect: Dialect, settings: TlsSettings) -> TlsPolicy:
    engine = dialect.engine
    # libpq's default CA file is used if there is TLS, and does not require it.
    mode = _choose_mode(engine, settings, ca_implies_tls=engine != "postgresql")
    if mode == TlsMode.PREFER and engine in ("redis", "amqp"):
        raise ArgumentValueError("this protocol cannot negotiate TLS, so `prefer` is not supported; remove that option")

    ca = _choose_ca(dialect, settings, mode)
    if engine != "postgresql" and (settings.get("channel_binding") == "require" or "auth_methods" in settings):
        raise ArgumentValueError("channel_binding and require_auth are PostgreSQL options; remove them")

    return TlsPolicy(
        mode,
        ca,
        tuple(settings[name] for name in ("crl", "crl_dir") if name in settings),
        cert=settings.get("cert") if settings.get("send_cert", True) else None,
        key=settings.get("key"),
        key_password=settings.get("key_password"),
        min_version=settings.get("min_version"),
        max_version=settings.get("max_version"),
        channel_binding=settings.get("channel_binding", "prefer"),
        auth_methods=settings.get("auth_methods"),
        advice=dialect.format_ca_advice(),
    )
