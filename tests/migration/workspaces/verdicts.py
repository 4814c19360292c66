"""Start the apps of a checkout, and judge their values and the result of `fw check` by what they get in plaintext."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from harness.loaders import Values
from harness.runner import Result

from .checkout import Checkout
from .files import PASSWORD, ROOT, SENTRY, SETTING, list_apps

WRONG = "wrong with status 0"
FAILS = "does not start"
FALSE_PASS = "check passes falsely"
FALSE_FAILURE = "check fails falsely"

_AT_ROOT = {"npm": "npm run {} --workspaces", "pnpm": "pnpm --recursive run {}", "turbo": "turbo run {}"}
_IN_APP = "pnpm run {}"
_GOT = re.compile(r"got (\{.*\})")
_MESSAGE = re.compile(r"(?m)^(?:warning|error|hint): .*(?:\n[ \t]+\S.*)*")


class Start(NamedTuple):
    """A command, and the folder where it runs."""

    folder: str
    line: str


class View(NamedTuple):
    """A checkout, and how its user starts the apps.

    Attributes:
        profile: with one, the apps start in production mode.
        has_settings: whether it should have those of `.env`. A deployment job does not.
    """

    title: str
    checkout: Checkout
    profile: str | None = None
    has_settings: bool = True

    @property
    def script(self) -> str:
        return "start" if self.profile else "dev"

    def fw(self, folder: str, command: str, *words: str) -> Result:
        options = ["--profile", self.profile] if self.profile else []
        return self.checkout.enter(folder).fw(command, *options, *words, status=None)  # the table judges the status

    def list_started_apps(self, start: Start) -> list[str]:
        return list_apps(self.checkout.directory) if start.folder == ROOT else [start.folder]


class Fault(NamedTuple):
    """A cell that differs from plaintext."""

    view: str
    start: Start
    verdict: str
    details: str


def list_starts(checkout: Checkout, tools: Sequence[str], script: str) -> list[Start]:
    at_root = [Start(ROOT, _AT_ROOT[tool].format(script)) for tool in tools]
    return at_root + [Start(app, _IN_APP.format(script)) for app in list_apps(checkout.directory)]


def read_plaintext(checkout: Checkout, tools: Sequence[str], script: str) -> dict[Start, dict[str, Values]]:
    """Return what each app gets from each start. Under `fw run` it may get more, such as another app's secrets."""
    expected = {}
    for start in list_starts(checkout, tools, script):
        done = checkout.enter(start.folder).start(start.line.split())
        assert done.status == 0, done.output
        expected[start] = _parse_apps(done)
        assert sorted(expected[start]) == (list_apps(checkout.directory) if start.folder == ROOT else [start.folder])
        assert all({PASSWORD, SENTRY} <= values.keys() for values in expected[start].values()), done.output
    return expected


class Judge:
    """Collects the faults of one change. A cell is one app in one start, or one `fw check`.

    Args:
        expected: what `read_plaintext` returned for each script.
    """

    def __init__(self, expected: Mapping[Start, Mapping[str, Values]], tools: Sequence[str]) -> None:
        self._expected = expected
        self._tools = tools
        self.cells = 0
        self.faults: list[Fault] = []

    def compare(self, view: View) -> None:
        """Every app must get its values from the root and from its folder, and `fw check` must agree."""
        starts = list_starts(view.checkout, self._tools, view.script)
        faults = {start: self._start(view, start) for start in starts}
        for start in starts:
            self.faults += faults[start].values()
            self.cells += len(view.list_started_apps(start))

        failed_apps = {app for start in starts for app in faults[start]}
        self._check(view, ROOT, must_pass=not failed_apps, may_pass=not failed_apps)
        for start in starts:
            if start.folder != ROOT:
                # In an app's folder, `fw check` may also report what the app lacks from the root.
                self._check(view, start.folder, must_pass=start.folder not in failed_apps, may_pass=not faults[start])

    def set_up_and_compare(self, view: View) -> None:
        self._check_before_setup(view._replace(title=f"{view.title}, before setup", has_settings=False))
        view.fw(ROOT, "setup")  # if it fails, so do the starts, which say more
        self.compare(view)

    def _check_before_setup(self, view: View) -> None:
        """In plaintext too, this checkout would lack files, so only `fw check` is judged."""
        starts = list_starts(view.checkout, self._tools[-1:], view.script)
        faults = [fault for start in starts for fault in self._start(view, start).values()]
        reasons = "; ".join(f"{fault.start.line} in {fault.start.folder}: {fault.details}" for fault in faults)
        self._check(view, ROOT, must_pass=not faults, may_pass=not faults, reasons=reasons)

    def _start(self, view: View, start: Start) -> dict[str, Fault]:
        """Return the fault of each app that has one."""
        done = view.fw(start.folder, "run", "--", *start.line.split())
        apps = view.list_started_apps(start)
        messages = _list_messages(done)
        if done.status != 0:
            details = f"status {done.status}; {messages or done.output[-500:]}"
            return {app: Fault(view.title, start, FAILS, f"{app}: {details}") for app in apps}

        faults = {}
        got = _parse_apps(done)
        for app in apps:
            values = got.get(app, {})
            differences = [
                f"{name} is {values.get(name)!r}, not {value!r}"
                for name, value in self._expected[start][app].items()
                if values.get(name) != value and (view.has_settings or name != SETTING)
            ]
            if differences:
                faults[app] = Fault(view.title, start, WRONG, f"{app}: {', '.join(differences)}; {messages}")
        return faults

    def _check(self, view: View, folder: str, *, must_pass: bool, may_pass: bool, reasons: str = "") -> None:
        done, start = view.fw(folder, "check"), Start(folder, "fw check")
        self.cells += 1
        if done.status == 0 and not may_pass:
            self.faults.append(Fault(view.title, start, FALSE_PASS, f"{done.unwrapped} {reasons}"))
        if done.status != 0 and must_pass:
            self.faults.append(Fault(view.title, start, FALSE_FAILURE, done.unwrapped))


def _parse_apps(done: Result) -> dict[str, Values]:
    return {app: values for line in _GOT.findall(done.output) for app, values in json.loads(line).items()}


def _list_messages(done: Result) -> str:
    return " ".join(" ".join(_MESSAGE.findall(done.err)).split())
