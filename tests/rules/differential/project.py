"""`Project`: the people who work on one repository, and the steps that they have taken."""

import contextlib
import random
import re
import string

from . import apps, files
from .checkout import Checkout
from .oracle import Comparison


class AppStoppedError(Exception):
    """An app no longer starts, so further steps would compare nothing."""


class Project:
    """One scenario's state.

    Attributes:
        shared: the values that the team has agreed on, by environment and variable; ``None`` without a team file.
        steps: the title of each step so far.
        warned: the titles of those in which the app got another value than in plaintext, and `fw` named the variable.
        findings: what went wrong, each with its step's title and the length of the script at that time.
    """

    def __init__(self, root, app, seed):
        self.root = root
        self.app = app
        self.random = random.Random(seed)
        self.script = []
        self.founder = Checkout("ada", root, app, self.script)
        self.people = [self.founder]
        self.shared = None
        self.branch = "main"
        self.production_values = {"api.shop.example.com", "db.example.com"}
        self.steps = []
        self.warned = []
        self.findings = []
        self._comparisons = []

    def draw_value(self, environment):
        value = "Zq7" + "".join(self.random.choices(string.ascii_letters + string.digits, k=21))
        if environment is apps.PRODUCTION:
            self.production_values.add(value)
        return value

    def toss(self, chance=0.5):
        return self.random.random() < chance

    def list_others(self, checkout):
        return [person for person in self.people if person is not checkout]

    def is_shared(self, environment, name):
        return (environment, name) in (self.shared or {})

    def read_service(self, environment):
        service = re.search(r'(?m)^service = "(.*)"', self.founder.read("factorywager.toml"))[1]
        return f"{service}/production" if environment is apps.PRODUCTION else service

    @contextlib.contextmanager
    def step(self, title, *concerned):
        """Take one step, and then compare the apps of the people concerned, in each of their environments."""
        self.steps.append(title)
        self.script.append(f"\n# {len(self.steps)}. {title}")
        self._comparisons = []
        for person in self.people:
            person.messages.clear()
            person.settled.clear()
        yield
        have_started = True
        for person in concerned:
            results = [self.compare(person, environment) for environment in person.environments]
            person.known = {difference for result in results for difference in result.remaining}
            have_started &= all(result.has_started() for result in results)
        if any(comparison.named for comparison in self._comparisons):
            self.warned.append(title)
        if not have_started:
            raise AppStoppedError

    def compare(self, checkout, environment, **how):
        comparison = Comparison(checkout, environment, **how)
        comparison.judge()
        comparison.find_leaks(self.production_values)
        self._comparisons.append(comparison)
        for finding in comparison.findings:
            self.report(finding)
        return comparison

    def report(self, finding):
        self.script.append(f"    #! {finding.kind}: {finding.text}")
        self.findings.append((finding, self.steps[-1], len(self.script)))

    def publish(self, checkout):
        """Commit what has changed. On the main branch, push it, and let the others pull."""
        others = self.list_others(checkout) if self.branch == "main" else []
        push = "; git push -q origin main" if self.branch == "main" else ""
        checkout.shell(f"git add -A; git diff --cached --quiet || git commit -qm Change{push}")
        for other in others:
            other.shell("git pull -q --ff-only")

    def clone(self, name):
        """Return a new person's fresh clone, whose plaintext ``.env`` is a copy of the example."""
        checkout = Checkout(name, self.root, self.app, self.script)
        checkout.shell("git clone -q ../../origin.git .")
        (checkout.plaintext / ".env").write_text(checkout.read(".env.example"))
        return checkout

    def list_stored_keys(self, environment):
        """The variables of which somebody has stored a value."""
        keys = {key for person in self.people for key in person.stored} | set(self.shared or {})
        return [name for name in files.KEYS if (environment, name) in keys]
