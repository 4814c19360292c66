"""Whether Redis would still start after ``CONFIG REWRITE``.

The command writes every user and module into the main configuration file.  If one of them came from an included file or
from the command line, it is then defined twice, and the server refuses to start.
"""

import glob
import os
import shlex
from collections.abc import Iterator
from typing import Final

from factorywager.addons.databases.redis_session import RedisReply, RedisSession
from factorywager.errors import PlatformError
from factorywager.model.paths import identify_path
from factorywager.system.files.reading import read_regular_file
from factorywager.system.http_network import is_localhost

_MAX_FILE_SIZE: Final = 1 << 22  # bytes of a configuration file
_MAX_INCLUDE_DEPTH: Final = 8  # includes within includes
_BUILT_IN_MODULES: Final = ("vectorset", "lua")  # listed as modules by Redis 8 and Valkey 9.1, and never written

Directives = list[tuple[str, str]]  # each name, with its first argument


def find_rewrite_risk(session: RedisSession) -> str | None:
    """Why rewriting the configuration file could stop the server from starting; ``None`` if nothing suggests that."""
    try:
        info = _decode(session.command("INFO")).splitlines()
        users = set(_decode_list(session.command("ACL", "USERS")))
        has_requirepass = any(_decode_list(session.command("CONFIG", "GET", "requirepass"))[1:])
        default = session.command("ACL", "GETUSER", "default")
    except PlatformError:
        return "this user is not allowed to list the server's users and settings"

    facts = dict(line.partition(":")[::2] for line in info)
    if facts.get("config_file") == "":
        return None  # there is no file to rewrite, which the server reports itself

    # If the files cannot be read, as from another machine, no user or module is known to be in the main file.
    main, included = _read_local_config(session.host, facts) or ([], [])
    if any(name in ("user", "loadmodule") for name, _ in included):
        return "an included file defines users or modules"

    # The user `default` needs no `user` line if it has the password of `requirepass`, or none.
    if has_requirepass or _needs_no_password(default):
        users.discard("default")
    if users.difference(_list_arguments(main, "user")):
        return "some users may be defined in an included file or on the command line"

    if _count_loaded_modules(info) > len(_list_arguments(main, "loadmodule")):
        return "some modules may be loaded by an included file or on the command line"
    return None


def _needs_no_password(user: RedisReply) -> bool:
    """Whether a reply to ``ACL GETUSER`` describes an enabled user without a password."""
    return isinstance(user, list) and {"on", "nopass"} <= set(_decode_list(user[1]))


def _count_loaded_modules(info: list[str]) -> int:
    """Count the lines of ``INFO`` such as ``module:name=search,ver=…``, except those of built-in modules."""
    modules = [line.removeprefix("module:name=").partition(",")[0] for line in info if line.startswith("module:")]
    return sum(name not in _BUILT_IN_MODULES for name in modules)


def _list_arguments(directives: Directives, directive: str) -> list[str]:
    return [argument for name, argument in directives if name == directive]


def _read_local_config(host: str, facts: dict[str, str]) -> tuple[Directives, Directives] | None:
    """The directives of the main file and of the included ones, if the server runs here and all are readable."""
    try:
        # Behind a forwarded port, the same path is another file.
        process = f"/proc/{int(facts['process_id'])}"
        if not is_localhost(host) or not read_regular_file(f"{process}/comm", _MAX_FILE_SIZE).startswith(
            (b"redis", b"valkey")
        ):
            return None
        main = _read_directives(facts["config_file"])
        return main, list(_read_included(main, _MAX_INCLUDE_DEPTH))
    except OSError, KeyError, ValueError:
        return None


def _read_included(directives: Directives, depth: int) -> Iterator[tuple[str, str]]:
    for pattern in _list_arguments(directives, "include"):
        if not depth or not os.path.isabs(pattern):  # relative to a directory that the server has since left
            raise ValueError("the included file cannot be located")
        if "*" in pattern or "?" in pattern or "[" in pattern:
            os.listdir(os.path.dirname(pattern))  # glob would take an unreadable directory for an empty one
            paths = glob.glob(pattern)
        else:
            paths = [pattern]
        for path in paths:
            inner = _read_directives(path)
            yield from inner
            yield from _read_included(inner, depth - 1)


def _read_directives(path: str) -> Directives:
    directives = []
    for line in os.fsdecode(read_regular_file(identify_path(path), _MAX_FILE_SIZE)).splitlines():
        words = line.split()
        if len(words) > 1 and (name := words[0].strip("\"'").lower()) in ("user", "include", "loadmodule"):
            directives.append((name, shlex.split(line)[1] if words[1][0] in "\"'" else words[1]))
    return directives


def _decode(reply: RedisReply) -> str:
    return reply.decode("utf-8", "replace") if isinstance(reply, bytes) else ""


def _decode_list(reply: RedisReply) -> list[str]:
    return [_decode(element) for element in reply] if isinstance(reply, list) else []
