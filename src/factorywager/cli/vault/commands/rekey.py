"""Re-encrypt the vault with a new key, and optionally change the key mode.

The old key cannot open the rekeyed vault, but it still opens earlier copies of the vault's files.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, option, parse_output_path
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.terminal.progress import make_step_progress
from factorywager.cli.vault import current
from factorywager.cli.vault.passphrases import make_passphrase_prompt, make_passphrase_reader
from factorywager.errors import ArgumentValueError
from factorywager.model.paths import identify_path
from factorywager.model.ref import escape_text
from factorywager.model.settings import VAULT_KEY_FILE, VAULT_MODE, VAULT_PASSPHRASE_FILE
from factorywager.stores.vault.wire import Mode

from .init import MODES
from .status import make_status_result

if TYPE_CHECKING:
    from factorywager.stores.vault.keys import PassphrasePrompt

    from .documents import VaultStatus


class Options(DryRunOptions):
    mode: str | None = option("--mode", "MODE", "key-file, passphrase or sealed (default: unchanged)", choices=MODES)
    new_key_file: str | None = option(
        "--new-key-file",
        "FILE",
        "create the new key in FILE, which must not exist yet; implies --mode key-file",
        read=parse_output_path,
    )
    new_passphrase_file: str | None = option(
        "--new-passphrase-file", "FILE", "read the new passphrase from FILE; implies --mode passphrase"
    )


def run(session: Session, options: Options) -> Result[VaultStatus]:
    mode = _resolve_mode(options)
    ask = _new_passphrase(session, options)
    with make_step_progress(session.output) as progress:
        status = session.run(current.vault(session).rekey(mode, ask, options.new_key_file, progress=progress))
    new_mode = mode or status.mode
    for line in _list_outdated_settings(session, options, new_mode):
        session.output.warning(line)
    return make_status_result(
        status,
        f"{options.past_or_would('rekeyed', 'rekey').capitalize()} the vault in {status.path} (key mode: {new_mode}). "
        "Earlier copies of the vault still need the old key.",
    )


def _resolve_mode(options: Options) -> Mode | None:
    """Return the key mode that the options imply, or ``None`` to keep the current one.

    Raises:
        ArgumentValueError: the options are for different modes.
    """
    modes = {Mode(options.mode)} if options.mode else set()
    modes |= {Mode.KEY_FILE} if options.new_key_file else set()
    modes |= {Mode.PASSPHRASE} if options.new_passphrase_file else set()
    if len(modes) > 1:
        raise ArgumentValueError(
            "conflicting key modes in --mode, --new-key-file and --new-passphrase-file",
            hint="use --new-key-file only with key-file mode, and --new-passphrase-file only with passphrase mode",
        )
    return modes.pop() if modes else None


def _new_passphrase(session: Session, options: Options) -> PassphrasePrompt | None:
    path = options.new_passphrase_file
    if path is None:
        return make_passphrase_prompt(session)
    return make_passphrase_reader(session, path)


def _list_outdated_settings(session: Session, options: Options, mode: Mode | None) -> list[str]:
    """Warnings about settings that no longer fit the vault."""
    settings = session.settings
    lines = []
    for variable, setting, new, setting_mode in (
        (VAULT_KEY_FILE.variable, settings.vault_key_file, options.new_key_file, Mode.KEY_FILE),
        (
            VAULT_PASSPHRASE_FILE.variable,
            settings.vault_passphrase_file,
            options.new_passphrase_file,
            Mode.PASSPHRASE,
        ),
    ):
        if setting and mode is not setting_mode:
            lines.append(f"unset {variable}: it is not used in {mode} mode")
        elif setting and new and identify_path(setting) != identify_path(new):
            lines.append(f"set {variable} to {escape_text(identify_path(new))}: it still points to the old file")

    if settings.vault_mode and settings.vault_mode != mode:
        lines.append(f"set {VAULT_MODE.variable} to {mode}, or the vault will be rejected")
    return lines
