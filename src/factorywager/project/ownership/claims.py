"""Claim, share and release services, and decide about a checkout that `owners` does not have on record."""

import os
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, Final
lazy from json import dumps

from factorywager.errors import AccessDeniedError, StoreError, UnavailableError
from factorywager.model.home import shorten_path
from factorywager.project.folder_services import list_folders_by_age
lazy from factorywager.system.files.private import make_private_directory, remove
lazy from factorywager.system.files.writing import write_atomically

from .owners import (
    FORMAT,
    LOCAL_PREFIX,
    Checkout,
    Ownership,
    can_be_owned,
    find_checkout,
    find_records_directory,
    locate_record,
    read_record,
    read_record_file,
    strip_profile,
)
from .repository_identity import has_any_commit, is_named_after, is_shallow, list_first_commits, list_remotes

_MAX_CHECKOUTS: Final = 256  # on record for one service; CI makes a new one for each job


def decide_ownership(checkout: Checkout, service: str, record: dict[str, Any] | None) -> Ownership:
    """See `find_ownership`. A relative is recorded, so that git is asked only once."""
    record = _find_valid_record(service, record)
    if record is None:
        return Ownership("unowned")

    owners = _list_present_owners(record)
    for owner in owners:
        _add_checkout(record, owner)
    if not _is_related_on_record(checkout, record, owners):
        if not (record["service"].startswith(LOCAL_PREFIX) or is_named_after(record["service"], record["remotes"])):
            return Ownership("unowned")  # a name that somebody chose, perhaps for several repositories
        folder = owners[0].path if owners else next(iter(record["checkouts"]))
        if checkout.path in record["shared"] and _is_same_checkout(checkout, record["shared"][checkout.path]):
            return Ownership("shared", folder)
        if not checkout.birth and not list_first_commits(checkout):
            return Ownership("unowned")  # without commits, it is not a clone
        for owner in owners:
            _add_checkout(record, owner, list_first_commits(owner))
        if not _has_common_history(checkout, record, owners):
            return Ownership("foreign", folder)

    _add_checkout(record, checkout)
    return Ownership("own")


def _is_related_on_record(checkout: Checkout, record: dict[str, Any], owners: Sequence[Checkout]) -> bool:
    """Whether it is one of the owner's checkouts, perhaps moved, or a clone of one or of its remote."""
    births = {stamp[0] for stamp in record["checkouts"].values() if stamp[0]}
    origins = {*record["remotes"], *(owner.path for owner in owners)}
    return checkout in owners or checkout.birth in births or not origins.isdisjoint(list_remotes(checkout))


def _has_common_history(checkout: Checkout, record: dict[str, Any], owners: Sequence[Checkout]) -> bool:
    if has_any_commit(checkout, record["commits"]):
        return True
    return is_shallow(checkout) and any(has_any_commit(owner, list_first_commits(checkout)) for owner in owners)


def identify_repository(folder: str) -> dict[str, Any]:
    """Return what `is_same_repository` needs to recognize a folder's repository after a move, or in another clone."""
    checkout = find_checkout(folder)
    identity: dict[str, Any] = {"checkouts": {}, "commits": [], "remotes": []}
    return _merge_checkout(identity, checkout, list_first_commits(checkout))


def is_same_repository(folder: str, service: str, other_folder: str, identity: dict[str, Any] | None) -> bool:
    """Whether a record under a service's name was made by the repository of a folder. Sharing does not count.

    Args:
        other_folder: where the record was made.
        identity: from `identify_repository` at that time; earlier versions kept none.
    """
    checkout = find_checkout(folder)
    record = read_record(service)
    owners = {} if record is None else record["checkouts"]
    if identity is None:
        other = find_checkout(other_folder)
        stamp = owners.get(other.path, other.stamp)  # a clone may have taken an owner's place
        identity = {"checkouts": {other.path: stamp}, "commits": [], "remotes": []}

    others = _list_present_owners(identity)
    if checkout in others:
        return True
    for other in others:
        identity = _merge_checkout(identity, other, list_first_commits(other))
    if _is_related_on_record(checkout, identity, others) or _has_common_history(checkout, identity, others):
        return True

    if not (others or identity["commits"] or identity["remotes"]):  # nothing is left to recognize it by
        return decide_ownership(checkout, service, record).relation in ("own", "unowned")
    was_owner = any(path in owners and owners[path][0] == stamp[0] for path, stamp in identity["checkouts"].items())
    return was_owner and decide_ownership(checkout, service, record).relation == "own"


def claim_service(folder: str, service: str) -> None:
    """Make the project in a folder the owner of a service that it has stored in, unless that has an owner."""
    if not can_be_owned(service):
        return
    checkout = find_checkout(folder)
    record = _find_valid_record(service, read_record(service))
    if record is None or checkout in _list_present_owners(record):
        _add_checkout(record or _create_record(service), checkout, list_first_commits(checkout))


