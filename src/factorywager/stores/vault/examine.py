"""The `fw doctor` checks for the vault."""

from typing import TYPE_CHECKING

from factorywager.errors import CorruptError, FactoryWagerError, LockedError
from factorywager.flow import Flow, Work
from factorywager.model.plurals import format_count
from factorywager.model.ref import format_ref_arguments
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.store import Terms

from . import header_copies, strays
from .access import VaultAccess
from .admin import VaultAdmin
from .entries import VaultEntries
from .home import VaultDirectory
from .translate import REPAIR_HINT

if TYPE_CHECKING:
    from .salvage import LostValue


def examine(access: VaultAccess, terms: Terms) -> Flow[list[Diagnosis]]:
    """Read everything, the whole database included; an error becomes a finding and is not raised."""
    findings: list[Diagnosis] = []
    try:
        status = yield from VaultAdmin(access).status(terms)
        findings.append(Diagnosis("ok", "path", status.path))
        damaged_folder = header_copies.find_damaged_folder(access.home)
        if damaged_folder is not None:
            hint = "delete it once you have recovered all your secrets"
            findings.append(
                Diagnosis("note", "damaged files", f"{damaged_folder} contains the files replaced by a repair", hint)
            )

        if not status.exists:
            findings.append(
                Diagnosis("ok", "vault", "not created yet", "run `fw set NAME` to store a secret and create the vault")
            )
            return findings
        findings.append(Diagnosis("ok", "key mode", str(status.mode)))

        # reading the header has checked the directory, opening checks the other files
        damage = yield from examine_contents(access, terms)
        findings.append(Diagnosis("ok", "permissions", "only you can access the vault's files"))
        findings += damage
        if not damage:
            count = yield from access.read(lambda entries: entries.count(), terms, 0)
            entries = format_count(count, "secret")
            findings.append(Diagnosis("ok", "contents", f"{entries}, integrity check passed"))
        findings += yield Work(lambda: _examine_stray_databases(access.home), terms.deadline)
    except LockedError as error:
        findings.append(Diagnosis("note", "vault", str(error), error.hint))
    except FactoryWagerError as error:
        findings.append(
            Diagnosis(
                "problem", "vault", str(error).removeprefix("vault: "), error.hint, isinstance(error, CorruptError)
            )
        )
    return findings


def examine_contents(access: VaultAccess, terms: Terms) -> Flow[list[Diagnosis]]:
    """The damaged and the lost contents of a vault.

    Raises:
        StoreError: the vault cannot be opened.
    """

    def scan(entries: VaultEntries) -> tuple[list[str], list[LostValue]]:
        damage = list(entries.list_damage())
        return damage, [] if damage else [*entries.list_lost()]

    empty: tuple[list[str], list[LostValue]] = ([], [])
    damage, lost = yield from access.read(scan, terms, empty)
    if (yield Work(lambda: header_copies.is_damaged(access.home), terms.deadline)):
        damage.append("the spare copy of the vault's header is damaged")
    return [
        *(Diagnosis("problem", "contents", problem, REPAIR_HINT, True) for problem in damage),
        *(
            Diagnosis("problem", "contents", f"{lost_value.ref} has no value", suggest_recovery(lost_value), True)
            for lost_value in lost
        ),
    ]


def _examine_stray_databases(home: VaultDirectory) -> list[Diagnosis]:
    """Report databases other than the current one."""
    current = home.read_header()
    names = [] if current is None else strays.find_strays(home, current.header)
    return [
        Diagnosis(
            "note",
            "another database",
            f"{home.file(name)} may contain secrets that are missing from the vault",
            strays.MERGE_HINT,
        )
        for name in names
    ]


def suggest_recovery(lost: LostValue) -> str:
    """The hint for an entry whose value is lost."""
    entry = format_ref_arguments(lost.ref)
    if lost.versions:
        return f"run `fw secret restore --store vault {entry} {max(lost.versions)}` to restore the previous version"
    return f"run `fw set --store vault {entry}` to set it again"
