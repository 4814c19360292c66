"""`list_fixes`: the fix for each exposure.

A row gets a command only if a dry run shows that the command moves its secrets, and the tool can still log in
afterwards.  Every other row gets manual steps.  No command depends on the current directory or on an earlier one.
"""

import os
import re
import sys
import warnings
from collections.abc import Collection, Sequence
from functools import partial
from typing import Final

from factorywager.errors import DeadlineError, FactoryWagerError, join_hint
from factorywager.flow import Deadline, Flow, blocking
from factorywager.formats import registry
from factorywager.migration.importing.finding import is_home
from factorywager.model.home import shorten_path
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.model.ref import Ref
from factorywager.model.shell import chain_commands, quote_argument
from factorywager.project.location import COMMON_DOTENV_NAMES
from factorywager.system.files.modes import ignores_modes

from .dry_runs import FixPlanner, FixPreview, slugify_path
from .findings import Exposure, ExposureFix

_DRY_RUN_TIMEOUT: Final = 5.0  # for the dry runs of imports; later projects get their command without one
_INTEGRATED: Final = frozenset({"npm", "aws", "git", "docker", "cargo", "kubectl", "terraform", "pip", "uv"})
_EXPORT_FORMATS: Final = ("csv", "bitwarden", "authenticator")

_RETRY: Final = "Run `fw checkup` again after you have changed that."
_RUN_NPM: Final = "Then use `fw run npm …` whenever npm needs the token."
_RUN_SHELL: Final = "Then open a new shell, and start programs that need these variables with `fw run -- COMMAND`."
MANUAL_PREFIX: Final = "No automatic fix: "
_GENERIC_STEPS: Final = (
    "If you no longer need the secret, delete it or log out. If its program can read it from a variable NAME, run "
    "`fw set --service my.logins NAME`, delete it from the file, and use "
    f"`{chain_commands('fw run -- COMMAND', variables={'NAME': 'fw://my.logins/NAME'})}`."
)
_COMMITTED: Final = "The secret is committed, and stays in git's history. Revoke it and use a new one."
# For the tools that accept their secret in a variable: that variable.
_VARIABLES: Final = {
    "twine": "TWINE_PASSWORD",
    "postgresql": "PGPASSWORD",
    "mysql": "MYSQL_PWD",
    "vault": "VAULT_TOKEN",
    "huggingface": "HF_TOKEN",
    "doctl": "DIGITALOCEAN_ACCESS_TOKEN",
    "fly": "FLY_API_TOKEN",
    "netlify": "NETLIFY_AUTH_TOKEN",
    "hcloud": "HCLOUD_TOKEN",
    "ngrok": "NGROK_AUTHTOKEN",
    "pulumi": "PULUMI_ACCESS_TOKEN",
    "sentryclirc": "SENTRY_AUTH_TOKEN",
}
_BY_TOOL: Final = {
    "gh": "With gh 2.26 or later, `gh auth token | gh auth login --with-token` moves the login to your keyring.",
    "glab": "Run `glab auth login --use-keyring` to keep the login in your keyring.",
    "vercel": 'Add "credStorage": "keyring" to the config.json beside this file. The next command moves the login.',
    "wrangler": "Run `wrangler login --use-keyring` to keep the login in your keyring. Linux needs secret-tool for it.",
    "npm": (
        "Run `fw set --service my.logins NPM_TOKEN`, replace the token with ${NPM_TOKEN}, "
        f"and use `{chain_commands('fw run -- npm …', variables={'NPM_TOKEN': 'fw://my.logins/NPM_TOKEN'})}`."
    ),
    "git-config": "Remove the credentials from the URL or header, run `fw integrate git`, and log in when git asks.",
    "aws-cache": "These credentials expire. Delete the file to remove them now.",
    "history": "Close the programs that write this history, then delete those lines. `fw checkup --json` lists them.",
    "key": "Delete the key if you no longer need it. Otherwise, encrypt it if its program can ask for a passphrase.",
}


def list_fixes(
    exposures: Sequence[Exposure], store_option: str = "", protected: Collection[Ref] = ()
) -> list[ExposureFix]:
    """The fixes for these rows, in their order.

    Args:
        store_option: `` --store NAME`` if the user has selected a store on the command line.
        protected: the store's protected secrets.
    """
    stored = [name for exposure in exposures if exposure.kind == "store" for name in exposure.names]
    adviser = _Adviser(store_option, FixPlanner(stored, protected))
    with warnings.catch_warnings(action="ignore"):  # hide the dry runs' warnings
        # A tool's own file has the first claim to an entry.
        fixes = {
            exposure: adviser.choose_fix(exposure)
            for exposure in sorted(exposures, key=lambda exposure: not exposure.is_in_use)
        }
    return [
        fixes[exposure]._replace(steps=(*fixes[exposure].steps, _COMMITTED))
        if exposure.is_committed
        else fixes[exposure]
        for exposure in exposures
    ]


