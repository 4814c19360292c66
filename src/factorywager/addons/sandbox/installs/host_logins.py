"""Credentials that belong to a host and not to one package manager: those in ``~/.netrc``, and git's.

They open more than registries, so the command gets placeholders only for hosts that the user has named.
"""

from __future__ import annotations

from urllib.parse import unquote, urlsplit

from ....errors import CorruptError
from .registries import TOKEN_LENGTH, Registries, RegistryServer, parse_server


def load_netrc(registries: Registries) -> None:
    """Give the command the entries for trusted registries.

    Raises:
        CorruptError: the file is not valid.
    """
    path = registries.environment.get("NETRC") or f"{registries.home}/.netrc"
    if not registries.read_user_file(path) or not registries.servers:
        return
    import netrc

    try:
        entries = netrc.netrc(path)
    except (netrc.NetrcParseError, ValueError):
        raise CorruptError(f"{path} is not a valid netrc file", hint="fix the file, then try again") from None
    lines = []
    for host in sorted({server.host for server in registries.servers}):
        if host in entries.hosts:
            servers = [server for server in registries.servers if server.host == host]
            user, _, password = entries.hosts[host]
            user = registries.add_literal(user, *servers) if len(user) >= TOKEN_LENGTH else user or '""'
            lines.append(f"machine {host} login {user} password {registries.add_login(password, *servers) or 'x'}\n")
    registries.home_files[".netrc"] = "".join(lines)


def load_git_logins(registries: Registries, servers: set[RegistryServer]) -> None:
    """Let git fetch from these servers with the credentials in the store or in ``~/.git-credentials``."""
    if not servers:
        return
    files = (f"{registries.home}/.gitconfig", f"{registries.config_home}/git/config")
    uses_store = any("factorywager" in registries.read_user_file(path) for path in files)
    files = (f"{registries.home}/.git-credentials", f"{registries.config_home}/git/credentials")
    urls = [line for path in files for line in registries.read_user_file(path).split()]
    sections = []
    for server in sorted(servers):
        scheme = "http" if server in registries.plain else "https"
        place = f"{scheme}://{server.host}{'' if server.port in (80, 443) else f':{server.port}'}"
        saved = (urlsplit(url) for url in urls if parse_server(url) == server)
        login = next(((unquote(each.username or ""), unquote(each.password or "")) for each in saved), None)
        if login := login or (registries.stored.helper("git", (place,)) if uses_store else None):
            user, password = (registries.add_literal(each, server) for each in (login[0] or "git", login[1]))
            helper = f"!echo username={user}; echo password={password}; :"
            sections.append(f'[credential "{place}"]\n\thelper = "{helper}"\n')
    if sections:
        registries.home_files[".gitconfig"] = "".join(sections)
