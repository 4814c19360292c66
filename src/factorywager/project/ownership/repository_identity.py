"""What makes two checkouts the same repository: a first commit or a remote that they have in common."""

import os
import re
from collections.abc import Collection
from typing import Final

from factorywager.model.paths import identify_path
from factorywager.system.files.reading import read_file_text
lazy from factorywager.system.git import run_git

from .owners import Checkout

_MAX_BYTES: Final = 1 << 20  # bytes of git's config file

_REMOTE: Final = re.compile(r'^\s*\[remote "([^"\n]+)"\][^\[]*?^\s*url\s*=\s*(\S.*?)\s*$', re.MULTILINE)
_FETCHED_URL: Final = re.compile(r"^\w+\t[\w-]*\t(?:.*' of )?(.+)$", re.MULTILINE)  # a line of FETCH_HEAD
# git-fetch's documentation, "GIT URLS": a URL, or host:path; an account before the host is not part of the name
REMOTE_ADDRESS: Final = re.compile(
    r"(?:[a-z][a-z0-9+.-]*://)?(?:[^/@\s]*@)?(?P<host>[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)+)(?::[0-9]+(?=/))?[:/]+(?P<path>\S+)"
)
_CREDENTIALS: Final = re.compile(r"[^/@]*@")


def read_remote_urls(git_directory: str) -> list[tuple[str, str]]:
    """The name and URL of each remote, in the order of the config file."""
    return _REMOTE.findall(read_file_text(os.path.join(git_directory, "config"), _MAX_BYTES))


def list_remotes(checkout: Checkout) -> set[str]:
    """Its remotes without credentials, in a form that is the same for SSH and HTTPS."""
    if not checkout.git_directory:
        return set()
    urls = [url for _, url in read_remote_urls(checkout.git_directory)] or _read_fetched_urls(checkout)
    return {_normalize_remote(url, checkout.path) for url in urls}


def _read_fetched_urls(checkout: Checkout) -> list[str]:
    """Where a checkout came from that `git init; git fetch URL` made, as CI runners do."""
    fetched = read_file_text(os.path.join(checkout.git_directory, "FETCH_HEAD"), _MAX_BYTES)
    return _FETCHED_URL.findall(fetched) if checkout.is_clone else []


def _normalize_remote(url: str, folder: str) -> str:
    path = url.strip('"').removeprefix("file://").rstrip("/")
    if os.path.isabs(path) or ":" not in path:
        return identify_path(os.path.join(folder, path.removesuffix("/.git")))
    address = REMOTE_ADDRESS.fullmatch(path)
    remote = _CREDENTIALS.sub("", path) if address is None else f"{address['host']}/{address['path']}"
    return remote.removesuffix(".git").lower()


def is_named_after(service: str, remotes: Collection[str]) -> bool:
    """Whether `import` derives this service from one of the remotes, for the repository or for an app in it."""
    for remote in remotes:
        host, _, path = remote.partition("/")
        parts = [*reversed(host.split(".")), *path.split("/")]
        derived = ".".join(re.sub(r"[^a-z0-9_-]+", "-", part).strip("-_") for part in parts)
        if f"{service}.".startswith(f"{derived}."):
            return True
    return False


def list_first_commits(checkout: Checkout) -> set[str]:
    """The commits with which its branches begin; a history that was merged in does not count."""
    arguments = ("rev-list", "--first-parent", "--max-parents=0", "--ignore-missing", "--branches", "HEAD", "--")
    return set((_run_git(checkout, *arguments) or b"").decode().split())


def has_any_commit(checkout: Checkout, commits: Collection[str]) -> bool:
    """Whether it has one of these commits."""
    if not commits:
        return False
    names = "".join(f"{commit}\n" for commit in commits).encode()
    return b"commit" in (_run_git(checkout, "cat-file", "--batch-check=%(objecttype)", stdin=names) or b"").split()


def may_be_clone(checkout: Checkout) -> bool:
    """Decide for a checkout whose reflog is in a reftable, has expired or is turned off.

    If git does not know its beginning either, one that has commits and has been connected to another is a clone.
    """
    actions = _run_git(checkout, "log", "--walk-reflogs", "--no-show-signature", "--format=%gs", "HEAD", "--") or b""
    first_action = actions.removesuffix(b"\n").rpartition(b"\n")[2]
    if first_action.startswith((b"clone:", b"commit (initial):")):
        return first_action.startswith(b"clone:")
    has_fetched = os.path.exists(os.path.join(checkout.git_directory, "FETCH_HEAD"))
    if not has_fetched and not read_remote_urls(checkout.git_directory):
        return False
    return _run_git(checkout, "rev-list", "--max-count=1", "--all") != b""  # also if git fails


def is_shallow(checkout: Checkout) -> bool:
    """Whether its history is cut off, so that its first commits are later ones of the full repository."""
    return bool(checkout.git_directory) and os.path.exists(os.path.join(checkout.git_directory, "shallow"))


def _run_git(checkout: Checkout, *arguments: str, stdin: bytes | None = None) -> bytes | None:
    """The output; ``None`` if git is missing or fails. The variables of a hook do not choose the repository."""
    return run_git(None, *arguments, stdin=stdin, repository=checkout.git_directory) if checkout.git_directory else None
