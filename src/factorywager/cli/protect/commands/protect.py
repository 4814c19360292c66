"""Encrypt secrets so that reading them needs your passphrase or a hardware key.

A program that reads your files or your keyring, or that runs `fw`, cannot get a protected value without you. Commands
such as `fw get` and `fw run` prompt once. `fw set` needs no prompt, and the secret stays protected.

In a project, it protects a variable in every profile, dotenv file and app; with `--profile`, only in that profile. It
names the places that stay readable, such as the team file, and exits with 21 if it could not check one.

The first use asks for a new passphrase and shows a recovery sheet. Protecting a secret deletes its readable previous
versions and undo data; at a terminal you are asked to confirm, unless you pass `--yes`. If the command is interrupted,
run it again. Without arguments, it lists the protected secrets. With `--add-key` on first use, that key replaces the
passphrase.

`--rekey` replaces the key, the passphrase and the recovery sheet, and removes all added keys. Use it to change the
passphrase, or with the recovery sheet if you have lost it.
"""

import os
import re
from collections.abc import Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Literal

from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_variable
from factorywager.cli.intent import Intent
from factorywager.cli.options import ConfirmedOptions, ProjectOptions, flag, option, remaining, repeated
from factorywager.cli.output import STDOUT
from factorywager.cli.results import Result, Table
from factorywager.cli.secrets.protecting import ProtectionPlan, plan_protection, protect_entry, rewrite_entry
from factorywager.cli.secrets.purging import list_journal_kinds
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_SCAN_INCOMPLETE
from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError
from factorywager.formats.age.keys import PrivateKey
from factorywager.middleware.protection.envelope import Envelope, encrypt_value
from factorywager.middleware.protection.keys import KeyRecords
from factorywager.middleware.verbs.protecting import can_protect, mark_has_protected
from factorywager.model import Ref, Secret
from factorywager.model.home import default_vault_directory
from factorywager.model.paths import identify_path
from factorywager.model.plurals import format_count
from factorywager.model.ref import escape_text
from factorywager.model.secret import is_protected
from factorywager.operations.limits import PlannedEntry, require_within_limits
from factorywager.system.files import lock
from factorywager.system.files.private import make_private_directory

from .copies import describe_place, list_remaining_copies
from .key_setup import add_key_files, create_key, load_key_records, open_key, require_new_passphrase
from .selection import list_other_places, select_named, select_project

if TYPE_CHECKING:
    from factorywager.project.inventory import ValueLocation

    from .documents import ProtectedSecret, Protection


class Options(ConfirmedOptions, ProjectOptions):
    names: tuple[str, ...] = remaining("NAME", "names of the secrets")
    project: bool = flag("--project", help="select all of this project's secrets")
    undo: bool = flag("--undo", help="remove the protection of the selected secrets")
    add_key: tuple[str, ...] = repeated(
        "--add-key", "IDENTITY_FILE", "also unlock with this age identity, such as a hardware key's"
    )
    rekey: bool = flag("--rekey", help="set a new passphrase and recovery sheet, and remove all added keys")
    passphrase_file: str | None = option(
        "--passphrase-file", "FILE", "read the new passphrase from FILE, on first use or with --rekey"
    )
    sheet: str | None = option("--sheet", "FILE", "unlock --rekey or --add-key with the recovery sheet in FILE")

    EXCLUSIVE = (("names", "project", "rekey"), ("undo", "rekey"), ("undo", "add_key"), ("undo", "passphrase_file"))

    def get_intent(self) -> Intent:
        return Intent(cause="protection", names_secrets=bool(self.names))


def run(session: Session, options: Options) -> Result[Protection]:
    selects = bool(options.names or options.project)
    _check_options(options, selects)
    store = session.run(session.operations.serving(session.operations.terms())).name
    if not can_protect(store):
        raise ArgumentValueError(
            f"secrets in the {store} store cannot be protected",
            hint="protection works in the keyring and in the vault; use `fw secret copy` to copy the secret there",
        )

    if not (selects or options.add_key or options.rekey):
        return _list_protected(session, options)
    refs = select_project(session) if options.project else select_named(session, options.names)
    if options.dry_run:
        return _change(session, options, refs)

    make_private_directory(default_vault_directory())
    busy, hint = "another `fw protect` did not finish", "answer its prompt, or stop it"
    path = os.path.join(default_vault_directory(), "protect.lock")
    with closing(session.run(lock.acquire(path, session.start_deadline(), busy_message=busy, hint=hint))):
        mark_has_protected(store)
        try:
            return _change(session, options, refs)
        finally:
            session.changes.entries.clear()  # no value has changed, so there is nothing to sync or share


