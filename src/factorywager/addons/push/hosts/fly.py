"""Fly.io, through flyctl."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ....model.shell import join_arguments
from ....records.pushes import Destination
from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....flow import Flow
    from ....project.project import Project
    from ..client import HostClient


class Fly(Host):
    title, programs, tokens = "Fly.io", ("fly", "flyctl"), ("FLY_API_TOKEN", "FLY_ACCESS_TOKEN")
    max_bytes = 65_536  # what flyctl reads from standard input
    has_digests = True
    afterwards = "Run `fly secrets deploy` to apply the changes."

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        yield from ()
        words = join_arguments([*filter(None, [self.target.environment]), *self.arguments])
        return Destination(f"{self.title} {words}".rstrip(), {"folder": self.target.folder, "words": words})

    def build_list_call(self) -> Sequence[str]:
        return ["secrets", "list", "--json", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: str(row["digest"]) for row in document or ()}  # Go prints an empty list as null

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        for name, value in changes.items():
            verb, operand = ("unset", name) if value is None else ("set", f"{name}=-")
            yield Call([name], ["secrets", verb, "--stage", operand, *self.arguments], value)

    def find_value_problem(self, value: bytes) -> str | None:
        text = (value[:-1] if self.describe_loss(value) else value).decode(errors="replace")
        if not text:
            return "fly does not accept an empty value"
        if text != text.strip():
            return "fly would strip the whitespace around it"
        return super().find_value_problem(value)

    def describe_loss(self, value: bytes) -> str:
        is_pem = value.startswith(b"-----BEGIN ") and value.endswith(b"-----\n")
        return "fly drops the key's final newline" if is_pem else ""
