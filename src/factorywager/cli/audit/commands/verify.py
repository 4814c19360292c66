"""Verify that the audit log has not been tampered with.

Records are chained, so any modified or missing record is detected. Deletion of the newest records can be detected only
by comparing the log with a checkpoint kept elsewhere: in the kernel keyring, in the store, or on another machine.
Checkpoints in OpenBao are fetched automatically.

The exit status is 14 if there is a problem that has not been acknowledged with `--accept`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.audit.display import format_verdict_lines
from factorywager.cli.audit_log import OpenedLog, describe_verdict, find_log
from factorywager.cli.options import CommonOptions, flag, option
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError, StoreError
from factorywager.middleware.audit import checkpoint_storage, checkpoints, pruning
from factorywager.middleware.audit.switching import read_seed
from factorywager.middleware.audit.verifying import accept_faults, verify
from factorywager.model.plurals import format_count
from factorywager.model.ref import AUDIT_SERVICE, describe_store
from factorywager.records import signing

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.middleware.audit.format.note import SignedCheckpoint
    from factorywager.middleware.audit.verifying import LogVerdict

    from .documents import AuditVerdict


class Options(CommonOptions):
    checkpoint: str | None = option(
        "--checkpoint", "FILE", "compare the log with a checkpoint from `fw audit checkpoint`"
    )
    accept: bool = flag("--accept", help="acknowledge the current problems, so that later checks report only new ones")
    key: str | None = option(
        "--key", "FILE", "with --checkpoint: the public key to verify it with (default: the store's key)"
    )


def run(session: Session, options: Options) -> Result[AuditVerdict]:
    if options.key is not None and options.checkpoint is None:
        raise ArgumentValueError("--key requires --checkpoint")

    try:
        log = find_log(session)
    except NotFoundError:
        _check_log_never_existed(session)
        raise

    try:
        check = accept_faults if options.accept else verify
        verdict = session.run(check(log.key_store, log.directory, log.state))
        compared = []
        if options.checkpoint is not None:
            compared = _compare(session, log, [session.run(checkpoints.read(options.checkpoint))], "", options.key)
        saved = _read_openbao_checkpoints(session, log, verdict)
        if saved:
            compared += _compare(session, log, saved, " in OpenBao")
    finally:
        log.key_store.close()

    failure = None
    if verdict.faults:
        failure = CorruptError(
            f"the audit log was modified or damaged ({format_count(len(verdict.faults), 'problem')})",
            hint="the other records are still valid; after investigating, run `fw audit verify --accept` to "
            "acknowledge this",
            store="audit log",
        )

    lines = format_verdict_lines([*describe_verdict(verdict), *compared])
    if not verdict.faults:
        lines.insert(0, f"No {'new ' * bool(verdict.accepted)}signs of tampering found.")
    return Result(lambda: _document(verdict), text="\n".join(lines), failure=failure)


def _check_log_never_existed(session: Session) -> None:
    """Check that a missing log was never created, rather than deleted.

    Raises:
        CorruptError: the store has the key of a log that does not exist.
    """
    if session.run(session.operations.internally("the log that is missing").list(AUDIT_SERVICE)):
        raise CorruptError(
            f"the whole audit log is missing, but its key is still in {describe_store(session.store)}",
            hint="run `fw audit on` to start a new log",
            store="audit log",
        )


def _read_openbao_checkpoints(session: Session, log: OpenedLog, verdict: LogVerdict) -> list[SignedCheckpoint]:
    """This log's checkpoints in OpenBao; if it does not return them, the verdict contains the reason."""
    path = session.run(checkpoint_storage.find_openbao_path(log.key_store, log.state.log_id))
    if path is None:
        return []
    try:
        server = session.open_store("openbao")
        try:
            notes = session.run(checkpoint_storage.read_from_openbao(server, path))
        finally:
            server.close()
    except (StoreError, ArgumentValueError) as error:
        verdict.unavailable_anchors["OpenBao"] = error.message
        return []
    return [checkpoints.parse_checkpoint(note, f"{path} in OpenBao") for note in notes]


def _compare(
    session: Session, log: OpenedLog, saved: Sequence[SignedCheckpoint], where: str, key_file: str | None = None
) -> list[str]:
    """Compare the log with signed checkpoints, and return the lines that report the result.

    Raises:
        CorruptError: the log does not have a checkpoint's records.
        AuthenticationError: a checkpoint's signature is wrong.
    """
    if key_file is not None:
        key = session.run(signing.read_public_key(key_file))
    else:
        signer = session.run(signing.find(log.key_store))
        if signer is None:
            raise NotFoundError("the store has no checkpoint signing key", hint="pass the public key with --key")
        key = signer.public
        signer.wipe()
    sizes = [signed.checkpoint.size for signed in saved]
    trees = pruning.build_trees(log.directory, session.run(read_seed(log.key_store, log.state)), sizes)
    for signed, tree in zip(saved, trees, strict=True):
        checkpoints.compare(signed, key, log.state.log_id, tree)
    return [f"all {max(sizes):,} records covered by the checkpoint{where} are intact"]


def _document(verdict: LogVerdict) -> AuditVerdict:
    best = verdict.confirmed_by
    return {
        "records": verdict.records,
        "complete_to": best and best.anchor.number,
        "remembered_by": best and best.location,
        "faults": [str(fault) for fault in verdict.faults],
        "accepted": [str(fault) for fault in verdict.accepted],
        "not_asked": dict(verdict.unavailable_anchors),
    }
