"""Damages a line of a team's file, and repairs the file."""

from factorywager.flow import blocking

from .conftest import Member


def is_separator(row: bytes) -> bool:
    return b'"at":""' in row


def cut(row: bytes) -> bytes:
    return row[:-30] + b"\n"


def forge(row: bytes) -> bytes:
    """The line can be parsed, but not decrypted."""
    return row.replace(b'"by":"alice"', b'"by":"carol"')


def erase(row: bytes) -> bytes:
    """Not even the line's name is left."""
    return b"?\n"


def repair(person: Member, committed: bytes | None, *profile: str, dry_run: bool = False) -> list[str]:
    admin = person.store.dry_run_admin if dry_run else person.store.admin
    return sorted(blocking.run(admin.repair(committed, person.terms(), *profile)))
