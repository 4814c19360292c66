"""Exit statuses of commands that completed but have something to report. Failure statuses are in `errors`."""

from typing import Final

EXIT_FOUND: Final = 20  # a finding: a plaintext copy, a secret left in its file, a pending change
EXIT_SCAN_INCOMPLETE: Final = 21  # nothing was found, but something that was asked for could not be searched
EXIT_NEEDS_ATTENTION: Final = 22  # something needs a person's decision
