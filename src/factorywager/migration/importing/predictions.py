"""Ask the import's planner why a secret would stay in its file, so that `check` does not advise an import in vain."""

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.model.settings import DEFAULT_SERVICE

from .batch import plan_batch
from .choosing import MIXED_SKIP_REASON, ImportSelection
from .gathering import gather_input
from .planning import ImportContext
from .targets import ServiceDefaults

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.survey.readers import RepositorySurvey
    from factorywager.project.value_files import ValueFile

_TIMEOUT = 10  # seconds for reading the files from git


def predict_stay_reasons(
    operations: Operations, survey: RepositorySurvey, folder: str, source: ValueFile
) -> Flow[dict[str, str]]:
    """Return the reason for each secret that `fw import FILE` would leave. It changes nothing, and never prompts.

    Args:
        folder: that of the file's manifest.
    """
    with suppress(FactoryWagerError):  # that import reports the error
        services = ServiceDefaults(DEFAULT_SERVICE, is_named=False, journals=())
        gathered = yield from gather_input([source], services, Deadline(_TIMEOUT), folder, survey=survey)
        context = ImportContext(
            operations.locked(),
            ImportSelection(),
            survey,
            survey.list_loadable_files(),
            provider=None,
            profile=None,
            loaded_mode_files=survey.list_loaded_mode_files(),
        )
        batch = yield from plan_batch(context, gathered, DEFAULT_SERVICE)
        skipped = [candidate for plan in batch.plans for candidate in plan.skipped if candidate.file.is_selected]
        return {
            candidate.name: candidate.skip_reason
            for candidate in skipped
            if candidate.is_wanted or candidate.skip_reason == MIXED_SKIP_REASON
        }
    return {}
