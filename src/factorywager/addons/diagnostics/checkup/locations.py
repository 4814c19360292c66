"""The files that have a fix of their own, on Linux, macOS and Windows.  The general search finds the others."""

import os
import re
import sys
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from factorywager.project.dotenv.syntax.file_names import is_backup_copy, is_dotenv_name, is_example


class CredentialFile(NamedTuple):
    """A file that may hold credentials.

    Attributes:
        tool: the tool that reads it.
        form: its format: a name from `formats.registry`, or one of the readers in `reading`.
        is_in_use: as in `Exposure`.
    """

    path: str
    tool: str
    form: str
    is_in_use: bool = True


# Tool, format and paths.  A path is relative to the home directory or starts with a variable.  `$CONFIG` is each of the
# platforms' folders for settings; `+` stands for a space; the later parts of a path may have a `*`.
_TABLE: Final = """
npm         npmrc     $NPM_CONFIG_USERCONFIG $npm_config_userconfig .npmrc
aws         aws       $AWS_SHARED_CREDENTIALS_FILE $AWS_CONFIG_FILE .aws/credentials .aws/config
aws-cache   json      .aws/sso/cache/*.json .aws/cli/cache/*.json
git         git-credentials  .git-credentials $CONFIG/git/credentials
git-config  text      $GIT_CONFIG_GLOBAL .gitconfig $CONFIG/git/config
docker      docker    $DOCKER_CONFIG/config.json .docker/config.json .dockercfg
podman      docker    $XDG_RUNTIME_DIR/containers/auth.json $CONFIG/containers/auth.json
cargo       cargo     $CARGO_HOME/credentials.toml $CARGO_HOME/credentials .cargo/credentials.toml .cargo/credentials
kubectl     kube      $KUBECONFIG .kube/config
terraform   json      .terraform.d/credentials.tfrc.json $APPDATA/terraform.d/credentials.tfrc.json
terraform   text      $TF_CLI_CONFIG_FILE .terraformrc $APPDATA/terraform.rc .tofurc $APPDATA/tofu.rc
pip         pip       $PIP_CONFIG_FILE $CONFIG/pip/pip.conf .pip/pip.conf $APPDATA/pip/pip.ini pip/pip.ini
twine       pypirc    .pypirc
uv          toml      $UV_CONFIG_FILE $CONFIG/uv/uv.toml
gh          gh        $GH_CONFIG_DIR/hosts.yml $CONFIG/gh/hosts.yml $APPDATA/GitHub+CLI/hosts.yml
glab        yaml      $GLAB_CONFIG_DIR/config.yml $CONFIG/glab-cli/config.yml $LOCALAPPDATA/glab-cli/config.yml
netrc       netrc     $NETRC .netrc _netrc
postgresql  pgpass    $PGPASSFILE .pgpass $APPDATA/postgresql/pgpass.conf
postgresql  pg-service  $PGSERVICEFILE .pg_service.conf $APPDATA/postgresql/.pg_service.conf
mysql       mysql     .my.cnf $MYSQL_HOME/my.cnf
wrangler    toml      $CONFIG/.wrangler/config/*.toml Library/Preferences/.wrangler/config/*.toml
wrangler    toml      $APPDATA/xdg.config/.wrangler/config/*.toml .wrangler/config/*.toml
vault       token     .vault-token
huggingface token     $HF_TOKEN_PATH $HF_HOME/token $XDG_CACHE_HOME/huggingface/token .cache/huggingface/token
vercel      json      .local/share/com.vercel.cli/auth.json $CONFIG/com.vercel.cli/auth.json
vercel      json      $APPDATA/xdg.data/com.vercel.cli/auth.json $APPDATA/com.vercel.cli/Data/auth.json
sh          shell     .profile .bashrc .bash_profile .bash_login .bash_aliases .bash_exports .kshrc $BASH_ENV
sh          shell     .zshrc .zshenv .zprofile .zlogin .zshrc.local .bashrc.local .bashrc.d/* .oh-my-zsh/custom/*.zsh
sh          shell     $ZDOTDIR/.zshrc $ZDOTDIR/.zshenv $ZDOTDIR/.zprofile $ZDOTDIR/.zlogin $CONFIG/zsh/.zshrc
fish        fish      $CONFIG/fish/config.fish $CONFIG/fish/conf.d/*.fish
fish        script    $CONFIG/fish/fish_variables
powershell  script    $CONFIG/powershell/*rofile.ps1 $DOCUMENTS/*PowerShell/*rofile.ps1
powershell  script    $OneDrive/*/PowerShell/*rofile.ps1 $OneDrive/*/WindowsPowerShell/*rofile.ps1
powershell  script    $PSModulePath/../*rofile.ps1
mcp         mcp       $CLAUDE_CONFIG_DIR/.claude.json .claude.json $CODEX_HOME/config.toml .codex/config.toml
mcp         mcp       .cursor/mcp.json .gemini/settings.json .codeium/windsurf/mcp_config.json
mcp         mcp       $CONFIG/Claude/claude_desktop_config.json $CONFIG/opencode/opencode.json*
mcp         mcp       $LOCALAPPDATA/Packages/Claude_*/LocalCache/Roaming/Claude/claude_desktop_config.json
mcp         mcp       $CONFIG/Code*/User/mcp.json $CONFIG/Code*/User/settings.json
ssh         key       .ssh/* .ssh/*/*
"""
# Variables that can move settings out of the home directory; the general search follows them.
SETTINGS_VARIABLES: Final = """XDG_CONFIG_HOME XDG_DATA_HOME APPDATA HISTFILE REGISTRY_AUTH_FILE HELM_REGISTRY_CONFIG
    HELM_REPOSITORY_CONFIG POETRY_CONFIG_DIR UV_CREDENTIALS_DIR GOOGLE_APPLICATION_CREDENTIALS CLOUDSDK_CONFIG
    AZURE_CONFIG_DIR BUNDLE_USER_CONFIG COMPOSER_HOME GRADLE_USER_HOME RCLONE_CONFIG PULUMI_HOME CLAUDE_CONFIG_DIR
    CODEX_HOME""".split()  # noqa: SIM905

