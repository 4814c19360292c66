"""The types of the ``--json`` output of `inject`, `export --all` and `hook`."""

from typing import Annotated, NotRequired, TypedDict

from factorywager.cli.schemas import DryRun, Schema


class Injected(TypedDict):
    """A template that was filled."""

    template: str
    output: str | None
    values: list[str]
    dry_run: DryRun
    text: NotRequired[Annotated[str, Schema(description="the rendered text; absent with --output")]]


class LeftEntry(TypedDict):
    """An entry that another program cannot have, or changes."""

    service: str
    name: str
    why: str


class ExportedAll(TypedDict):
    """The entries that `--all` has written."""

    store: str
    file: str | None
    entries: int
    left: list[LeftEntry]
    altered: Annotated[list[LeftEntry], Schema(description="exported, but the other program shows them differently")]


class HookScript(TypedDict):
    shell: str
    script: str
