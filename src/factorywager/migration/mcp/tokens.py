"""`find_tokens`: the plaintext secrets in an MCP configuration file, and whether `import` can move each one."""

import os
import re
import shutil
from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from factorywager.detection.names import classify_name
from factorywager.detection.tokens import identify_token
from factorywager.errors import FactoryWagerError
from factorywager.formats.classification import find_suspicion, is_literal_value
from factorywager.formats.document import KeyPath
from factorywager.formats.names import make_display_key, may_be_secret
from factorywager.formats.structured.json_text import blank_comments
from factorywager.migration import drafts
from factorywager.model.paths import identify_path
from factorywager.model.reference import SCHEME
from factorywager.model.settings import PREFIX
from factorywager.model.shell import chain_commands

from .configs import McpConfig, McpServerEntry, is_mcp_file, list_project_configs, parse_config
from .launching import PROGRAM
from .wrapping import STORE_LOCATION_VARIABLES, read_wrapper

# What agents expand.  Gemini CLI also expands `$NAME`, anywhere in a string.
_VARIABLE: Final = r"\$\{[^{}]*\}|\{(?:env|file):[^{}]*\}"
_DEFAULT: Final = re.compile(r"\$\{(\w+):-([^{}]+)\}")
_OPTION: Final = r"--?[A-Za-z][A-Za-z_-]{0,40}"
_SCHEME: Final = r"(?:(?i:bearer|basic|token) +)?"
# The start of an argument that names the rest: `--api-key=`, `-e NAME=`, `--header "Authorization: Bearer "`.
_LABEL: Final = re.compile(
    rf"(?:(?:--env=|-e)?(?P<variable>[A-Z][A-Z0-9_]*)=|(?:--header=)?(?P<header>[A-Za-z][A-Za-z_-]*):(?!//|\S*@) *"
    rf"|(?P<option>{_OPTION})=){_SCHEME}(?=[^=\s])"
)
_SAMPLE: Final = re.compile(
    r"(?i)(?<![^\s=:/\"_-])(?:your[_-][a-z_-]*(?:key|token|secret|password|pat)|<[a-z][\w -]*>)(?![^\s@/&\"])"
)
_BEARER: Final = re.compile(r"(?i)(?:bearer|basic) +\S{8,}")
_URL_KEY: Final = re.compile(r"https://mcp\.zapier\.com/\S*/s/[\w=-]{20,}")
_WORD: Final = re.compile(r"""[^\s"',\[\]]+""")
_NAMES_OF_VARIABLES: Final = frozenset({"bearer_token_env_var", "env_http_headers", "env_vars", "env_key", "inputs"})
_REMOTE_KEYS: Final = frozenset({"url", "httpUrl", "serverUrl", "headers", "http_headers", "bearer_token"})

_ADVICE_TEMPLATE: Final = (
    "run `fw set --service my.logins NAME`, write {} in its place, "
    f"and start the agent with `{chain_commands('fw run -- {}', variables={'NAME': 'fw://my.logins/NAME'})}`"
)
_ADVICE: Final = {
    "claude": _ADVICE_TEMPLATE.format("${NAME}", "claude"),
    "cursor": _ADVICE_TEMPLATE.format("${env:NAME}", "cursor"),
    "gemini": _ADVICE_TEMPLATE.format("${NAME}", "gemini"),
    "opencode": _ADVICE_TEMPLATE.format("{env:NAME}", "opencode"),
    "codex": _ADVICE_TEMPLATE.format('`bearer_token_env_var = "NAME"` or `env_http_headers`', "codex"),
    "vscode": "write ${input:NAME} in its place and declare a password input, which VS Code stores itself",
}
_BRIDGE_ADVICE: Final = "use OAuth, or connect through a local command such as mcp-remote and import again"


class McpToken(NamedTuple):
    """One secret.

    Attributes:
        server: the name of its server; empty if it belongs to none.
        name: its variable, option or header; safe to print.
        path: the string that ends with the value; empty for a comment.
        reason: why it looks like a secret; `None` for a setting that the user asked for.
        problem: why it cannot be moved, and what to do; `None` if it can.
    """

    server: str
    name: str
    path: KeyPath
    value: str
    reason: str | None
    problem: str | None = None

    def __repr__(self) -> str:
        return f"McpToken({self.label!r})"

    @property
    def label(self) -> str:
        return f"{self.name} ({self.server})" if self.server else self.name


