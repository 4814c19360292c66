"""The supported tools and their modules: one in `helpers` to answer a tool, and one in `setup` to configure it."""

from importlib import import_module
from typing import TYPE_CHECKING, Final, cast

lazy from .setup.agents import AgentIntegration

if TYPE_CHECKING:
    from .interfaces import Integrable, Tool

# coding agents, which are set up for one project
AGENTS: Final = ("claude", "codex", "cursor", "gemini", "opencode")


def helper(name: str) -> Tool:
    """The module that answers a tool."""
    return cast("Tool", import_module(f".helpers.{name}", __package__))


def integration(name: str) -> Integrable:
    """The module that sets a tool up, or the agent."""
    if name in AGENTS:
        return AgentIntegration(name)
    return cast("Integrable", import_module(f".setup.{name}", __package__))
