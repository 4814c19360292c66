"""Credential files built from URL values: ``~/.netrc``, PostgreSQL's service file, MySQL's option file."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final
from urllib.parse import SplitResult, unquote, urlsplit

from .export import Export, refused
from .quoting import lines

_BARE: Final = re.compile(r"[\w.~!$%&*+,/:;<=>?@^|-]+", re.ASCII)  # what every reader of a .netrc takes as it is
_LINE_BREAK: Final = re.compile("[\n\r\0]")
_LEFT_OUT: Final = re.compile("[\t\n\r]")  # by `urlsplit`, without a word
_NETLOC: Final = re.compile("[^/?#]*")
_HOST: Final = re.compile(r"(\[[^\]]*\]|[^:]*):?(\d*)")
_POSTGRESQL: Final = ("postgresql", "postgres")


def _netrc(values: Mapping[str, str]) -> str:
    return lines(_machine(name, value) for name, value in values.items())


def _machine(name: str, value: str) -> str:
    form = "a .netrc file"
    url = _split(value)
    if url is None or not (url.hostname and url.username and url.password):
        raise refused(
            name,
            "a value that is not a URL with a username and password",
            form,
            "select the URL variables with `--only NAME`",
        )
    words = [unquote(word) for word in (url.hostname, url.username, url.password)]
    if any(_LINE_BREAK.search(word) for word in words):
        raise refused(name, "a newline", form)
    host, login, password = (word if _BARE.fullmatch(word) else _quoted(word) for word in words)
    return f"machine {host} login {login} password {password}"


def _quoted(word: str) -> str:
    return '"' + word.replace("\\", "\\\\").replace('"', '\\"') + '"'


def _service_file(values: Mapping[str, str]) -> str:
    """A service for each URL, with the variable's name (PostgreSQL's manual, 34.17)."""
    return "\n".join(_service(name, value) for name, value in values.items())


def _service(name: str, value: str) -> str:
    form = "a PostgreSQL service file"
    url = _split(value)
    if url is None or url.scheme not in _POSTGRESQL:
        raise refused(
            name, "a value that is not a postgresql:// URL", form, "select the URL variables with `--only NAME`"
        )
    login, _, hosts = url.netloc.rpartition("@")
    user, _, password = login.partition(":")
    places = [found.groups() for place in hosts.split(",") if (found := _HOST.fullmatch(place))]
    settings = {
        "host": ",".join(host.strip("[]") for host, _ in places),
        "port": ",".join(port for _, port in places),
        "user": user,
        "password": password,
        "dbname": url.path.removeprefix("/"),
        **dict(part.partition("=")[::2] for part in url.query.split("&") if part),
    }
    written = {key: unquote(text) for key, text in settings.items() if text.strip(",")}
    if any(_LINE_BREAK.search(text) or text != text.rstrip() for text in written.values()):
        raise refused(name, "a newline or trailing whitespace", form)
    return lines((f"[{name}]", *(f"{key}={text}" for key, text in written.items())))


def _option_file(values: Mapping[str, str]) -> str:
    """A group for each URL, with the variable's name at its end (MySQL's manual, 4.2.2.2)."""
    return "\n".join(_group(name, value) for name, value in values.items())


def _group(name: str, value: str) -> str:
    form = "a MySQL option file"
    url = _split(value)
    if url is None or url.scheme.partition("+")[0] not in ("mysql", "mariadb"):
        raise refused(name, "a value that is not a mysql:// URL", form, "select the URL variables with `--only NAME`")
    try:
        port = url.port
    except ValueError:
        raise refused(name, "a non-numeric port", form) from None
    settings = {"host": url.hostname, "port": port, "user": url.username, "password": url.password}
    written = {key: unquote(str(text)) for key, text in settings.items() if text}
    if any(_LINE_BREAK.search(text) for text in written.values()):
        raise refused(name, "a newline", form)
    return lines((f"[client{name}]", *(f"{key}={_quoted(text)}" for key, text in written.items())))


def _split(value: str) -> SplitResult | None:
    if _LEFT_OUT.search(value):
        return None
    scheme, slashes, rest = value.partition("://")
    netloc = _NETLOC.match(rest)[0] if slashes else ""  # type: ignore[index]  # it matches every text
    try:
        if "," not in netloc:
            return urlsplit(value)
        # several hosts: from 3.11.12 and 3.13.2 on, Python refuses an IPv6 address among them
        return urlsplit(f"{scheme}://{rest.removeprefix(netloc)}")._replace(netloc=netloc)
    except ValueError:
        return None


EXPORTS: Final = (
    Export("netrc", "a .netrc file, from URLs that include credentials", _netrc),
    Export("service-file", "a PostgreSQL service file, from postgresql:// URLs", _service_file),
    Export("option-file", "a MySQL or MariaDB option file, from mysql:// URLs", _option_file),
)