def _check_options(options: Options, selects: bool) -> None:
    if options.undo and not selects:
        raise ArgumentValueError("--undo needs the name of a secret, or --project")
    if options.sheet is not None and not (options.rekey or options.add_key):
        raise ArgumentValueError("--sheet needs --rekey or --add-key")
    if options.passphrase_file is not None and not (selects or options.rekey or options.add_key):
        raise ArgumentValueError("--passphrase-file needs the name of a secret, --project, --add-key or --rekey")
    for path in options.add_key:
        if not os.path.isfile(path):  # without the argument, which may be a private key
            raise NotFoundError("--add-key: no such file", hint="pass the path of an age identity file")


def _change(session: Session, options: Options, refs: Sequence[Ref]) -> Result[Protection]:
    if options.rekey:
        return _rekey(session, options)
    others = list_other_places(session, refs, is_project=options.project)
    return (_unprotect if options.undo else _protect)(session, options, refs, others)


def _find_all_protected(session: Session) -> list[Ref]:
    services = sorted({info.service for info in session.run(session.operations.list())})
    return [
        Ref(service, name) for service in services for name in session.run(session.operations.find_protected(service))
    ]


def _list_protected(session: Session, options: Options) -> Result[Protection]:
    refs = [
        ref for ref in _find_all_protected(session) if not session.has_named_service or ref.service in session.services
    ]
    rows = [(ref.service, (os.isatty(STDOUT) and find_variable(session, ref)) or ref.name) for ref in refs]
    return Result(
        lambda: _build_document(session, options, "list", [_describe_secret(ref, changed=False) for ref in refs]),
        table=Table(("SERVICE", "NAME"), rows) if refs else None,
        note=() if refs else "No protected secrets. Run `fw protect NAME` to protect one.",
    )


def _protect(
    session: Session, options: Options, refs: Sequence[Ref], others: Sequence[ValueLocation]
) -> Result[Protection]:
    # Check the values and the key before any question.
    plans = [session.run(plan_protection(session.operations, ref)) for ref in refs]
    records = load_key_records(session)
    _check_values(session, plans, records)
    _check_key(session, options, records)

    changed = [plan for plan in plans if plan.plaintext_values]
    remaining_copies = list_remaining_copies(session, changed, others)
    unprotected = [describe_place(place) for place in others if not place.is_protected]
    if losses := _describe_losses(plans):
        session.confirm(plans[0].ref, f"This deletes {losses}. Continue?")

    if not options.dry_run:
        _prepare_key(session, options, records)
        for plan in plans:
            session.run(protect_entry(session.operations, plan))

    secrets = [_describe_secret(plan.ref, bool(plan.plaintext_values), plan) for plan in plans]
    notes = _describe_protection(session, options, plans, losses, remaining_copies)
    notes += [f"Not protected: {place}" for place in unprotected]
    _warn_of_leaks(session, changed)

    action: Literal["protect", "add-key"] = "protect" if refs else "add-key"
    return Result(
        lambda: _build_document(session, options, action, secrets, [*remaining_copies, *unprotected]),
        note=notes,
        status=_choose_exit_status(others),
    )


def _check_values(session: Session, plans: Sequence[ProtectionPlan], records: KeyRecords) -> None:
    """Fail if a protected value's key is missing, or if a readable value would not fit the store once encrypted."""
    dummy_key = PrivateKey(os.urandom(32)).public  # only the size matters, and the real key may not exist yet
    encrypted = []
    for ref, value, *_ in plans:
        if is_protected(value):
            records.find(Envelope.parse(value).key_id)  # raises if the key is missing
        else:
            encrypted.append(PlannedEntry(label_secret(session, ref), ref, encrypt_value(dummy_key, ref, value)))

    hint = "encryption makes a value larger; keep this secret in the vault (FACTORYWAGER_STORE=vault)"
    session.run(require_within_limits(session.operations, encrypted, lambda *_: hint))