# Files that are recognized in any folder.
_BY_NAME: Final = {
    ".npmrc": ("npm", "npmrc"),
    ".netrc": ("netrc", "netrc"),
    ".pypirc": ("twine", "pypirc"),
    ".pgpass": ("postgresql", "pgpass"),
    ".git-credentials": ("git", "git-credentials"),
    ".envrc": ("direnv", "shell"),
    **dict.fromkeys((".mcp.json", "mcp.json", "opencode.json", "opencode.jsonc"), ("mcp", "mcp")),
    **dict.fromkeys(("id_rsa", "id_dsa", "id_ecdsa", "id_ed25519"), ("ssh", "key")),
}
_AGENT_FILES: Final = frozenset({(".codex", "config.toml"), (".gemini", "settings.json"), (".vscode", "settings.json")})

# Settings that point to another file, by the tool whose file has them; and that file's tool and format.
_PATH: Final = r"""(?P<quote>["'])?(?P<home>~|\$HOME|\$\{HOME\}|%d)?(?P<path>/(?(quote)[^"'\n\0]|[^\s"';&|\0])+)"""
_POINTERS: Final = {
    "ssh": (r"(?im)^[ \t]*IdentityFile[ \t=]+", "ssh", "key"),
    "git-config": (r"(?m)^[ \t]*helper[ \t]*=[ \t\"]*store[ \t]+--file[ \t=]+", "git", "git-credentials"),
    "sh": (r"(?m)^(?:[^#\n]{0,200}?[ \t;])?(?:source|\.)[ \t]+", "sh", "shell"),
    "fish": (r"(?m)^(?:[^#\n]{0,200}?[ \t;])?source[ \t]+", "fish", "fish"),
}


def list_locations(home: str, environment: Mapping[str, str]) -> Iterator[tuple[str, CredentialFile]]:
    """Each known location: a folder or file, and a source whose path is a glob pattern below it, or empty."""
    defaults = {"APPDATA": "AppData/Roaming", "LOCALAPPDATA": "AppData/Local"}
    variables = {**{name: os.path.join(home, path) for name, path in defaults.items()}, **environment}
    config = [variables.get("XDG_CONFIG_HOME", ""), "~/.config", "~/Library/Application Support", variables["APPDATA"]]
    homes = [home, variables.get("HOME", "")] if sys.platform == "win32" else [home]  # git, npm and ssh prefer HOME
    # On macOS, a look into Documents opens a privacy dialog.
    folders = {"$CONFIG": config, "$DOCUMENTS": [] if sys.platform == "darwin" else ["~/Documents"]}

    for tool, form, *paths in map(str.split, _TABLE.strip().splitlines()):
        for path in paths:
            first, _, rest = path.replace("+", " ").partition("/")
            if not first.startswith("$"):
                bases, rest = homes, path
            elif first in folders:
                bases = folders[first]
            else:
                value = variables.get(first[1:]) or variables.get(first[1:].upper(), "")
                bases = value.split(os.pathsep) if first in ("$KUBECONFIG", "$PSModulePath") else [value]
            for base in filter(None, bases):
                yield (
                    os.path.abspath(home + base[1:] if base.startswith("~/") else base),
                    CredentialFile(rest, tool, form),
                )


def recognize_file(folder: str, name: str) -> CredentialFile | None:
    """The source that a file in a project is, judging by its name."""
    if name in _BY_NAME:
        tool, form = _BY_NAME[name]
    elif is_dotenv_name(name):
        return (
            None
            if is_example(name)
            else CredentialFile(os.path.join(folder, name), "dotenv", "dotenv", not is_backup_copy(name))
        )
    elif name.endswith((".toml", ".json")) and (os.path.basename(folder), name) in _AGENT_FILES:
        tool, form = "mcp", "mcp"
    else:
        return None
    return CredentialFile(os.path.join(folder, name), tool, form, is_in_use=tool in ("mcp", "ssh", "direnv"))


def list_referenced(source: CredentialFile, raw: bytes, home: str) -> Iterator[CredentialFile]:
    """The files that a file points to: SSH identities, git's credential file, and sourced scripts in the home."""
    if source.tool in _POINTERS:
        start, tool, form = _POINTERS[source.tool]
        for match in re.finditer(start + _PATH, raw.decode(errors="replace")):
            path = os.path.normpath((home if match["home"] else "") + match["path"])
            if tool in ("ssh", "git") or path.startswith(home + os.sep):
                yield CredentialFile(path, tool, form, source.is_in_use)