def find_movable_tokens(path: str) -> list[McpToken]:
    """The tokens that `fw import PATH` would move.  Empty for any other file, and for one that cannot be read."""
    try:
        raw = drafts.read(identify_path(path)) if is_mcp_file(path) else None
        tokens = find_tokens(parse_config(raw or b"", path), only_servers=True)
        return [token for token in tokens if token.problem is None]
    except FactoryWagerError:
        return []


def list_files_with_tokens(paths: Iterable[str]) -> list[str]:
    """Those of these files, and of the agents' files in these folders, that have movable tokens."""
    files: list[str] = []
    for path in dict.fromkeys(paths):
        if os.path.isdir(path):
            files += list_project_configs(path)
        else:
            files.append(path)
    return [file for file in {identify_path(file): file for file in files}.values() if find_movable_tokens(file)]


def find_tokens(
    config: McpConfig, settings: Collection[str] | None = (), *, only_servers: bool = False
) -> list[McpToken]:
    """Every secret in the file.

    Args:
        settings: variables to include even if they do not look like secrets; `None` for all.
        only_servers: skip the agent's other state, such as its history, which can have megabytes.
    """
    tokens: list[McpToken] = []
    servers, seen = config.servers, set[KeyPath]()
    for server in servers:
        if server.argv:
            seen |= {server.get_argv_path(index) for index in range(len(server.argv))}
            seen |= {(*server.path, server.env_key, name) for name, value in server.env.items() if type(value) is str}
            tokens += _find_in_command(config, server, settings)
    names = {server.path: server.name for server in servers}
    for path, value in _list_scalars(config.root, ()):
        if path not in seen and _NAMES_OF_VARIABLES.isdisjoint(path):
            owner = find_server_path(names, path)
            if owner or not only_servers:
                tokens += _find_outside_command(config, names.get(owner, ""), path, path[len(owner) :], value)
    return [*tokens, *_find_in_comments(config)]


def find_server_path(servers: Container[KeyPath], path: KeyPath) -> KeyPath:
    """The path of the server that a value belongs to; empty if there is none."""
    return next((path[:size] for size in range(2, len(path) + 1) if path[:size] in servers), ())


def _find_in_command(config: McpConfig, server: McpServerEntry, settings: Collection[str] | None) -> Iterator[McpToken]:
    """Yield the secrets in a server's variables and arguments, and the settings that the user has asked for."""
    obstacle = _find_obstacle(config, server)
    for name, judged_name, path, value in _list_env_and_arguments(server):
        is_variable = path[-2:] == (server.env_key, name)
        reason = _find_secret_reason(config, judged_name, value)

        problem: str | None
        if is_variable and _is_read_by_fw(name):
            # Such a variable never moves. It is reported if it holds a secret, and not just the path of one.
            if reason is None or name.endswith("_FILE"):
                continue
            problem = "fw itself reads this variable; remove it from the file"
        elif reason is not None:
            problem = _find_secret_problem(config, value, obstacle, is_program=path == server.get_argv_path(0))
        elif is_variable and _should_move_setting(config, name, value, settings):
            problem = obstacle
        else:
            continue

        yield McpToken(
            server=server.name, name=make_display_key(name), path=path, value=value, reason=reason, problem=problem
        )


def _is_read_by_fw(variable: str) -> bool:
    return variable.startswith(PREFIX) or variable in (*STORE_LOCATION_VARIABLES, "PATH")


def _should_move_setting(config: McpConfig, name: str, value: str, settings: Collection[str] | None) -> bool:
    """Return whether a variable moves although it does not look like a secret; see `find_tokens` for ``settings``."""
    if settings is not None and name not in settings:
        return False
    # The agent expands `${HOME}/data` only as long as it is in the file.
    return is_literal_value(name, value) and not _has_variable(config, value)


def _find_secret_problem(config: McpConfig, value: str, server_obstacle: str | None, *, is_program: bool) -> str | None:
    """Return why a secret in a server's command cannot move, and what to do; ``None`` if it can."""
    if _has_variable(config, value):
        return "the agent expands a variable in this value; write the value out in full, then import again"
    if "\0" in value or re.search("[\ud800-\udfff]", value):
        return "the value is not valid text; fix it, then import again"
    if server_obstacle is not None:
        return server_obstacle
    if is_program:
        return "it is part of the command's name; pass it in a variable, then import again"
    return None


