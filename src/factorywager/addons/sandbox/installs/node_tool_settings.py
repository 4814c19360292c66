"""The settings of Yarn, Bun and Corepack for the sandbox, with placeholders for their credentials.

All of them also follow npm's settings, or some of those.
"""

import json
import re
from typing import Any, Final

from .npm_settings import conceal_login, expand_variables
from .registries import Registries, has_secret_name, parse_server, remove_logins
from .toml_settings import read_user_toml, write_toml
from .workspace import get_nested, read_text

_NPM_REGISTRY, _YARN_REGISTRY = "https://registry.npmjs.org", "https://registry.yarnpkg.com"
_YAML_PAIR: Final = re.compile(r"""( *)["']?(\S+?)["']?:(?: +["']?(.*?)["']?)? *""")
# These lead to files and programs outside the sandbox.
_EXCLUDED_YARN_KEYS: Final = re.compile(r"(?i).*(?:Folder|Path|Proxy)|plugins")
_INLINE_LOGIN: Final = re.compile(r"(?i)npmAuth|_auth|password")


def load_node_tool_settings(registries: Registries, root: str) -> None:
    """Give the command the user's settings."""
    _load_yarn_file(registries)
    _load_bun_file(registries)

    environment = registries.environment
    for address, token, default in (
        ("COREPACK_NPM_REGISTRY", "COREPACK_NPM_TOKEN", _NPM_REGISTRY),
        ("YARN_NPM_REGISTRY_SERVER", "YARN_NPM_AUTH_TOKEN", _YARN_REGISTRY),
    ):
        if url := environment.get(address):
            registries.variables[address] = registries.trust_and_conceal(url)
        if value := environment.get(token):
            registries.variables[token] = registries.add_login(value, parse_server(url or default))

    linkers = f"{read_text(f'{root}/.yarnrc.yml')}\n{registries.home_files.get('.yarnrc.yml', '')}"
    linker = re.search(r"""(?m)^nodeLinker: *["']?([\w-]+)""", linkers)
    if linker is None or linker[1] == "pnp":  # packages are loaded from the cache, so it must exist outside too
        registries.variables["YARN_ENABLE_GLOBAL_CACHE"] = "false"


def _load_yarn_file(registries: Registries) -> None:
    """Copy ``~/.yarnrc.yml``, with placeholders for its logins, and without comments and other secrets."""
    if not (text := registries.read_user_file(f"{registries.home}/.yarnrc.yml")):
        return
    lines = _parse_yaml_lines(expand_variables(re.sub(r"(?m)(?:^|[ \t])#.*", "", text), registries))
    addresses = {keys[:-1]: value for _, keys, value in lines if keys[-1:] == ("npmRegistryServer",) and value}

    kept = []
    for line, keys, value in lines:
        key = keys[-1] if keys else ""
        if key in ("npmAuthToken", "npmAuthIdent"):
            url = _find_yarn_registry(keys, addresses)
            registries.trust(url)
            concealed = _conceal_yarn_login(registries, key, value, url)
            kept.append(f"{line[: len(line) - len(line.lstrip())]}{key}: {json.dumps(concealed)}")
        elif key in ("httpsCaFilePath", "caFilePath"):
            registries.add_ca_file(value, registries.home, is_for_npm=True)
        elif key in ("httpsProxy", "httpProxy"):
            registries.proxy = registries.proxy or value
        elif _should_omit_yarn_line(keys, key, value):
            continue
        elif key == "npmRegistryServer":
            kept.append(registries.trust_and_conceal(line))
        else:
            kept.append(remove_logins(line))
    registries.home_files[".yarnrc.yml"] = "\n".join([*kept, ""])


