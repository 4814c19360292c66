"""Choose the service and entry names under which MCP servers' tokens are stored."""

import os
import re
from typing import Final

from factorywager.errors import FactoryWagerError
from factorywager.migration.importing.targets import find_project
from factorywager.migration.project_services import ProjectServices

USER_SERVICE: Final = "user.mcp"


def choose_mcp_service(project: str | None) -> str:
    """The service for a project's MCP tokens.  It is not the project's own, whose secrets the manifest lists."""
    if project is None:
        return USER_SERVICE
    own = ProjectServices.for_files([os.path.join(project, ".env")], ()).preferred
    try:
        loaded = find_project(project)
    except FactoryWagerError:  # the servers do not depend on the manifest
        loaded = None
    return f"{(loaded and loaded.manifest.service) or own or 'local.' + slugify(os.path.basename(project))}.mcp"


def slugify(text: str) -> str:
    """A part of an entry's name that needs no percent-encoding, and has nothing that an agent would expand."""
    return re.sub(r"[^a-z0-9]+", "-", text.lower()).strip("-")[:60] or "server"
