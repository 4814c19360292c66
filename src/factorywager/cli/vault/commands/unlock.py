"""Enter the vault's passphrase once, and keep the vault unlocked for a while.

Linux only: the key is held in the kernel keyring until it expires or you run `fw store lock`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, option
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import parse_duration_option
from factorywager.cli.vault import current
from factorywager.model.plurals import format_count
from factorywager.system.files.store_changes import mark_change

from .status import make_status_result

if TYPE_CHECKING:
    from .documents import VaultStatus


class Options(DryRunOptions):
    span: int = option(
        "--for",
        "SPAN",
        "how long to stay unlocked: 90s, 15m, 8h, 2d (default: 8h)",
        read=parse_duration_option,
        default=8 * 3600,
    )


def run(session: Session, options: Options) -> Result[VaultStatus]:
    status = session.run(current.vault(session).unlock(options.span))
    if not options.dry_run:
        mark_change()  # a shell's hook could not read the project's values before
    duration = format_count(options.span, "second")
    return make_status_result(
        status,
        f"{options.past_or_would('unlocked', 'unlock').capitalize()} the vault for {duration}.",
    )
