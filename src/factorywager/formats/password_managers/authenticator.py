"""Unencrypted exports of authenticator apps; each account becomes an ``otpauth://`` URL with all of its settings.

JSON from Aegis, 2FAS, andOTP, FreeOTP+, Raivo, Proton Authenticator and Stratum; and lists of URLs, as Ente Auth writes
them or as Google Authenticator's QR codes contain them.  Bitwarden Authenticator writes Bitwarden's format.
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from factorywager.errors import CorruptError
from factorywager.formats.document import Document, KeyPath, check_value_limits, has_surrogate, join_key_path
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.nested import get_dict, get_list, get_str, make_unique_paths
from factorywager.formats.structured.json_text import parse_json

from .google_authenticator import Transfer, read_transfer
from .items import mark_exported
from .totp import Totp, decode_seed, split_label, split_url

name = "authenticator"

_ENCRYPTED_FILE: Final = re.compile(r"otp_accounts.*\.json\.(?:aes|gpg)|raivo-otp-export.*\.zip")  # andOTP, Raivo
_URL_LINE: Final = re.compile(r"(?i)(?:QR-Code:)?(?P<url>otpauth(?P<transfer>-migration)?://.*)")  # as zbarimg prints
_BETWEEN_URLS: Final = re.compile(r",(?=otpauth://)")  # early versions of Ente Auth
_TRASHED: Final = ValueOrigin("in the trash", is_external=True)
_SKIPPED_SEED_TEXT: Final = "(seed)"  # in the place of a seed that is skipped
_STRATUM_KINDS: Final = {"1": "hotp", "2": "totp", "4": "steam"}
_STRATUM_ALGORITHMS: Final = {"0": "SHA1", "1": "SHA256", "2": "SHA512"}


class _Account(NamedTuple):
    """An account; ``read`` returns its codes, or raises `CorruptError`."""

    issuer: str
    account: str
    read: Callable[[], Totp]
    note: str = ""
    origin: ValueOrigin | None = None
    remarks: tuple[str, ...] = ()


def recognizes(file: str) -> bool:
    """``.2fas``, and the names of encrypted exports, whose content shows nothing."""
    return file.lower().endswith(".2fas") or _has_encrypted_name(file)


def is_export(root: Any) -> bool:
    """Whether a JSON document is an authenticator's export, encrypted or not."""
    return _is_encrypted(root) or _find_items(root) is not None


