"""Vercel, through its CLI."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, Final

from ....model.shell import join_arguments
from ....records.pushes import Destination
from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....flow import Flow
    from ....project.project import Project
    from ..client import HostClient


class Vercel(Host):
    title, programs, tokens = "Vercel", ("vercel",), ("VERCEL_TOKEN",)
    # The CLI reads its input once and silently drops the rest, so a value must fit the pipe's buffer.
    max_bytes = {"win32": 4096, "darwin": 16_384}.get(sys.platform, 65_536)
    afterwards = "The changes take effect with your next deployment."
    ENVIRONMENTS: Final = ("production", "preview", "development")

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        yield from ()
        words = join_arguments([*filter(None, [self.target.environment]), *self.arguments])
        return Destination(f"{self.title} {words}".rstrip(), {"folder": self.target.folder, "words": words})

    def build_list_call(self) -> Sequence[str]:
        return ["env", "ls", self.target.environment, "--format", "json", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["key"]: str(row["updatedAt"]) for row in document["envs"] if not row.get("gitBranch")}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        environment = self.target.environment
        sensitive = [] if environment == "development" else ["--sensitive"]  # Vercel rejects it there
        for name, value in changes.items():
            verb, options = ("rm", []) if value is None else ("add", ["--force", *sensitive])
            yield Call([name], ["env", verb, name, environment, *options, "--yes", *self.arguments], value)

    def find_value_problem(self, value: bytes) -> str | None:
        if not value:
            return "vercel ignores an empty value"
        if value.endswith(b"\n") and value.count(b"\n") == 1:
            return "vercel would drop its final newline"
        return super().find_value_problem(value)
