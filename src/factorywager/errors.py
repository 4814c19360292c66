"""The errors and warnings that FactoryWager raises.

::

    FactoryWagerError (abstract)                 code                                exit
    ├── ArgumentError (abstract)
    │   ├── ArgumentTypeError    (TypeError)     ERR_INVALID_ARG_TYPE                2
    │   └── ArgumentValueError   (ValueError)    ERR_INVALID_ARG_VALUE               2
    ├── SecretReleasedError                      ERR_SECRETS_RELEASED                1
    └── StoreError (abstract)
        ├── NotFoundError        (LookupError)   ERR_SECRETS_NOT_FOUND               3
        ├── AccessError (abstract)
        │   ├── AccessDeniedError                ERR_SECRETS_ACCESS_DENIED           4
        │   ├── LockedError                      ERR_SECRETS_LOCKED                  5
        │   ├── CanceledError                    ERR_SECRETS_USER_CANCELED           6
        │   ├── AuthenticationError              ERR_SECRETS_AUTH_FAILED             7
        │   ├── InteractionNotAllowedError       ERR_SECRETS_INTERACTION_NOT_ALLOWED 8
        │   └── InteractionRequiredError         ERR_SECRETS_INTERACTION_REQUIRED    9
        ├── UnavailableError                     ERR_SECRETS_STORE_UNAVAILABLE       10
        ├── DeadlineError        (TimeoutError)  ERR_SECRETS_TIMEOUT                 11
        ├── ConflictError                        ERR_SECRETS_CONFLICT                12
        │   └── AmbiguousError                   ERR_SECRETS_AMBIGUOUS               13
        ├── CorruptError                         ERR_SECRETS_CORRUPT                 14
        ├── TooLongError                         ERR_SECRETS_TOO_LONG                15
        ├── StorageFullError                     ERR_SECRETS_STORAGE_FULL            16
        ├── PlatformError                        ERR_SECRETS_PLATFORM_ERROR          17
        ├── UnrecordedError                      ERR_SECRETS_UNRECORDED              18
        └── UnrevokedError                       ERR_SECRETS_UNREVOKED               19

    BestPracticeWarning   (UserWarning)   a stored secret does not follow a best practice
    UnreadableWarning     (UserWarning)   safe_get returned None because the store failed
    ExpiredWarning        (UserWarning)   the secret is past its expiry date
    FallbackWarning       (UserWarning)   the vault is used because no keyring is available
    ObserverWarning       (UserWarning)   an observer failed; the result is not affected
    HistoryWarning        (UserWarning)   a previous version could not be saved or removed
    OfflineWarning        (UserWarning)   a cached value was used, or a value could not be cached

Where ``Bun.secrets`` defines an error code, the same code is used here. Messages identify the store and the secret, but
never contain its value. ``hint`` suggests what to do next.
"""

import errno
import os
import sys
from typing import Any, ClassVar, Final
lazy import warnings
lazy from copy import copy


class FactoryWagerError(Exception):
    """Abstract base class of all FactoryWager errors.

    Attributes:
        code: a machine-readable identifier that never changes between releases.
        exit_status: the exit status of ``fw`` for this error.
        hint: a suggested next step, or ``None``. Tracebacks show it as a note (PEP 678).
        store: the store's name, or ``None``.
        service, name: the affected secret, or ``None``.
        native: the platform's own error code, or ``None``.
    """

    code: ClassVar[str] = ""
    exit_status: ClassVar[int] = 1
    is_protected = False  # see `LockedError`; also true if the prompt for a protected secret failed
    is_about_project = False  # whether it concerns the whole project, so that no store or secret is added to its text
    needs_trust = False  # whether its hint is to run `fw allow`, to which a command adds its profile and folder
    is_undecryptable = False  # whether a server has the secret and cannot use its key, so that it is not missing
    lacks_team = False  # whether this machine has no team key at all, or no team file, as a server may not
    variable: str | None = None  # a name that this folder's project lacks, and that an app below it may have

    def __init__(
        self,
        message: str,
        *,
        hint: str | None = None,
        store: str | None = None,
        service: str | None = None,
        name: str | None = None,
        native: int | str | None = None,
    ) -> None:
        if not self.code:
            raise TypeError(f"{type(self).__name__} is abstract; raise one of its subclasses")
        self.message = message
        self.hint = hint
        self.store = store
        self.service = service
        self.name = name
        self.native = native
        super().__init__(message)

    @property
    def hint(self) -> str | None:
        return self._hint

    @hint.setter
    def hint(self, hint: str | None) -> None:
        before: str | None = self.__dict__.get("_hint")
        if before is not None:
            self.__notes__.remove(f"hint: {before}")
        self._hint = hint
        if hint is not None:
            self.add_note(f"hint: {hint}")

    @property
    def args(self) -> tuple[Any, ...]:
        """The message with its hint, because some task queues, such as Celery, pass only this to the caller."""
        return (f"{self} ({self.hint})" if self.hint else str(self),)

    @args.setter
    def args(self, args: tuple[Any, ...]) -> None:
        BaseException.args.__set__(self, args)  # type: ignore[attr-defined]

    def __str__(self) -> str:
        entry = None if self.service is None else "/".join(filter(None, (self.service, self.name)))
        text = ": ".join(part for part in (self.store, entry, self.message) if part)
        # Bun ends a platform failure's message with the native code, in just this form.
        code = f" (code: {self.native})"
        return text if self.native is None or code in self.message else text + code

    def __reduce__(self) -> tuple[object, ...]:
        # Exception's own pickling loses keyword arguments, and worker pools pickle errors.
        state = dict(self.__dict__)
        if "__notes__" in state:
            state["__notes__"] = list(state["__notes__"])  # so that a copy has notes of its own
        return (_rebuild, (type(self), self.message, state))


