"""The source files that are mutated, and the folders of the tests that should notice."""

from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[2]
SOURCE = ROOT / "src/factorywager"


class Area(NamedTuple):
    """One decision about secrets. The tests of its first folder run first."""

    files: str
    folders: str

    def list_files(self) -> list[Path]:
        return [SOURCE / f"{name}.py" for name in self.files.split()]

    def list_folders(self) -> list[str]:
        return [f"tests/{name}" for name in self.folders.split()]


AREAS = {
    "resolver": Area(
        files="project/resolver project/delivery project/nested_runs/inheritance",
        folders="project running migration rules",
    ),
    "delivery": Area(
        files="""project/dotenv/delivery/delivery project/dotenv/delivery/member_variables project/dotenv/resolving
            project/dotenv/delivery/folders project/dotenv/delivery/members project/dotenv/delivery/arrivals
            project/dotenv/delivery/routing project/dotenv/delivery/other_profiles project/dotenv/delivery/stale
            project/dotenv/delivery/references project/dotenv/delivery/preloading
            project/dotenv/delivery/started_command""",
        folders="project migration running rules",
    ),
    "import": Area(
        files="migration/transaction migration/undo migration/undo_entries",
        folders="migration",
    ),
    "vault": Area(
        files="stores/vault/wire stores/vault/entries",
        folders="stores/vault",
    ),
    "team": Area(
        files="""stores/team/access stores/team/profile_access stores/team/admin stores/team/membership
            stores/team/unlocked_file""",
        folders="stores/team cli/team addons/sync",
    ),
    "protection": Area(
        files="middleware/protection/encryption middleware/protection/envelope middleware/protection/keys",
        folders="middleware/protection",
    ),
    "push": Area(
        files="addons/push/plan addons/push/values",
        folders="addons/push",
    ),
    "hosts": Area(
        files="""addons/push/destinations addons/push/pushing addons/rotation/host_guard addons/rotation/deployed_values
            project/team/older_checkout""",
        folders="addons/push addons/rotation rules",
    ),
    "exposed": Area(
        files="""addons/rotation/commands/exposed addons/rotation/commands/exposed_hosts
            addons/rotation/commands/exposed_replacing addons/rotation/stray_values""",
        folders="addons/rotation",
    ),
    "owners": Area(
        files="project/ownership/guard project/ownership/claims project/ownership/owners",
        folders="project rules",
    ),
    "changes": Area(
        files="cli/changes/after_change cli/changes/written_values cli/changes/deleted_values",
        folders="cli/secrets rules",
    ),
    "leaving": Area(
        files="migration/commands/undo_steps/undo_all migration/leaving/planning migration/leaving/cleanup",
        folders="migration rules",
    ),
    "hooks": Area(
        files="project/start_hooks/checkouts project/start_hooks/python_hooks running/changes",
        folders="addons/integrations/start_hooks running",
    ),
    "broker": Area(
        files="project/manifest/requests addons/broker/http/exchange addons/broker/hosts",
        folders="addons/broker project/manifest",
    ),
    "masker": Area(
        files="matching/masker matching/masked_forms",
        folders="matching running",
    ),
}