def is_url_list(lines: list[str]) -> bool:
    """Whether these lines, without comments, begin like a list of URLs."""
    return _URL_LINE.match(lines[0]) is not None


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every account, as ``Shop.otp``, or ``Shop.alice.otp`` if the issuer has several; and its note.

    An account that `fw secret otp` has no codes for is found too, and stays.

    Raises:
        CorruptError: the file is encrypted, damaged, or not such an export.
    """
    if _has_encrypted_name(file):
        raise _reject_encrypted(file)

    document = Document(raw, file, allow_utf16=True)
    is_json = document.text.lstrip().startswith(("{", "["))
    accounts = _read_json(document) if is_json else _read_urls(document)

    found_values: list[FoundValue] = []
    for path, account in zip(_name_accounts(accounts), accounts, strict=True):
        check_value_limits(path, len(found_values), document)
        if has_surrogate(account.issuer + account.account + account.note):
            raise CorruptError(f"{file}: an account's name or note is not valid Unicode (unpaired surrogate)")
        try:
            url, origin = account.read().to_url(account.issuer, account.account), account.origin
        except CorruptError as error:
            url, origin = _SKIPPED_SEED_TEXT, account.origin or ValueOrigin(error.message, is_external=False)
        seed = FoundValue(join_key_path((*path, "otp")), url, remarks=account.remarks, origin=origin)
        found_values.append(mark_exported(seed))
        if account.note:
            note = FoundValue(join_key_path((*path, "notes")), account.note, origin=account.origin)
            found_values.append(mark_exported(note))
    return found_values


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {
        found_value.key: found_value.value for found_value in read(raw, file, environment) if found_value.origin is None
    }


def _name_accounts(accounts: list[_Account]) -> list[KeyPath]:
    """A unique path for each account.  Those in the trash do not change the names of the others."""
    issuers = Counter(account.issuer.casefold() for account in accounts if account.origin is None)
    paths: list[KeyPath] = []
    for account in accounts:
        is_shared = not account.issuer or issuers[account.issuer.casefold()] > 1
        parts = ("trash" if account.origin else "", account.issuer, account.account if is_shared else "")
        paths.append(tuple(filter(None, parts)) or ("account",))
    return [
        (*path, *numbered[1:])
        for path, numbered in zip(paths, make_unique_paths(map(join_key_path, paths)), strict=True)
    ]


def _has_encrypted_name(file: str) -> bool:
    return _ENCRYPTED_FILE.fullmatch(file.replace("\\", "/").rpartition("/")[2].lower()) is not None


def _reject_encrypted(file: str) -> CorruptError:
    return CorruptError(
        f"{file}: encrypted authenticator exports are not supported",
        hint="export again without encryption (or unpack the zip archive), and delete that file after migrating",
    )


# --- lists of URLs ------------------------------------------------------------------------------


def _read_urls(document: Document) -> list[_Account]:
    accounts: list[_Account] = []
    transfers: dict[str, Transfer] = {}
    for number, line in enumerate(map(str.strip, re.split(r"\r\n|\n|\r", document.text)), 1):
        if not line or line.startswith("#"):
            continue
        match = _URL_LINE.fullmatch(line)
        if match is None:
            document.reject_line(number, "expected an otpauth:// URL", "put one URL on each line")
        try:
            if match["transfer"]:
                transfers[match["url"]] = read_transfer(match["url"])
            else:
                accounts += map(_read_url, _BETWEEN_URLS.split(match["url"]))
        except ValueError, CorruptError:
            document.reject_line(number, "invalid or incomplete URL", "export the accounts or scan the QR code again")

    seen = Counter(batch for batch, _ in {(transfer.batch, transfer.part) for transfer in transfers.values()})
    for transfer in transfers.values():
        missing = f"the file has only {seen[transfer.batch]} of this export's {transfer.part_count} QR codes"
        remarks = (missing,) if seen[transfer.batch] < transfer.part_count else ()
        accounts += [
            _Account(issuer, account, partial(Totp.build, secret, **settings), remarks=remarks)
            for issuer, account, secret, settings in transfer.accounts
        ]
    return accounts


def _read_url(text: str) -> _Account:
    url = split_url(text)
    if "codedisplay" not in url.parameters:
        return _Account(url.issuer, url.account, url.to_totp)
    try:
        display = json.loads(url.parameters["codedisplay"])  # Ente Auth's own settings
    except RecursionError:
        raise ValueError("nested too deeply") from None
    if url.kind == "totp" and url.issuer.lower() == "steam":  # whatever the number of digits
        url = url._replace(kind="steam")
    is_trashed = isinstance(display, dict) and display.get("trashed") is True
    return _Account(url.issuer, url.account, url.to_totp, get_str(display, "note"), _TRASHED if is_trashed else None)


# --- JSON ---------------------------------------------------------------------------------------


def _read_json(document: Document) -> list[_Account]:
    root, _ = parse_json(document)
    if _is_encrypted(root):
        raise _reject_encrypted(document.file)
    reader_and_items = _find_items(root)
    if reader_and_items is None:
        document.reject(0, "not an export of a supported authenticator app, or it has no accounts")
    return list(map(*reader_and_items))


def _is_encrypted(root: Any) -> bool:
    return bool(
        (get_str(root, "db") and get_list(get_dict(root, "header"), "slots"))  # Aegis
        or get_str(root, "servicesEncrypted")  # 2FAS
        or (get_str(root, "encryptedData") and get_dict(root, "kdfParams"))  # Ente Auth
        or (isinstance(root, dict) and root.keys() == {"version", "salt", "content"})  # Proton Authenticator
    )


def _find_items(root: Any) -> tuple[Callable[[Any], _Account], list[Any]] | None:
    """The reader of the app that wrote a document, and the document's accounts."""
    for reader, items, is_account in _list_layouts(root):
        if any(isinstance(item, dict) and is_account(item) for item in items):
            return reader, items
    return None