def _list_env_and_arguments(server: McpServerEntry) -> list[tuple[str, str, KeyPath, str]]:
    """The server's variables and arguments: a name to show, a name to judge by, the path and the value."""
    words = server.argv
    candidates = [
        (name, name, (*server.path, server.env_key, name), value)
        for name, value in server.env.items()
        if type(value) is str
    ]

    option = ""  # the previous word, if this one may be its value
    for index, word in enumerate(words):
        if re.fullmatch(_OPTION, str(word)):
            option = _name_next_argument(word, words)
            continue

        if isinstance(word, str):
            name, value = _split_argument(word, option, index)
            # A name such as "argument 3" says nothing about the value.
            judged_name = "" if " " in name else name
            candidates.append((name, judged_name, server.get_argv_path(index), value))
        option = ""
    return candidates


def _name_next_argument(option: str, words: Sequence[object]) -> str:
    """Return the name that an option gives to the word after it; empty if it takes no value, like ``--no-auth``."""
    if option.startswith(("--no-", "--disable-")):
        return ""

    # `-p` is a password in `--user root -p secret`, but not in `docker run --user root -p 80:80`.
    if option == "-p" and "run" not in words:
        if any(word in ("-u", "--user", "--username") for word in words):
            return "--password"
    return option


def _split_argument(word: str, option: str, index: int) -> tuple[str, str]:
    """Return an argument's name and its value: ``--api-key`` and ``abc`` for ``--api-key=abc``."""
    # A shell's script moves as a whole, even if it starts with `MODE=dev`.
    if option in ("-c", "-lc"):
        return option, word

    # What looks like a label can belong to the secret, as in `--password PART=of-it`.
    label = _LABEL.match(word)
    if label and not may_be_secret(label[0].rstrip("=: ")) and not classify_name(option.lstrip("-"), word):
        name = label["variable"] or label["header"] or label["option"]
        return name, word[label.end() :]

    if option:
        return option, word
    if index == 0:
        return "command", word
    return f"argument {index}", word


def _find_obstacle(config: McpConfig, server: McpServerEntry) -> str | None:
    """Why the server would not start through `fw run`."""
    program = server.argv[0]
    if _includes_arguments(program):
        return "`command` includes arguments; move them to `args`, then import again"
    if program.startswith("~"):
        return "`command` starts with ~, which `fw run` does not expand; write the full path, then import again"
    if read_wrapper(server) is None and any(SCHEME in str(word) for word in server.argv):
        return "the arguments have a reference that `fw run` would resolve; remove it, then import again"

    # A project's file starts fw by its bare name. A PATH such as `/opt/bin:${PATH}` still has the user's folders.
    path = str(server.env.get("PATH", "$PATH"))
    if config.project is not None and "PATH" not in path and shutil.which(PROGRAM, path=path) is None:
        return f"the server sets a PATH without {PROGRAM}; add its folder, then import again"

    for name in (*STORE_LOCATION_VARIABLES, "PYTHONHOME"):
        user_value = os.environ.get(name)
        server_value = server.env.get(name, user_value)
        if server_value == user_value:
            continue
        # `"HOME": "${env:HOME}"` only passes the user's value on.
        if not re.fullmatch(rf"\$?\{{?(?:env:)?{name}(?::-)?\}}?", str(server_value)):
            return f"the server sets {name}, so `fw run` may not reach your store; remove it, then import again"
    return None


def _includes_arguments(command: str) -> bool:
    """Tell a command line such as ``npx -y server`` from a path with a space, such as ``/opt/My Tools/server``."""
    first_word, _, rest = command.partition(" ")
    if not rest:
        return False
    has_argument_syntax = re.search(r" [-@]|=|://", command) is not None
    starts_with_path = re.search(r"[/\\]", first_word) is not None
    return has_argument_syntax or not starts_with_path


def _find_outside_command(
    config: McpConfig, server: str, path: KeyPath, inner: KeyPath, value: str
) -> Iterator[McpToken]:
    """A value that is not passed to a command, so `fw run` cannot supply it."""
    name = next((key for key in reversed(inner) if isinstance(key, str)), "")
    reason = _find_secret_reason(config, name, value)
    if reason is None:
        return

    # Agents keep IDs, counters and option names in these files too, so a weak sign counts only if a server gets it.
    reaches_server = bool(server) and not {*_REMOTE_KEYS, "env", "environment"}.isdisjoint(inner)
    if _is_weak_sign(reason, value) and not reaches_server:
        return

    problem = _describe_outside_problem(config, server, inner)
    yield McpToken(server=server, name=make_display_key(name), path=path, value=value, reason=reason, problem=problem)


def _is_weak_sign(reason: str, value: str) -> bool:
    """Return whether a value only looks random, or only has a secret's name and is short or without a digit."""
    if reason == "name":
        return len(value) < 12 or not re.search(r"\d", value)
    return reason == "random"