def _describe_protection(
    session: Session, options: Options, plans: Sequence[ProtectionPlan], losses: str, remaining_copies: Sequence[str]
) -> list[str]:
    """Return the notes on what was added, protected and deleted."""
    changed, already_protected = [], []
    for plan in plans:
        if plan.plaintext_values:
            changed.append(plan.ref)
        else:
            already_protected.append(plan.ref)

    notes = [f"{options.past_or_would('added', 'add').capitalize()} the key {path}." for path in options.add_key]
    if already_protected:
        notes.append(f"Already protected: {_list_labels(session, already_protected)}.")

    if changed:
        summary = f"{options.past_or_would('protected', 'protect').capitalize()} {_list_labels(session, changed)}"
        if losses:
            summary += f", and {'delete' if options.dry_run else 'deleted'} {losses}"
        rotate = format_entry_command(session, "rotate", changed[0]) if len(changed) == 1 else "fw rotate NAME"
        notes += [
            f"{summary}.",
            "Readable copies may still exist:",
            *(f"  {place}" for place in remaining_copies),
            f"To make those copies useless, run `{rotate}`.",
        ]
    elif losses:
        notes.append(f"{options.past_or_would('deleted', 'delete').capitalize()} {losses}.")
    return notes


def _warn_of_leaks(session: Session, plans: Sequence[ProtectionPlan]) -> None:
    for plan in plans:
        if plan.is_leaked:
            label = label_secret(session, plan.ref)
            session.output.warning(f"{label} has leaked, and protecting it does not undo that; rotate it now")


def _choose_exit_status(others: Sequence[ValueLocation]) -> int:
    """A place that could not be read may have a readable value; another profile's source is only named."""
    return (
        EXIT_SCAN_INCOMPLETE
        if any(place.error and (place.is_selected or place.kind == "manifest") for place in others)
        else 0
    )


def _wants_passphrase(options: Options) -> bool:
    return options.passphrase_file is not None or not options.add_key


def _check_key(session: Session, options: Options, records: KeyRecords) -> None:
    """Fail before any question if the store needs a new key and cannot get one."""
    if not records.active:
        if orphans := _find_all_protected(session):
            raise CorruptError(
                f"the key for protected secrets is {'damaged' if records.damaged else 'missing'}, and these need it: "
                f"{_list_labels(session, orphans)}",
                hint="restore it with `fw store restore FILE`, or delete these secrets and store new values",
            )
        if _wants_passphrase(options):
            require_new_passphrase(session, options.passphrase_file)
    elif options.passphrase_file is not None:
        session.output.warning("--passphrase-file has no effect: a passphrase is already set (--rekey changes it)")


def _prepare_key(session: Session, options: Options, records: KeyRecords) -> None:
    """Create the store's key if it has none, and add the key files."""
    if not records.active:
        create_key(session, options.passphrase_file, options.add_key, has_passphrase=_wants_passphrase(options))
    elif options.add_key:
        for record in records.active:
            add_key_files(session, record, open_key(session, record, options.sheet), options.add_key)


def _describe_losses(plans: Sequence[ProtectionPlan]) -> str:
    counts = [(sum(plan.version_count for plan in plans), "", "previous version")]
    for kind in list_journal_kinds():
        runs = {run_id for plan in plans for run_id in plan.runs.get(kind.name, ())}
        counts.append((len(runs), "the undo data of ", kind.singular))
    counts.append((sum(plan.is_leaked for plan in plans), "", "leak record"))
    text = " and ".join(prefix + format_count(count, noun) for count, prefix, noun in counts if count)
    return re.sub(r"migration(s?)", r"import\1 or \g<0>", text)


