"""Find the logins in a value, with their servers, and replace them.

The text may be a URL, a connection string, a document such as AWS's for databases, or lines like ``DB_PASSWORD=…``.
"""

import json
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial
from itertools import cycle
from typing import Final, NamedTuple
from urllib.parse import quote

from factorywager.detection.login import Login

from .parts import SecretPart, SecretParts, find_secret_parts, is_within_size_limits
from .tls_names import is_tls_option, normalize_name

_PARENT_AND_KEY: Final = re.compile(r"(?P<parent>(?:.*\.)?)\"?(?P<name>[^.\"]+)\"?")
# The meaning of a member, by the end of its name.  The part before it names one server: DB_HOST and DB_USER.
_FIELD: Final = re.compile(
    r"(?P<of>.*?)(?:(?P<user>username|userid|user|uid|login|usr)|(?P<password>password|passwd|passphrase|pass|pwd|pw)"
    r"|(?P<host>hostaddr|hostname|host|server|servername|datasource|address|addr|endpoint)|(?P<port>port|portnumber)"
    r"|(?P<database>databasename|database|dbname|initialcatalog|db|path)"
    r"|(?P<engine>engine|scheme|dialect|adapter|driver|connection|protocol))"
)
_SEPARATORS: Final = re.compile(r"[\s_-]")
_DUPLICATE_SUFFIX: Final = re.compile(r"-[0-9]+\Z")  # `members` numbers the second option of a name
_OPTIONS_PREFIX: Final = re.compile(r"(?i)\A(?:dialect)?options\.(?=ssl|tls)")  # Django, Sequelize
_PORT: Final = re.compile(r":[0-9]+\Z")
_SERVICE: Final = re.compile(r"[?& ]service=|\Aservice=")
# These apply to DB_HOST even without the prefix DB_.
_UNPREFIXED_TLS_OPTIONS: Final = ("sslmode", "sslrootcert", "ssl", "tls", "usessl")


class FoundLogin(NamedTuple):
    """A login, and its server.

    Attributes:
        name: that of the password, as `SecretPart.name`.
        login: its user is ``None`` if the text has none.
        engine: the kind of server, as the text has it, in lower case: ``postgres``, ``mysql``; or empty.
        hosts: each with its port, if the text has one; empty if it has none.
        path: the database, as in a URL: ``/shop``.
        tls_options: every option that may be about TLS, as the text spells it, and libpq's ``service``.
        is_certain: whether the parse is unambiguous; ``a:b`` could be a login or just a password.
        replace: returns the whole text with a different login here; ``None`` keeps the user.
    """

    name: str
    login: Login
    engine: str
    hosts: tuple[str, ...]
    path: str
    tls_options: tuple[tuple[str, str], ...]
    is_certain: bool
    replace: Callable[[Login], str]

    def __repr__(self) -> str:
        return f"FoundLogin({self.name!r})"

    def matches(self, login: Login) -> bool:
        """Whether it is this login; an unknown user matches any user."""
        return self.login.password == login.password and (
            None in (self.login.user, login.user) or self.login.user == login.user
        )


def find_logins(text: str) -> list[FoundLogin]:
    """The logins in a text; none in a password by itself."""
    return _group_logins(find_secret_parts(text, include_public=True), text)


def list_contained_secrets(text: str) -> list[Login]:
    """List what other values may have copied from this one: the whole value, its logins, and its secret parts."""
    parts = find_secret_parts(text, include_public=True)
    logins = _group_logins(parts)
    known = {found_login.login.password for found_login in logins}
    others = [Login(None, part.text) for part in parts if part.is_secret and part.text not in known]
    return [Login(None, _strip_newline(text)), *(found_login.login for found_login in logins), *others]


def contains_secret(text: str, secrets: Collection[Login]) -> bool:
    """Whether a text is one of these secrets, or has it within.

    Args:
        secrets: see `list_contained_secrets`.
    """
    passwords = {secret.password for secret in secrets}
    if _strip_newline(text) in passwords:
        return True
    parts = find_secret_parts(text, include_public=True)
    logins = _group_logins(parts)
    if any(found_login.matches(secret) for found_login in logins for secret in secrets):
        return True
    others = {found_login.name for found_login in logins}  # of another user, with the same password
    return any(part.is_secret and part.text in passwords and part.name not in others for part in parts)


