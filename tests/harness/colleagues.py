"""`Colleague`: a user with a clone of a team's repository; `found_team` makes three who share two profiles."""

from pathlib import Path

from rules.user import User

DEVELOPMENT = "dev7Qx2Lm9Rt4Kp"
LIVE = "live5Nw8Hs3Jc6Vb"


class Colleague(User):
    """Works in ``~/shop``. The bare repository ``origin`` is beside the home directory."""

    def __init__(self, root: Path, name: str) -> None:
        super().__init__(root / name)
        self.name = name
        self.directory = self.home / "shop"
        self.directory.mkdir(exist_ok=True)

    def clone(self) -> None:
        self.git("clone -q ../../origin .")
        self.git("config pull.rebase false")

    def share(self) -> None:
        self.git("add -A")
        self.git("commit -qm change")
        self.git("push -q origin HEAD")

    def kill_at_write(self, number: int, line: str) -> int:
        """Run `fw` until it is killed at that step of writing, and return the exit status."""
        return self._run("harness.killed_at_write", f"{number} {line}".split()).status

    def read_team(self) -> dict:
        return self.fw("team list --json").json()

    def read_files(self) -> dict[str, bytes]:
        """The files of the checkout, by relative path."""
        paths = (path for path in self.directory.rglob("*") if path.is_file() and ".git" not in path.parts)
        return {str(path.relative_to(self.directory)): path.read_bytes() for path in paths}

    def push_value(self, value: str, profile: str = "production") -> None:
        self.fw(f"set API_KEY --profile {profile} --yes", stdin=value)
        self.fw(f"team push API_KEY --profile {profile}")


def import_project(root: Path) -> Colleague:
    """Alice, who has imported ``API_KEY`` for development and production, and pushed the manifest."""
    alice = Colleague(root, "alice")
    alice.git("init -q --bare -b main ../../origin")
    alice.git("init -q -b main")
    alice.git("remote add origin ../../origin")
    alice.git("config pull.rebase false")
    (alice.directory / ".gitignore").write_text(".env*\n")
    (alice.directory / ".env").write_text(f"API_KEY={DEVELOPMENT}\n")
    (alice.directory / ".env.production").write_text(f"API_KEY={LIVE}\n")
    alice.fw("import --yes .env .env.production")
    alice.share()
    alice.git("branch -u origin/main")
    return alice


def found_team(root: Path) -> tuple[Colleague, Colleague, Colleague]:
    """Alice has shared both values with Bob and Carol, who have no copies of their own."""
    alice = import_project(root)
    bob = Colleague(root, "bob")
    carol = Colleague(root, "carol")
    for line in ("team init alice", "team push API_KEY", "team push API_KEY --profile production"):
        alice.fw(line)
    for colleague in (bob, carol):
        alice.fw(f"team add {colleague.name} {colleague.fw('team key').text}")
    alice.share()
    bob.clone()
    carol.clone()
    return alice, bob, carol
