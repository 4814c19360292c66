"""Entries of other programs in Credential Manager, recognised by target, user name and comment.

============== ================================================== ============================== ========
writer         target                                             comment                        blob
============== ================================================== ============================== ========
python-keyring ``SERVICE``; ``NAME@SERVICE`` for all users of a   ``Stored using python-keyring`` UTF-16
               service but the one that was written last
keyring-rs     ``NAME.SERVICE``                                   none, or ``keyring-rs …``      UTF-16
go-keyring     ``SERVICE:NAME``                                   none                           UTF-8
============== ================================================== ============================== ========

All use the name as the user name.  keytar's credentials equal Bun's in every field, so `get` reads them.

Sources: python-keyring 25 (``backends/Windows.py``), keytar 7.10 and keyring-rs 4 when run under Wine,
go-keyring's ``keyring_windows.go``.
"""

from factorywager.errors import CorruptError
from factorywager.model import Foreign, Ref, Secret
from factorywager.model.ref import is_encodable

from . import advapi, entry
from .translate import STORE


def recognize_entry(credential: advapi.Credential) -> tuple[str, str, str] | None:
    """Writer, service and name of a credential in one of the forms above; ``None`` for any other.

    The name may be empty: gh, for example, stores its active token without a user.
    """
    target, name, comment = credential.target or "", credential.user or "", credential.comment or ""
    if credential.type != advapi.GENERIC or not is_encodable(target):
        return None

    if comment == entry.KEYRING_COMMENT:
        writer, service = "python-keyring", target.removeprefix(f"{name}@")
    elif entry.decode_ref(credential) is not None:  # it is in Bun's form, so `get` reads it
        return None
    elif comment and not comment.startswith("keyring-rs "):  # no known writer leaves another comment
        return None
    elif name and target.startswith(f"{name}."):
        writer, service = "keyring-rs", target.removeprefix(f"{name}.")
    elif target.endswith(f":{name}") and not comment:
        writer, service = "go-keyring", target.removesuffix(f":{name}")
    else:
        return None

    # `Ref` allows no empty name, so the writer's name replaces an empty one in this check.
    if not Ref.possible(service, name or writer):
        return None
    return writer, service, name


def list_foreign(service: str | None) -> list[Foreign]:
    """Every recognised credential.

    When a user is written again, python-keyring leaves the previous value under the compound target and reads the other
    one; so does this.
    """
    with advapi.enumerate_credentials(None) as credentials:
        entries = [
            Foreign(*known, STORE, credential.target, modified=entry.convert_filetime(credential.written))
            for credential in credentials
            if (known := recognize_entry(credential)) is not None and service in (None, known[1])
        ]
    current = {foreign[:3] for foreign in entries if foreign.handle == foreign.service}
    return sorted(foreign for foreign in entries if foreign.handle == foreign.service or foreign[:3] not in current)


def read_foreign(wanted: Foreign) -> Secret | None:
    with advapi.read(wanted.handle) as credential:
        if credential is None or recognize_entry(credential) != wanted[:3]:
            return None
        blob = credential.take_blob()

    if wanted.writer == "go-keyring":
        return Secret.adopt(blob)
    try:
        return Secret(str(blob.view, "utf-16-le"))
    except UnicodeError:
        raise CorruptError(
            f"the value is not valid UTF-16, the encoding that {wanted.writer} uses",
            hint="read it with the application that stored it",
            store=STORE,
        ) from None
    finally:
        blob.wipe()


def delete_foreign(wanted: Foreign) -> bool:
    """Remove the entry, with the previous value that python-keyring may have left: it would become the current one."""
    removed = _delete(wanted.handle, wanted)
    if wanted.writer == "python-keyring":
        _delete(f"{wanted.name}@{wanted.service}", wanted)
    return removed


def _delete(target: str, wanted: Foreign) -> bool:
    with advapi.read(target) as credential:
        ours = credential is not None and recognize_entry(credential) == wanted[:3]
    return ours and advapi.delete(target)
