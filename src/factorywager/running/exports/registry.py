"""All output formats of `fw export` for variables, by name."""

from collections.abc import Mapping
from typing import Final

from . import documents, dotenv, logins, shells
from .export import ExportFormat

EXPORTS: Final[Mapping[str, ExportFormat]] = frozendict(
    {export.name: export for export in (*shells.EXPORTS, *dotenv.EXPORTS, *documents.EXPORTS, *logins.EXPORTS)}
)
