"""`import` of MCP configuration files."""

import os
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Any, Final

from factorywager.cli.output import adapt_program_name
from factorywager.cli.program_path import locate_program
from factorywager.cli.results import Result
from factorywager.cli.statuses import EXIT_FOUND
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.flow import Deadline
from factorywager.migration.commands import migrate
from factorywager.migration.commands.migrated_document import build_migration_document, describe_step
from factorywager.migration.importing.cautions import join_names
from factorywager.migration.importing.git_copies import describe_staged, describe_tracked, warn_of_unchecked_copies
from factorywager.migration.mcp.configs import McpConfig, is_mcp_file, parse_config
from factorywager.migration.mcp.launching import choose_launcher, require_program
from factorywager.migration.mcp.names import choose_mcp_service
from factorywager.migration.mcp.planning import McpPlan, plan_mcp_import
from factorywager.migration.mcp.tokens import McpToken, find_tokens
from factorywager.migration.migrations import Migrator
from factorywager.migration.transaction import MigrationProgress
from factorywager.model.paths import identify_path
from factorywager.model.plurals import format_count
from factorywager.model.shell import join_arguments
from factorywager.project import value_files
from factorywager.system.git import read_committed_file, read_staged_file

from .import_jobs import run_jobs
from .import_prompts import confirm_overwriting, confirm_step, reject_resolve_op
from .import_report import ImportOptions, describe_current_store, format_summary

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import Migrated

_EXCLUDED: Final = "excluded by --only or --except"


def import_mcp(session: Session, options: ImportOptions, *, may_ask: bool) -> Result[Any]:
    """Move the tokens of each file, one migration for each.  All get a dry run before any file changes."""
    reject_resolve_op(options)
    plans = _plan_files(session, options)
    jobs = [plan.job for plan in plans if plan.job is not None]

    # A project's file is often committed, so it starts the program by name instead of by a personal path.
    if any(plan.config.project is not None for plan in _select_active(plans)):
        require_program()

    job_progresses = [MigrationProgress() for _ in jobs]
    failure = None
    with closing(Migrator(session.operations, session.open_store, int(time.time()))) as migrations:
        paths = {identify_path(plan.config.given_path) for plan in plans}
        migrate.check_interrupted(session, paths, session.run(migrations.list_journals()))
        for plan in plans:
            _print_findings(session, plan)

        question = f"Move to {describe_current_store(session)}, and start these servers through `fw run`?"
        should_ask = bool(jobs) and may_ask and not (options.all or options.only)
        if should_ask and not confirm_step(session, adapt_program_name(question), jobs):
            return Result(text="Nothing was moved.")

        force = options.force or confirm_overwriting(session, migrations, jobs, may_ask=may_ask)
        try:
            run_jobs(session, migrations, [job._replace(force=force) for job in jobs], job_progresses)
        except BaseException as error:  # Ctrl-C too: the report must say what was written
            if all(job_progress.plan is None for job_progress in job_progresses):
                raise
            failure = error
    return _build_result(session, plans, job_progresses, failure)


def _plan_files(session: Session, options: ImportOptions) -> list[McpPlan]:
    files = _read_files(session, options.files)
    tokens_by_file = [find_tokens(config, None if options.all else options.only) for config, _ in files]
    _check_names(session, options, [token for tokens in tokens_by_file for token in tokens])

    batch = os.urandom(8).hex()  # one `--undo` reverts all migrations of a batch
    used_references: set[str] = set()
    plans = []
    for (config, raw), tokens in zip(files, tokens_by_file, strict=True):
        service = session.settings.service if session.has_named_service else choose_mcp_service(config.project)

        # A user-level file always repeats `--store`. A project's file does so only for a non-default store.
        named_store = session.options.store and session.settings.named_store
        store = named_store if config.project is None else session.store_override
        launcher = choose_launcher(config, locate_program(), store)

        marked = [token if _is_wanted(options, token) else token._replace(problem=_EXCLUDED) for token in tokens]
        plans.append(plan_mcp_import(config, raw, marked, service, launcher, batch, used_references))
    return plans


def _select_active(plans: Sequence[McpPlan]) -> list[McpPlan]:
    """The plans that move something, in the order of their jobs."""
    return [plan for plan in plans if plan.job is not None]


def _build_result(
    session: Session,
    plans: Sequence[McpPlan],
    job_progresses: Sequence[MigrationProgress],
    failure: BaseException | None,
) -> Result[Any]:
    active = _select_active(plans)
    done = [plan for plan, job_progress in zip(active, job_progresses, strict=True) if job_progress.journal is not None]

    # If the first file has failed, there is only the error to show.
    lines: list[str] = []
    if failure is None or done:
        lines += _summarize(session, plans, active if session.dry_run else done)
    return Result(
        lambda: _make_document(session, plans, job_progresses),
        text=format_summary(session, lines),
        failure=failure,
        status=EXIT_FOUND if any(map(_list_unmovable, plans)) else 0,
    )


