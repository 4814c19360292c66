"""The settings of pip and uv for the sandbox, with placeholders for their credentials."""

import re
from typing import Any, Final
lazy import configparser

from factorywager.errors import CorruptError

from .registries import Registries, has_secret_name, parse_server, remove_logins
from .toml_settings import read_user_toml, write_toml
from .workspace import get_nested, read_toml

_INDEX: Final = re.compile(r"index|find.links|url|mirror", re.IGNORECASE)
_INPUT: Final = re.compile(r"constraint|requirement|override|find-links")
# These lead to files and programs outside the sandbox.
_EXCLUDED_SETTINGS: Final = frozenset(
    ["cache-dir", "client-cert", "config-file", "env-file", "http-proxy", "https-proxy", "keyring-provider", "log",
    "no-proxy", "python-bin-dir", "system-python", "tool-bin-dir", "tool-dir", "user"]
)  # fmt: skip
_UV_LOGIN: Final = re.compile(r"UV_INDEX_(\w+)_(USERNAME|PASSWORD)")


def load_python_settings(registries: Registries, root: str) -> None:
    """Give the command the user's settings."""
    pip_keyring = _load_pip_files(registries)
    uv_table = _load_uv_files(registries)
    environment = registries.environment
    uses_keyring = {
        "PIP": pip_keyring,
        "UV": environment.get("UV_KEYRING_PROVIDER", uv_table.get("keyring-provider")) == "subprocess",
    }

    for name, value in environment.items():
        tool, _, key = name.partition("_")
        if tool in uses_keyring and not _UV_LOGIN.fullmatch(name) and not key.startswith("PUBLISH"):
            concealed = _conceal_setting(registries, key.lower().replace("_", "-"), value, uses_keyring[tool])
            if concealed is not None:
                registries.variables[name] = concealed

    if uv_table:
        for table in (uv_table, uv_table.get("pip", {})):
            for key in _EXCLUDED_SETTINGS:
                table.pop(key, None)
        registries.home_files[".config/uv/uv.toml"] = write_toml(
            uv_table, lambda key, text: _conceal_setting(registries, key, text, uses_keyring["UV"]) or ""
        )

    _load_uv_logins(registries, uv_table, root)


def _conceal_setting(registries: Registries, key: str, value: str, uses_keyring: bool) -> str | None:
    """Return one of the user's settings as the command gets it, or ``None`` if it does not."""
    if key == "cert":
        registries.add_ca_file(value)
    elif key == "proxy":
        registries.proxy = registries.proxy or value
    elif key not in _EXCLUDED_SETTINGS and not has_secret_name(key):
        if _INPUT.search(key):
            words = (re.sub(r"\A~(?=/)", lambda _: registries.home, word) for word in value.split())
            registries.inputs += [path for word in words if (path := word.removeprefix("file://"))[:1] == "/"]
        return (
            registries.trust_and_conceal(value, uses_keyring=uses_keyring)
            if _INDEX.search(key)
            else remove_logins(value)
        )
    return None


def _load_pip_files(registries: Registries) -> bool:
    """Merge pip's files into one, and return whether pip looks for passwords in the store."""
    environment = registries.environment
    override = environment.get("PIP_CONFIG_FILE")
    paths = ["/etc/xdg/pip/pip.conf", "/etc/pip.conf"]
    paths += [override] if override else [f"{registries.home}/.pip/pip.conf", f"{registries.config_home}/pip/pip.conf"]
    texts = {path: text for path in paths if override != "/dev/null" and (text := registries.read_user_file(path))}
    sections: dict[str, dict[str, str]] = {}
    for path, text in texts.items():
        parser = configparser.RawConfigParser()
        try:
            parser.read_string(text)
        except configparser.Error:
            raise CorruptError(f"{path} is not a valid pip configuration", hint="fix it, then try again") from None
        for name in parser.sections():
            sections.setdefault(name, {}).update({key.replace("_", "-"): value for key, value in parser.items(name)})
    provider = environment.get("PIP_KEYRING_PROVIDER", get_nested(sections, "global", "keyring-provider"))
    lines = []
    for name, section in sections.items():
        lines.append(f"[{name}]")
        for key, value in section.items():
            if (concealed := _conceal_setting(registries, key, value, provider == "subprocess")) is not None:
                lines.append(f"{key} = {concealed}".replace("\n", "\n  "))
    if lines:
        registries.home_files[".config/pip/pip.conf"] = "\n".join([*lines, ""])
    return bool(provider == "subprocess")


def _load_uv_files(registries: Registries) -> dict[str, Any]:
    override = registries.environment.get("UV_CONFIG_FILE")
    merged: dict[str, Any] = {}
    paths = [override] if override else ["/etc/uv/uv.toml", f"{registries.config_home}/uv/uv.toml"]
    for path in paths:
        for key, value in read_user_toml(registries, path).items():
            before = merged.get(key)
            merged[key] = [*value, *before] if isinstance(value, list) and isinstance(before, list) else value
    return merged


def _load_uv_logins(registries: Registries, user_table: dict[str, Any], root: str) -> None:
    """Pass ``UV_INDEX_NAME_PASSWORD`` as a placeholder for the index of that name."""
    environment = registries.environment
    logins = [login for name in environment if (login := _UV_LOGIN.fullmatch(name))]
    if not logins:
        return

    tables = [get_nested(read_toml(f"{root}/pyproject.toml"), "tool", "uv"), read_toml(f"{root}/uv.toml"), user_table]
    indexes = [index for table in tables if isinstance(listed := get_nested(table, "index"), list) for index in listed]
    pairs = [(str(get_nested(index, "name")), str(get_nested(index, "url"))) for index in indexes]
    index_settings = f"{environment.get('UV_INDEX', '')} {environment.get('UV_DEFAULT_INDEX', '')}"
    pairs += re.findall(r"(?<!\S)([\w.-]+)=(\S+)", index_settings)
    urls = {re.sub(r"\W", "_", name.upper()): url for name, url in pairs}  # the user's own come last, and win

    for login in logins:
        if (url := urls.get(login[1])) is None:
            continue
        if (server := parse_server(url)) in registries.servers:
            registries.variables[login[0]] = registries.add_login(environment[login[0]], server)
        elif login[2] == "PASSWORD":
            registries.warn_untrusted(login[0], url, "configuration")
