"""Find the Worker that wrangler's options, configuration and variables select, as its `secret` commands do.

Unlike `wrangler deploy`, they ignore a build's redirected configuration (.wrangler/deploy/config.json).
"""

import os
import re
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Deadline
from factorywager.migration.init.wrangler import parse_config
from factorywager.model.paths import format_path, identify_path
from factorywager.system.files.reading import FileKind, decode_file_text, read_user_file

ENVIRONMENT_VARIABLE: Final = "CLOUDFLARE_ENV"
ACCOUNT_VARIABLE: Final = "CLOUDFLARE_ACCOUNT_ID"

_FILES: Final = ("wrangler.json", "wrangler.jsonc", "wrangler.toml")  # each is searched upward before the next
_CONFIG_FILE: Final = FileKind("a file that wrangler reads", max_size=1 << 24)
_OPTIONS: Final = ("--env", "--name", "--config", "--cwd", "--env-file", "--profile")
_SHORT_OPTIONS: Final = {"-e": "--env", "-c": "--config"}
_TYPES: Final = {"name": str, "account_id": str, "vars": dict}
_ASSIGNMENT: Final = re.compile(
    r"""^[ \t]*(?:export[ \t]+)?(CLOUDFLARE_ENV|(?:CLOUDFLARE|CF)_ACCOUNT_ID)(?:[ \t]*=|: )[ \t]*["'`]?([^\s"'`#]*)""",
    re.MULTILINE,
)


class Worker(NamedTuple):
    """A Worker, and how it was selected.

    Attributes:
        account: empty if wrangler takes it from the login.
        environment: empty for the top level of the configuration.
        environments: all that the configuration has.
        aliases: those of them that name this Worker.
        plain_variables: the names in its ``vars``.
        options: those that lead to the same configuration, dotenv files and login, without ``--env`` and ``--name``.
        is_explicit: whether the user typed ``--env`` or ``--name``.
    """

    name: str
    account: str
    environment: str
    environments: Sequence[str]
    aliases: Collection[str]
    plain_variables: Collection[str]
    options: Sequence[str]
    is_explicit: bool


def find_worker(arguments: Sequence[str], directory: str, shell: Mapping[str, str]) -> Worker:
    """Return the Worker that wrangler would use with these arguments, folder and variables.

    Raises:
        ArgumentValueError: they select none, or something that is not supported.
        CorruptError: the configuration is not valid.
    """
    options, env_files = _parse_options(arguments)
    directory = identify_path(os.path.join(directory, options.get("--cwd", "")))
    path = os.path.join(directory, options["--config"]) if "--config" in options else _find_config(directory)
    config = _read_config(path) if path else {}

    # Only `--env staging` makes wrangler read `.env.staging`; CLOUDFLARE_ENV=staging does not.
    typed_environment = options.get("--env")
    env_files = env_files or _list_env_files(typed_environment)
    variables = _read_variables([os.path.join(directory, file) for file in env_files], shell)
    environment = options.get("--env", variables.get(ENVIRONMENT_VARIABLE, ""))
    _require_plain_worker(config, environment)

    environments = config.get("env", {})
    section = environments.get(environment, {}) if environment else config
    configured_name = section.get("name") or _append_environment(config.get("name", ""), environment)
    if "--name" in options:
        # `--name api --env eu` selects `api-eu`, but with CLOUDFLARE_ENV=eu, `--name api` selects `api`.
        name = _append_environment(options["--name"], typed_environment)
    else:
        name = configured_name
        # Without any environments in the file, wrangler only appends --env to the name, and warns.
        known = environments or [typed_environment or ""]
        _require_configured_worker(name, environment, [*filter(None, known)], format_path(path or directory))

    # The file's `vars` say nothing about another Worker that `--name` selects.
    plain_variables = list(section.get("vars", ())) if name == configured_name else []
    return Worker(
        name=name,
        account=_find_account(section, config, variables),
        environment=environment,
        environments=list(environments),
        aliases=[alias for alias, table in environments.items() if table.get("name") == name],
        plain_variables=plain_variables,
        options=_format_options(options, path, env_files),
        is_explicit="--env" in options or "--name" in options,
    )


def _find_account(section: Mapping[str, Any], config: Mapping[str, Any], variables: Mapping[str, str]) -> str:
    """Return the account's ID, or nothing if it is unknown. The configuration wins over the variables."""
    from_variables = variables.get(ACCOUNT_VARIABLE, variables.get("CF_ACCOUNT_ID", ""))
    account: str = section.get("account_id") or config.get("account_id") or from_variables
    # A text such as $OTHER is no ID, because wrangler expands it.
    return account if re.fullmatch(r"[\w-]+", account) else ""


