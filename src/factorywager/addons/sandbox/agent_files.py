"""The settings and login of the coding agent that a sandbox runs."""

import os
import re
from collections.abc import Sequence
from typing import Final

from .installations import expand_path
from .mounts import Mounts, ensure_directory

# For each agent: the variable that moves a path, and its default location.
_FILES: Final = {
    "aider": [
        ("", "~/.aider"),
        *(("", f"~/.aider.{name}:ro") for name in ("conf.yml", "model.settings.yml", "model.metadata.json")),
    ],
    "claude": [("CLAUDE_CONFIG_DIR", "~/.claude"), ("", "~/.claude.json")],
    "codex": [("CODEX_HOME", "~/.codex")],
    "gemini": [("", "~/.gemini")],
    "opencode": [
        *(("", f"$XDG_{kind}_HOME/opencode") for kind in ("CONFIG", "DATA", "STATE", "CACHE")),
        ("OPENCODE_CONFIG", ""),
        ("OPENCODE_CONFIG_DIR", ""),
    ],
}
# Directories in there that lead to the agent's processes outside, or that record their environment variables.
_HIDDEN: Final = {
    "claude": ("shell-snapshots", "session-env", "ide"),
    "codex": ("app-server-control", "app-server-daemon", "shell_snapshots"),
}
# Directories in there that hold the agent's own program, which also runs outside.
_READ_ONLY: Final = {"claude": ("local",), "codex": ("packages",)}
_PACKAGES: Final = {
    "@anthropic-ai/claude-code": "claude",
    "@google/gemini-cli": "gemini",
    "@openai/codex": "codex",
    "aider-chat": "aider",
    "opencode-ai": "opencode",
}
# Commands that start the program named in their arguments.
_LAUNCHER: Final = re.compile(
    r"(?:npx|pnpx|bunx|uvx|env|nice|node|python[\d.]*|(?:npm|pnpm|yarn|bun|mise|asdf|fnm) (?:exec|dlx|x)"
    r"|(?:uv|uv tool|pipx|poetry|volta) run) "
)
_OPTIONS_WITH_VALUE: Final = ("-p", "--package", "--from", "--with", "--python", "--spec", "--registry", "-u")


def identify_agent(command: Sequence[str]) -> str | None:
    """Return the name of the agent that a command starts, directly or through a launcher such as `npx`."""
    name = re.sub(r"(?<=.)(?:@|==).*", "", command[0])
    for package, agent in _PACKAGES.items():
        if name == package or f"/node_modules/{package}/" in command[0]:
            return agent
    if not name.startswith("@") and (name := os.path.basename(name)) in _FILES:
        return name
    launcher = _LAUNCHER.match(" ".join([name, *command[1:]]))
    rest = [*command[launcher[0].count(" ") :]] if launcher else []
    while rest and (rest[0].startswith("-") or re.match(r"\w+=[^=]", rest[0])):
        del rest[: 2 if rest[0] in _OPTIONS_WITH_VALUE else 1]
    return identify_agent(rest) if rest else None


def share_agent_files(mounts: Mounts, command: Sequence[str], home: str) -> None:
    """Share the files of the agent that a command starts, and no other agent's."""
    agent = identify_agent(command) or ""
    paths = [path for variable, default in _FILES.get(agent, ()) if (path := expand_path(default, variable))]
    if agent == "gemini" and (moved := expand_path("", "GEMINI_CLI_HOME")):
        paths = [f"{moved}/.gemini"]
    for path in paths:
        if path.endswith(("/opencode", "/.aider")):  # these agents create them at every start
            ensure_directory(path)
    mounts.share(paths, home)
    for path in map(os.path.realpath, paths):
        for program in (f"{path}/{name}" for name in _READ_ONLY.get(agent, ())):
            mounts.protect(program)


def hide_agent_servers(mounts: Mounts) -> None:
    """Hide the agents' sockets and saved environments wherever they are shared, even through `files`."""
    for agent, names in _HIDDEN.items():
        variable, default = _FILES[agent][0]
        for directory in {os.path.realpath(path) for path in (expand_path(default, variable), expand_path(default))}:
            if mounts.find_mount(directory) is not None and os.path.isdir(directory):
                for path in (f"{directory}/{name}" for name in names):
                    if ensure_directory(path):
                        mounts.protect(path)  # rejects a symbolic link
                        mounts.cover(path, ("--tmpfs", path))