class _Adviser:
    def __init__(self, store_option: str, planner: FixPlanner) -> None:
        self._store = store_option
        self._deadline = Deadline(_DRY_RUN_TIMEOUT)
        self._rehearsals = planner

    def choose_fix(self, exposure: Exposure) -> ExposureFix:
        if exposure.kind == "ssh-key":
            return _fix_key(exposure.files[0])
        if exposure.kind == "store":
            return ExposureFix(
                None, (f"Run `fw protect fw://SERVICE/NAME{self._store}` for those that would do the most harm.",)
            )
        if (steps := _find_steps(exposure)) is not None:
            return _make_manual(steps)
        if exposure.kind == "mcp":
            return self._fix_mcp_file(exposure.files[0])
        if exposure.kind in ("login", "text"):
            return self._fix_login(exposure)

        # A manifest in the home directory would serve everything below it, and one in ~/.TOOL nothing that uses it.
        folder = exposure.project or ""
        is_of_tool = shorten_path(folder).startswith(f"~{os.sep}.") and not os.path.lexists(f"{folder}/.git")
        is_project = exposure.kind == "dotenv" and not is_of_tool and not is_home(identify_path(folder))
        return self._fix_project(exposure) if is_project else self._fix_profile(exposure)

    def _format_options(self, preview: FixPreview) -> str:
        return "".join(f" {_quote_word(word)}" for word in preview.options) + self._store

    def _fix_mcp_file(self, path: str) -> ExposureFix:
        preview = _run_dry_run(self._rehearsals.plan_mcp_import(path, Deadline(_DRY_RUN_TIMEOUT)))
        command = f"fw import {quote_path(path)}{self._format_options(preview)}"
        return _choose_command_or_steps(ExposureFix(command, ("Then restart your agent.",)), preview, _RETRY)

    def _fix_project(self, exposure: Exposure) -> ExposureFix:
        folder = exposure.project or os.path.dirname(exposure.files[0])
        dry_run = self._rehearsals.plan_import(exposure, folder, self._deadline)
        preview = FixPreview(True) if self._deadline.passed else _run_dry_run(dry_run)
        if preview.clashing:
            return self._split_project(exposure, folder, preview.clashing)

        files = [make_relative_path(file, folder) for file in exposure.files]
        file_arguments = [] if set(files) <= set(COMMON_DOTENV_NAMES) else map(quote_path, files)
        target = f"{folder}/." if folder.endswith("\n") else folder  # a command substitution drops final newlines
        command = " ".join(["fw import", *file_arguments]) + self._format_options(preview)
        in_folder = partial(chain_commands, directory=quote_path(target))

        if preview.moves and preview.protected:  # not automatic, because the stored value may be the newer one
            return _make_manual(
                f"A protected value is already stored for {', '.join(preview.protected)}, and cannot be compared. "
                f"To overwrite stored values with these, run `{in_folder(f'{command} --force')}`. "
                "Otherwise, delete those lines and run `fw checkup` again.",
                *preview.notes,
            )
        return _choose_command_or_steps(ExposureFix(in_folder(command)), preview, _RETRY)

    def _split_project(self, exposure: Exposure, folder: str, clashing: Sequence[str]) -> ExposureFix:
        """Import each clashing file from its own folder, and then the others."""
        fixes = []
        for file in clashing:
            if os.path.dirname(file) == folder:
                name = os.path.basename(file)
                fixes.append(_make_manual(f"{name} disagrees with another file. Rename it to .env.PROFILE. {_RETRY}"))
            else:
                fixes.append(self._fix_project(exposure._replace(files=(file,), project=os.path.dirname(file))))
        if rest := tuple(file for file in exposure.files if file not in clashing):
            fixes.append(self._fix_project(exposure._replace(files=rest)))
        commands = dict.fromkeys(fix.command for fix in fixes if fix.command)
        return ExposureFix(chain_commands(*commands) or None, tuple(step for fix in fixes for step in fix.steps))

    def _fix_profile(self, exposure: Exposure) -> ExposureFix:
        """Each file gets its own service, since two profiles may give one variable different values."""
        form = "dotenv" if exposure.kind == "dotenv" else "fish" if exposure.tool == "fish" else "shell"
        if exposure.tool == "powershell" or exposure.files[0].endswith("fish_variables"):
            return _make_manual(_GENERIC_STEPS)
        preview = _run_dry_run(self._rehearsals.plan_migration(exposure, form, Deadline(_DRY_RUN_TIMEOUT)))
        commands = []
        for path in exposure.files:
            recognized = registry.recognize(path)
            options = "" if recognized is not None and recognized.name == form else f" --format {form}"
            options += f" --service shell.{slugify_path(path)}{self._format_options(preview)}"
            commands.append(f"fw secret migrate {quote_path(path)} --replace --secrets{options}")
        step = "Then load the file with `fw run --env-file FILE -- COMMAND`." if form == "dotenv" else _RUN_SHELL
        if exposure.tool == "direnv":
            step = "Then run `direnv allow`, and start programs that need these variables with `fw run -- COMMAND`."
        return _choose_command_or_steps(ExposureFix(chain_commands(*commands), (step,)), preview, _GENERIC_STEPS)

    def _fix_login(self, exposure: Exposure) -> ExposureFix:
        tool, path = exposure.tool or "", exposure.files[0]
        recognized = registry.recognize(path)
        if exposure.kind == "login" and recognized is not None and recognized.name in _EXPORT_FORMATS:
            migrate = f"fw secret migrate {quote_path(path)} --secrets --service my.logins{self._store}"
            return _make_manual(f"Run `{migrate}`. If that skips nothing that you need, delete the file.")

        manual_steps = _BY_TOOL.get(tool, _GENERIC_STEPS)
        command, environment = f"fw integrate {tool}{self._store}", dict(os.environ)
        if tool == "npm" and not exposure.is_in_use and path.endswith(".npmrc") and sys.platform != "win32":
            command = chain_commands(command, variables={"NPM_CONFIG_USERCONFIG": quote_path(path)})
            environment["NPM_CONFIG_USERCONFIG"] = path
        elif tool not in _INTEGRATED or not exposure.is_in_use:
            return _make_manual(manual_steps)._replace(variable=_VARIABLES.get(tool))
        preview = _run_dry_run(self._rehearsals.plan_integration(exposure, environment, Deadline(_DRY_RUN_TIMEOUT)))
        return _choose_command_or_steps(
            ExposureFix(command, (_RUN_NPM,) if tool == "npm" else ()), preview, manual_steps
        )


