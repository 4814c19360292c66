"""Cloudflare Workers, through wrangler."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

from ....model.shell import join_arguments
from ....records.pushes import Destination
from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....flow import Flow
    from ....project.project import Project
    from ..client import HostClient


class Cloudflare(Host):
    title, programs, tokens = "Cloudflare", ("wrangler",), ("CLOUDFLARE_API_TOKEN", "CLOUDFLARE_API_KEY")
    max_bytes = 5 * 1024  # this and the size of a batch are from Cloudflare's documentation of Workers
    caution = "Cloudflare deploys the changes at once."
    afterwards = "Cloudflare confirms new and deleted names, but not changed values."
    _BATCH: Final = 100

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        yield from ()
        words = join_arguments([*filter(None, [self.target.environment]), *self.arguments])
        return Destination(f"{self.title} {words}".rstrip(), {"folder": self.target.folder, "words": words})

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--format", "json", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: None for row in document}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        # `secret put` would strip trailing whitespace, and deploy once for each secret.
        texts = [(name, None if value is None else value.decode()) for name, value in changes.items()]
        for start in range(0, len(texts), self._BATCH):
            batch = dict(texts[start : start + self._BATCH])
            yield Call(list(batch), ["secret", "bulk", *self.arguments], json.dumps(batch).encode())
