"""GitHub Actions, through gh."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from ....model.shell import join_arguments
from ....records.pushes import Destination
from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....flow import Flow
    from ....project.project import Project
    from ..client import HostClient


class GitHub(Host):
    title, programs, tokens = "GitHub", ("gh",), ("GH_TOKEN", "GH_ENTERPRISE_TOKEN")
    max_bytes = 48 * 1024  # GitHub's documentation of secrets

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        yield from ()
        words = join_arguments([*filter(None, [self.target.environment]), *self.arguments])
        return Destination(f"{self.title} {words}".rstrip(), {"folder": self.target.folder, "words": words})

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--json", "name,updatedAt", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: str(row["updatedAt"]) for row in document}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        extra = self.arguments
        for name, value in changes.items():
            if value is None:
                yield Call([name], ["secret", "delete", name, *extra])
            elif value.endswith((b"\n", b"\r")):
                # gh strips these from plain input. Its dotenv parser keeps them, but fails on a final " or \.
                quoted = re.sub(rb'[\\"$]', rb"\\\g<0>", value).replace(b"\n", rb"\n").replace(b"\r", rb"\r")
                yield Call([name], ["secret", "set", "--env-file", "-", *extra], b'%s="%s"\n' % (name.encode(), quoted))
            else:
                yield Call([name], ["secret", "set", name, *extra], value)

    def find_name_problem(self, name: str) -> str | None:
        if name.upper().startswith("GITHUB_"):
            return "GitHub reserves names that start with GITHUB_"
        return None if name == name.upper() else "GitHub would change the name to upper case"