def apply_secret_change(text: str, old: str, new: str) -> str | None:
    """Update a text that contains part of the value ``old`` with the corresponding part of ``new``.

    Returns:
        ``None`` if it holds no part of it.

    Raises:
        ArgumentValueError: it cannot hold the new one.
    """
    if text == old:
        return new
    updated, body = text, _strip_newline(text)
    for before, replacement in _pair_changes(old, new):
        if body == before.password:
            return replacement.password + text[len(body) :]
        if before.user is not None and text == before.user:
            return replacement.user
        updated = replace_login(updated, before, replacement)
    return None if updated == text else updated


def replace_login(text: str, before: Login, replacement: Login) -> str:
    """Replace a login wherever the text has it, and also its password where that occurs alone.

    Raises:
        ArgumentValueError: a place cannot hold the new one.
    """
    new_user = None if replacement.user == before.user else replacement.user

    # Each replacement moves the other parts, so the text is parsed again.
    while True:
        parts = find_secret_parts(text, include_public=True)
        logins = _group_logins(parts)
        outdated = next((login for login in logins if login.matches(before) and not login.matches(replacement)), None)
        if outdated is None:
            break
        text = outdated.replace(Login(new_user, replacement.password))

    # A login that still has the old password belongs to another user, and keeps it.
    names_in_logins = {login.name for login in logins}
    while before.password != replacement.password:
        lone_copies = (
            part
            for part in parts
            if part.is_secret and part.text == before.password and part.name not in names_in_logins
        )
        lone_copy = next(lone_copies, None)
        if lone_copy is None:
            break
        text = lone_copy.replace(replacement.password)
        parts = find_secret_parts(text, include_public=True)
    return text


def _pair_changes(old: str, new: str) -> list[tuple[Login, Login]]:
    """The secrets within a value, each with its replacement; or else the value itself with the new one."""
    first, last = list_contained_secrets(old), list_contained_secrets(new)
    within = list(zip(first[1:], last[1:], strict=False)) if len(first) == len(last) else []
    return [(before, replacement) for before, replacement in within if before != replacement] or [(first[0], last[0])]


def _strip_newline(text: str) -> str:
    """A value without the trailing newline that some programs add."""
    return text.rstrip("\r\n")


def _group_logins(parts: SecretParts, text: str = "") -> list[FoundLogin]:
    """Group the parts of a text into logins.

    Args:
        text: the text itself, if the logins' addresses and TLS options are needed.
    """
    members = _list_members(parts, text) if text else []
    groups = _group_fields(parts)

    logins = []
    for (parent, prefix), own_fields in groups.items():
        if "password" not in own_fields or not own_fields["password"].text:
            continue

        # ADMIN_PASSWORD shares an unprefixed HOST or USER. If those have their own PASSWORD, it needs an ADMIN_USER.
        unprefixed = groups.get((parent, ""), {})
        shares_fields = "user" in own_fields or "password" not in unprefixed
        fields = {**unprefixed, **own_fields} if shares_fields else own_fields
        login = _make_login(fields, tuple(_select_tls_options(members, parent, prefix)))

        # With postgres://app:…@first/shop?host=second, psql connects to the second host.
        is_postgres_url = login.engine.startswith("postgres") and fields["engine"].name == f"{parent}scheme"
        if is_postgres_url and not prefix:
            login = login._replace(hosts=apply_libpq_parameters(login.hosts, _select_url_parameters(members, parent)))
        logins.append(login)
    return logins


def _list_members(parts: SecretParts, text: str) -> list[tuple[str, str]]:
    """The name and value of everything in a text that may be a connection option."""
    members = [(part.name, part.text) for part in parts]
    members += _read_json_switches(text)

    # Only `service=` is libpq's option. In a document, a member named "service" means something else.
    if _SERVICE.search(text):
        return members
    return [(name, value) for name, value in members if name.rpartition(".")[2] != "service"]


def _group_fields(parts: SecretParts) -> dict[tuple[str, str], dict[str, SecretPart]]:
    """The fields of each parent and prefix: ``prod.DB_USER`` is the ``user`` of ``("prod.", "db")``."""
    groups: dict[tuple[str, str], dict[str, SecretPart]] = {}
    for part in parts:
        # Inside a URL or a document, a password such as `a:b` only looks like another login.
        if parts.is_certain and not part.is_certain:
            continue
        path = _PARENT_AND_KEY.fullmatch(part.name)
        if path is None:
            continue
        field = _FIELD.fullmatch(_SEPARATORS.sub("", path["name"]).lower())
        if field is not None:
            fields = groups.setdefault((path["parent"], field["of"]), {})
            fields.setdefault(str(field.lastgroup), part)
    return groups


