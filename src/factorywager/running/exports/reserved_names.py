"""Names that a shell or CI runner reserves: setting one fails, has a side effect, or is ignored.

A shell that fails on such a name skips the rest of the script, and a root zsh switches to the user that ``UID`` names.
The tests check these lists against each real shell.
"""

from collections.abc import Collection, Iterable
from typing import Final

from factorywager.model.ref import looks_like_variable


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


_SHELLS: Final = _words(
    "UID EUID PPID PWD OLDPWD SHLVL _ RANDOM SRANDOM SECONDS EPOCHSECONDS EPOCHREALTIME LINENO HISTCMD OPTIND FUNCNAME "
    "GROUPS DIRSTACK SHELLOPTS BASHOPTS BASHPID BASH_ALIASES BASH_ARGC BASH_ARGV BASH_CMDS BASH_COMMAND BASH_LINENO "
    "BASH_SOURCE BASH_SUBSHELL BASH_VERSINFO"
)
ZSH_RESERVED: Final = _words(
    "GID EGID USERNAME ARGC ERRNO COLUMNS LINES TTYIDLE WATCH HISTCHARS KEYBOARD_HACK ZSH_EVAL_CONTEXT ZSH_SUBSHELL "
    "aliases argv builtins cdpath commands dirstack dis_aliases dis_builtins dis_functions dis_functions_source "
    "dis_galiases dis_patchars dis_reswords dis_saliases epochtime errnos fignore fpath funcfiletrace funcsourcetrace "
    "funcstack functions functions_source functrace galiases histchars history historywords jobdirs jobstates jobtexts "
    "keymaps mailpath manpath module_path modules nameddirs options parameters patchars path pipestatus psvar reswords "
    "saliases signals status sysparams termcap terminfo userdirs usergroups watch widgets zsh_eval_context "
    "zsh_scheduled_events"
)
_FISH: Final = _words(
    "PWD SHLVL _ FISH_VERSION fish_kill_signal fish_killring fish_pid history hostname pipestatus status "
    "status_generation umask version"
)
_NUSHELL: Final = _words("PWD FILE_PWD CURRENT_FILE ENV_CONVERSIONS config")

# The runner rejects the first (actions/runner, `SetEnvFileCommand`), and sets the others again before each step
# (`GitHubContext`, `RunnerContext`).
_GITHUB: Final = _words(
    "NODE_OPTIONS RUNNER_ARCH RUNNER_DEBUG RUNNER_ENVIRONMENT RUNNER_NAME RUNNER_OS RUNNER_TEMP RUNNER_TOOL_CACHE "
    "RUNNER_WORKSPACE GITHUB_ACTION GITHUB_ACTION_PATH GITHUB_ACTION_REF GITHUB_ACTION_REPOSITORY GITHUB_ACTOR "
    "GITHUB_ACTOR_ID GITHUB_API_URL GITHUB_BASE_REF GITHUB_ENV GITHUB_EVENT_NAME GITHUB_EVENT_PATH GITHUB_GRAPHQL_URL "
    "GITHUB_HEAD_REF GITHUB_JOB GITHUB_OUTPUT GITHUB_PATH GITHUB_REF GITHUB_REF_NAME GITHUB_REF_PROTECTED "
    "GITHUB_REF_TYPE GITHUB_REPOSITORY GITHUB_REPOSITORY_ID GITHUB_REPOSITORY_OWNER GITHUB_REPOSITORY_OWNER_ID "
    "GITHUB_RETENTION_DAYS GITHUB_RUN_ATTEMPT GITHUB_RUN_ID GITHUB_RUN_NUMBER GITHUB_SERVER_URL GITHUB_SHA "
    "GITHUB_STATE GITHUB_STEP_SUMMARY GITHUB_TRIGGERING_ACTOR GITHUB_WORKFLOW GITHUB_WORKFLOW_REF GITHUB_WORKFLOW_SHA "
    "GITHUB_WORKSPACE"
)

RESERVED_NAMES: Final = {
    "sh": _SHELLS,  # what only zsh keeps, the text itself passes over there
    "bash": _SHELLS,
    "zsh": _SHELLS | ZSH_RESERVED,
    "direnv": _SHELLS | ZSH_RESERVED | _FISH,  # it works in bash, and hands the result to any shell
    "fish": _FISH,
    "nushell": _NUSHELL,
    "github": _GITHUB,
}


# An interactive shell or its prompt runs code from these, or writes to the file that they name.
_PROMPT_VARIABLES: Final = _words(
    "PS0 PS1 PS2 PS3 PROMPT PROMPT2 PROMPT3 PROMPT4 RPROMPT RPROMPT2 RPS1 RPS2 SPROMPT PROMPT_EOL_MARK HISTFILE "
    "HISTSIZE HISTFILESIZE SAVEHIST MAIL MAILPATH MAILCHECK TMOUT INPUTRC FCEDIT STTY TMPPREFIX MODULE_PATH "
    "PSMODULEPATH"
)
_PROMPT_TOOL_PREFIXES: Final = ("_", "BASH", "ZSH", "DIRENV_", "STARSHIP_", "POSH_", "MISE_")


def is_safe_at_prompt(name: str) -> bool:
    """Whether the hook may take this name from a dotenv file, which a pull can change without a new `fw allow`."""
    return looks_like_variable(name) and name not in _PROMPT_VARIABLES and not name.startswith(_PROMPT_TOOL_PREFIXES)


def select_reserved(reader: str, names: Iterable[str]) -> list[str]:
    """The names among these that a reader keeps for itself."""
    reserved: Collection[str] = RESERVED_NAMES.get(reader, ())
    return [name for name in names if name in reserved or (reader == "github" and name.upper() == "NODE_OPTIONS")]


def describe_reserved(names: Iterable[str], who: str) -> str:
    """A remark about names that are left out."""
    return f"skipped {', '.join(names)} (reserved by {who}); use `fw run` instead"
