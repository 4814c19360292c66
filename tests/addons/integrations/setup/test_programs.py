"""Each real tool gets its credentials, and can tell a locked store, a missing entry and an invalid value apart."""

from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from harness.pages.helper_matrix import Matrix
from harness.servers.guarded_server import GuardedServer

from .conftest import Helpers
from .programs import PROGRAMS, Place, Program, required

pytestmark = pytest.mark.external


class Asking(NamedTuple):
    """A program, its server, and the entry that it asks for."""

    name: str
    program: Program
    place: Place
    server: GuardedServer

    @property
    def entry(self) -> str:
        return self.program.entry.format(host=f"127.0.0.1:{self.server.port}")

    def call(self) -> str:
        return self.program.call(self.place, self.server)

    def sent(self) -> str:
        """Everything that could be a credential."""
        posted = [each.partition(b"\r\n\r\n")[2].decode(errors="replace") for each in self.server.requests]
        return "\n".join([*self.server.said, *posted])

    def saw(self, matrix: Matrix, **cells: str) -> None:
        matrix.saw(self.name, self.program.version(self.place), **cells)


@pytest.fixture(params=PROGRAMS)
def asking(request: pytest.FixtureRequest, helpers: Helpers, tmp_path: Path) -> Iterator[Asking]:
    required(request.param)
    for name in ("server", "work"):
        (tmp_path / name).mkdir()
    program = PROGRAMS[request.param]
    server = program.serve(tmp_path / "server")
    yield Asking(request.param, program, Place(helpers, tmp_path / "work"), server)
    server.stop()


def test_each_tool_authenticates_with_the_stored_credential(asking: Asking) -> None:
    asking.place.helpers.set(asking.entry, asking.program.value)
    said = asking.call()
    assert asking.program.sent in asking.sent(), said
    assert "error: " not in said
    assert "made-up" not in said


@pytest.mark.long
def test_a_tool_reports_a_locked_store_and_sends_no_credentials(asking: Asking, matrix: Matrix) -> None:
    asking.place.helpers.set(asking.entry, asking.program.value)
    asking.place.helpers.lock()
    said = asking.call()
    assert asking.program.locked in said
    assert "made-up" not in asking.sent()
    doctor = " ".join(asking.place.helpers.command.fw("doctor", status=5).text.split())
    place = asking.entry.partition(":")[2].replace("bob@", "")
    assert f"{asking.program.tool} {place}" in doctor
    asking.saw(matrix, store_locked=f"`{asking.program.locked}`")


def test_a_missing_entry_is_not_reported_as_a_locked_store(asking: Asking, matrix: Matrix) -> None:
    said = asking.call()
    assert asking.program.missing in said
    assert "passphrase" not in said
    asking.saw(matrix, secret_missing=f"`{asking.program.missing}`")


def test_a_multiline_value_arrives_whole_or_not_at_all(asking: Asking, matrix: Matrix) -> None:
    asking.place.helpers.set(asking.entry, "first-line\nsecond")
    said = asking.call()
    assert "second" not in said
    if asking.program.lines is None:
        assert b64encode(b"bob:first-line\nsecond").decode() in asking.sent()
    else:
        assert asking.program.lines in said
        assert "first-line" not in asking.sent()
    asking.saw(matrix, multiline_value=f"`{asking.program.lines}`" if asking.program.lines else "both lines are sent")