def _find_steps(exposure: Exposure) -> str | None:
    """Return the manual steps, if it is clear without a dry run that no command can help."""
    if exposure.kind == "environment":
        return "Fix the file that exports these variables, or unset them, and open a new shell."
    if exposure.kind == "dotenv" and not exposure.is_in_use:
        return "Delete this old copy if you no longer need it."
    if exposure.kind in ("login", "text") and exposure.tool not in _INTEGRATED:
        return None
    if not all(os.access(file, os.W_OK) for file in exposure.files):
        return "Make the file writable, then run `fw checkup` again."
    return exposure.obstacle


def _run_dry_run(dry_run: Flow[FixPreview]) -> FixPreview:
    try:
        return blocking.run(dry_run)
    except DeadlineError:
        return FixPreview(True)
    except FactoryWagerError as error:
        return FixPreview(False, (f"{join_hint(error)}.",), has_steps=True)


def _choose_command_or_steps(fix: ExposureFix, preview: FixPreview, manual_steps: str) -> ExposureFix:
    """The fix if its command would work, or else the reason and the manual steps."""
    if preview.moves:
        return ExposureFix(fix.command, (*fix.steps, *preview.notes))
    return _make_manual(*preview.notes, *([] if preview.has_steps else [manual_steps]))


def _make_manual(first: str, *more: str) -> ExposureFix:
    return ExposureFix(None, (MANUAL_PREFIX + first, *more))


def _fix_key(path: str) -> ExposureFix:
    file = quote_path(path)
    if path.lower().endswith(".ppk"):
        return _make_manual("Set a passphrase with PuTTYgen.")
    if ignores_modes(path):
        return _make_manual(
            "ssh rejects keys on a drive without file permissions. Move the key to ~/.ssh in Linux, or use Windows' "
            f"`ssh-keygen.exe -p -f {quote_path(os.path.basename(path))}` in its folder."
        )

    try:
        is_accepted = sys.platform == "win32" or os.stat(path).st_mode & 0o277 == 0o200
    except OSError:
        is_accepted = True
    # ssh-keygen rejects a key that others can read, and cannot rewrite a read-only one.
    command = chain_commands(*([] if is_accepted else [f"chmod 600 {file}"]), f"ssh-keygen -p -f {file}")
    return ExposureFix(command, ("Then `ssh-add` keeps the key unlocked for your session.",))


def quote_path(path: str) -> str:
    """A path as one argument for the user's shell, starting with ``~/`` if it is in the home directory."""
    if sys.platform == "win32":
        return quote_argument(path)
    short = shorten_path(path) if os.path.isabs(path) else os.path.join(".", path) if path.startswith("-") else path
    if short == path:
        return _quote_word(path)
    return "~" if short == "~" else f"~/{_quote_word(short[2:])}" if short.startswith("~/") else _quote_word(short)


def _quote_word(word: str) -> str:
    """Control characters and undecodable bytes are written as escapes, so that the command can be shown and pasted."""
    if word.isprintable():
        return quote_argument(word)
    escaped = re.sub(rb"[^\w ./]", lambda byte: b"\\%03o" % byte[0][0], os.fsencode(word)).decode()
    return f"\"$(printf '{escaped}')\""  # fish and dash have no $'…'
