"""`Door`: a rotation target that needs no server, and fails on request."""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from addons.rotation.campaign import STEPS
from factorywager.addons.rotation.driver import Driver, Facts, Means
from factorywager.addons.rotation.drivers.generated import Generated
from factorywager.errors import ConflictError
from factorywager.flow import Flow
from factorywager.model import Secret


class Door(Generated):
    """A target that keeps what it accepts in a file.

    Args:
        trouble: by verb: what happens instead, or after it was done.
    """

    driver = "door"

    def __init__(self, path: Path, facts: Facts, trouble: Mapping[str, Any] | None = None) -> None:
        super().__init__({})
        self.path = path
        self.facts = facts
        self.overlap = facts.overlap
        self.undoable = 12 if facts.mints else STEPS  # what it has revoked cannot come back
        self.trouble = dict(trouble or {})
        self.options: dict[str, Any] = {}

    def make(self, name: str, means: Means) -> Flow[Driver]:
        yield from ()
        return Door(self.path, self.facts, self.trouble)  # whose verbs may be replaced

    # --- for the test -----------------------------------------------------------------------------

    def renew(self) -> str:
        value = os.urandom(8).hex()
        self._write([value])
        return value

    def accepts(self, value: str) -> bool:
        return value in json.loads(self.path.read_text())

    # --- for the rotation ---------------------------------------------------------------------------

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        if not self.facts.mints:
            return (yield from super().mint(old, identity))
        value = f"made-for-{identity}"
        self._write(sorted({*json.loads(self.path.read_text()), value}))
        return Secret(value)

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        yield from ()
        self._fail("before install")
        if new.reveal() == self.trouble.get("had before"):
            raise ConflictError("a password may not be used again")
        others = json.loads(self.path.read_text()) if self.facts.overlap else []
        self._write(sorted({*others, new.reveal()}))
        self._fail("after install")

    def verify(self, value: Secret) -> Flow[bool]:
        yield from ()
        self._fail("verify")
        text = value.reveal()
        return self.accepts(text) and not ("refuses the new one" in self.trouble and len(text) == 32)

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        yield from ()
        self._write([each for each in json.loads(self.path.read_text()) if each != value.reveal()])

    def _write(self, values: list[str]) -> None:
        draft = self.path.with_suffix(".draft")
        draft.write_text(json.dumps(values))
        draft.replace(self.path)

    def _fail(self, at: str) -> None:
        if at in self.trouble:
            raise self.trouble[at]
