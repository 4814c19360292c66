"""Print the current one-time code (TOTP) for two-factor authentication, like an authenticator app.

The secret must contain the `otpauth://` URL from the site's QR code, or the base32 setup key shown next to the code.
Steam's codes are supported too. At a terminal, a note shows how long the code remains valid.
"""

import os
import time
from typing import TYPE_CHECKING

from factorywager.cli.entries.labels import label_secret
from factorywager.cli.options import ClipboardOptions, argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import CorruptError
from factorywager.formats.password_managers.totp import MIN_SEED_LENGTH, Totp
from factorywager.model import Secret
from factorywager.model.plurals import format_count

from .get import find_value
lazy from .copying import copy_secret_to_clipboard

if TYPE_CHECKING:
    from .documents import ClipboardResult, OneTimeCode


class Options(ClipboardOptions):
    name: str = argument("NAME", "name of a secret or project variable, or an fw:// reference")


def run(session: Session, options: Options) -> Result[OneTimeCode | ClipboardResult]:
    ref, secret, _ = find_value(session, options.name)
    try:
        codes = Totp.parse(secret.reveal())
    except CorruptError as error:
        error.store, error.service, error.name = session.store, *ref
        raise
    finally:
        secret.wipe()
    if len(codes.secret) < MIN_SEED_LENGTH:
        session.output.warning(
            f"{label_secret(session, ref)} is too short for a setup key; if it is a password, this code is meaningless"
        )
    now = time.time()
    code, seconds_left = codes.code_at(now), codes.period - int(now) % codes.period
    if options.uses_clipboard:
        return copy_secret_to_clipboard(session, ref, Secret(code), options, "The one-time code for ")
    return Result(
        lambda: {"service": ref.service, "name": ref.name, "store": session.store, "code": code, "valid": seconds_left},
        text=code,
        note=f"Valid for {format_count(seconds_left, 'second')}." if os.isatty(2) else (),
    )
