"""Each real tool sends the login that it sends in a plaintext copy, which is the same home directory without `fw`."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from harness.isolated import Isolated

from .differential import DRIVERS, Account, Servers, find_secrets
from .differential_cases import CASES, Case

pytestmark = pytest.mark.long


class Sent(NamedTuple):
    """A request's exit status, and the logins that the servers accepted."""

    status: int
    logins: set[str]


class Trial:
    """A case's two home directories: `user` has `fw`, and `plaintext` does not."""

    def __init__(self, machine: Isolated, case: Case) -> None:
        self.case = case
        self.driver = DRIVERS[case.tool]
        self._servers = Servers(machine, self.driver)
        self.user, self.plaintext = Account(machine, "user", self.driver), Account(machine, "plain", self.driver)
        self.user.install_fw()
        for account in (self.user, self.plaintext):
            account.write(case.files)
            if case.prepare:
                account.check(case.prepare)

    def ask_plaintext(self) -> list[Sent]:
        """Return what the user's tool must send."""
        expected = self._send_requests(self.plaintext, "")
        for sent in expected:
            assert sent.status == 0, "the request fails in the plaintext copy"
            assert sent.logins, "the plaintext copy sends no login"
        return expected

    def ask_user(self, *, is_set_up: bool) -> list[Sent]:
        return self._send_requests(self.user, self.driver.prefix if is_set_up else "")

    def integrate(self, arguments: str, status: int = 0) -> str:
        """Return all that `fw integrate TOOL` prints, which must not include a secret."""
        done = self.user.run(f"fw integrate {self.case.tool} {arguments}")
        screen = done.out.decode() + done.err
        print(screen)  # shown if the test fails
        assert done.status == status
        assert not find_secrets(screen)
        return screen

    def read_files(self, account: Account) -> dict[str, str]:
        return {name: account.read(name) for name in self.case.files}

    def find_plaintext(self) -> set[str]:
        return find_secrets("\n".join(self.read_files(self.user).values()))

    def _send_requests(self, account: Account, prefix: str) -> list[Sent]:
        results = []
        for request in self.case.requests:
            self._servers.logins.clear()
            done = account.run(prefix + request)
            print(f"{account.home.name}$ {prefix}{request}\n{done.err}")
            results.append(Sent(done.status, set(self._servers.logins)))
        return results


@pytest.fixture(params=[pytest.param(case, id=case.name, marks=[pytest.mark.smoke] * case.is_in_ci) for case in CASES])
def trial(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Trial]:
    with Isolated(tmp_path) as machine:
        yield Trial(machine, request.param)


def test_tool_sends_the_same_login_as_without_fw_after_integrate_a_new_login_and_undo(trial: Trial) -> None:
    case = trial.case
    expected = trial.ask_plaintext()
    assert trial.ask_user(is_set_up=False) == expected

    _set_up(trial)
    if case.agrees:
        assert trial.ask_user(is_set_up=True) == expected
    else:
        assert case.says, "the setup must say that the tool can send another login"

    if case.new_login:
        _log_in_again(trial)
        former, expected = expected, trial.ask_plaintext()
        assert expected != former, "the new login changes nothing in the plaintext copy"
        assert trial.ask_user(is_set_up=True) == expected

    if case.status == 0:
        trial.integrate("--undo")
    assert trial.ask_user(is_set_up=False) == expected
    if case.has_same_files:
        assert trial.read_files(trial.user) == trial.read_files(trial.plaintext)


def _set_up(trial: Trial) -> None:
    case = trial.case
    statement = re.search(case.says, trial.integrate(case.arguments, case.status))
    assert statement, f"the setup does not say {case.says!r}"
    # A setup that moved nothing would agree with every plaintext copy.
    assert trial.find_plaintext() == set(case.stays)
    if case.advice:
        trial.user.check(statement.expand(case.advice))


def _log_in_again(trial: Trial) -> None:
    case = trial.case
    trial.plaintext.check(case.new_login)
    trial.user.check(case.new_login)
    if not trial.driver.saves_in_store:
        trial.integrate(case.arguments)
    assert trial.find_plaintext() == set(case.stays)
