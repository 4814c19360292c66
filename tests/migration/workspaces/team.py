"""`Team`: an imported workspace with an author, a teammate and a CI job, made once and restored for each change."""

import shutil
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from harness.loaders import MODULES
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring

from .checkout import Checkout, make_user
from .files import API, PRODUCTION, ROOT, SENTRY, WEB, write_workspace

_REMOTE = "https://example.com/acme/shop.git"  # it names the services; git uses only paths


def create_checkout(folder: Path, *, has_turbo: bool) -> Checkout:
    """Return the author's checkout of a new workspace in plaintext."""
    checkout = Checkout(folder / "author/shop", make_user(folder / "author/home"))
    checkout.directory.mkdir()
    (folder / "node_modules").symlink_to(MODULES)
    write_workspace(checkout.directory, has_turbo=has_turbo)
    checkout.git("init -q -b main")
    checkout.git("remote add origin", _REMOTE)
    _commit(checkout)
    return checkout


class Team:
    """The author has imported and shared every secret, and the teammate has set up a clone.

    Args:
        release: the words that start the `fw` that does this; none for today's.
        cleanup: it stops the daemons, also if the import fails.
        has_keyrings: whether the two use GNOME Keyring. A CI job has none.
    """

    def __init__(
        self, folder: Path, release: Sequence[str], cleanup: ExitStack, *, has_turbo: bool, has_keyrings: bool
    ) -> None:
        self._live, self._saved = folder / "live", folder / "saved"
        self._keyrings: dict[str, GnomeKeyring] = {}
        self._cleanup = cleanup

        self.author = create_checkout(self._live, has_turbo=has_turbo)
        self.teammate = Checkout(self._live / "teammate/shop", make_user(self._live / "teammate/home"))
        if has_keyrings:
            self._start_keyring("author", self.author)
            self._start_keyring("teammate", self.teammate)

        self._import(release)
        for user in (self.author, self.teammate):
            assert ("from the keyring" in user.fw("project explain", SENTRY).text) == has_keyrings
        with self._stop_keyrings():
            for user, keyring in self._keyrings.items():
                shutil.copytree(keyring.bus.home, folder / f"keyring-{user}")
            shutil.copytree(self._live, self._saved, symlinks=True)

    def restore(self) -> None:
        """Go back to the time after the import. `fw` remembers checkouts by their paths, so these stay the same."""
        with self._stop_keyrings():
            for user, keyring in self._keyrings.items():
                _replace_folder(keyring.bus.home, self._live.with_name(f"keyring-{user}"))
            _replace_folder(self._live, self._saved)

    def share(self) -> None:
        """Push the author's secrets at the root, and commit."""
        self.author.confirm("team push")
        if any(self.author.directory.glob(f"*/*/.env.{PRODUCTION}")):
            self.author.confirm(f"team push --profile {PRODUCTION}")
        _commit(self.author)

    def pull(self) -> None:
        self.teammate.git("fetch -q", self.author.directory, "main:refs/remotes/origin/main")
        self.teammate.git("merge -q --ff-only origin/main")

    def start_job(self, name: str, *, only: str | None = None) -> Checkout:
        """Return a fresh clone on a machine that has only the job's key. With a folder, the checkout is sparse."""
        env = make_user(self._live / name / "home")
        env |= {"CI": "true", "FACTORYWAGER_TEAM_IDENTITY_FILE": str(self._live / "ci-key")}
        job = Checkout(self._live / name / "shop", env)
        self._clone(job)
        if only is not None:
            job.git("sparse-checkout set", only)
        return job

    def add_worktree(self) -> Checkout:
        worktree = replace(self.author, directory=self.author.directory.with_name("worktree"))
        self.author.git("worktree add -q", worktree.directory)
        return worktree

    def _import(self, release: Sequence[str]) -> None:
        author, teammate = replace(self.author, release=release), replace(self.teammate, release=release)
        author.fw("import --yes")
        author.fw("team init alice")

        key = replace(teammate, directory=self._live / "teammate").fw("team key").text.strip()
        author.fw("team add bob", key)
        created = author.start(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(self._live / "ci-key")])
        assert created.status == 0, created.output
        author.fw("team add ci", self._live / "ci-key.pub")

        for folder in (ROOT, API, WEB):  # 1.8.5 pushes only the folder's own secrets
            author.enter(folder).confirm("team push")
        _commit(author)
        self._clone(teammate)
        teammate.fw("setup")
        teammate.confirm("team pull")  # the teammate's store has copies, which a change can outdate
        for folder in (API, WEB):
            teammate.enter(folder).confirm("team pull")

    def _clone(self, checkout: Checkout) -> None:
        self.author.git("clone -q .", checkout.directory)
        checkout.git("remote set-url origin", _REMOTE)

    def _start_keyring(self, user: str, checkout: Checkout) -> None:
        bus = Bus()
        self._cleanup.callback(bus.stop)
        self._keyrings[user] = GnomeKeyring(bus)
        self._cleanup.callback(self._keyrings[user].stop)
        self._keyrings[user].start()
        checkout.env = {**checkout.env, "DBUS_SESSION_BUS_ADDRESS": bus.address}

    @contextmanager
    def _stop_keyrings(self) -> Iterator[None]:
        for keyring in self._keyrings.values():
            keyring.stop()
        yield
        for keyring in self._keyrings.values():
            keyring.start()


def _commit(checkout: Checkout) -> None:
    checkout.git("add -A")
    checkout.git("commit -q --allow-empty -m Change")


def _replace_folder(folder: Path, saved: Path) -> None:
    shutil.rmtree(folder)
    shutil.copytree(saved, folder, symlinks=True)