def release_service(folder: str, service: str) -> None:
    """Forget that the project in a folder owns a service, which is empty again."""
    path = locate_record(service)
    if path is not None and decide_ownership(find_checkout(folder), service, read_record(service)).relation == "own":
        with suppress(StoreError):
            remove(path)


def share_service(folder: str, service: str) -> None:
    """Let the repository of a folder use a service that another one owns.

    Raises:
        StoreError: the record cannot be written.
    """
    record = _find_valid_record(service, read_record(service))
    if record is not None:
        checkout = find_checkout(folder)
        record["shared"][checkout.path] = checkout.stamp
        _write_record(record)


def unshare_services(folder: str, *, dry_run: bool = False) -> list[str]:
    """Undo `share_service` for the repository of a folder, and return the services."""
    path = find_checkout(folder).path
    records = [record for record in map(read_record_file, _list_record_paths()) if record and path in record["shared"]]
    if not dry_run:
        for record in records:
            del record["shared"][path]
            _write_record(record)
    return sorted(record["service"] for record in records)


def list_damaged_records() -> list[str]:
    """The paths of records that cannot be read."""
    return [path for path in _list_record_paths() if read_record_file(path) is None]


def describe_owner(folder: str) -> str:
    """An owner's folder for a message, followed by what it is."""
    state = "is" if os.path.isdir(folder) else "was"
    return f"{shorten_path(folder)}, which {state} another repository"


def advise_sharing(allow_command: str, *, reads_team: bool) -> str:
    """The hint of `build_foreign_error` in a project: how to share the secrets, and how not to."""
    chain = '["env", "team"]' if reads_team else '["env"]'
    return (
        f"to share them, run `{allow_command}`; to keep the repositories apart, add the line "
        f"`defaults.chain = {chain}` at the top of factorywager.local.toml, or change `service` in factorywager.toml"
    )


def build_foreign_error(service: str, owner: str, hint: str) -> AccessDeniedError:
    """The error for a service that belongs to another repository."""
    error = AccessDeniedError(f"{strip_profile(service)} holds the secrets of {describe_owner(owner)}", hint=hint)
    error.is_about_project = True
    return error


def _find_valid_record(service: str, record: dict[str, Any] | None) -> dict[str, Any] | None:
    """The record, if its owner can still be recognized; else one for the first folder that was imported."""
    if record is not None and (record["commits"] or record["remotes"] or _list_present_owners(record)):
        return record
    base = strip_profile(service)
    folder = next(filter(os.path.isdir, list_folders_by_age(lambda recorded: strip_profile(recorded) == base)), None)
    if folder is None:
        return None
    record = _create_record(service)
    _add_checkout(record, find_checkout(folder))
    return record


def _create_record(service: str) -> dict[str, Any]:
    return {"service": strip_profile(service), "checkouts": {}, "shared": {}, "commits": [], "remotes": []}


def _list_present_owners(record: dict[str, Any]) -> list[Checkout]:
    """The owner's checkouts that are still at their recorded paths."""
    present = [(find_checkout(path), stamp) for path, stamp in record["checkouts"].items() if os.path.isdir(path)]
    return [checkout for checkout, stamp in present if _is_same_checkout(checkout, stamp)]


def _is_same_checkout(checkout: Checkout, stamp: list[Any]) -> bool:
    """Whether no clone has taken a folder's place. The user may have rewritten its history, or begun a new one."""
    return checkout.birth == stamp[0] or not checkout.is_clone


def _add_checkout(record: dict[str, Any], checkout: Checkout, commits: Iterable[str] = ()) -> None:
    """Record a checkout as the owner's. If the record cannot be written, the next command decides again."""
    merged = _merge_checkout(record, checkout, commits)
    if merged != record:
        record |= merged
        with suppress(StoreError):
            _write_record(record)


def _merge_checkout(record: dict[str, Any], checkout: Checkout, commits: Iterable[str]) -> dict[str, Any]:
    checkouts = list((record["checkouts"] | {checkout.path: checkout.stamp}).items())
    del checkouts[1:-_MAX_CHECKOUTS]
    born_at = [commit for commit in checkout.birth.split()[:1] if commit.strip("0") and not record["commits"]]
    return record | {
        "checkouts": dict(checkouts),
        "commits": sorted({*record["commits"], *commits, *born_at}),
        "remotes": sorted({*record["remotes"], *list_remotes(checkout)}),
    }


def _write_record(record: dict[str, Any]) -> None:
    path = locate_record(record["service"])
    if path is None:
        raise UnavailableError("cannot save the permission: no home directory found")
    make_private_directory(os.path.dirname(path))
    write_atomically(path, dumps(record | {"format": FORMAT.number}).encode(), 0o600)


def _list_record_paths() -> list[str]:
    directory = find_records_directory()
    if directory is None or not os.path.isdir(directory):
        return []
    return [os.path.join(directory, name) for name in sorted(os.listdir(directory)) if name.endswith(".json")]
