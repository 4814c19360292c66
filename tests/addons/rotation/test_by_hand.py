"""The user creates the new value and revokes the old one; the driver checks both with the issuer."""

import os
import re
import socket
from collections.abc import Iterator

import pytest

from addons.rotation.campaign import NOW, operations, store, stored
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.rotations import Rotations, RotationTask
from factorywager.errors import ConflictError, InteractionNotAllowedError, InteractionRequiredError, PlatformError
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.records.journal import Stage
from harness.servers.web_server import WebServer

OLD = "ghp_" + "a" * 36
NEW = "ghp_" + "b" * 36


class Issuer(WebServer):
    """Answers 200 to a valid token, 401 to another one, or always the same."""

    def __init__(self) -> None:
        self.valid = {OLD}
        self.status = 0
        self.later = 0  # of the next requests, so many are put off
        super().__init__(self._answer)

    def _answer(self, connection: socket.socket) -> None:
        (token,) = re.findall(rb"(?i)authorization: Bearer (\S+)", self.requests[-1])
        status = self.status or (200 if token.decode() in self.valid else 401)
        if self.later:
            self.later -= 1
            connection.sendall(b"HTTP/1.1 429 Later\r\nRetry-After: 0\r\nContent-Length: 0\r\n\r\n")
            return
        connection.sendall(b"HTTP/1.1 %d Said\r\nContent-Length: 0\r\n\r\n" % status)


@pytest.fixture
def issuer() -> Iterator[Issuer]:
    issuer = Issuer()
    yield issuer
    issuer.stop()


def _rotations(answer: str | None) -> Rotations:
    ask = None if answer is None else lambda question: Secret(answer)
    return Rotations(operations(), drivers.make, os.environ, NOW, ask=ask)


def test_rotation_finishes_once_the_new_value_works_and_the_old_is_revoked(issuer: Issuer) -> None:
    ref = store("github", OLD)
    task = RotationTask(ref, "by-hand", {"check": f"{issuer.url}/user"})
    mine = _rotations(NEW)
    with pytest.raises(ConflictError, match="does not accept the new value"):
        run(mine.rotate(task))
    issuer.valid.add(NEW)
    with pytest.raises(InteractionRequiredError, match=r"github: .* still valid. Delete it in GitHub under Settings"):
        run(mine.rotate(task))
    assert stored(ref) == NEW
    (journal,) = run(mine.journals())
    issuer.valid.remove(OLD)
    assert run(mine.resume(journal)).stage is Stage.DONE


def test_rotate_changes_nothing_if_it_cannot_prompt_or_verify(issuer: Issuer) -> None:
    ref = store("github", OLD)
    task = RotationTask(ref, "by-hand", {"check": issuer.url})
    mine = _rotations(None)
    with pytest.raises(InteractionNotAllowedError):
        run(mine.rotate(task))
    assert run(mine.journals()) == []  # nothing was made: there is nothing to resume
    issuer.status = 503
    with pytest.raises(PlatformError, match=r"cannot verify the value: .* returned HTTP 503"):
        run(mine.rotate(task))
    assert (stored(ref), run(mine.journals())) == (OLD, [])


def test_check_is_retried_if_the_issuer_is_temporarily_busy(issuer: Issuer) -> None:
    issuer.valid, issuer.later = {NEW}, 2
    ref = store("github", OLD)
    assert run(_rotations(NEW).rotate(RotationTask(ref, "by-hand", {"check": issuer.url}))).stage is Stage.DONE
    assert (issuer.later, stored(ref)) == (0, NEW)


def test_rotate_fails_if_the_new_value_equals_the_old() -> None:
    ref = store("github", OLD)
    with pytest.raises(ConflictError, match="the same as the old one"):
        run(_rotations(OLD).rotate(RotationTask(ref, "by-hand", {})))


def test_undo_restores_the_old_value_after_a_manual_rotation(issuer: Issuer) -> None:
    ref = store("github", OLD)
    mine = _rotations(NEW)
    run(mine.rotate(RotationTask(ref, "by-hand", {})))
    (journal,) = run(mine.journals())
    run(mine.check_undo(journal))
    assert stored(ref) == NEW
    run(mine.undo(journal))  # the old value was not removed yet, as far as is known
    assert (stored(ref), run(mine.journals())) == (OLD, [])


def test_undo_fails_once_the_issuer_rejects_the_old_value(issuer: Issuer) -> None:
    ref = store("github", OLD)
    mine = _rotations(NEW)
    issuer.valid.add(NEW)
    with pytest.raises(InteractionRequiredError):
        run(mine.rotate(RotationTask(ref, "by-hand", {"check": issuer.url})))
    issuer.valid.remove(OLD)
    (journal,) = run(mine.journals())
    journal = run(mine.resume(journal))
    for refused in (mine.check_undo(journal), mine.undo(journal)):
        with pytest.raises(ConflictError, match="can no longer be restored"):
            run(refused)
    assert (stored(ref), run(mine.journals())[0].stage) == (NEW, Stage.DONE)