def _list_layouts(root: Any) -> Iterator[tuple[Callable[[Any], _Account], list[Any], Callable[[Any], bool]]]:
    """For each app: its reader, the list where it has its accounts, and a test for one of them."""

    def has(*members: str) -> Callable[[Any], bool]:
        return lambda item: all(member in item for member in members)

    top = root if isinstance(root, list) else []
    yield _read_aegis, get_list(get_dict(root, "db") or root, "entries"), lambda item: "algo" in get_dict(item, "info")
    yield _read_proton, get_list(root, "entries"), lambda item: "entry_type" in get_dict(item, "content")
    yield _read_2fas, get_list(root, "services"), lambda item: "secret" in item and isinstance(item.get("otp"), dict)
    yield _read_freeotp, get_list(root, "tokens"), has("secret", "digits", "type", "label")
    yield _read_stratum, get_list(root, "Authenticators"), has("Secret", "Digits", "Type")
    yield _read_raivo, top, has("secret", "digits", "kind", "timer")
    yield _read_andotp, top, has("secret", "digits", "type", "label")


def _make_totp_reader(secret: bytes, settings: Any, *members: str) -> Callable[[], Totp]:
    """Reads the codes, given the members that hold their kind, digits, period and algorithm."""
    kind, digits, period, algorithm = (get_str(settings, member) for member in members)
    return partial(Totp.build, secret, kind=kind, digits=digits, period=period, algorithm=algorithm)


def _read_aegis(item: Any) -> _Account:
    info = get_dict(item, "info") | {"type": get_str(item, "type")}
    codes = _make_totp_reader(decode_seed(get_str(info, "secret")), info, "type", "digits", "period", "algo")
    return _Account(get_str(item, "issuer"), get_str(item, "name"), codes, get_str(item, "note"))


def _read_2fas(item: Any) -> _Account:
    otp = get_dict(item, "otp")
    codes = _make_totp_reader(decode_seed(get_str(item, "secret")), otp, "tokenType", "digits", "period", "algorithm")
    return _Account(get_str(item, "name") or get_str(otp, "issuer"), get_str(otp, "account"), codes)


def _read_andotp(item: Any) -> _Account:
    codes = _make_totp_reader(decode_seed(get_str(item, "secret")), item, "type", "digits", "period", "algorithm")
    return _Account(*split_label(get_str(item, "label"), get_str(item, "issuer")), codes)


def _read_raivo(item: Any) -> _Account:
    codes = _make_totp_reader(decode_seed(get_str(item, "secret")), item, "kind", "digits", "timer", "algorithm")
    return _Account(get_str(item, "issuer"), get_str(item, "account"), codes)


def _read_freeotp(item: Any) -> _Account:
    try:
        secret = b"".join(int(byte).to_bytes(1, signed=int(byte) < 0) for byte in get_list(item, "secret"))  # Java's
    except ValueError, TypeError, OverflowError:
        secret = b""
    issuer = get_str(item, "issuerExt") or get_str(item, "issuerInt")
    settings = item | {"type": "steam"} if issuer == "Steam" and get_str(item, "type") == "TOTP" else item
    return _Account(
        issuer, get_str(item, "label"), _make_totp_reader(secret, settings, "type", "digits", "period", "algo")
    )


def _read_stratum(item: Any) -> _Account:
    codes = partial(
        Totp.build,
        decode_seed(get_str(item, "Secret")),
        kind=_STRATUM_KINDS.get(get_str(item, "Type"), "unknown"),
        digits=get_str(item, "Digits"),
        period=get_str(item, "Period"),
        algorithm=_STRATUM_ALGORITHMS.get(get_str(item, "Algorithm"), "unknown"),
    )
    return _Account(get_str(item, "Issuer"), get_str(item, "Username"), codes)


def _read_proton(item: Any) -> _Account:
    content = get_dict(item, "content")
    uri = get_str(content, "uri")
    try:
        url = split_url(uri)
    except CorruptError:  # steam://SEED has no label
        return _Account("", get_str(content, "name"), partial(Totp.parse, uri), get_str(item, "note"))
    if get_str(content, "entry_type") == "Steam":
        url = url._replace(kind="steam")
    return _Account(url.issuer, get_str(content, "name") or url.account, url.to_totp, get_str(item, "note"))
