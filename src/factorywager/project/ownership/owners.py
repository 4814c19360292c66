"""The records of which repository a project's service belongs to.

Everybody's ``api`` folder gets the service ``local.api``, so a clone can name the service of an unrelated project. The
first repository that stores a secret in a service owns it, with its profiles. Another one may use it if it is related
(`repository_identity`), or once the user shares it with `fw allow`.

Each service has a record in ``owners/`` of the state directory. A checkout that is on record needs only that file and
its own ``.git`` (`guard.find_ownership`); all other cases are in `claims`.
"""

import os
from typing import Any, Final, Literal

from factorywager.errors import CorruptError
from factorywager.model.digests import blake2b
from factorywager.model.home import state_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.stored_format import StoredFormat
from factorywager.system.files.reading import decode_json, read_regular_file, read_trusted_file
from factorywager.system.repositories import find_worktree_root, resolve_git_file

FORMAT: Final = StoredFormat("the record of a service's owner", 1)
LOCAL_PREFIX: Final = "local."
BUILT_IN_PREFIX: Final = "com.factorywager."

type Relation = Literal["own", "shared", "unowned", "foreign"]

_MAX_BYTES: Final = 1 << 20  # bytes of one record
_MAX_LINE: Final = 4096  # bytes of a reflog's first line


class Checkout(NamedTuple):
    """A repository with all its worktrees, or a project's folder outside of git.

    Attributes:
        path: the main worktree, or that folder.
        git_directory: empty outside of git.
        birth: the commit and time of the reflog's first line, which survive a move but not a new clone.
        is_clone: whether its first commit came from elsewhere; ``None`` if ``logs/HEAD`` does not show its beginning.
        config_time: when the file with its remotes last changed, in nanoseconds.
    """

    path: str
    git_directory: str = ""
    birth: str = ""
    is_clone: bool | None = False
    config_time: int = 0

    @property
    def stamp(self) -> list[Any]:
        """What a record keeps, to notice that the checkout was replaced, or has a first commit or a new remote."""
        return [self.birth, self.config_time]


class Ownership(NamedTuple):
    """How a checkout relates to a service.

    Attributes:
        owner: the owner's folder, if that is another repository.
    """

    relation: Relation
    owner: str = ""


def strip_profile(service: str) -> str:
    """The service of the default profile, in lower case, as some stores ignore case."""
    return service.partition("/")[0].lower()


def can_be_owned(service: str) -> bool:
    """Whether a name may have been derived from a folder or a remote, such as ``com.github.acme.shop``."""
    base = strip_profile(service)
    return base.startswith(LOCAL_PREFIX) or (base.count(".") >= 2 and not base.startswith(BUILT_IN_PREFIX))


def find_checkout(folder: str) -> Checkout:
    """The checkout that a project's folder is in. No git process is started."""
    top = find_worktree_root(folder)
    if top is None:
        return Checkout(folder)

    git_directory = os.path.join(top, ".git")
    try:
        if os.path.isfile(git_directory):
            git_directory = resolve_git_file(git_directory) or git_directory
        config_time = os.stat(os.path.join(git_directory, "config")).st_mtime_ns
    except OSError:
        return Checkout(top)
    parent, name = os.path.split(git_directory)
    path = parent if name == ".git" else git_directory

    try:
        line = read_regular_file(os.path.join(git_directory, "logs", "HEAD"), _MAX_LINE).partition(b"\n")[0]
    except OSError:
        line = b""
    header, _, action = line.decode(errors="replace").partition("\t")
    fields = header.split()  # old commit, new commit, user, time, zone
    if len(fields) < 4:
        return Checkout(path, git_directory, is_clone=None, config_time=config_time)

    has_expired = fields[0].strip("0")
    is_clone = None if has_expired else not action.startswith(("commit", "Branch"))
    return Checkout(path, git_directory, f"{fields[1]} {fields[-2]}", is_clone, config_time)


def read_record(service: str) -> dict[str, Any] | None:
    """A service's record; ``None`` if there is none, or if it is damaged.

    It has the stamps of the owner's ``checkouts`` and of those that the service is ``shared`` with, by path, and the
    ``commits`` and ``remotes`` by which a later clone of the owner is recognized.
    """
    path = locate_record(service)
    # a container's user may not be allowed into the home directory, and has stored nothing there
    return read_record_file(path) if path is not None and os.path.lexists(path) else None


def read_record_file(path: str) -> dict[str, Any] | None:
    """Like `read_record`, by the record's path."""
    raw = read_trusted_file(path, _MAX_BYTES)
    if raw is None:
        return None
    try:
        record: Any = decode_json(raw)
        FORMAT.check_version(record["format"])
        stamps = [*record["checkouts"].values(), *record["shared"].values()]
        texts = [record["service"], *record["commits"], *record["remotes"], *(stamp[0] for stamp in stamps)]
    except ValueError, LookupError, TypeError, AttributeError, CorruptError:
        return None
    return record if record["checkouts"] and all(isinstance(text, str) for text in texts) else None


def find_records_directory() -> str | None:
    """The directory of all records; ``None`` if this user has no home directory."""
    state = state_directory()
    return state and os.path.join(state, "owners")


def locate_record(service: str) -> str | None:
    """The path of a service's record; ``None`` if this user has no home directory."""
    directory = find_records_directory()
    key = blake2b(strip_profile(service).encode("utf-8", "surrogatepass"), digest_size=16).hexdigest()
    return directory and os.path.join(directory, f"{key}.json")