def _format_options(options: Mapping[str, str], config_path: str | None, env_files: Sequence[str]) -> list[str]:
    """Return the arguments for `Worker.options`."""
    pinned = {**options, "--config": config_path} if config_path else options
    arguments = [f"{option}={value}" for option, value in pinned.items() if option not in ("--env", "--name")]
    # Node.js would take the spelling --env-file for its own option.
    return arguments + [f"--envFile={file}" for file in env_files]


def _parse_options(arguments: Sequence[str]) -> tuple[dict[str, str], list[str]]:
    """Return the options that have one value, and the values of ``--env-file``."""
    options: dict[str, str] = {}
    env_files: list[str] = []
    words = iter(arguments)
    option = ""
    for word in words:
        if option == "--env-file" and not word.startswith("-"):
            env_files.append(word)
            continue

        option, equals, attached = word.partition("=")
        option = _SHORT_OPTIONS.get(option, option)
        if option not in _OPTIONS:
            raise ArgumentValueError(
                f"fw does not know what {option} means to wrangler", hint=f"after --, use only {', '.join(_OPTIONS)}"
            )

        value = attached if equals else next(words, "-")
        if option in options or value.startswith("-") or not (value or option == "--env"):
            raise ArgumentValueError(f"{option} needs exactly one value", hint="correct the options after --")
        if option == "--env-file":
            env_files.append(value)
        else:
            options[option] = value
    return options, env_files


def _find_config(directory: str) -> str | None:
    folders = [Path(directory), *Path(directory).parents]
    paths = (os.path.join(folder, file) for file in _FILES for folder in folders)
    return next(filter(os.path.isfile, paths), None)


def _read_config(path: str) -> Mapping[str, Any]:
    if not os.path.isfile(path) or not path.endswith((".toml", ".json", ".jsonc")):
        raise ArgumentValueError(f"{format_path(path)} is not a TOML or JSON file", hint="correct --config")
    try:
        config = parse_config(_read_text(path), path)
        sections = [config, *config.get("env", {}).values()]
        if all(isinstance(section.get(key, kind()), kind) for section in sections for key, kind in _TYPES.items()):
            return config
    except OSError, ValueError, RecursionError, AttributeError:
        pass
    raise CorruptError(f"cannot read the Worker's name from {format_path(path)}", hint="fix the file and try again")


def _read_text(path: str) -> str:
    return decode_file_text(read_user_file(path, _CONFIG_FILE, Deadline(None)).raw)


def _list_env_files(typed_environment: str | None) -> list[str]:
    stems = [".env", f".env.{typed_environment}"] if typed_environment else [".env"]
    return [f"{stem}{suffix}" for stem in stems for suffix in ("", ".local")]


def _read_variables(paths: Sequence[str], shell: Mapping[str, str]) -> dict[str, str]:
    """Return wrangler's own variables. A later file overrides an earlier one, and the shell overrides both."""
    variables: dict[str, str] = {}
    for path in paths:
        if os.path.isfile(path) and os.access(path, os.R_OK):
            variables.update(_ASSIGNMENT.findall(_read_text(path)))
    return variables | {name: text for name, text in shell.items() if text}


def _require_plain_worker(config: Mapping[str, Any], environment: str) -> None:
    if config.get("pages_build_output_dir"):
        raise ArgumentValueError(
            "this is a Cloudflare Pages project, and only Workers are supported",
            hint='use the host `command`, with `-- wrangler pages secret put "{name}"`',
        )
    if environment and config.get("legacy_env") is False:
        raise ArgumentValueError(
            "service environments (legacy_env = false) are not supported, and wrangler has removed them",
            hint=f'use the host `command`, with `-- wrangler secret put "{{name}}" --env {environment}`',
        )


def _append_environment(name: str, environment: str | None) -> str:
    return f"{name}-{environment}" if name and environment else name


def _require_configured_worker(name: str, environment: str, environments: Collection[str], source: str) -> None:
    if not name:
        raise ArgumentValueError(
            f"found no Worker's name in {source}",
            hint="run the command in the Worker's folder, or add `-- --config FILE` or `-- --name WORKER`",
        )
    if environment and environment not in environments:
        raise ArgumentValueError(
            f"{source} has no environment {environment}; it has {', '.join(environments) or 'none'}",
            hint=f"correct --env or {ENVIRONMENT_VARIABLE}, or name the Worker instead: `-- --name {name}`",
        )
