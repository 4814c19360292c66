"""`KeychainItems`: the generic passwords of the user's keychains, through ``SecItem…``; every method blocks.

The entries are Bun's own (semantics §2): ``kSecAttrService`` is the service, ``kSecAttrAccount`` the name, the data
UTF-8.  New entries go to the default keychain, which is the login keychain unless the user changed it; existing ones
are searched for in the user's whole search list, as Bun does.  If several keychains have an entry, the first one
counts.

``SecItemAdd`` looks for a duplicate in the default keychain only; ``SecItemUpdate`` and ``SecItemDelete`` change the
first match only (Apple's Security-61901, ``SecItem.cpp``).  So changes go through the keychains one by one.
"""

from collections.abc import Iterator
from ctypes import byref, c_uint32, c_void_p
from typing import Final
lazy import datetime

from factorywager.errors import StoreError
from factorywager.model import Info, Ref, Secret
from factorywager.model.named_tuple import NamedTuple

from .frameworks import Frameworks
from .pool import ReleasePool
from .translate import (
    DUPLICATE_ITEM,
    ITEM_NOT_FOUND,
    NO_DEFAULT_KEYCHAIN,
    READ_ONLY,
    STORE,
    SUCCESS,
    check_status,
    translate,
)

Infos = list[Info]  # inside the class, `list` is a method
Paths = list[str]
Keychains = list[int]

_UNLOCKED: Final = 1  # kSecUnlockStateStatus


class DefaultKeychain(NamedTuple):
    """The keychain that new entries go to.

    Attributes:
        is_in_search_list: whether programs look for entries there: it is in the user's search list.
    """

    path: str
    unlocked: bool
    is_in_search_list: bool


def find_default_keychain(frameworks: Frameworks) -> DefaultKeychain:
    """The default keychain.

    Raises:
        UnavailableError: there is no default keychain.
    """
    with ReleasePool(frameworks) as pool:
        reference = c_void_p()
        check_status(frameworks.sec.SecKeychainCopyDefault(byref(reference)))
        keychain = pool.own(reference.value)
        check_status(frameworks.sec.SecKeychainCopySearchList(byref(reference)))
        listed = keychain in pool.read_array(pool.own(reference.value))
        status = c_uint32()
        check_status(frameworks.sec.SecKeychainGetStatus(keychain, byref(status)))
        return DefaultKeychain(pool.read_path(keychain), bool(status.value & _UNLOCKED), listed)


