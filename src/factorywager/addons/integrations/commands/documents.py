"""The documents of `integrate`."""

from typing import TypedDict

from factorywager.cli.schemas import DryRun


class IntegratedFile(TypedDict):
    """The changes in one file: lines that begin with ``-`` or ``+``, without the values that go."""

    path: str
    difference: list[str]


class AskedLogin(TypedDict):
    """A login that the program asked the store for, before it counted as moved."""

    login: str
    command: str
    answered: bool


class Integrated(TypedDict):
    """A program whose files were changed."""

    tool: str
    files: list[IntegratedFile]
    stored: list[str]
    restored: list[str]
    omitted: list[str]
    asked: list[AskedLogin]
    undone: bool
    dry_run: DryRun


class Integrable(TypedDict):
    """A program that can be set up."""

    tool: str
    path: str
    integrated: bool
    startable: bool
