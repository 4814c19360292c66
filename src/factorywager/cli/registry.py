"""Every command's name and summary.  A command's module is imported only when that command runs."""

from __future__ import annotations

from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, Protocol, cast

if TYPE_CHECKING:
    from .options import CommonOptions
    from .results import Result
    from .session import Session


class CommandModule(Protocol):
    """The contents of a command's module.  ``--help`` prints its docstring below the usage."""

    @property
    def Options(self) -> type[CommonOptions]:  # noqa: N802 - a class
        """The command's options and arguments."""

    def run(self, session: Session, options: Any) -> Result[Any]:
        """Run the command.  Failures are raised; the type of the result's document is the schema of ``--json``."""


GROUPS: Final = MappingProxyType(
    {
        "Secrets": {
            "set": "store a secret",
            "get": "print a secret's value",
            "list": "list secrets without showing their values",
            "find": "search all services for a secret by name",
            "edit": "edit a secret in your editor",
            "copy": "copy a secret to another name, service or store",
            "rename": "rename a secret, or move it to another service or store",
            "delete": "delete a secret and its previous versions",
            "otp": "print a one-time code (TOTP) for two-factor authentication",
            "history": "list a secret's versions",
            "diff": "compare two versions of a secret without showing them",
            "restore": "restore a previous version of a secret",
            "status": "show the secrets that need attention",
            "purge": "delete a secret, its history and its undo data",
            "protect": "require a passphrase or a hardware key to read a secret",
            "adopt": "copy in secrets that other tools stored in the keyring",
            "rotate": "replace a secret, both in the store and at its issuer",
            "revoke": "revoke a secret's previous values",
        },
        "Projects": {
            "import": "move secrets out of .env and write factorywager.toml",
            "migrate": "copy secrets from other files, such as ~/.netrc",
            "init": "create factorywager.toml, the project's manifest",
            "add": "add a variable to factorywager.toml",
            "check": "check that the project's variables are set and valid",
            "setup": "prompt for the project's missing values",
            "explain": "show where a variable's value comes from",
            "export": "print the project's variables for a shell or another tool",
            "env-file": "provide a .env file that is never written to disk",
            "inject": "fill in a template with secrets",
            "hook": "print a shell hook that loads variables when you cd",
            "allow": "trust this project's manifest",
            "deny": "stop trusting this project",
            "schema": "print a JSON Schema for the manifest or its variables",
            "rule add": "let the broker add a secret to matching requests",
            "rule list": "list the broker's rules and the requests that used them",
        },
        "Apps, agents and tools": {
            "run": "run a command with secrets as environment variables",
            "ssh": "use the project's secrets on another machine, over ssh",
            "forward": "serve the project's secrets to a container",
            "mcp": "let coding agents use secrets without seeing them (MCP server)",
            "integrate": "make git, Docker, npm and other tools use the store",
            "helper": "act as a credential helper for another tool",
        },
        "Leaks": {
            "checkup": "show what a malicious package could read, and how to fix it",
            "scan": "find plaintext copies of your secrets",
            "prove": "print a tamper-evident report of a scan",
        },
        "Utilities": {
            "ui": "browse and manage secrets in a terminal UI",
            "demo": "take a short tour of an example project",
            "doctor": "diagnose problems with your setup",
            "bench": "benchmark the store against similar tools",
            "completion": "print a shell completion script",
            "version": "print the version",
        },
        "Short-lived credentials": {
            "lease list": "list leases",
            "lease revoke": "revoke leases now",
            "lease cleanup": "revoke leases left behind by killed commands",
        },
        "Vault and backups": {
            "vault init": "create the vault and choose how its key is protected",
            "vault status": "show the vault's location and key mode",
            "vault unlock": "unlock the vault for a limited time (Linux only)",
            "vault lock": "lock the vault now",
            "vault rekey": "replace the vault's encryption key",
            "vault repair": "recover the readable secrets from a damaged vault",
            "vault backup": "back up all secrets to an encrypted file",
            "vault restore": "restore secrets from a backup file",
        },
        "Teams": {
            "team init": "create an encrypted team file to share through git",
            "team key": "print your public key so a member can add you",
            "team add": "give a new member access to the team's secrets",
            "team remove": "remove a member and list the secrets to rotate",
            "team list": "list the members and the secrets to rotate",
            "team choose": "resolve a conflict between two members' changes",
            "team repair": "repair a damaged team file from git history",
        },
        "Sync": {
            "sync plan": "preview the changes that a sync would make",
            "sync apply": "sync the store with a remote",
            "sync watch": "keep syncing until you press Ctrl-C",
            "sync status": "list the remotes and their sync status",
            "sync undo": "undo the last sync",
        },
        "Audit log": {
            "audit on": "turn on the audit log",
            "audit off": "turn off the audit log",
            "audit show": "show who read or changed which secret",
            "audit verify": "check that the log has not been tampered with",
            "audit review": "show unusual and failed operations",
            "audit report": "summarize the log for a compliance review",
            "audit export": "export the log for a log collector",
            "audit checkpoint": "print a signed checkpoint of the log",
            "audit prune": "remove old records",
        },
        "Shortcuts for common secrets": {
            "store-token": "store a token as the secret tier-api-token",
            "get-token": "print the secret tier-api-token",
            "store-db": "store database credentials",
            "get-db": "print database credentials",
            "generate-jwt": "generate and store a JWT signing key",
        },
    }
)

