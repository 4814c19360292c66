"""The passwords in the URLs of pip's and uv's configuration: which ones can move, and to which entries.

Both tools ask ``keyring`` for the index's URL first, and then for its host.
"""

import netrc
import os
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Final
from urllib.parse import quote, unquote

from factorywager.addons.integrations.helpers.git import is_token, normalize_account
from factorywager.addons.integrations.passwords import Passwords
from factorywager.detection.login import decodes_as_utf8
from factorywager.flow import Flow
from factorywager.model.home import user_home
from factorywager.model.reference import SCHEME
from factorywager.model.shell import quote_argument
from factorywager.operations import Operations

from .change import IndexLogin, ToolChange, name_passwords, setting_conflict_error
from .logins import Entry, StoredLogins

_USER: Final = re.compile(r"(https?://)([^:@/\s\"']+)@([^/\s\"']+)([^\s\"']*)")
# As in pip and uv, the password ends at the last @.
_LOGIN: Final = re.compile(r"(https?://)([^:@/\s\"']+):([^/\s\"']+)@([^@/\s\"']+)([^\s\"']*)")
_ANY_PASSWORD: Final = re.compile(r"://[^/\s:]*:[^/\s]+@")
_ONLY_USER: Final = re.compile(r"(https?://)([^:@/\s\"']+):?@([^@/\s\"']+)([^\s\"']*)")
_KEY: Final = re.compile(r"""[\s\ufeff"']*(?:--|pip\.)?([\w-]+)["']?\s*[=:](?!//)""")
_REFERENCE: Final = re.compile(rf"[\s=\"']{SCHEME}")
_COMMENT: Final = re.compile(r"(?:^|\s)[#;].*", re.DOTALL)


def strip_passwords(
    path: str, text: str, keys: Collection[str], service_for: Callable[[str], str], default_ports: Collection[str] = ()
) -> tuple[str, list[IndexLogin]]:
    """Return the text without the passwords that can move, and the login of each URL that then has only a user.

    Args:
        keys: the settings for whose URLs the tool asks ``keyring``. It does not for a proxy, for example.
        service_for: the form in which the tool asks for a URL.
        default_ports: those that it omits when it asks, as in ``https:443``.

    Raises:
        ConflictError: `migrate` has put a reference in the place of a whole URL, which the tool cannot read; or
            a URL has two passwords.
    """
    logins: list[IndexLogin] = []

    def strip_password(url: re.Match[str]) -> str:
        scheme, user, password, host, rest = url.groups()
        # The secret of `TOKEN:x-oauth-basic@host` is its user, which would become the name of an entry.
        if not normalize_account(user, password)[0]:
            return url[0]
        # The tool gets a password from `keyring` as text, which cannot hold other bytes.
        if not decodes_as_utf8(f"{user}:{password}"):
            return url[0]
        # The tool would ask for another spelling of the host.
        if host != host.lower() or scheme.rstrip("/") + host.rpartition(":")[2] in default_ports:
            return url[0]
        logins.append(IndexLogin(service_for(f"{scheme}{host}{rest}"), host, unquote(user), unquote(password)))
        return f"{scheme}{user}@{host}{rest}"

    stripped, key = "", ""
    for line in text.splitlines(keepends=True):
        content = _COMMENT.sub("", line)
        if _REFERENCE.search(content):
            error = setting_conflict_error(path, "it contains an fw:// reference instead of a URL")
            error.hint = f"run `fw secret migrate --undo {quote_argument(path)}`, then try again"
            raise error

        # A line without a key continues the list above it.
        if setting := _KEY.match(content):
            key = setting[1].lower().replace("_", "-")
        if key not in keys:
            stripped += line
            continue

        for scheme, user, host, rest in _USER.findall(content):
            logins.append(IndexLogin(service_for(f"{scheme}{host}{rest}"), host, unquote(user), None))
        stripped += _LOGIN.sub(strip_password, content) + line[len(content) :]

    # The store has one password for each URL and user, so a second one would be lost.
    passwords = {(login.url, login.user, login.password) for login in logins if login.password}
    if len({(url, user) for url, user, _ in passwords}) < len(passwords):
        raise setting_conflict_error(path, "it has the same URL and username with two different passwords")
    return stripped, logins