def _select_url_parameters(members: list[tuple[str, str]], parent: str) -> dict[str, str]:
    """The last value of each parameter of the URL whose members begin with ``parent``."""
    parameters = {}
    for full_name, value in members:
        name = full_name.removeprefix(parent)
        # The member "host" is the URL's own address. A `host` parameter comes after it, and is named "host-2".
        if full_name.startswith(parent) and name != "host":
            parameters[_DUPLICATE_SUFFIX.sub("", name)] = value
    return parameters


def apply_libpq_parameters(hosts: Sequence[str], parameters: Mapping[str, str]) -> tuple[str, ...]:
    """The hosts of a PostgreSQL URL, whose ``host`` and ``port`` parameters override its address.

    There are none if the numbers of hosts and ports differ. A socket is followed by the address that it overrides,
    because it may exist only where the app runs.
    """
    names = [_PORT.sub("", host) for host in hosts]
    ports = [host[len(name) + 1 :] for host, name in zip(hosts, names, strict=True)] or [""]
    if parameters.get("host"):
        names = parameters["host"].split(",")
    if "port" in parameters:
        ports = parameters["port"].split(",")
    if len(ports) not in (1, len(names)):
        return ()
    chosen = tuple(map(_with_port, names, cycle(ports)))
    if parameters.get("host", "").startswith("/"):
        return chosen + apply_libpq_parameters(hosts, {**parameters, "host": ""})
    return chosen


def _select_tls_options(members: list[tuple[str, str]], parent: str, prefix: str) -> Iterator[tuple[str, str]]:
    """The TLS options beside a login whose members are named PARENT.PREFIX_USER and so on."""
    siblings = [member for member in members if member[0].startswith(parent)]
    names = {name for name, _ in siblings}
    for full_name, text in siblings:
        if full_name.rpartition(".")[0] in names:  # a piece of an option that is also here in full
            continue
        name = _OPTIONS_PREFIX.sub("", _DUPLICATE_SUFFIX.sub("", full_name.removeprefix(parent).strip('"')))

        if not prefix:
            if is_tls_option(name) or name == "service":
                yield name, text
            continue

        # SSLMODE and DB_SSLMODE both apply to DB_HOST, but CACHE_SSLMODE does not.
        normalized = normalize_name(name)
        without_prefix = normalized.removeprefix(prefix)
        if normalized in _UNPREFIXED_TLS_OPTIONS:
            yield normalized, text
        elif normalized.startswith(prefix) and is_tls_option(without_prefix):
            yield without_prefix, text


def _read_json_switches(text: str) -> Iterator[tuple[str, str]]:
    """The booleans of a JSON document, such as ``"ssl": true``, which `find_secret_parts` omits."""
    try:
        pending = [("", json.loads(text))] if text.lstrip().startswith("{") and is_within_size_limits(text) else []
    except ValueError, RecursionError:
        return
    while pending:
        name, value = pending.pop()
        if isinstance(value, bool):
            yield name, str(value).lower()
        elif isinstance(value, dict):
            pending += [(f"{name}.{key}" if name else key, member) for key, member in value.items()]
        elif isinstance(value, list):
            pending += [(f"{name}[{index}]", member) for index, member in enumerate(value)]


def _make_login(fields: Mapping[str, SecretPart], tls_options: tuple[tuple[str, str], ...]) -> FoundLogin:
    texts = {field: part.text for field, part in fields.items()}
    engine = texts.get("engine", "").lower()
    user = texts.get("user") or ("default" if engine.startswith("redis") else None)  # as its URLs mean it
    ports = texts.get("port", "").split(",")
    hosts = [host for host in texts.get("host", "").split(",") if host]

    return FoundLogin(
        fields["password"].name,
        Login(user, texts["password"]),
        engine,
        tuple(_with_port(host, ports[min(index, len(ports) - 1)]) for index, host in enumerate(hosts)),
        f"/{quote(texts.get('database', ''), safe='')}",
        tls_options,
        fields["password"].is_certain,
        partial(_replace_login_parts, fields["password"], fields.get("user")),
    )


def _with_port(host: str, port: str) -> str:
    is_address = host.count(":") > 1 and not host.startswith(("[", "/"))
    host = f"[{host}]" if is_address else host
    return host if not port or _PORT.search(host) else f"{host}:{port}"


def _replace_login_parts(password: SecretPart, user: SecretPart | None, login: Login) -> str:
    text = password.replace(login.password)
    if login.user is None or user is None or user.text == login.user:
        return text
    user_parts = (
        part
        for part in find_secret_parts(text, include_public=True)
        if (part.name, part.text) == (user.name, user.text)
    )
    return next(user_parts).replace(login.user)