def _read_files(session: Session, names: Sequence[str]) -> list[tuple[McpConfig, bytes]]:
    files = []
    for name in {identify_path(name): name for name in names}.values():
        raw = session.run(value_files.read_raw(name, Deadline(session.options.timeout)))
        if not is_mcp_file(name):
            raise ArgumentValueError(
                f"{name} does not configure MCP servers, so it cannot be imported together with files that do",
                hint="import the MCP configuration files and the other files separately",
            )
        files.append((parse_config(raw, name), raw))
    return files


def _list_names(token: McpToken) -> set[str]:
    """The names by which `--only` and `--except` can select a token."""
    return {token.name, token.name.lstrip("-"), token.server}


def _is_wanted(options: ImportOptions, token: McpToken) -> bool:
    names = _list_names(token)
    return names.isdisjoint(options.without) and not (options.only and names.isdisjoint(options.only))


def _check_names(session: Session, options: ImportOptions, tokens: Sequence[McpToken]) -> None:
    known, files = {name for token in tokens for name in _list_names(token)}, ", ".join(options.files)
    if absent := [name for name in options.only if name not in known]:
        raise NotFoundError(
            f"no plaintext value for {', '.join(absent)} in {files}; nothing was imported",
            hint=f"run `fw import --dry-run {join_arguments(options.files)}` to see the secrets",
        )
    if absent := [name for name in options.without if name not in known]:
        session.output.warning(f"no secret to exclude for {', '.join(absent)} in {files}")


def _list_unmovable(plan: McpPlan) -> list[McpToken]:
    return [token for token in plan.skipped if token.problem != _EXCLUDED]


def _print_findings(session: Session, plan: McpPlan) -> None:
    output, file = session.output, plan.config.given_path
    if plan.moved:
        output.note(f"Found {format_count(len(plan.moved), 'secret')} in {file}:")
    for server in dict.fromkeys(token.server for token in plan.moved):
        output.note(f"  {server}: {join_names(token.name for token in plan.moved if token.server == server)}")
    for problem in dict.fromkeys(token.problem for token in _list_unmovable(plan)):
        labels = [*dict.fromkeys(token.label for token in plan.skipped if token.problem == problem)]
        output.warning(f"{', '.join(labels)} {'stays' if len(labels) == 1 else 'stay'} in {file}: {problem}")
    for warning in _describe_git_copies(session, plan):
        output.warning(warning)


def _describe_git_copies(session: Session, plan: McpPlan) -> Iterator[str]:
    if not plan.moved:
        return
    file = plan.config.given_path
    deadline = Deadline(session.options.timeout)
    session.run(warn_of_unchecked_copies(file, deadline))
    committed = session.run(read_committed_file(file, deadline))
    staged = session.run(read_staged_file(file, deadline))
    secrets = [token.value for token in plan.moved if token.reason]
    yield from describe_tracked(file, secrets, committed)
    yield from describe_staged(file, secrets, staged=staged, committed=committed)


def _summarize(session: Session, plans: Sequence[McpPlan], done: Sequence[McpPlan]) -> Iterator[str]:
    left = sum(len(plan.skipped) for plan in plans)
    if not done:
        yield "Nothing was moved." if left else "No secrets to move. Nothing was changed."
        return
    files = [plan.config.given_path for plan in done]
    secrets = format_count(sum(len(plan.moved) for plan in done), "secret")
    servers = format_count(sum(len({token.server for token in plan.moved}) for plan in done), "server")
    store = describe_current_store(session)
    yield f"Moved {secrets} from {join_names(files)} to {store}, and wrapped {servers} in `fw run`."
    if left:
        yield f"Left {format_count(left, 'secret')} in plaintext."
    yield ""
    yield "Restart your agent to use the new configuration."
    yield f"Undo: fw import --undo{session.store_option} {join_arguments(files)}"


def _make_document(session: Session, plans: Sequence[McpPlan], job_progresses: Sequence[MigrationProgress]) -> Migrated:
    changed = {path for job_progress in job_progresses for path in job_progress.changed}
    return build_migration_document(
        session,
        job_progresses,
        source=plans[0].config.given_path if len(plans) == 1 else None,
        service=plans[0].service,
        treatment="replace",
        files=[
            {
                "file": plan.config.given_path,
                "format": "toml" if plan.config.is_toml else "json",
                "outcome": "replaced" if identify_path(plan.config.given_path) in changed else "kept",
            }
            for plan in plans
        ],
        entries=[
            describe_step(job_progress, step, token.reason, dry_run=session.dry_run)
            for plan, job_progress in zip(_select_active(plans), job_progresses, strict=True)
            if job_progress.plan is not None
            for token, step in zip(plan.moved, job_progress.plan.steps, strict=True)
        ],
        left=[
            {
                "file": plan.config.given_path,
                "variable": token.label,
                "line": None,
                "looks_like": token.reason,
                "why": token.problem,
            }
            for plan in plans
            for token in plan.skipped
        ],
    )