def _rebuild(kind: type[FactoryWagerError], message: str, state: dict[str, object]) -> FactoryWagerError:
    error = kind(message)
    error.__dict__.update(state)
    return error


class ArgumentError(FactoryWagerError):
    """Abstract base class for invalid arguments. Raised immediately, before anything is awaited."""

    exit_status = 2


class ArgumentTypeError(ArgumentError, TypeError):
    """An argument is missing or of the wrong type."""

    code = "ERR_INVALID_ARG_TYPE"


class ArgumentValueError(ArgumentError, ValueError):
    """An argument has the right type but an invalid value."""

    code = "ERR_INVALID_ARG_VALUE"


class SecretReleasedError(FactoryWagerError):
    """A secret was used after it was wiped, or in a forked child process, where secrets are wiped."""

    code = "ERR_SECRETS_RELEASED"


class StoreError(FactoryWagerError):
    """Abstract base class for failed store operations. ``safe_get`` returns ``None`` instead of raising these.

    Attributes:
        stored: the names that were stored before ``set_many`` failed; otherwise empty.
    """

    stored: tuple[str, ...] = ()


class NotFoundError(StoreError, LookupError):
    """A required secret, version or file was not found. ``get`` returns ``None`` instead of raising this."""

    code = "ERR_SECRETS_NOT_FOUND"
    exit_status = 3
    consequence: str | None = None  # if the secret itself is missing, the end of the sentence that says so


class AccessError(StoreError):
    """Abstract base class for errors where the store is available but did not grant access."""


class AccessDeniedError(AccessError):
    """The store or the file system denied permission."""

    code = "ERR_SECRETS_ACCESS_DENIED"
    exit_status = 4


class LockedError(AccessError):
    """The store is locked and was not unlocked, or the secret is protected and nobody could be asked to unlock it.

    Attributes:
        is_protected: whether the secret is protected (``fw protect``), as opposed to the whole store being locked.
    """

    code = "ERR_SECRETS_LOCKED"
    exit_status = 5


class CanceledError(AccessError):
    """The user dismissed the prompt (macOS -128)."""

    code = "ERR_SECRETS_USER_CANCELED"
    exit_status = 6


class AuthenticationError(AccessError):
    """The passphrase, key or password was wrong (macOS -25293)."""

    code = "ERR_SECRETS_AUTH_FAILED"
    exit_status = 7


class InteractionNotAllowedError(AccessError):
    """A prompt is required, but prompting is disabled (macOS -25308)."""

    code = "ERR_SECRETS_INTERACTION_NOT_ALLOWED"
    exit_status = 8


class InteractionRequiredError(AccessError):
    """The store requires user interaction (macOS -25315)."""

    code = "ERR_SECRETS_INTERACTION_REQUIRED"
    exit_status = 9


class UnavailableError(StoreError):
    """The store does not exist on this machine, or cannot be reached.

    Attributes:
        absent: true if the store does not exist on this machine, false if it is temporarily unreachable. ``auto`` only
            falls back to the vault if the keyring is absent.
    """

    absent: bool = True

    code = "ERR_SECRETS_STORE_UNAVAILABLE"
    exit_status = 10

    @classmethod
    def for_now(cls, message: str, *, hint: str | None = None, store: str | None = None) -> UnavailableError:
        """Create the error for a store that is temporarily unreachable."""
        error = cls(message, hint=hint, store=store)
        error.absent = False
        return error


class DeadlineError(StoreError, TimeoutError):
    """Timed out waiting for the store or for a prompt.

    Attributes:
        unsent: true if the request was never sent, so the store is definitely unchanged.
    """

    unsent: bool = False

    code = "ERR_SECRETS_TIMEOUT"
    exit_status = 11


class ConflictError(StoreError):
    """The request conflicts with what is in the store; nothing was changed."""

    code = "ERR_SECRETS_CONFLICT"
    exit_status = 12


class AmbiguousError(ConflictError):
    """Several entries with different values match the same secret."""

    code = "ERR_SECRETS_AMBIGUOUS"
    exit_status = 13