def _find_yarn_registry(keys: tuple[str, ...], addresses: dict[tuple[str, ...], str]) -> str:
    """Return the URL of the registry that a login belongs to.

    Args:
        keys: those that lead to the login, such as ``("npmScopes", "corp", "npmAuthToken")``.
        addresses: each ``npmRegistryServer``, by the keys of its mapping.
    """
    # Below npmRegistries, the next key is the address, which may lack its scheme: //npm.example.com.
    if keys[0] == "npmRegistries":
        return f"https:{keys[1]}" if keys[1].startswith("//") else keys[1]
    # Any other login belongs to the registry that its own mapping names, or else to the default one.
    return addresses.get(keys[:-1]) or addresses.get((), _YARN_REGISTRY)


def _should_omit_yarn_line(keys: tuple[str, ...], key: str, value: str) -> bool:
    # A login in a mapping on one line, `{ npmAuthToken: ... }`, is not parsed, and so cannot get a placeholder.
    if _INLINE_LOGIN.search(value):
        return True
    # An excluded key at the top level, such as `plugins`, also excludes the lines below it.
    if any(map(_EXCLUDED_YARN_KEYS.fullmatch, [*keys[:1], key])):
        return True
    # This is a switch, and no credential.
    if key == "npmAlwaysAuth":
        return False
    # A key without a value only opens a mapping, such as that of a scope named `auth`.
    return has_secret_name(key) and bool(value)


def _parse_yaml_lines(text: str) -> list[tuple[str, tuple[str, ...], str]]:
    """Return each line of block-style YAML with the keys that lead to it, and its value."""
    above: list[tuple[int, str]] = []
    lines = []
    for line in filter(str.strip, text.splitlines()):
        if pair := _YAML_PAIR.fullmatch(line):
            above = [*(parent for parent in above if parent[0] < len(pair[1])), (len(pair[1]), pair[2])]
        lines.append((line, tuple(key for _, key in above), pair[3] or "" if pair else line.strip()))
    return lines


def _conceal_yarn_login(registries: Registries, key: str, value: str, url: str) -> str:
    servers = [*filter(None, [parse_server(url)])]
    if key == "npmAuthToken":
        return registries.add_login(value, *servers)
    if ":" in value:
        user, _, password = value.partition(":")
        return f"{user}:{registries.add_login(password, *servers)}"
    return conceal_login(registries, "_auth", value, servers)


def _load_bun_file(registries: Registries) -> None:
    """Copy the ``[install]`` table of Bun's global settings."""
    paths = (f"{registries.config_home}/.bunfig.toml", f"{registries.home}/.bunfig.toml")
    install = next(filter(None, (get_nested(read_user_toml(registries, path), "install") for path in paths)), None)
    if not isinstance(install, dict):
        return

    if ca_file := install.get("cafile"):
        registries.add_ca_file(str(ca_file), registries.home, is_for_npm=True)
    handled_keys = ("registry", "scopes", "cafile", "cache", "globalDir", "globalBinDir")
    settings = {key: value for key, value in install.items() if key not in handled_keys}
    lines = ["[install]\n", write_toml(settings, lambda _, text: remove_logins(text))]

    if "registry" in install:
        lines.append(f"registry = {_conceal_bun_registry(registries, install['registry'])}\n")
    if isinstance(scopes := install.get("scopes"), dict):
        for name, registry in scopes.items():
            lines.append(f"scopes.{json.dumps(name)} = {_conceal_bun_registry(registries, registry)}\n")
    registries.home_files[".bunfig.toml"] = "".join(lines)


def _conceal_bun_registry(registries: Registries, registry: Any) -> str:
    """Return a registry, which is a URL or a table, as TOML."""

    def expand(value: object) -> str:
        return re.sub(r"\A\$(\w+)\Z", lambda match: registries.environment.get(match[1], ""), str(value))

    if not isinstance(registry, dict):
        return json.dumps(registries.trust_and_conceal(expand(registry)))
    table = {key: expand(registry[key]) for key in ("url", "username", "password", "token") if key in registry}
    server = parse_server(table.get("url", _NPM_REGISTRY))
    for key, value in table.items():
        if key != "username":
            table[key] = registries.trust_and_conceal(value) if key == "url" else registries.add_login(value, server)
    return f"{{ {', '.join(f'{key} = {json.dumps(value)}' for key, value in table.items())} }}"
