"""Run the migrations of one `import`."""

from typing import TYPE_CHECKING

from factorywager.cli.terminal import progress as line
from factorywager.migration.commands.temporary_vault import warn_of_temporary_vault

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.migration.migrations import MigrationJob, Migrator
    from factorywager.migration.transaction import MigrationProgress


def run_jobs(
    session: Session, migrations: Migrator, jobs: Sequence[MigrationJob], job_progresses: Sequence[MigrationProgress]
) -> None:
    """Run the migrations, or check them in a dry run. None begins if another one cannot be written."""
    warn_of_temporary_vault(session, jobs)
    pairs = list(zip(jobs, job_progresses, strict=True))
    if session.dry_run or len(pairs) > 1:
        for job, job_progress in pairs:
            session.run(migrations.check_writable(job, job_progress))
    if not session.dry_run:
        with line.make_step_progress(session.output) as progress:
            for job, job_progress in pairs:
                session.run(migrations.migrate(job, job_progress, progress=progress))
