"""Helpers for password managers' exports: account names, notes, cards, attachments and one-time password seeds."""

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final

from factorywager.errors import CorruptError
from factorywager.formats.columns import fold_name, strip_decoration
from factorywager.formats.document import KeyPath, join_key_path
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.names import may_be_secret
from factorywager.formats.nested import make_unique_paths
from factorywager.model.ref import variable_to_entry_name

from .totp import Totp

MAX_ATTACHMENT_SIZE: Final = 32 << 10  # bytes: any key or certificate chain, but no documents
MISSING_ATTACHMENT: Final = ValueOrigin("an attachment whose content is not in this file", is_external=True)
LARGE_ATTACHMENT: Final = ValueOrigin(
    f"an attachment larger than {MAX_ATTACHMENT_SIZE >> 10} KiB; save it from your password manager", is_external=True
)
_BINARY: Final = ValueOrigin("a binary attachment; save it from your password manager", is_external=True)
_SKIPPED_ATTACHMENT_TEXT: Final = "(attachment)"  # in the place of its content, because empty values are not reported

# Labels of fields, as `fold_label` returns them.
NOTE_LABELS: Final = frozenset({"note", "notes", "extra", "comments", "additionalinfo"})
FREE_TEXT_LABELS: Final = (
    NOTE_LABELS
    | {"comment", "content", "description", "documentcontent", "memo", "text"}
    | {"notiz", "notizen", "notas", "remarques"}
)
SEED_LABELS: Final = frozenset(
    {"totp", "totpuri", "logintotp", "otp", "otpauth", "otpsecret", "otpurl", "onetimepassword", "twofasecret"}
)
CARD_LABELS: Final = frozenset({"cardnumber", "ccnumber", "cvc", "cvv", "verificationnumber", "securitycode"})
_ACCOUNTS: Final = ("username", "loginusername", "itemusername", "loginname", "login", "user", "email", "itememail")
_ITEM: Final = re.compile(r'(("(?:[^"\\]|\\.)*"|[^.\[]+)(?:\[[0-9]+\])?)')  # with and without its number


def fold_label(label: str | int) -> str:
    """The name of a field or column, for comparison: ``cardnumber`` for ``Card Number``."""
    return fold_name(strip_decoration(str(label)))


def list_secret_labels(labels: Iterable[str]) -> frozenset[str]:
    """The folded labels that hold secrets beside a password, also in a list that is no export."""
    is_card = not CARD_LABELS.isdisjoint(labels)
    return NOTE_LABELS | SEED_LABELS | CARD_LABELS | ({"pin", "number", "code"} if is_card else {"pin"})


def mark_exported(found_value: FoundValue) -> FoundValue:
    """A field of an item as a secret."""
    return found_value._replace(secret=True, is_exported=True)


def find_account(fields: Mapping[str, str]) -> str:
    """The user name among an item's values, which are given by `fold_label`; empty if it has none."""
    return next(filter(None, map(fields.get, _ACCOUNTS)), "")


def add_accounts_to_titles(
    found_values: list[FoundValue], accounts: Mapping[KeyPath, str], prefix: str = ""
) -> list[FoundValue]:
    """Tell items of the same name apart by their accounts: ``Gmail.alice.password`` for ``Gmail[0].password``.

    Names that differ only in case count as the same, because their entries would.  Keys do not change.

    Args:
        found_values: their titles, or else their keys, begin with the prefix and the path of their item.
        accounts: the user name of each item, by the path that `make_unique_paths` gave it.
    """
    counts = Counter(variable_to_entry_name(str(item[0])) for item in accounts)
    paths = {
        join_key_path(item): join_key_path((item[0], account) if _is_printable(account) else item[:1])
        for item, account in accounts.items()
        if isinstance(item[0], str) and counts[variable_to_entry_name(item[0])] > 1
    }
    numbers = make_unique_paths(map(variable_to_entry_name, paths.values()))
    titles = {
        item: path + join_key_path(number[1:]) for (item, path), number in zip(paths.items(), numbers, strict=True)
    }

    def retitle(found_value: FoundValue) -> FoundValue:
        short = found_value.title or found_value.key
        match = _ITEM.match(short, len(prefix))
        item = next((group for group in match.groups() if group in titles), "") if match else ""
        title = prefix + titles.get(item, "") + short[len(prefix + item) :]
        return (
            found_value
            if title == short or may_be_secret(title)
            else found_value._replace(title=title, short_title=short)
        )

    return list(map(retitle, found_values)) if titles else found_values


def _is_printable(account: str) -> bool:
    return 0 < len(account) <= 100 and account.isprintable() and "://" not in account and not may_be_secret(account)


def read_attachment(key: str, content: bytes | None, origin: ValueOrigin | None = None) -> FoundValue:
    """An attached file: a secret if it is a short text, and else a value that is skipped and reported.

    Args:
        content: ``None`` if the export does not have it.
        origin: the reason why its whole item is skipped.
    """
    skipped = mark_exported(FoundValue(key, _SKIPPED_ATTACHMENT_TEXT))
    if content is None:
        return skipped._replace(origin=origin or MISSING_ATTACHMENT)
    if len(content) > MAX_ATTACHMENT_SIZE:
        return skipped._replace(origin=origin or LARGE_ATTACHMENT)
    text = content.decode(errors="replace")
    if "\0" in text or text.encode() != content:
        return skipped._replace(origin=origin or _BINARY)
    return mark_exported(FoundValue(key, text, origin=origin))


def mark_seed(found_value: FoundValue) -> FoundValue:
    """The value of an item's TOTP field as a secret, with a remark if `fw secret otp` cannot use it."""
    try:
        if found_value.value and not found_value.value.startswith("fw://"):
            Totp.parse(found_value.value)
    except CorruptError as error:
        return flag_unusable(found_value, error)
    return mark_exported(found_value)


def flag_unusable(found_value: FoundValue, error: CorruptError) -> FoundValue:
    """A seed that is stored as it is written, with the reason why it gives no codes."""
    remark = f"`fw secret otp` cannot use this seed: {error.message}"
    return mark_exported(found_value)._replace(remarks=(*found_value.remarks, remark))