NAMES: Final = tuple(name for group in GROUPS.values() for name in group)

# other programs start these, people seldom do; the manual has them, the overview does not
HIDDEN: Final = frozenset({"helper"})

# Former names of commands, each with what to use now: they are accepted with a warning, and no list, help or page shows
# them.  Like every command they have a module, which leaves the work to the command that took over.
FORMER: Final = MappingProxyType(
    {
        "vault history": "history --store vault",
    }
)

# The folder of each command's capability: `FOLDER/commands/NAME.py`.  A family's first word stands for its commands.
_FOLDERS: Final = MappingProxyType(
    {
        "cli.secrets": (
            "set",
            "get",
            "edit",
            "find",
            "copy",
            "rename",
            "otp",
            "list",
            "delete",
            "purge",
            "store-token",
            "get-token",
            "store-db",
            "get-db",
            "generate-jwt",
        ),
        "cli.protect": ("protect",),
        "cli.history": ("history", "diff", "restore"),
        "addons.diagnostics": ("status", "doctor", "checkup"),
        "migration": ("import", "migrate", "adopt", "init", "setup", "check"),
        "addons.rotation": ("rotate", "revoke"),
        "cli.project": ("add", "explain", "allow", "deny", "schema"),
        "running": ("run", "export", "env-file", "inject", "hook"),
        "addons.integrations": ("integrate", "helper"),
        "addons.scan": ("scan", "prove"),
        "addons.demo": ("demo",),
        "addons.ui": ("ui",),
        "addons.bench": ("bench",),
        "addons.broker": ("rule", "mcp"),
        "addons.leases": ("lease",),
        "addons.sync": ("sync",),
        "addons.forwarding": ("ssh", "forward"),
        "cli.audit": ("audit",),
        "cli.team": ("team",),
        "cli.vault": ("vault",),
        "addons.backup": ("vault backup", "vault restore"),
    }
)

# the first words of commands that have two, and what these are about
FAMILIES: Final = MappingProxyType(
    {
        "rule": "choose which requests get secrets under `fw run --broker`",
        "lease": "short-lived credentials created for one command",
        "vault": "manage the encrypted vault; back up and restore secrets",
        "team": "share secrets through an encrypted file in git",
        "sync": "sync secrets with another store",
        "audit": "log who reads and changes secrets",
    }
)


def load(name: str) -> CommandModule:
    """The command of that name: ``vault init`` is ``cli/vault/commands/init.py``."""
    return cast("CommandModule", import_module(find_module_name(name)))


def find_module_name(name: str) -> str:
    """The full name of a command's module."""
    family, _, subcommand = name.partition(" ")
    for word in (name, family):
        for folder, words in _FOLDERS.items():
            if word in words:
                return f"factorywager.{folder}.commands.{(subcommand or family).replace('-', '_')}"
    return f"factorywager.cli.commands.{name.replace('-', '_').replace(' ', '_')}"
