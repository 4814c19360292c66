"""`Colleague`: a member of a small team, with a clone of one repository and a host that is a folder."""

import re

from .user import User

OLD, NEW, OTHER = "live5Nw8Hs3Jc6Vb", "live2Kd4Fg6Hj8Lp", "live9Tz3Bq7Xc1Mw"
PRODUCTION = "--profile production"


class Colleague(User):
    def __init__(self, root, name):
        super().__init__(root / name)
        self.name, self.origin, self.host = name, root / "origin", root / "host"
        self.directory = self.home / "shop"
        self.directory.mkdir()

    def share(self):
        self.shell("git add -A; git commit -qm change --allow-empty; git push -q origin HEAD")

    def pull(self):
        self.shell("git pull -q --no-rebase --no-edit origin main")

    def change(self, value, name="API_KEY"):
        """Give a production secret a new value, and commit it."""
        self.fw(f"set {name} {PRODUCTION} --yes", stdin=value)
        self.fw(f"team push {name} {PRODUCTION}")
        self.shell("git add -A; git commit -qm change")

    def deploy(self):
        self.fw(f"push command {PRODUCTION} --yes -- tee", self.host / "{name}")

    def read_host(self, name="API_KEY"):
        return (self.host / name).read_text()

    def plan(self, line, status=0):
        """Run `fw push`, and return each secret's action, or the reason for skipping it."""
        done = self.fw(f"push --json {line}", status=status)
        targets = done.json()["targets"]
        return {each["name"]: each["reason"] or each["action"] for target in targets for each in target["secrets"]}

    def follow(self, text, start):
        """Run the first command in a report that starts with these words."""
        self.shell(re.search(f"`({start}[^`]*)`", text)[1])


def start_team(root, *names):
    """Return the members. The first has imported API_KEY for two profiles; the others have no copies."""
    founder, *others = members = [Colleague(root, name) for name in names]
    founder.host.mkdir()
    founder.shell(
        f"git init -q --bare -b main {founder.origin}; git init -q -b main; git remote add origin {founder.origin}\n"
        f"echo '.env*' > .gitignore; echo API_KEY=dev7Qx2Lm9Rt4Kp > .env; echo API_KEY={OLD} > .env.production"
    )
    founder.fw("import --yes .env .env.production")
    founder.share()
    for line in (f"team init {founder.name}", "team push API_KEY", f"team push API_KEY {PRODUCTION}"):
        founder.fw(line)
    for each in others:
        founder.fw("team add", each.name, each.fw("team key").text.strip())
    founder.share()
    for each in others:
        each.shell(f"git clone -q {each.origin} .")
    return members
