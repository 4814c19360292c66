"""`Ref`: a service and a name.  Some services are reserved for internal use; see `is_reserved`.

``com.factorywager.cli`` (`model.standard_names.SERVICE`) is not among them: it holds the user's entries.
"""

import os
from typing import Final

from factorywager.errors import ArgumentError, ArgumentTypeError, ArgumentValueError

from .named_tuple import NamedTuple
lazy from .shell import quote_argument

VAULT_KEYS_SERVICE: Final = "com.factorywager.vault"  # the keys that open sealed vaults
SCAN_SERVICE: Final = "com.factorywager.scan"  # the keys of scan's fingerprints and of proofs
MIGRATIONS_SERVICE: Final = "com.factorywager.migrations"  # the records of migrations, in a vault of their own
AUDIT_SERVICE: Final = "com.factorywager.audit"  # the first seeds of audit logs, and where each log was
HISTORY_SERVICE: Final = "com.factorywager.history"  # expiry dates, in the vaults of the history
# Records which services were read as a whole, in the offline copies of remote stores.
OFFLINE_SERVICE: Final = "com.factorywager.offline"
ROTATIONS_SERVICE: Final = "com.factorywager.rotations"  # which machine rotates an entry of a store that several use
# Records which runs of `sync` a store has seen, so that an older copy is recognized.
SYNCS_SERVICE: Final = "com.factorywager.syncs"
TEAM_KEYS_SERVICE: Final = "com.factorywager.team"  # the key that opens teams' files, and each team's keys as last seen
AWS_SESSIONS_SERVICE: Final = "com.factorywager.aws"  # cached sessions of roles that require MFA
PROTECTION_SERVICE: Final = "com.factorywager.protection"  # the keys of protected secrets
DOCTOR_SERVICE: Final = "com.factorywager.doctor"  # entries that are written to try a store, and deleted
BENCH_SERVICE: Final = "com.factorywager.bench"  # a run of `bench` works in a service below it

# the user's own entries, which are not reserved
HELPERS_SERVICE: Final = "com.factorywager.helpers"  # what git, docker and others have stored
DEMO_SERVICE: Final = "com.factorywager.demo"  # the commands of a run of `demo` work in a service below it

MAX_NAME_LENGTH: Final = 4096  # characters of a new entry's name, and of its service; the longest real ones are URLs

_RESERVED_SERVICES: Final = frozenset(
    (
        VAULT_KEYS_SERVICE,
        SCAN_SERVICE,
        MIGRATIONS_SERVICE,
        AUDIT_SERVICE,
        HISTORY_SERVICE,
        OFFLINE_SERVICE,
        ROTATIONS_SERVICE,
        SYNCS_SERVICE,
        TEAM_KEYS_SERVICE,
        AWS_SESSIONS_SERVICE,
        PROTECTION_SERVICE,
        DOCTOR_SERVICE,
        BENCH_SERVICE,
    )
)
_RESERVED_PREFIXES: Final = (f"{BENCH_SERVICE}.",)


def is_reserved(service: str) -> bool:
    """Whether a service belongs to this program itself."""
    return service in _RESERVED_SERVICES or service.startswith(_RESERVED_PREFIXES)


def make_temporary_service(family: str) -> str:
    """A new service below `BENCH_SERVICE` or `DEMO_SERVICE`, with a random name."""
    return f"{family}.{os.urandom(4).hex()}"


# Bun's messages (Bun 1.4.4, seen by running it); the last is ours.
EMPTY_NAME_MESSAGE: Final = "Expected service and name to not be empty"
NUL_MESSAGE: Final = "Expected service, name, and value to be strings without null bytes"
NOT_UTF8_MESSAGE: Final = "Expected service, name, and value to be text that UTF-8 can encode"


class Ref(NamedTuple):
    """The ``service`` and ``name`` that identify a secret, as in Bun.

    Both must be non-empty, free of NUL characters, and encodable as UTF-8. Use `Ref.of` to validate outside input;
    stores do not check again.
    """

    service: str
    name: str

    def __str__(self) -> str:
        return f"{self.service}/{self.name}"

    @classmethod
    def of(cls, service: str, name: str) -> Ref:
        """Validate a service and a name, and return their `Ref`.

        Raises:
            ArgumentTypeError: the service or name is empty (Bun raises a type error here too).
            ArgumentValueError: the service or name contains a NUL, or cannot be encoded as UTF-8.
        """
        if type(service) is not str or type(name) is not str:
            service, name = to_plain_str(service), to_plain_str(name)
        # in the order in which Bun checks
        if not service or not name:
            raise ArgumentTypeError(EMPTY_NAME_MESSAGE)
        if "\0" in service or "\0" in name:
            raise ArgumentValueError(NUL_MESSAGE)
        try:
            service.encode()
            name.encode()
        except UnicodeEncodeError:
            raise ArgumentValueError(NOT_UTF8_MESSAGE) from None
        return cls(service, name)

    @classmethod
    def possible(cls, service: str, name: str) -> bool:
        """Return whether the service and name are valid."""
        try:
            cls.of(service, name)
        except ArgumentError:
            return False
        return True


def validate_name(text: str) -> str:
    """Validate a single service or name, and return it as a plain `str`.

    Raises:
        ArgumentTypeError, ArgumentValueError: as `Ref.of`.
    """
    if not text or "\0" in text or not text.isascii():
        Ref.of(text, text)
    return text if type(text) is str else to_plain_str(text)


def to_plain_str(text: str) -> str:
    """Convert a `str` subclass to `str`. A `str` enum member would otherwise format as ``Class.member``."""
    return str.__str__(text)


def is_encodable(text: str) -> bool:
    """Whether the text can be encoded as UTF-8, which a lone surrogate cannot."""
    try:
        text.encode()
    except UnicodeEncodeError:
        return False
    return True


def format_ref_arguments(ref: Ref) -> str:
    """Format a secret as shell-quoted arguments for a hint, with ``--`` before a name that starts with ``-``."""
    return (
        f"--service {quote_argument(ref.service)} {'-- ' if ref.name.startswith('-') else ''}{quote_argument(ref.name)}"
    )


def describe_store(store: str) -> str:
    """A store in a sentence: ``the vault``, ``the keyring`` or ``the aws store``."""
    if store in ("secret-service", "keychain", "credential-manager"):
        return "the keyring"
    return "the vault" if store == "vault" else f"the {store} store"


def describe_own_store(store: str) -> str:
    """A store in a sentence that contrasts it with the team's: ``your vault`` or ``your keyring``."""
    return "your " + describe_store(store).removeprefix("the ")


def format_list_hint(store: str, missing: Ref) -> str:
    """A hint for an entry that a store does not have."""
    flags = f"--store {quote_argument(store)} --service {quote_argument(missing.service)}"
    return f"run `fw list {flags}` to see the stored secrets"


def looks_like_variable(name: str) -> bool:
    """Whether a name looks like an environment variable: ``API_TOKEN``."""
    return name.isascii() and name.isupper() and name.isidentifier()


def variable_to_entry_name(variable: str) -> str:
    """Convert an environment variable to a secret's name: lower case, with dashes for underscores.

    Leading underscores stay, because a name that starts with a dash would be parsed as an option. Quotes in a key such
    as ``auths."https://example.com".auth`` are removed, because a shell would strip them.
    """
    name = variable.lower().replace('"', "") or variable
    rest = name.lstrip("_")
    return name[: len(name) - len(rest)] + rest.replace("_", "-")


def escape_text(text: str) -> str:
    """Escape the characters that could move a terminal's cursor or reverse its text."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else c.encode("unicode_escape", "surrogatepass").decode() for c in text)