class KeychainItems:
    """Operations on entries.  Every method raises the `StoreError` of its status.

    Args:
        frameworks: the loaded libraries. The caller must be inside `DialogGate.admit`.
    """

    def __init__(self, frameworks: Frameworks) -> None:
        self._frameworks = frameworks

    def get(self, ref: Ref) -> Secret | None:
        with ReleasePool(self._frameworks) as pool:
            data = self._find(
                pool, self._build_query(pool, ref.service, ref.name), "kSecReturnData", "kSecMatchLimitOne"
            )
            return None if data is None else pool.take_secret(data)

    def exists(self, ref: Ref) -> bool:
        """Whether there is such an entry.  It needs no dialog, because it reads attributes only."""
        with ReleasePool(self._frameworks) as pool:
            entry = self._build_query(pool, ref.service, ref.name)
            return self._find(pool, entry, "kSecReturnAttributes", "kSecMatchLimitOne") is not None

    def add(self, ref: Ref, value: Secret, unrestricted: bool) -> bool:
        """Write a new entry to the default keychain; returns ``False`` and changes nothing if that has one already.

        Raises:
            UnavailableError: there is no default keychain.  ``SecItemAdd`` would want to make one in a dialog.
        """
        constant, sec = self._frameworks.constant, self._frameworks.sec
        with ReleasePool(self._frameworks) as pool:
            default = c_void_p()
            check_status(sec.SecKeychainCopyDefault(byref(default)))
            check_status(sec.SecKeychainGetStatus(pool.own(default.value), byref(c_uint32())))
            attributes = self._build_query(pool, ref.service, ref.name)
            attributes[constant("kSecValueData")] = pool.create_data(value)
            if unrestricted:
                attributes[constant("kSecAttrAccess")] = _create_unrestricted_access(pool, self._frameworks, ref)
            return self._check_status(sec.SecItemAdd(pool.create_dictionary(attributes), None), unless=DUPLICATE_ITEM)

    def update(self, ref: Ref, value: Secret) -> bool:
        """Replace the value that `get` reads.

        Returns:
            ``False`` if there is no entry, or only one that this user may not change, as in the system's keychain, and
            that a new one will hide.
        """
        with ReleasePool(self._frameworks) as pool:
            changes = pool.create_dictionary({self._frameworks.constant("kSecValueData"): pool.create_data(value)})
            keychains, default = self._keychains(pool)
            for index, keychain in enumerate(keychains):
                query = self._limit_to_keychains(pool, [keychain], self._build_query(pool, ref.service, ref.name))
                status = self._frameworks.sec.SecItemUpdate(pool.create_dictionary(query), changes)
                if status in READ_ONLY and default in keychains[:index]:
                    return False
                if self._check_status(status, unless=ITEM_NOT_FOUND):
                    return True
            return False

    def delete(self, ref: Ref) -> Paths:
        """Delete the entry from every keychain, the one that `get` reads last.

        Returns:
            The paths of the keychains that had it.
        """
        deleted: Paths = []
        with ReleasePool(self._frameworks) as pool:
            for keychain in reversed(self._keychains(pool)[0]):
                query = self._limit_to_keychains(pool, [keychain], self._build_query(pool, ref.service, ref.name))
                try:
                    if self._check_status(
                        self._frameworks.sec.SecItemDelete(pool.create_dictionary(query)), unless=ITEM_NOT_FOUND
                    ):
                        deleted.append(pool.read_path(keychain))
                except StoreError as error:
                    if deleted:
                        error.hint = f"{error.hint}; the secret was already deleted from {' and '.join(deleted)}"
                    raise
        return deleted

    def list(self, service: str | None) -> Infos:
        """Entries, from their attributes.  macOS refuses (-50) to return the data of all at once.

        An item without a service or an account, as other programs make them, is not an entry and is left out.  If
        several keychains have the same entry, the first is the one that `get` reads.
        """
        with ReleasePool(self._frameworks) as pool:
            items = self._find(
                pool, self._build_query(pool, service, None), "kSecReturnAttributes", "kSecMatchLimitAll"
            )
            if items is None:
                return []
            pool.expect(items, "CFArray")
            infos: dict[Ref, Info] = {}
            for info in self._read_infos(pool, items):
                infos.setdefault(Ref(info.service, info.name), info)
            return [infos[ref] for ref in sorted(infos)]

    # --- internals ----------------------------------------------------------------------------

    def _build_query(self, pool: ReleasePool, service: str | None, name: str | None) -> dict[int, int]:
        """The query for one entry, or for several."""
        constant = self._frameworks.constant
        entry = {constant("kSecClass"): constant("kSecClassGenericPassword")}
        if service is not None:
            entry[constant("kSecAttrService")] = pool.create_string(service)
        if name is not None:
            entry[constant("kSecAttrAccount")] = pool.create_string(name)
        return entry

    def _keychains(self, pool: ReleasePool) -> tuple[Keychains, int | None]:
        """The keychains that are searched, in order, and the default one.

        They are the user's search list and, after them, the default keychain, which need not be there: new entries go
        to it all the same (``DLDBListCFPref.cpp``).  Security has one object for each keychain.
        """
        sec, reference = self._frameworks.sec, c_void_p()
        check_status(sec.SecKeychainCopySearchList(byref(reference)))
        keychains = pool.read_array(pool.own(reference.value))
        if not self._check_status(sec.SecKeychainCopyDefault(byref(reference)), unless=NO_DEFAULT_KEYCHAIN):
            return keychains, None
        default = pool.own(reference.value)
        return keychains if default in keychains else [*keychains, default], default

    def _limit_to_keychains(self, pool: ReleasePool, keychains: Keychains, query: dict[int, int]) -> dict[int, int]:
        return query | {self._frameworks.constant("kSecMatchSearchList"): pool.create_array(keychains)}

    def _find(self, pool: ReleasePool, entry: dict[int, int], wanted: str, limit: str) -> int | None:
        constant = self._frameworks.constant
        query = self._limit_to_keychains(pool, self._keychains(pool)[0], entry)
        query |= {constant(wanted): self._frameworks.true, constant("kSecMatchLimit"): constant(limit)}
        result = c_void_p()
        status = self._frameworks.sec.SecItemCopyMatching(pool.create_dictionary(query), byref(result))
        return pool.own(result.value) if self._check_status(status, unless=ITEM_NOT_FOUND) else None

    def _check_status(self, status: int, *, unless: int) -> bool:
        if status in (SUCCESS, unless):
            return status == SUCCESS
        with ReleasePool(self._frameworks) as pool:
            message = self._frameworks.sec.SecCopyErrorMessageString(status, None)
            text = pool.read_text(pool.own(message)) if message else ""
        raise translate(status, text, silent=not self._frameworks.interaction.is_allowed())

    def _read_infos(self, pool: ReleasePool, array: int) -> Iterator[Info]:
        cf, constant = self._frameworks.cf, self._frameworks.constant
        for item in pool.read_array(array):
            pool.expect(item, "CFDictionary")
            service = cf.CFDictionaryGetValue(item, constant("kSecAttrService"))
            name = cf.CFDictionaryGetValue(item, constant("kSecAttrAccount"))
            if not (pool.is_a(service, "CFString") and pool.is_a(name, "CFString")):
                continue
            created = self._read_date(pool, cf.CFDictionaryGetValue(item, constant("kSecAttrCreationDate")))
            modified = self._read_date(pool, cf.CFDictionaryGetValue(item, constant("kSecAttrModificationDate")))
            yield Info(pool.read_text(service), pool.read_text(name), STORE, created, modified)

    def _read_date(self, pool: ReleasePool, date: int | None) -> datetime.datetime | None:
        """A CFDate as a time; it counts seconds since 2001 (CFDate.h)."""
        if not pool.is_a(date, "CFDate"):
            return None
        return datetime.datetime(2001, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(
            seconds=self._frameworks.cf.CFDateGetAbsoluteTime(date)
        )


def _create_unrestricted_access(pool: ReleasePool, frameworks: Frameworks, ref: Ref) -> int:
    """A SecAccess under which any program may decrypt the entry, as Bun's ``allowUnrestrictedAccess`` makes it.

    ``SecAccessCreate`` with no list of trusted applications trusts the program that calls it, and with an empty list
    trusts none.  Only an access control list without a list of applications admits every program (Apple's documentation
    of ``SecAccessCreate`` and ``SecACLSetContents``; `security add-generic-password -A` does the same).

    macOS asks all the same before a program of another signer reads the entry: since 10.11.4, the keychains in
    ``~/Library/Keychains`` also have a partition list for each entry, with the signer of the program that wrote its
    value (securityd's ``acls.cpp``, `validatePartition`; ``clientid.cpp``, `partitionIdForProcess`; ``ssblob.cpp``).
    To change it, macOS wants the keychain's password (`changeAcl`), which this program does not have.

    Raises:
        StoreError: macOS did not create it; then the entry must not be written.
    """
    sec = frameworks.sec
    label = pool.create_string(str(ref))  # the entry's name in a dialog
    created = c_void_p()
    check_status(sec.SecAccessCreate(label, None, byref(created)))
    access = pool.own(created.value)
    lists = pool.own(sec.SecAccessCopyMatchingACLList(access, frameworks.constant("kSecACLAuthorizationDecrypt")))
    for acl in pool.read_array(lists):
        check_status(sec.SecACLSetContents(acl, None, label, 0))
    return access
