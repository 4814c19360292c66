"""Print a signed checkpoint of the audit log: its record count and a hash of all records.

Keep the checkpoint where software running as you cannot change it: with a colleague, in a shared repository (`--git`),
in OpenBao (`--openbao`), or with a trusted timestamp (`--stamp`). Later, `fw audit verify --checkpoint FILE` compares
the log with it. Checkpoints in OpenBao are compared automatically.

The format is the one used by transparency logs (c2sp.org/tlog-checkpoint). `fw audit prove --public-key` prints the key
that verifies the signature.
"""

from typing import TYPE_CHECKING

from factorywager.cli.audit_log import find_log
from factorywager.cli.options import DryRunOptions, option, parse_output_path
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError
from factorywager.middleware.audit import checkpoint_storage, checkpoints, pruning
from factorywager.middleware.audit.switching import read_seed
from factorywager.model.plurals import format_count
from factorywager.system.files.writing import write_atomically

if TYPE_CHECKING:
    from factorywager.operations import Operations


class Options(DryRunOptions):
    output: str | None = option("--output", "FILE", "write the checkpoint to FILE", read=parse_output_path)
    git: str | None = option(
        "--git",
        "DIRECTORY",
        f"commit the checkpoint to {checkpoint_storage.CHECKPOINT_GIT_REF} in this repository, leaving files and "
        f"branches unchanged",
    )
    openbao: str | None = option(
        "--openbao",
        "PATH",
        "save the checkpoint in OpenBao, like `bao kv put -mount=secret PATH` (uses BAO_ADDR and BAO_TOKEN)",
    )
    stamp: str | None = option(
        "--stamp", "URL", "with --output: get a timestamp from this RFC 3161 server and write it to FILE.tsr"
    )


def run(session: Session, options: Options) -> Result[None]:
    if options.stamp is not None and options.output is None:
        raise ArgumentValueError("--stamp requires --output")
    if options.json:
        raise ArgumentValueError("a checkpoint cannot be printed as JSON", hint="remove --json")

    log = find_log(session)
    try:
        seed = session.run(read_seed(log.key_store, log.state))
        tree = pruning.build_tree(log.directory, seed)
        if options.dry_run:  # the first real checkpoint would store the signing key
            return Result(note=f"Would create a checkpoint of {format_count(tree.size, 'record')}.")

        note = session.run(checkpoints.create_checkpoint(log.key_store, log.state.log_id, tree))
        notes = []
        if options.openbao is not None:
            _keep_in_openbao(session, log.key_store, options.openbao, note)
            notes.append(
                f"Saved the checkpoint in OpenBao at {options.openbao}; `fw audit verify` will check it from now on."
            )
    finally:
        log.key_store.close()

    if options.git is not None:
        commit = session.run(checkpoint_storage.commit_to_git(options.git, note))
        notes.append(
            f"Committed the checkpoint as {commit[:12]}; "
            f"run `git push REMOTE {checkpoint_storage.CHECKPOINT_GIT_REF}` to share it."
        )
    if options.output is not None:
        write_atomically(options.output, note.encode(), 0o644)
        notes.append(f"Wrote {options.output}.")
    if options.stamp is not None:
        answer = session.run(checkpoint_storage.request_timestamp(options.stamp, note.encode()))
        write_atomically(f"{options.output}.tsr", answer, 0o644)
        notes.append(f"Wrote the timestamp to {options.output}.tsr; check it with `openssl ts -verify`.")

    return Result(text=None if notes else note.rstrip("\n"), note=notes)


def _keep_in_openbao(session: Session, key_store: Operations, path: str, note: str) -> None:
    server = session.open_store("openbao")
    try:
        session.run(checkpoint_storage.save_to_openbao(server, key_store, path, note))
    finally:
        server.close()
