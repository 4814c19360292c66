"""`GitHub`: a stand-in for gh with several repositories, and the promises about them.

Each member has repositories of their own, since the guide says that one person should push. The checks look only at
those, and at what the member's app gets.
"""

import contextlib
from typing import NamedTuple

from ..user import parse_environment
from .files import DEVELOPMENT, PRODUCTION, Entry, select_profile
from .promises import DESTINATION, HOST, UP_TO_DATE

AFTER_A_WRITE = ("written and failed", "last list failed", "killed after a write")
FAULTS = ("denied", "killed before a write", *AFTER_A_WRITE)

# A secret is the file REPOSITORY/NAME, and its modification time is in REPOSITORY/.NAME.
_GH = r"""#!/bin/sh
cd "${0%/bin/gh}"
repository=$GH_REPO
for word; do
  case $previous in --repo | --) repository=$word ;; esac
  previous=$word
done
repository=${repository#github.com/}
fail() { echo "$1" >&2; exit 1; }
case "$1 $2" in
"--version ") echo "gh version 2.102.0" ;;
"repo view") echo "{\"id\": \"R_$repository\", \"url\": \"https://github.com/$repository\"}" ;;
"secret list")
  [ -e offline ] && fail "HTTP 502"
  for path in "$repository"/*; do
    [ -e "$path" ] || continue
    read -r time < "$repository/.${path##*/}"
    rows="$rows{\"name\": \"${path##*/}\", \"updatedAt\": \"$time\"},"
  done
  echo "[${rows%,}]" ;;
"secret set")
  value=$(cat)
  [ "$FAULT" = denied ] && fail "HTTP 403"
  [ "$FAULT" = "killed before a write" ] && kill -9 $PPID && exit
  printf %s "$value" > "$repository/$3"
  date -u +%FT%T.%NZ > "$repository/.$3"
  case $FAULT in
  "written and failed") fail "HTTP 504" ;;
  "last list failed") : > offline ;;
  "killed after a write") kill -9 $PPID ;;
  esac ;;
"secret delete") rm "$repository/$3" ;;
*) fail "unknown command" ;;
esac
"""


class Secret(NamedTuple):
    repository: str
    name: str


class GitHub:
    """The repositories, and what their owners mean them for.

    Attributes:
        profiles: by repository, the profile that it is meant to get. The others are other projects'.
        previews: by member, the repository that they name with ``--repo``. Production's is the one in GH_REPO.
    """

    def __init__(self, folder, promises, history, report):
        self.profiles = {}
        self.previews = {}
        self._folder = folder
        self._promises = promises
        self._history = history
        self._report = report
        self._written = set()  # the repositories that `fw` has written to
        (folder / "bin").mkdir(parents=True)
        (folder / "bin/gh").write_text(_GH)
        (folder / "bin/gh").chmod(0o755)

    def install_cli(self, person):
        person.env["PATH"] = f"{self._folder}/bin:{person.env['PATH']}"

    def create_repository(self, repository, values):
        (self._folder / repository).mkdir(parents=True)
        for name, value in values.items():
            (self._folder / repository / name).write_text(value)
            (self._folder / repository / f".{name}").write_text("2026-01-01T00:00:00Z\n")

    @contextlib.contextmanager
    def interrupt(self, person, fault):
        person.env["FAULT"] = fault
        yield
        del person.env["FAULT"]
        (self._folder / "offline").unlink(missing_ok=True)

    def forget_pushes(self, person):
        """On a new laptop, the member starts again with new repositories."""
        person.env.pop("GH_REPO", None)
        self.previews.pop(person.name, None)
        self._written = {each for each in self._written if not each.startswith(f"{person.name}/")}

    def read_secrets(self):
        paths = self._folder.glob("*/*/[A-Z]*")
        return {Secret(str(path.parent.relative_to(self._folder)), path.name): path.read_text() for path in paths}

    def check_command(self, person, outcome, changes):
        for secret, value in changes.items():
            self._written.add(secret.repository)
            self._check_change(person, outcome, secret, value)
        if outcome.words[0] == "push" and outcome.done.status == 0 and not outcome.has_any("--forget", "command"):
            for profile, repository in self._list_targets(person, outcome).items():
                self._compare_with_app(person, profile, repository)

    def _check_change(self, person, outcome, secret, value):
        profile = self.profiles.get(secret.repository)
        if profile is None:
            self._report(DESTINATION, f"{secret.name} changed in {secret.repository}, which is another project's")
        elif secret.repository not in (person.env.get("GH_REPO"), self.previews.get(person.name)):
            self._report(DESTINATION, f"{secret.name} changed in {secret.repository}, which is no longer linked")
        elif value is not None and not self._promises.is_value_of(profile, value):
            self._report(DESTINATION, f"{secret.repository} got another profile's {secret.name}")
        elif self._history.is_replaced(Entry(profile, secret.name), value, outcome.seen | person.fetched):
            self._report(HOST, f"{secret.repository} got {value} for {secret.name}, which was replaced")

    def _list_targets(self, person, outcome):
        """By profile, the repositories of which this command says that they are up to date."""
        link = person.env.get("GH_REPO")
        if "github" in outcome.words and "--profile" in outcome.words:
            return {outcome.profile: outcome.words[-1] if "--repo" in outcome.words else link}
        owned = [each for each in self._written if each.startswith(f"{person.name}/")]
        targets = {PRODUCTION: link, DEVELOPMENT: self.previews.get(person.name)}
        profiles = {self.profiles.get(each) for each in owned}
        if "--profile" in outcome.words:
            profiles &= {outcome.profile}
        return {profile: repository for profile, repository in targets.items() if profile in profiles}

    def _compare_with_app(self, person, profile, repository):
        """A value that the profile only inherits is not sent."""
        variables = read_app_variables(person, profile)
        secrets = self.read_secrets()
        for name in person.list_variables():
            value = variables.get(name)
            deployed = secrets.get(Secret(repository, name))
            if value and self._promises.is_value_of(profile, value) and deployed != value:
                self._report(UP_TO_DATE, f"{repository} has {deployed} for {name}, and the app gets {value}")


def read_app_variables(person, profile, *options):
    """Empty if the app does not start."""
    # In a random state, a value may be missing, restricted or in conflict.
    done = person.fw("run", *select_profile(profile), *options, "--", "env", "-0", status=None)
    return parse_environment(done.text)