class CorruptError(StoreError):
    """The store's contents are damaged or have an invalid format."""

    code = "ERR_SECRETS_CORRUPT"
    exit_status = 14


class TooLongError(StoreError):
    """The value or the name is longer than the store can hold."""

    code = "ERR_SECRETS_TOO_LONG"
    exit_status = 15


class StorageFullError(StoreError):
    """The disk is full."""

    code = "ERR_SECRETS_STORAGE_FULL"
    exit_status = 16


class PlatformError(StoreError):
    """Any other platform failure. ``native`` holds the error code, if there is one."""

    code = "ERR_SECRETS_PLATFORM_ERROR"
    exit_status = 17


class UnrecordedError(StoreError):
    """The operation was rejected because the audit log is required and could not be written."""

    code = "ERR_SECRETS_UNRECORDED"
    exit_status = 18


class UnrevokedError(StoreError):
    """The issuer cannot revoke a credential, so it stays valid until it expires."""

    code = "ERR_SECRETS_UNREVOKED"
    exit_status = 19


def make_untrusted_error(message: str) -> AccessDeniedError:
    """Return the error for what a project may do only after `fw allow`."""
    error = AccessDeniedError(message, hint=format_trust_hint("fw allow"))
    error.needs_trust = True
    return error


def format_trust_hint(command: str) -> str:
    """Return the hint to allow a project with this command."""
    return f"review the manifest, then run `{command}`"


def join_hint(error: FactoryWagerError) -> str:
    """Return an error's message and its hint as one clause, for a warning."""
    return f"{error.message}; {error.hint}" if error.hint else error.message


def again[E: Exception](error: E) -> E:
    """Return a copy of an error, so that several callers can each attach their own secret to it."""
    return copy(error)


CLOSE_FILES: Final = "close unused files, or raise the limit (`ulimit -n`)"


def out_of_files(number: int | None) -> bool:
    """Whether an ``errno`` means that the process, or the system, can open no more files."""
    return number in (errno.EMFILE, errno.ENFILE)


def understood(error: BaseException) -> BaseException:
    """Translate a failure to import one of this library's modules into a FactoryWager error.

    Modules are imported when they are first needed, which may be when no file can be opened any more, in a ``__del__``
    at the interpreter's exit, or in a second interpreter.  Every other error is returned as it is.
    """
    if isinstance(error, OSError) and out_of_files(error.errno):
        return PlatformError("too many open files", hint=CLOSE_FILES, native=error.errno)
    # At its exit, Python also removes `open` from the builtins, and starts no thread.
    if isinstance(error, (ImportError, NameError, RuntimeError)) and sys.meta_path is None:
        need = "import a required module" if isinstance(error, ImportError) else "open a file or start a thread"
        text = f"cannot {need}, because Python is shutting down"
        return UnavailableError.for_now(text, hint="make the call earlier, for example in an `atexit` function")
    if isinstance(error, ImportError) and "interpreter" in error.msg:  # PyO3's text, or Python's
        text = f"this store can only be used by one interpreter per process ({error.msg})"
        return UnavailableError.for_now(text, hint="under mod_wsgi, set `WSGIApplicationGroup %{GLOBAL}`")
    return error


class BestPracticeWarning(UserWarning):
    """A stored secret does not follow a best practice. The message suggests an alternative."""


class UnreadableWarning(UserWarning):
    """A value could not be read, so another result took its place, such as ``None`` from ``safe_get``."""


class ExpiredWarning(UserWarning):
    """The value was read after its expiry date, or is a token that expires within two weeks."""


class FallbackWarning(UserWarning):
    """No keyring is available, so the vault is used."""


class ObserverWarning(UserWarning):
    """An observer or middleware link failed after the store responded. The operation's result is not affected."""


class HistoryWarning(UserWarning):
    """A secret was written or deleted, but its previous version could not be saved or removed."""


class OfflineWarning(UserWarning):
    """The server is unreachable, so a cached value was used; or a value could not be cached."""


_PACKAGE_DIR = os.path.dirname(__file__) + os.sep


def warn(warning: str | Warning, kind: type[Warning]) -> None:
    """Warn at the program's line that called this library, past all frames of the library and of asyncio."""
    level = 2
    frame = sys._getframe(1)
    while frame.f_back is not None and _is_internal_file(frame.f_code.co_filename):
        level += 1
        frame = frame.f_back
    warnings.warn(warning, kind, stacklevel=level - 1 if _is_internal_file(frame.f_code.co_filename) else level)


def warn_and_continue(warning: Warning) -> None:
    """Warn, but do not raise where warnings are errors, as under ``-W error``."""
    try:
        warn(warning, type(warning))
    except type(warning):
        warnings.showwarning(warning, type(warning), __file__, 0)


def _is_internal_file(file: str) -> bool:
    return file.startswith(_PACKAGE_DIR) or f"{os.sep}asyncio{os.sep}" in file