def _unprotect(
    session: Session, options: Options, refs: Sequence[Ref], others: Sequence[ValueLocation]
) -> Result[Protection]:
    stored = {ref: session.run(session.operations.stored().require(ref)) for ref in refs}
    changed = [ref for ref in refs if is_protected(stored[ref])]

    if not options.dry_run:
        session.allow_protected(changed, program=("fw", "protect", "--undo"))
        values = {ref: session.run(session.operations.decrypt(ref, stored[ref])) for ref in changed}
        for ref, value in values.items():
            session.run(rewrite_entry(session.operations, ref, stored[ref], value))
            value.wipe()

    note = (
        f"{options.past_or_would('removed', 'remove').capitalize()} the protection of {_list_labels(session, changed)}."
    )
    notes = [note if changed else f"Not protected: {_list_labels(session, refs)}."]
    notes += [
        f"Not changed: {describe_place(place)}" for place in others if place.is_protected or place.kind == "manifest"
    ]
    return Result(
        lambda: _build_document(session, options, "undo", [_describe_secret(ref, ref in changed) for ref in refs]),
        note=notes,
        status=_choose_exit_status(others),
    )


def _rekey(session: Session, options: Options) -> Result[Protection]:
    """The new record contains the old keys, so every value opens wherever this is interrupted."""
    records, refs = load_key_records(session), _find_all_protected(session)
    if not records.active:
        for ref in refs:
            records.find(Envelope.parse(session.run(session.operations.stored().require(ref))).key_id)
        records.find()
    require_new_passphrase(session, options.passphrase_file)

    if not options.dry_run:
        keys: dict[str, PrivateKey] = {}
        for old in records.active:
            keys |= old.list_keys(open_key(session, old, options.sheet))
        public = create_key(session, options.passphrase_file, options.add_key, list(keys.values())).public
        for old in (*records.active, *records.replaced):
            session.run(session.operations.internally("protect").delete(old.ref))
        session.unlocker.keys |= keys

        for ref in list(refs):
            stored: Secret = session.run(session.operations.stored().require(ref))
            try:
                if Envelope.parse(stored).key_id not in keys:
                    raise CorruptError("its key is missing")
                value = session.run(session.operations.decrypt(ref, stored))
            except CorruptError as error:
                session.output.warning(f"skipped {label_secret(session, ref)}: {error.message}")
                refs.remove(ref)
                continue
            session.run(rewrite_entry(session.operations, ref, stored, encrypt_value(public, ref, value)))
            value.wipe()

    count = format_count(len(refs), "protected secret")
    notes = [
        f"{options.past_or_would('replaced', 'replace').capitalize()} "
        f"the key, passphrase and recovery sheet of {count}."
    ]
    added = {
        option.details["path"] for old in records.active for option in old.unlock_options if "path" in option.details
    }
    kept = set(map(identify_path, options.add_key))
    for path in sorted(path for path in added if identify_path(path) not in kept):
        notes.append(
            f"{options.past_or_would('removed', 'remove').capitalize()} the key {path}; `--add-key` adds it again."
        )

    secrets = [_describe_secret(ref, changed=True) for ref in refs]
    return Result(lambda: _build_document(session, options, "rekey", secrets), note=notes)


def _list_labels(session: Session, refs: Sequence[Ref]) -> str:
    return escape_text(", ".join(label_secret(session, ref) for ref in refs))


def _describe_secret(ref: Ref, changed: bool, plan: ProtectionPlan | None = None) -> ProtectedSecret:
    versions, runs = (
        (0, {}) if plan is None else (plan.version_count, {kind: len(ids) for kind, ids in plan.runs.items()})
    )
    return {"service": ref.service, "name": ref.name, "changed": changed, "versions": versions, "runs": runs}


def _build_document(
    session: Session,
    options: Options,
    action: Literal["list", "protect", "undo", "add-key", "rekey"],
    secrets: list[ProtectedSecret],
    unreached: Sequence[str] = (),
) -> Protection:
    unlock_options = [option for record in load_key_records(session).active for option in record.unlock_options]
    return {
        "action": action,
        "store": session.store,
        "secrets": secrets,
        "methods": [{"kind": option.kind, "path": option.details.get("path")} for option in unlock_options],
        "unreached": list(unreached),
        "dry_run": options.dry_run,
    }
