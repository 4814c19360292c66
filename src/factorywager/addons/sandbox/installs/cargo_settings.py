"""Cargo's settings for the sandbox, with placeholders for its tokens."""

from __future__ import annotations

import os
import re
from typing import Any, Final

from ...integrations.setup import cargo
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
    environment = registries.environment
    paths = cargo.paths(environment, registries.home, os.path.exists)
    config, credentials = (read_user_toml(registries, path) for path in paths)
    if ca_file := get_nested(config, "http", "cainfo"):
        registries.add_ca_file(str(ca_file), registries.home)
    registries.proxy = (
        registries.proxy or environment.get("CARGO_HTTP_PROXY") or get_nested(config, "http", "proxy") or ""
    )
    for table, key in _EXCLUDED_SETTINGS:
        if isinstance(config.get(table), dict):
            config[table].pop(key, None)
    outside = {*_EXCLUDED_VARIABLES, *(f"CARGO_{table}_{_to_variable_name(key)}" for table, key in _EXCLUDED_SETTINGS)}
    for name, value in environment.items():
        if name.startswith("CARGO_") and name not in map(str.upper, outside) and not has_secret_name(name):
            registries.variables[name] = (
                registries.trust_and_conceal(value) if name.endswith("_INDEX") else remove_logins(value)
            )
    if config:
        registries.home_files[f".cargo/{os.path.basename(paths[0])}"] = write_toml(
            config,
            lambda key, text: (
                registries.trust_and_conceal(text) if key in ("index", "registry") else remove_logins(text)
            ),
        )
    registries.variables["CARGO_REGISTRY_GLOBAL_CREDENTIAL_PROVIDERS"] = "cargo:token"
    project = read_toml(f"{root}/.cargo/config.toml")
    indexes = {**_list_by_name(project, "index"), **_list_by_name(config, "index")}
    indexes |= {found[1]: environment[found[0]] for found in _match_variables(registries, "INDEX")}
    tokens = {**_list_by_name(config, "token"), **_list_by_name(credentials, "token")}
    tokens |= {found[1]: environment[found[0]] for found in _match_variables(registries, "TOKEN")}
    for name, index in indexes.items():
        server, token = parse_server(index), tokens.get(name)
        if server not in registries.servers:
            if token:
                registries.warn_untrusted("cargo's token", index, ".cargo/config.toml")
            continue
        if not token and cargo.PROGRAM in str(config):
            found = registries.stored.helper("cargo", (index, index.removeprefix("sparse+").rstrip("/")))
            token = found[1] if found else None
        if token:
            registries.variables[f"CARGO_REGISTRIES_{name}_TOKEN"] = registries.add_login(token, server)
    of_git = (parse_server(index) for index in indexes.values() if not index.startswith("sparse+"))
    return {server for server in of_git if server in registries.servers and server is not None}


def _to_variable_name(name: str) -> str:
    return name.upper().replace("-", "_")


def _list_by_name(config: dict[str, Any], key: str) -> dict[str, str]:
    tables = config.get("registries")
    pairs = tables.items() if isinstance(tables, dict) else ()
    return {_to_variable_name(name): str(value) for name, table in pairs if (value := get_nested(table, key))}


def _match_variables(registries: Registries, key: str) -> list[re.Match[str]]:
    return [found for name in registries.environment if (found := re.fullmatch(rf"CARGO_REGISTRIES_(\w+)_{key}", name))]
