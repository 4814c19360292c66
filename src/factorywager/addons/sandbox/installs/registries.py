"""`Registries`: the servers that the user's own configuration names, and the credentials for them.

A setting is *trusted* if it comes from the user: a file outside the project, a variable, or the command line.  Only
trusted settings make a private address reachable, or decide where the user's credentials may go.
"""

import os
import re
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import quote, unquote, urlsplit

from factorywager.detection.login import decode_password

from .workspace import read_text

_URL: Final = re.compile(r"""(?P<scheme>https?)://(?:(?P<login>[^\s/"'<>]*)@)?(?P<rest>[^\s"'<>,]+)""", re.IGNORECASE)
_SECRET_NAME: Final = re.compile(
    r"(?i)token|secret|passw|passphrase|credential|(?:\A|[^a-z])(?:auth|key|apikey|otp|pass|pwd|pat)(?:\Z|[^a-z])"
)
TOKEN_LENGTH: Final = 20  # a user name this long may be a token, as in https://TOKEN@host


class RegistryServer(NamedTuple):
    host: str
    port: int


class StoredLogins(NamedTuple):
    """Functions that read the store.  Each returns ``None`` if the credentials are not available.

    Attributes:
        reference: takes an ``fw://`` reference.
        helper: takes a tool and its places, and returns the user and the password.
        keyring: takes a service and a user, as python-keyring does.
    """

    reference: Callable[[str], str | None]
    helper: Callable[[str, tuple[str, ...]], tuple[str, str] | None]
    keyring: Callable[[str, str], str | None]


def has_secret_name(name: str) -> bool:
    return _SECRET_NAME.search(name) is not None


def parse_server(url: str) -> RegistryServer | None:
    """Return the server of the first HTTP or HTTPS URL in a text."""
    if (match := _URL.search(url)) is None:
        return None
    try:
        parts = urlsplit(f"//{match['rest']}")
        port = parts.port or (443 if match["scheme"].lower() == "https" else 80)
    except ValueError:
        return None
    return RegistryServer(parts.hostname, port) if parts.hostname else None


def remove_logins(text: str) -> str:
    """Return a text whose URLs have no credentials."""
    return re.sub(r"""(?i)(\b(?!ssh:)[a-z][a-z0-9]*://)[^\s/"'<>]*@""", r"\1", text)


class Registries:
    """Collects the user's package registries, their credentials, and the settings for the sandbox.

    Attributes:
        servers: the trusted ones.
        plain: those of them that are reached without TLS.
        variables: for the command.
        home_files: the text of the command's configuration files, by their paths below its home directory.
        originals: the files that these are made from, which the command must not see.
        inputs: local files and directories that the settings name, such as constraints and wheels.
        ca_files: files with the CAs that the configuration names.
        npm_ca_files: those of them that are for Node's package managers.
        proxy: the user's proxy, if only a package manager's configuration names it.
    """

    def __init__(self, environment: Mapping[str, str], home: str, stored: StoredLogins) -> None:
        self.environment = environment
        self.home = home
        self.config_home = environment.get("XDG_CONFIG_HOME") or f"{home}/.config"
        self.stored = stored

        self.servers: set[RegistryServer] = set()
        self.plain: set[RegistryServer] = set()
        self.variables: dict[str, str] = {}
        self.home_files: dict[str, str] = {}
        self.originals: list[str] = []
        self.inputs: list[str] = []
        self.ca_files: list[str] = []
        self.npm_ca_files: list[str] = []
        self.inline_cas: list[str] = []
        self.proxy = ""
        self.warnings: list[str] = []
        self._logins: dict[str, tuple[str, set[RegistryServer]]] = {}

    def read_user_file(self, path: str) -> str:
        """Return the text of one of the user's configuration files; nothing if it is not there."""
        if text := read_text(real := os.path.realpath(path)):
            self.originals.append(real)
        return text

    def trust(self, text: str) -> None:
        """Make the servers of all URLs in a text reachable."""
        for url in _URL.finditer(text):
            if server := parse_server(url[0]):
                self.servers.add(server)
                if url["scheme"].lower() == "http":
                    self.plain.add(server)

    def add_login(self, value: str, *servers: RegistryServer | None) -> str:
        """Let downloads from these servers use a password or a token, and return its placeholder."""
        if value.startswith("fw://"):
            value = self.stored.reference(value) or ""
        return self.add_literal(value, *servers)

    def add_literal(self, value: str, *servers: RegistryServer | None) -> str:
        """Like `add_login`, for a project's value, which must not be able to refer to the store."""
        if not value:
            return ""
        placeholder, known = self._logins.setdefault(value, (f"fw_registry_{os.urandom(16).hex()}", set()))
        known.update(filter(None, servers))
        return placeholder

    def find_placeholder(self, value: str) -> str | None:
        return self._logins[value][0] if value in self._logins else None

    def conceal_urls(self, text: str, *, uses_keyring: bool = False) -> str:
        """Return a text with placeholders for the credentials in its URLs.

        Args:
            uses_keyring: whether a URL that has only a user has its password in the store.
        """

        def conceal(match: re.Match[str]) -> str:
            if not match["login"] or "${" in match["login"]:
                return match[0]
            server, url = parse_server(match[0]), f"{match['scheme']}://{match['rest']}"
            written_user, _, written_password = match["login"].partition(":")
            user, password = unquote(written_user), decode_password(written_password)
            if uses_keyring and not password:
                services = (url, f"{url.rstrip('/')}/", match["rest"].partition("/")[0])
                password = next(
                    filter(None, (self.stored.keyring(service, user) for service in dict.fromkeys(services))), ""
                )
            user = self.add_literal(user, server) if len(user) >= TOKEN_LENGTH else quote(user, safe="")
            login = f"{user}:{self.add_literal(password, server)}" if password or ":" in match["login"] else user
            return f"{match['scheme']}://{login}@{match['rest']}"

        return _URL.sub(conceal, text)

    def trust_and_conceal(self, text: str, *, uses_keyring: bool = False) -> str:
        """Trust the URLs in one of the user's settings, and return it with placeholders."""
        if text.startswith("fw://"):
            text = self.stored.reference(text) or ""
        self.trust(text)
        return self.conceal_urls(text, uses_keyring=uses_keyring)

    def add_ca_file(self, path: str, directory: str = "", *, is_for_npm: bool = False) -> None:
        path = f"{self.home}/{path[2:]}" if path.startswith("~/") else os.path.join(directory, path)
        self.ca_files.append(os.path.realpath(path))
        if is_for_npm:
            self.npm_ca_files.append(self.ca_files[-1])

    def warn_untrusted(self, variable: str, url: str, file: str) -> None:
        """Warn without saying how to trust the registry, because an earlier install's script may have added it."""
        where = remove_logins(url).encode("unicode_escape").decode()
        self.warnings.append(
            f"not sending {variable} to {where}: only the project's {file} names this registry; "
            'see "Private registries" in docs/guides/sandbox.md'
        )

    def describe(self) -> dict[str, Any]:
        """Return what the broker needs to know; see `downloads.DownloadPolicy`."""
        return {
            "logins": [(placeholder, value, sorted(servers)) for value, (placeholder, servers) in self._logins.items()],
            "servers": sorted(self.servers),
            "plain": sorted(self.plain),
            "proxy": self.proxy,
        }
