"""Find proxy and CA settings the way other programs do.

Plain HTTP requests never use a proxy, because they almost always go to localhost (see `stores.origin`).
"""

import errno
import os
import re
import ssl
import sys
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from typing import Final, NamedTuple
from urllib.parse import unquote_to_bytes, urlsplit
lazy import urllib.request

from factorywager.errors import ArgumentValueError

from .libc import create_memory_file
from .system_cas import has_hashed_names, load_system_cas

_BUNDLES: Final = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")
_PORT: Final = 80
_PEM: Final = "-----BEGIN"
_CERTIFICATE: Final = r"-----BEGIN CERTIFICATE-----[\w\s+/=]*-----END CERTIFICATE-----"


class Proxy(NamedTuple):
    """An HTTP proxy that is used with CONNECT.

    Attributes:
        authorization: the value of the ``Proxy-Authorization`` header, which is secret.
        variable: the environment variable that it came from, for hints.
    """

    host: str
    port: int
    authorization: str | None = None
    variable: str = ""

    def __repr__(self) -> str:
        return f"<proxy {self.host}:{self.port}>"


def find_proxy(host: str, port: int, *, use_system_proxy: bool) -> Proxy | None:
    """The proxy through which a server is reached with TLS; ``None`` if there is none, or none for this server.

    Args:
        use_system_proxy: whether to also read the system's proxy settings on macOS and Windows, and to use the proxy
            for localhost, as `requests` and boto3 do. Go programs do neither.

    Raises:
        ArgumentValueError: it is named in a way that cannot be used.
    """
    url, no_proxy = read_proxy_variables(os.environ)
    if url is None and use_system_proxy and sys.platform in ("darwin", "win32"):
        url = None if urllib.request.proxy_bypass(host) else urllib.request.getproxies().get("https")
    if not url or matches_no_proxy(host, port, no_proxy) or (not use_system_proxy and is_localhost(host)):
        return None
    return parse_proxy_url(url, "HTTPS_PROXY")


def read_proxy_variables(environment: Mapping[str, str], scheme: str = "https") -> tuple[str | None, str]:
    """Return the proxy URL that an environment sets for a scheme, if any, and its ``NO_PROXY`` list."""
    variables = {name.lower(): text for name, text in environment.items() if text and name.lower().endswith("_proxy")}
    # lower-case names take precedence
    variables |= {name: text for name, text in environment.items() if text and name in variables}
    return variables.get(f"{scheme}_proxy") or _get_all_proxy(variables), variables.get("no_proxy", "")


def parse_proxy_url(url: str, variable: str) -> Proxy:
    """A proxy's URL: ``http://[USER:PASSWORD@]HOST[:PORT]``.

    Args:
        variable: the environment variable that holds the URL, for the error message.

    Raises:
        ArgumentValueError: it is another kind of proxy, or none.
    """
    try:
        parts = urlsplit(url if "://" in url else f"http://{url}")
        host, port = parts.hostname, parts.port or _PORT
    except ValueError:
        parts, host, port = urlsplit(""), None, 0
    if not host or parts.scheme != "http":
        raise ArgumentValueError(
            f"invalid or unsupported proxy URL in {variable}",
            hint=f"set {variable} to a URL of the form http://HOST:PORT",
        )

    login = None
    if parts.username is not None:
        credentials = unquote_to_bytes(f"{parts.username}:{parts.password or ''}")
        login = f"Basic {b64encode(credentials).decode()}"
    return Proxy(host, port, login, variable)


def load_trusted_cas(context: ssl.SSLContext, authorities: str | None) -> None:
    """Have a context trust what the user trusts.

    Args:
        authorities: a PEM file, a directory of such files, or what such a file holds; ``None`` for the system's, as
            ``SSL_CERT_FILE`` and ``SSL_CERT_DIR`` change them, and those that Python's other programs trust besides.

    Raises:
        OSError: a file cannot be used.
    """
    # A CA that the user has chosen needs no root, as in Go and curl.  Windows' own stores also cache intermediates.
    if authorities is not None or any(map(os.environ.get, ("SSL_CERT_FILE", "SSL_CERT_DIR", *_BUNDLES))):
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if authorities is None:
        load_system_cas(context)
        for path in filter(None, map(os.environ.get, _BUNDLES)):
            if os.path.exists(path):
                _load(context, path)
    elif _PEM in authorities:  # `cadata` takes ASCII only, and bundles have comments in any language
        context.load_verify_locations(cadata="\n".join([*re.findall(_CERTIFICATE, authorities, re.ASCII), "\n"]))
    else:
        _load(context, authorities)


def load_client_certificate(context: ssl.SSLContext, certificate: str, key: str) -> None:
    """Load a client certificate and its key: the paths of two PEM files or, on Linux, their contents.

    Raises:
        OSError: they cannot be used.
    """
    if _PEM not in key:
        context.load_cert_chain(certificate, key, password="")  # else OpenSSL prompts for it
    elif sys.platform == "linux":  # `ssl` reads files only; the key stays off the disk
        with open(create_memory_file("client-certificate"), "wb") as file:
            file.write(os.fsencode(f"{certificate}\n{key}\n"))
            file.flush()
            context.load_cert_chain(f"/proc/self/fd/{file.fileno()}", password="")
    else:
        raise OSError(errno.ENOTSUP, "the client certificate and its key must be files on this system")


def _load(context: ssl.SSLContext, path: str) -> None:
    if not os.path.isdir(path):
        context.load_verify_locations(path)
        return
    if has_hashed_names(path):
        context.load_verify_locations(capath=path)
        return
    for folder, _, names in os.walk(path):
        for name in names:
            with suppress(OSError):  # a key, or a note
                context.load_verify_locations(f"{folder}{os.sep}{name}")


def _get_all_proxy(variables: Mapping[str, str]) -> str | None:
    """``ALL_PROXY``, which is often one for SOCKS and then meant for other programs."""
    url = variables.get("all_proxy")
    return url if url is not None and url.startswith("http://") else None


def is_localhost(host: str) -> bool:
    """Whether a host is this machine, by its name."""
    address = _address(host)
    return host.lower() == "localhost" if address is None else address.is_loopback


def matches_no_proxy(host: str, port: int, no_proxy: str) -> bool:
    """Whether ``NO_PROXY`` matches a server by its name, a parent domain, its address or its network."""
    host, address = host.lower().rstrip("."), _address(host)
    for pattern in no_proxy.lower().replace(",", " ").split():
        if pattern == "*":
            return True
        if address is not None and "/" in pattern:
            try:
                if address in ip_network(pattern, strict=False):
                    return True
            except ValueError:
                pass
            continue

        name, colon, number = pattern.rpartition(":")
        if colon and number.isdecimal() and (":" not in name or name.endswith("]")):
            if int(number) != port:
                continue
        else:
            name = pattern

        domain = name.strip("[]").removeprefix("*").lstrip(".")
        if domain and (host == domain or (address is None and host.endswith(f".{domain}"))):
            return True
    return False


def _address(host: str) -> IPv4Address | IPv6Address | None:
    try:
        return ip_address(host)
    except ValueError:
        return None
