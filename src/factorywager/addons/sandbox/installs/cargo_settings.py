"""Cargo's settings for the sandbox, with placeholders for its tokens."""

import os
import re
from typing import Any, Final

from factorywager.addons.integrations.setup import cargo

from .registries import Registries, RegistryServer, has_secret_name, parse_server, remove_logins
from .toml_settings import read_user_toml, write_toml
from .workspace import get_nested, read_toml

# These lead to files and programs outside the sandbox.
_EXCLUDED_SETTINGS: Final = (
    ("build", "target-dir"),
    ("build", "build-dir"),
    ("build", "rustc-wrapper"),
    ("http", "cainfo"),
    ("http", "proxy"),
    ("install", "root"),
)
_EXCLUDED_VARIABLES: Final = ("CARGO_HOME", "CARGO_TARGET_DIR")


def load_cargo_settings(registries: Registries, root: str) -> set[RegistryServer]:
    """Give the command the user's settings, and return the servers of their git indexes."""
    paths = cargo.paths(registries.environment, registries.home, os.path.exists)
    config, credentials = (read_user_toml(registries, path) for path in paths)

    # The broker takes over the CA file and the proxy before they are removed from the command's settings.
    if ca_file := get_nested(config, "http", "cainfo"):
        registries.add_ca_file(str(ca_file), registries.home)
    if not registries.proxy:
        registries.proxy = registries.environment.get("CARGO_HTTP_PROXY") or get_nested(config, "http", "proxy") or ""
    for table, key in _EXCLUDED_SETTINGS:
        if isinstance(config.get(table), dict):
            config[table].pop(key, None)

    # Copying the user's settings makes their registries trusted, so it comes before the tokens.
    _copy_variables(registries)
    if config:
        _copy_config(registries, config, os.path.basename(paths[0]))
    registries.variables["CARGO_REGISTRY_GLOBAL_CREDENTIAL_PROVIDERS"] = "cargo:token"

    # The user's index wins over the project's of the same name, so that a project cannot redirect its token.
    project = read_toml(f"{root}/.cargo/config.toml")
    indexes = _list_by_name(project, "index") | _list_by_name(config, "index") | _list_variables(registries, "INDEX")
    tokens = _list_by_name(config, "token") | _list_by_name(credentials, "token") | _list_variables(registries, "TOKEN")
    for name, index in indexes.items():
        _add_token(registries, name, index, tokens.get(name), uses_store=cargo.PROGRAM in str(config))

    git_servers = {parse_server(index) for index in indexes.values() if not index.startswith("sparse+")}
    return registries.servers & git_servers


def _copy_variables(registries: Registries) -> None:
    # Cargo also reads each setting from a variable, such as CARGO_BUILD_TARGET_DIR.
    excluded = {*_EXCLUDED_VARIABLES, *(_to_variable_name(f"CARGO_{table}_{key}") for table, key in _EXCLUDED_SETTINGS)}
    for name, value in registries.environment.items():
        if not name.startswith("CARGO_") or name in excluded or has_secret_name(name):
            continue
        if name.endswith("_INDEX"):
            registries.variables[name] = registries.trust_and_conceal(value)
        else:
            registries.variables[name] = remove_logins(value)


def _copy_config(registries: Registries, config: dict[str, Any], file_name: str) -> None:
    def conceal(key: str, text: str) -> str:
        return registries.trust_and_conceal(text) if key in ("index", "registry") else remove_logins(text)

    registries.home_files[f".cargo/{file_name}"] = write_toml(config, conceal)


def _add_token(registries: Registries, name: str, index: str, token: str | None, *, uses_store: bool) -> None:
    """Give the command a placeholder for one registry's token.

    Args:
        token: the one in the user's files or variables, if any.
        uses_store: whether the user's configuration names our credential provider.
    """
    server = parse_server(index)
    # A server that only the project names gets no token, because the project may be a fresh clone.
    if server not in registries.servers:
        if token:
            registries.warn_untrusted("cargo's token", index, ".cargo/config.toml")
        return

    if not token and uses_store:
        login = registries.stored.helper("cargo", (index, index.removeprefix("sparse+").rstrip("/")))
        token = login[1] if login else None
    if token:
        registries.variables[f"CARGO_REGISTRIES_{name}_TOKEN"] = registries.add_login(token, server)


def _to_variable_name(name: str) -> str:
    return name.upper().replace("-", "_")


def _list_by_name(config: dict[str, Any], key: str) -> dict[str, str]:
    tables = config.get("registries")
    pairs = tables.items() if isinstance(tables, dict) else ()
    return {_to_variable_name(name): str(value) for name, table in pairs if (value := get_nested(table, key))}


def _list_variables(registries: Registries, key: str) -> dict[str, str]:
    """Return the values of variables such as ``CARGO_REGISTRIES_ACME_TOKEN``, by the registry's name."""
    return {
        match[1]: value
        for name, value in registries.environment.items()
        if (match := re.fullmatch(rf"CARGO_REGISTRIES_(\w+)_{key}", name))
    }