def choose_entries(operations: Operations, logins: Sequence[IndexLogin]) -> Flow[dict[Entry, str]]:
    """Like `name_passwords`, but so that each URL gets its own password in spite of those that are stored already."""
    passwords = Passwords(operations)
    by_url = set()
    for login in logins:
        if login.password is None:
            continue
        # The tool would prefer the URL's old password to a new one for the host.
        if (yield from passwords.get(login.url, login.user)) is not None:
            by_url.add(login.account)
        # Another index still needs the host's password.
        elif any(other.account == login.account and other.password is None for other in logins):
            stored = yield from passwords.get(*login.account)
            if stored not in (None, login.password):
                by_url.add(login.account)
    return name_passwords(logins, by_url)


def restore_passwords(text: str, logins: StoredLogins, service_for: Callable[[str], str]) -> Flow[str]:
    """Return the text with passwords in its URLs again."""
    restored = ""
    for line in text.splitlines(keepends=True):
        position = 0
        for url in _USER.finditer(_COMMENT.sub("", line)):
            scheme, user, host, rest = url.groups()
            password = yield from _read_password(logins, (service_for(f"{scheme}{host}{rest}"), host), unquote(user))
            if password:
                restored += f"{line[position : url.end(2)]}:{quote(password, safe='')}"
                position = url.end(2)
        restored += line[position:]
    return restored


def describe_unmoved(path: str, text: str, tool: str) -> list[str]:
    """Return a warning for each line that still has a password."""
    return [
        f"{path}:{number}: this password stays in plaintext, because {tool} cannot get it from the store"
        for number, line in enumerate(text.splitlines(), 1)
        if _ANY_PASSWORD.search(_COMMENT.sub("", line))
    ]


def find_url_tokens(path: str, text: str, tool: str) -> list[tuple[str, IndexLogin]]:
    """Return each URL such as ``https://TOKEN@host``, with its warning.

    It cannot move: uv takes only a password from ``keyring``, and so does pip before 26.2.
    """
    tokens = []
    for number, line in enumerate(text.splitlines(), 1):
        warning = f"{path}:{number}: this token stays in plaintext, because only a password can move to the store"
        hint = f"if the server accepts it as one, write USER:TOKEN@ in the URL, and run `fw integrate {tool}` again"
        for scheme, user, host, rest in _ONLY_USER.findall(_COMMENT.sub("", line)):
            if is_token(unquote(user)):
                tokens.append((f"{warning}; {hint}", IndexLogin(f"{scheme}{host}{rest}", host, unquote(user), None)))
    return tokens


def describe_url_tokens(operations: Operations, change: ToolChange) -> Flow[list[str]]:
    """Return the warnings of `find_url_tokens`, except for users that have a password, and so only look like tokens."""
    moving = {login.account for login in change.index_logins if login.password is not None}
    warnings = []
    for warning, login in change.url_tokens:
        # Reading the entry would put the token into the audit log, as its name.
        users = []
        for service in (login.host, login.url, f"{login.url}/"):
            users += yield from Passwords(operations).list_users(service)
        if login.account not in moving and login.user not in users:
            warnings.append(warning)
    return list(dict.fromkeys(warnings))


def describe_netrc_logins(tool: str, logins: Sequence[IndexLogin], environment: Mapping[str, str]) -> list[str]:
    """Return a warning for each host whose login in ``.netrc`` wins, once its URL has no password."""
    path = environment.get("NETRC") or f"{user_home()}/.netrc"
    if not os.path.isfile(path):
        return []
    try:
        machines = netrc.netrc(path)
    except OSError, ValueError, netrc.NetrcParseError:  # the tool ignores it too
        return []

    hosts = []
    for login in logins:
        machine = machines.authenticators(re.sub(r":\d+$", "", login.host))
        if machine is None or login.password is None:
            continue
        user, _, password = machine
        # pip, in some versions, takes any user's login, and uv only that of the URL's user.
        if (user, password) != (login.user, login.password) and (tool == "pip" or user == login.user):
            hosts.append(login.host)
    return [
        f"{path} has another login for {host}, which {tool} may prefer to the stored one; "
        f"remove it there, or run `fw integrate {tool} --undo`"
        for host in dict.fromkeys(hosts)
    ]


def _read_password(logins: StoredLogins, services: Sequence[str], user: str) -> Flow[str | None]:
    # These files are often readable by others, so they get back only what they had.
    for service in services:
        if logins.may_have_moved(user, service) and (password := (yield from logins.read(user, service))):
            return password

    # `TOKEN@host` and `ada@example.com:PASSWORD@host` still have their secret, so only a stored entry is named.
    for service in services:
        if logins.operations is None or "@" in service or logins.may_have_moved(user, service):
            continue
        if user in (yield from Passwords(logins.operations).list_users(service)):
            logins.omit(user, "no password is known to have been in this URL", service)
    return None
