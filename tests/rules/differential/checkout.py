"""`Checkout`: one person's two copies of the project. What happens in the one with `fw` is written to a script."""

import difflib
import os
import re
import shlex
import sys

from harness.terminal import Terminal

from ..user import User
from . import apps, files


class CommandFailedError(Exception):
    """A command that the manual prescribes has failed, so the two copies cannot go on together."""


class Checkout:
    """A person, or a CI job, with a home directory and the default store.

    Attributes:
        folder: the copy that uses `fw`.
        plaintext: the plaintext copy.
        start_app: how the app is usually started in `folder`.
        stored: the values that this person has put in their store, by environment and variable.
        personal: those of them that the person keeps when the team's value changes.
        protected: those of them that need a passphrase.
        messages: the warnings, notes and errors of this step; one list for each command.
        settled: those of them whose advice has repaired a variable, each with that variable.
        mentioned: what starts have said about typed values.
        known: the differences that have been named or reported, and have not changed since.
        leaks: the production values that have been reported in a development run.
    """

    def __init__(self, name, root, app, script, user=None):
        self.name = name
        self.app = app
        self.script = script
        self.user = user or User(root / name)
        self.folder = root / name / "shop"
        self.plaintext = root / name / "plain"
        self.start_app = apps.start_with_run
        self.environments = [apps.DEVELOPMENT]
        self.stored = {}
        self.personal = set()
        self.protected = set()
        self.messages = []
        self.settled = set()
        self.mentioned = set()
        self.known = set()
        self.leaks = set()
        self._plaintext_results = {}
        apps.install_programs(app, self.user)
        self.folder.mkdir(parents=True)
        self.plaintext.mkdir()
        for file, text in app.files.items():
            (self.plaintext / file).write_text(text)

    def record(self, line):
        self.script.append(f"{self.name}$ {line}")

    def record_messages(self, stderr):
        self.script += [f"    #> {line}" for line in stderr.splitlines()]
        self.messages.append(parse_messages(stderr))

    def choose_start(self):
        """Turn the app's hook on, if it has one, after an import or a setup."""
        self.start_app = apps.start_with_run
        if self.app.hook is not None:
            places = [str(self.user.home / "venv")] if self.app.hook == "python" else []
            self.fw("integrate", self.app.hook, *places)
            self.start_app = apps.start_with_hook

    def try_fw(self, words, stdin="", variables=None):
        variables = variables or {}
        pipe = f"printf {shlex.quote(stdin)} | " if stdin else ""
        self.record(f"{pipe}{_format_variables(variables)}fw {shlex.join(words)}")
        self.user.directory = self.folder
        done = self.user.fw(*words, stdin=stdin, env=variables, status=None)  # a random step may fail
        self.record_messages(done.err)
        if done.status == 70 or "Traceback" in done.err:
            raise CommandFailedError(f"`fw {shlex.join(words)}` crashed")
        return done

    def fw(self, *words, stdin="", variables=None, statuses=(0,)):
        """Run a command that must succeed, or else name a variable that it was given. Returns standard output."""
        done = self.try_fw(words, stdin, variables)
        if done.status not in statuses and not any(mentions(done.err, word) for word in words if word in files.NAMES):
            raise CommandFailedError(f"`fw {shlex.join(words)}` exited with {done.status}")
        return done.text

    def run_at_terminal(self, *words):
        """Agree to a change for the team, decline a start hook, and press Enter at any other question."""
        self.record(f"fw {shlex.join(words)}  # at a terminal")
        env = self.user.env | {"NO_COLOR": "1", "PYTHONPATH": os.environ.get("PYTHONPATH", "")}
        terminal = Terminal([sys.executable, "-m", "factorywager", *words], env=env, directory=self.folder)
        while (output := terminal.read_until(re.compile(r"\]: \Z"))).endswith("]: "):
            if "for the team (" in output:
                terminal.type("y")
            elif "fw run" in output.splitlines()[-1]:
                terminal.type("n")
            terminal.type("\n")
            terminal.expect("\n")
        status = terminal.end()
        self.record_messages(terminal.screen)
        if status:
            raise CommandFailedError(f"`fw {shlex.join(words)}` exited with {status}")

    def start(self, words, variables):
        self.record(_format_variables(variables) + shlex.join(words))
        return self._start_in(self.folder, words, variables)

    def shell(self, line):
        self.record(line)
        self.user.directory = self.folder
        done = self.user.start("bash", "-ec", line)
        if done.status:
            raise CommandFailedError(f"`{line}` exited with {done.status}: {done.err}")
        return done.text

    def start_plaintext(self, environment, variables):
        """Return what the app gets from the plaintext files. It is started again only if they have changed."""
        texts = [self.read_plaintext(each) for each in (apps.DEVELOPMENT, environment)]
        inputs = (environment, *texts, *variables.items())
        if inputs not in self._plaintext_results:
            done = self._start_in(self.plaintext, apps.choose_plain_command(self.app, environment), variables)
            assert done.status == 0, done.err
            self._plaintext_results[inputs] = apps.parse_variables(self.app, done.out)
        return self._plaintext_results[inputs]

    def _start_in(self, folder, words, variables):
        self.user.directory = folder
        return self.user.start("env", *(f"{name}={value}" for name, value in variables.items()), *words)

    def read(self, file):
        return _read_text(self.folder / file)

    def read_plaintext(self, environment):
        return _read_text(self.plaintext / environment.file)

    def write(self, file, text):
        if not (self.folder / file).exists():
            self.record(f"cat > {file} <<'EOF'\n{text}EOF")
        elif text != self.read(file):
            changes = difflib.ndiff(self.read(file).splitlines(), text.splitlines())
            self.record(f"edit {file} " + shlex.join(line for line in changes if line[0] in "+-"))
        (self.folder / file).write_text(text)

    def edit_plaintext(self, environment, change, *arguments):
        (self.plaintext / environment.file).write_text(change(self.read_plaintext(environment), *arguments))

    def edit_both(self, environment, change, *arguments):
        self.edit_plaintext(environment, change, *arguments)
        self.write(environment.file, change(self.read(environment.file), *arguments))

    def list_keys(self, environment):
        """The real keys in the plaintext file, with their values."""
        values = files.read_values(self.read_plaintext(environment))
        return {name: values[name] for name in files.KEYS if values.get(name) not in (None, files.SAMPLES.get(name))}

    def has_edited(self, environment, name):
        """Whether the person has typed a key into the file that `fw` manages, or switched its line off."""
        value = self.list_keys(environment).get(name)
        if value is None:
            return files.is_switched_off(self.read_plaintext(environment), name)
        return f"{name}={value}\n" in self.read(environment.file)

    def forget(self, environment, name):
        """Note that the person's store no longer has a value."""
        self.stored.pop((environment, name), None)
        self.personal.discard((environment, name))
        self.protected.discard((environment, name))

    def differs_in(self, name):
        return any(difference.name == name for difference in self.known)


def parse_messages(stderr):
    """The warnings, notes and errors, each with its hints and further lines. Results such as "Stored" are dropped."""
    found = re.findall(r"(?m)^(?:warning|note|error):.*(?:\n(?:[ \t]|hint:).*)*", stderr)
    messages = [" ".join(message.split()) for message in found]

    # These notices are about FW_… variables and an edit of `.env`, which the plaintext copy lacks. They are needed, and
    # excuse no wrong value.
    notices = ("also passed with production's value", "now lets a profile override")
    return [message for message in messages if not any(notice in message for notice in notices)]


def mentions(message, name):
    return re.search(rf"\b{name}\b", message) is not None


def _format_variables(variables):
    return "".join(f"{name}={shlex.quote(value)} " for name, value in variables.items())


def _read_text(path):
    return path.read_text() if path.exists() else ""
