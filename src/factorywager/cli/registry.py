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
        "Entries": {
            "set": "store a value",
            "get": "print an entry's value",
            "list": "list entries, without their values",
            "find": "find entries in all services",
            "edit": "edit a value in your editor",
            "copy": "copy an entry to another name, service or store",
            "rename": "rename an entry, or move it to another service or store",
            "delete": "delete an entry",
            "otp": "print the current one-time code of an entry",
            "history": "list an entry's versions",
            "diff": "compare two versions without showing them",
            "restore": "restore an earlier version",
            "status": "show what is due, leaked or unused",
            "purge": "delete an entry and everything that is kept of it",
            "adopt": "import entries that other programs wrote",
            "rotate": "replace a value, also in the system that accepts it",
            "revoke": "end the old values of an entry, which others may have",
        },
        "Projects": {
            "import": "move a .env file's secrets into the store, and declare them",
            "migrate": "move a .env file's secrets into the store",
            "init": "write a file that declares the project's variables",
            "add": "declare one more variable",
            "check": "check that every declared value is there and valid",
            "setup": "ask for the missing values",
            "explain": "show where a variable's value comes from",
            "export": "print a project's values for a shell or another program",
            "env-file": "serve a project's values as a .env file that is never on disk",
            "inject": "fill in a template with values",
            "hook": "print the shell code that loads a project's values in its directory",
            "allow": "allow this project to start commands and load values into the shell",
            "deny": "revoke that permission",
            "schema": "print the JSON Schema of a project's file, or of its values",
            "rule add": "let requests carry a value that no program has",
            "rule list": "show which requests may carry which value, and which did",
        },
        "Other programs": {
            "run": "run a command with its secrets in the environment",
            "mcp": "let a coding agent use secrets without seeing them",
            "integrate": "make another program get its credentials from the store",
            "helper": "answer another program's request for a credential",
        },
        "Plain-text copies": {
            "scan": "find copies of stored values in plain text",
            "prove": "print a sealed report of the plain-text copies",
        },
        "This program": {
            "ui": "show all entries on a screen, with a key for each command",
            "demo": "try it out on a made-up project",
            "doctor": "check the stores and suggest fixes",
            "bench": "measure the store and compare it with similar tools",
            "completion": "print the shell's completion script",
            "version": "print the version",
        },
        "Credentials for one run": {
            "lease list": "list the credentials that were created for runs",
            "lease revoke": "revoke some of them now",
            "lease cleanup": "revoke those of runs that were killed",
        },
        "The vault": {
            "vault init": "create the vault and choose where its key is kept",
            "vault status": "show where the vault is and how its key is kept",
            "vault unlock": "keep the vault open for a while (Linux only)",
            "vault lock": "lock the vault now",
            "vault rekey": "give the vault a new key",
            "vault repair": "save what can be read of a damaged vault",
            "vault backup": "save all entries in one encrypted file",
            "vault restore": "bring back the entries of a backup",
        },
        "Teams": {
            "team init": "start a team, whose secrets are one file in git",
            "team key": "print your public key, which a member adds to the team",
            "team add": "give a new member access to the secrets",
            "team remove": "remove a member, and list the values to rotate",
            "team list": "show the members, and the values to rotate",
            "team choose": "resolve a conflict between two members",
            "team repair": "take damaged lines of the file from git",
        },
        "Sync with another store": {
            "sync plan": "show the changes that would bring two stores in step",
            "sync apply": "bring two stores in step",
            "sync watch": "keep two stores in step until Ctrl-C",
            "sync status": "show which stores are kept in step",
            "sync undo": "undo the latest run",
        },
        "The audit log": {
            "audit on": "start recording every operation",
            "audit off": "stop recording",
            "audit show": "show who read or changed what",
            "audit verify": "check that no record was changed or removed",
            "audit review": "show unusual and failed operations",
            "audit report": "count the records that security standards require",
            "audit export": "print the records for a log collector",
            "audit checkpoint": "print a signed note that confirms the records",
            "audit prune": "remove old records",
        },
        "Shortcuts with fixed names": {
            "store-token": "store the API token",
            "get-token": "print the API token",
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
        "entries": (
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
        "history": ("history", "diff", "restore"),
        "health": ("status", "doctor"),
        "migration": ("import", "migrate", "adopt"),
        "rotation": ("rotate", "revoke"),
        "project": ("init", "add", "check", "setup", "explain", "allow", "deny", "schema"),
        "running": ("run", "export", "env-file", "inject", "hook"),
        "tools": ("integrate", "helper"),
        "scan": ("scan", "prove"),
        "demo": ("demo",),
        "ui": ("ui",),
        "bench": ("bench",),
        "broker": ("rule", "mcp"),
        "leases": ("lease",),
        "sync": ("sync",),
        "audit": ("audit",),
        "team_admin": ("team",),
        "vault_admin": ("vault",),
        "backup": ("vault backup", "vault restore"),
    }
)

# the first words of commands that have two, and what these are about
FAMILIES: Final = MappingProxyType(
    {
        "rule": "the requests into which `run --broker` puts a value",
        "lease": "credentials that exist for one run only",
        "vault": "the encrypted file for machines without a keyring",
        "team": "secrets that a team shares in a file in git",
        "sync": "keep this store and another one in step",
        "audit": "a log of who reads and changes which entry",
    }
)


def load(name: str) -> CommandModule:
    """The command of that name: ``vault init`` is ``vault_admin/commands/init.py``."""
    return cast("CommandModule", import_module(module_of(name)))


def module_of(name: str) -> str:
    """The full name of a command's module."""
    family, _, act = name.partition(" ")
    for word in (name, family):
        for folder, words in _FOLDERS.items():
            if word in words:
                return f"factorywager.{folder}.commands.{(act or family).replace('-', '_')}"
    return f"factorywager.cli.commands.{name.replace('-', '_').replace(' ', '_')}"
