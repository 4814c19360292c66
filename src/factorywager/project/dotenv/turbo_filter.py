"""Tell which plain variables Turborepo's strict mode keeps from its tasks."""

from typing import Final

from factorywager.project.survey.turbo_config import TurboConfig, read_config

# Turborepo 2.11 passes these on by itself.
_PASSED_PREFIXES: Final = (
    "BUILDKIT_", "COMPOSE_", "COREPACK_", "DOCKER_", "GITHUB_", "NEXT_", "NIX_", "RUNNER_", "TURBO_", "VERCEL_",
    "VSCODE_",
)  # fmt: skip


def may_drop(root: TurboConfig, name: str) -> bool:
    """Whether some task may go without a variable."""
    global_lists = [
        root.locate_global("globalEnv", "env"),
        root.locate_global("globalPassThroughEnv", "passThroughEnv"),
    ]
    return not name.startswith(_PASSED_PREFIXES) and not any(root.lists(name, *keys) for keys in global_lists)


def drops(root: TurboConfig, name: str, package: str) -> bool:
    """Whether every task of a package goes without a variable."""
    if not may_drop(root, name):
        return False
    tasks = [(config, task) for config in filter(None, [root, read_config(package)]) for task in config.list_tasks()]
    return not any(
        config.lists(name, config.tasks_key, task, key) for config, task in tasks for key in ("env", "passThroughEnv")
    )
