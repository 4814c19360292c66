"""Credentials that belong to a host and not to one package manager: those in ``~/.netrc``, and git's.

They open more than registries, so the command gets placeholders only for hosts that the user has named.
"""

from urllib.parse import unquote, urlsplit
lazy import netrc

from factorywager.detection.login import decode_password
from factorywager.errors import CorruptError

from .registries import TOKEN_LENGTH, Registries, RegistryServer, parse_server


def load_netrc(registries: Registries) -> None:
    """Give the command the entries for trusted registries.

    Raises:
        CorruptError: the file is not valid.
    """
    path = registries.environment.get("NETRC") or f"{registries.home}/.netrc"
    if not registries.read_user_file(path) or not registries.servers:
        return
    try:
        entries = netrc.netrc(path)
    except netrc.NetrcParseError, ValueError:
        raise CorruptError(f"{path} is not a valid netrc file", hint="fix the file, then try again") from None

    lines = []
    for host in sorted({server.host for server in registries.servers}):
        if host in entries.hosts:
            user, _, password = entries.hosts[host]
            lines.append(_replace_netrc_login(registries, host, user, password))
    registries.home_files[".netrc"] = "".join(lines)


def _replace_netrc_login(registries: Registries, host: str, user: str, password: str) -> str:
    """Return a host's line for the command's ``.netrc``, with a placeholder for each secret."""
    servers = [server for server in registries.servers if server.host == host]
    if len(user) >= TOKEN_LENGTH:  # it may be a token
        user = registries.add_literal(user, *servers)
    placeholder = registries.add_login(password, *servers)
    login = user or '""'
    return f"machine {host} login {login} password {placeholder or 'x'}\n"


def load_git_logins(registries: Registries, servers: set[RegistryServer]) -> None:
    """Let git fetch from these servers with the credentials in the store or in ``~/.git-credentials``."""
    if not servers:
        return
    # The store is read only if the user's git is set up to use our credential helper.
    config_files = (f"{registries.home}/.gitconfig", f"{registries.config_home}/git/config")
    uses_store = any("factorywager" in registries.read_user_file(path) for path in config_files)
    login_files = (f"{registries.home}/.git-credentials", f"{registries.config_home}/git/credentials")
    saved_urls = [url for path in login_files for url in registries.read_user_file(path).split()]

    sections = []
    for server in sorted(servers):
        origin = _format_origin(registries, server)
        login = _find_saved_login(saved_urls, server)
        if login is None and uses_store:
            login = registries.stored.helper("git", (origin,))
        if not login:
            continue

        # The user name gets a placeholder too, because it may be the token, as in https://TOKEN@host.
        user = registries.add_literal(login[0] or "git", server)
        password = registries.add_literal(login[1], server)
        helper = f"!echo username={user}; echo password={password}; :"
        sections.append(f'[credential "{origin}"]\n\thelper = "{helper}"\n')
    if sections:
        registries.home_files[".gitconfig"] = "".join(sections)


def _format_origin(registries: Registries, server: RegistryServer) -> str:
    scheme = "http" if server in registries.plain else "https"
    port = "" if server.port in (80, 443) else f":{server.port}"
    return f"{scheme}://{server.host}{port}"


def _find_saved_login(urls: list[str], server: RegistryServer) -> tuple[str, str] | None:
    """Return the user and the password in the first of these URLs that leads to a server."""
    for url in urls:
        if parse_server(url) == server:
            parts = urlsplit(url)
            return unquote(parts.username or ""), decode_password(parts.password or "")
    return None