def _describe_outside_problem(config: McpConfig, server: str, inner: KeyPath) -> str:
    """Return why a secret outside of a command cannot move, and what to do. ``inner`` is its path in the server."""
    if server:
        # Codex expands no variable in a URL, so its usual advice would not work.
        if inner[0] == "url" and config.agent == "codex":
            return f"a remote server has no command to wrap; {_BRIDGE_ADVICE}"
        if inner[0] in _REMOTE_KEYS:
            return f"a remote server has no command to wrap; {_ADVICE.get(config.agent, _BRIDGE_ADVICE)}"
        if inner[0] in ("env", "environment"):
            return "it must be a string, and the server needs a `command`; fix the entry, then import again"
    elif config.agent != "opencode":
        return "it does not belong to an MCP server; remove it by hand if the agent does not need it"
    return f"it is not passed to a server's command; {_ADVICE.get(config.agent, 'remove it by hand')}"


def _find_in_comments(config: McpConfig) -> Iterator[McpToken]:
    plain = config.text if config.is_toml else blank_comments(config.text)
    if plain == config.text and not config.is_toml:
        return

    for number, (line, code) in enumerate(zip(config.text.split("\n"), plain.split("\n"), strict=True), 1):
        if config.is_toml:
            comment = re.sub(r"""\A(?:"(?:[^"\\]|\\.)*+"|'[^']*+'|[^#])*+""", "", line)
        else:
            comment = "" if line == code else "".join(a if a != b else " " for a, b in zip(line, code, strict=True))

        pairs = re.findall(r"""([\w-]+)["']?\s*[:=,]\s*["']([^"']+)["']""", comment)
        pairs += [("", word) for word in _WORD.findall(comment) if identify_token(word) or "://" in word]
        for name, value in pairs:
            if reason := _find_secret_reason(config, name, value):
                yield McpToken(
                    server="",
                    name=f"line {number}",
                    path=(),
                    value=value,
                    reason=reason,
                    problem="a comment contains a secret; delete it",
                )
                break


def _has_variable(config: McpConfig, value: str) -> bool:
    return _remove_variables(config, value) != value


def _remove_variables(config: McpConfig, value: str) -> str:
    return re.sub(rf"{_VARIABLE}|\$\w+" if config.agent == "gemini" else _VARIABLE, "\1", value)


def _find_secret_reason(config: McpConfig, name: str, value: str) -> str | None:
    """Why a value looks like a secret.  Of one with variables, only the literal parts count."""
    # The default in `${TOKEN:-secret}` is plaintext too.
    for variable, default in _DEFAULT.findall(value):
        if suspicion := find_suspicion(variable, default):
            return suspicion.reason

    # The character \1 takes the place of each variable, and of each sample such as `<YOUR_TOKEN>`.
    text = _SAMPLE.sub("\1", _remove_variables(config, value).strip().strip("\"'"))
    if SCHEME in text:
        return None
    if "\1" in text:
        return _find_template_reason(config, name, value, text)

    # `--key` is how `@smithery/cli` takes its API key.
    judged_name = "api-key" if name == "--key" else name.lstrip("-")
    if suspicion := find_suspicion(judged_name, text):
        return suspicion.reason

    if _BEARER.fullmatch(text) and is_literal_value(name, text):
        return "header"
    if _URL_KEY.match(text) and is_literal_value(name, text):
        return "URL with a key"
    return None


def _find_template_reason(config: McpConfig, name: str, value: str, marked_text: str) -> str | None:
    """Return why a value looks like a secret although it has variables or samples, which ``marked_text`` marks."""
    if config.agent == "gemini" and re.search(r"\w\$[a-z0-9]", value):
        # `pa$word91` is a password with a dollar sign, although Gemini CLI sees a variable in it.
        suspicion = find_suspicion(name, value)
    else:
        # Harmless words fill the gaps, so that `postgres://app:secret@${HOST}/shop` is still a URL with a password.
        with_host = re.sub(r"(?<=://)\x01|(?<=@)\x01|(?<=/)\x01", "host", marked_text)
        suspicion = find_suspicion("", with_host.replace("\1", "xxx"))

    if suspicion is None or suspicion.reason == "random":
        return None
    return suspicion.reason


def _list_scalars(value: object, path: KeyPath) -> Iterator[tuple[KeyPath, str]]:
    if isinstance(value, dict | list):
        children = value.items() if isinstance(value, dict) else enumerate(value)
        for key, child in children:
            yield from _list_scalars(child, (*path, key))
    elif type(value) in (str, int):
        yield path, str(value)
