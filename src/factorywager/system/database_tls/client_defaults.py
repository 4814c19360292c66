"""The TLS options that psql and mysql take from the environment and from the user's files."""

import os
from collections.abc import Collection, Mapping
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.model.paths import identify_path
from factorywager.system.files.reading import read_regular_file

_MAX_FILE_SIZE: Final = 1 << 20  # bytes of an option file
# PostgreSQL's manual, "Environment Variables"
_LIBPQ_VARIABLES: Final = {
    "PGSSLMODE": "sslmode",
    "PGREQUIRESSL": "requiressl",
    "PGSSLROOTCERT": "sslrootcert",
    "PGSSLCERT": "sslcert",
    "PGSSLKEY": "sslkey",
    "PGSSLCERTMODE": "sslcertmode",
    "PGSSLCRL": "sslcrl",
    "PGSSLCRLDIR": "sslcrldir",
    "PGSSLMINPROTOCOLVERSION": "ssl_min_protocol_version",
    "PGSSLMAXPROTOCOLVERSION": "ssl_max_protocol_version",
    "PGSSLNEGOTIATION": "sslnegotiation",
    "PGCHANNELBINDING": "channel_binding",
    "PGGSSENCMODE": "gssencmode",
    "PGREQUIREAUTH": "require_auth",
}
_VARIABLES: Final = (*_LIBPQ_VARIABLES, "PGSERVICE", "PGSERVICEFILE", "PGSYSCONFDIR", "HOME")
_LIBPQ_FILES: Final = {
    "root.crt": "sslrootcert",
    "root.crl": "sslcrl",
    "postgresql.crt": "sslcert",
    "postgresql.key": "sslkey",
}

Options = list[tuple[str, str]]


def select_tls_variables(environment: Mapping[bytes, bytes]) -> dict[str, str]:
    """The variables of a program's environment that this module reads."""
    return {name: os.fsdecode(environment[name.encode()]) for name in _VARIABLES if name.encode() in environment}


def read_libpq_defaults(service: str | None, environment: Mapping[str, str]) -> list[tuple[str, Options]]:
    """libpq's defaults, each with its source; later sources override earlier ones.

    Args:
        service: the URL's ``service`` option.

    Raises:
        ArgumentValueError: the service is not defined, or its file cannot be read.
    """
    home = _find_home(environment)
    folder = os.path.join(home, "postgresql" if os.name == "nt" else ".postgresql")
    files = [(option, path) for name, option in _LIBPQ_FILES.items() if os.path.exists(path := f"{folder}/{name}")]
    sources = [(folder, files)]
    sources += [
        (name, [(option, environment[name])]) for name, option in _LIBPQ_VARIABLES.items() if environment.get(name)
    ]

    if not (service := service or environment.get("PGSERVICE")):
        return sources

    user_file = f"{folder}/.pg_service.conf" if os.name == "nt" else f"{home}/.pg_service.conf"
    system_dir = environment.get("PGSYSCONFDIR") or "/etc/postgresql-common"  # Debian's; it is a build option of libpq
    for path in (environment.get("PGSERVICEFILE") or user_file, f"{system_dir}/pg_service.conf"):
        if (options := _read_groups(path, {service})) is not None:
            return [*sources, (path, options)]
    raise ArgumentValueError(
        "the PostgreSQL connection service is not defined, so its TLS settings are unknown",
        hint="set PGSERVICEFILE to the file that defines it",
    )


def read_mysql_defaults(environment: Mapping[str, str]) -> list[tuple[str, Options]]:
    """The options in ``~/.my.cnf`` that apply to every client.

    Raises:
        ArgumentValueError: the file cannot be read.
    """
    path = os.path.join(_find_home(environment), ".my.cnf")
    options = []
    for name, text in _read_groups(path, {"client", "client-mariadb"}) or []:
        option = name.removeprefix("loose-")
        # Here, `ssl` only turns encryption on.
        options.append(("requiressl" if option == "ssl" else option, text.partition(" #")[0].strip(" '\"")))
    return [(path, options)]


def _find_home(environment: Mapping[str, str]) -> str:
    return environment.get("APPDATA" if os.name == "nt" else "HOME") or os.path.expanduser("~")


def _read_groups(path: str, names: Collection[str]) -> Options | None:
    """The options of these groups in an INI file; ``None`` if it has none of them.  A bare name means "true"."""
    try:
        text = os.fsdecode(read_regular_file(identify_path(path), _MAX_FILE_SIZE))
    except FileNotFoundError, NotADirectoryError:
        return None
    except OSError as error:
        raise ArgumentValueError(f"cannot read TLS settings from {path}: {error.strerror or 'not a file'}") from None

    options: Options = []
    has_group = wanted = False
    for line in map(str.strip, text.splitlines()):
        if line.startswith("["):
            wanted = line[1:].partition("]")[0].strip() in names
            has_group |= wanted
        elif wanted and line and not line.startswith(("#", ";", "!")):
            name, equals, value = line.partition("=")
            options.append((name.strip(), value.strip() if equals else "true"))
    return options if has_group else None
