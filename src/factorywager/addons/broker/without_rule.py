"""Choose the secrets without a rule that get an inert placeholder, so that the app and its tests can start."""

import os
from typing import TYPE_CHECKING, Final

lazy from .placeholders.inert import make_inert_placeholder

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from factorywager.project.resolver import Resolver

# An agent prefers these variables to its own login, so a placeholder would lock it out.
_AGENT_LOGINS: Final = {
    "claude": ("ANTHROPIC_API_KEY", "ANTHROPIC_AUTH_TOKEN", "CLAUDE_CODE_OAUTH_TOKEN"),
    "codex": ("OPENAI_API_KEY", "CODEX_API_KEY"),
    "gemini": ("GEMINI_API_KEY", "GOOGLE_API_KEY", "GOOGLE_APPLICATION_CREDENTIALS"),
}
_GH_LOGINS: Final = ("GH_TOKEN", "GITHUB_TOKEN")  # so does gh, which every agent uses


def make_inert_values(resolver: Resolver, names: Iterable[str], command: Sequence[str]) -> dict[str, str]:
    """Return a placeholder for each of these secrets that the app cannot start without."""
    logins = _list_logins(command)
    values = {}
    for name in names:
        if name in logins or not _is_needed(resolver, name):
            continue
        if text := make_inert_placeholder(resolver.manifest.declarations[name], _find_sample(resolver, name)):
            values[name] = text
    return values


def _list_logins(command: Sequence[str]) -> list[str]:
    program = os.path.splitext(os.path.basename(command[0]))[0]
    # Any other program, such as a shell, may start any agent.
    agents = [program] if program in _AGENT_LOGINS else list(_AGENT_LOGINS)
    return [*_GH_LOGINS, *(name for agent in agents for name in _AGENT_LOGINS[agent])]


def _is_needed(resolver: Resolver, name: str) -> bool:
    # Without a placeholder, the app's own default applies.
    if not resolver.manifest.requires(resolver.manifest.declarations[name]) or resolver.dotenv.explain_absence(name):
        return False

    # A placeholder would hide the value that the app's loader finds in the file, or builds from other lines.
    layout = resolver.dotenv.layout_by_variable.get(name)
    if layout is None or not layout.loaders:
        return True
    line = layout.find_base_line(name)
    return line is None or line.refers_to_store or line.is_empty


def _find_sample(resolver: Resolver, name: str) -> str:
    layout = resolver.dotenv.layout_by_variable.get(name)
    examples = () if layout is None else layout.examples
    return next((file.lines[name].without_any_quotes for file in examples if name in file.lines), "")
