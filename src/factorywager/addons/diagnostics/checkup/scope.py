"""`FolderScope`: which folders the general search enters, and which files it gives to the detector."""

import re
import sys
from collections.abc import Collection
from typing import Final, NamedTuple

from factorywager.project.dotenv.syntax.file_names import is_example
from factorywager.project.survey.files import is_project_file

from .clones import GitClone

# What these rules exclude, for the report.
NOT_SEARCHED: Final = (
    "most source code",
    "logs",
    "large and binary files",
    "dependencies",
    "caches and programs' data",
    "test data",
    "browser profiles",
    "git history",
    "files that are only in the cloud",
    "files committed in other people's repositories",
)

# Dependencies, caches and media libraries, at any depth.
_DEPENDENCIES: Final = re.compile(
    r"node_modules|bower_components|(?:site|dist)-packages|vendor(?:ed)?|third[_-]?party|Pods|DerivedData|__pycache__"
    r"|\.(?:git|hg|svn|venv|tox|nox|yarn|pnpm-store|next|nuxt|turbo|gradle|\w*cache)|testdata|_*fixtures_*"
    r"|(?:mini|ana)conda3|miniforge3|micromamba|google-cloud-sdk|Sdk|[^@]+@v[0-9]+\.[0-9].*"
    r"|.*\.(?:photos?|migratedphoto|music|tv|imovie)library|Photo Booth Library"
)
# In the home directory: macOS would ask for access to the media library.
_MEDIA: Final = ("Music", "Movies") if sys.platform == "darwin" else ()
# Files that mark a browser profile, a Python environment, a cache or a macOS app.
_MARKERS: Final = (
    "Web Data",
    "First Run",
    "cookies.sqlite",
    "pyvenv.cfg",
    "conda-meta",
    "CACHEDIR.TAG",
    "_CodeSignature",
)
# Among programs' settings: what they have downloaded, and their working data.
_PROGRAM_DATA: Final = re.compile(
    r"(?i)(?:.*cache|.*extension|install|version|toolchain|package|pkg|plugin|gem|venv|runtime)s?|(?!global).*storage"
    r"|lib(?:64|exec)?|src|index|checkouts|repository|candidates|wrapper|store|sdk|marketplaces|elpa|flatpak|doc|man"
    r"|.*logs|_?te?mp|icons|fonts|history|indexeddb|service worker|\.?(?:trash|steam|wine|mozilla|thunderbird)"
    r"|\.?factorywager"
    # macOS denies access to its own data, or asks first.
    r"|com\.apple\..*|AddressBook|CallHistory\w+|CloudDocs|DifferentialPrivacy|FaceTime|FileProvider|Knowledge|MobileSync"
)
# In a project: where only files with well-known names, such as .env, are read.
_SAMPLES: Final = re.compile(
    r"(?i)_*(?:tests?|testing|specs?|e2e|mocks?|snapshots|examples?|samples?|demos?|locales?|lang|i18n|translations"
    r"|docs?|build|dist|out|target|obj|coverage|deps|cache)_*"
    r"|.*[-_](?:tests?|fixtures|examples)|test[-_].*"
)
_PACKAGES: Final = "AppData/Local/Packages"  # Windows gives each packaged app its own AppData there
# Below the home directory: the folders in which each program has its own folder, and how deep they are searched.
_SHARED: Final = {
    **dict.fromkeys((".config", ".local/share", ".local/state", ".var/app", "snap"), 6),
    **dict.fromkeys(("Library/Application Support", "Library/Preferences", "AppData/Roaming", "AppData/Local"), 6),
    **dict.fromkeys(("Library", "AppData", ".var"), 1),
    **dict.fromkeys((_PACKAGES, f"{_PACKAGES}/*", f"{_PACKAGES}/*/LocalCache"), 1),
    **dict.fromkeys((f"{_PACKAGES}/*/LocalCache/Roaming", f"{_PACKAGES}/*/LocalCache/Local"), 6),
    ".local": 3,
    ".cache": 2,
}
# The tools whose folder or file has another name.
_TOOLS: Final = {
    "m2": "maven",
    "gem": "rubygems",
    "bundle": "bundler",
    "pypoetry": "poetry",
    "python_keyring": "keyring",
    "s3cfg": "s3cmd",
    "containers": "podman",
    "yarnrc": "yarn",
    "yarnrc.yml": "yarn",
    "bunfig.toml": "bun",
}

_CREDENTIAL_NAME: Final = re.compile(
    r"(?i)secret|cred|passw|token|auth(?!or)|key(?:s|file|pair)?(?![a-z])"
    r"|login|account|codes|[._-]pass\b|\.(?:pem|tfstate)"
)
_SETTINGS: Final = re.compile(
    r"(?i)(?:\A|[._-])(?:config|conf|settings|env|local|prod|production)(?:[._-]|\Z)|\A\.|(?:rc|file)\Z"
    r"|\.(?:jsonc?|ya?ml|toml|ini|cfg|cnf|properties|xml|plist|(?:ba|z|fi)?sh|ps1|tf|tfvars|hcl|ovpn|http|ipynb|bak)\Z"
)
_HISTORY: Final = re.compile(r"(?i).*hist(?:ory|file)?(?:\.(?:txt|jsonl?|bak|old))?")
_CODE: Final = re.compile(
    r"(?i).*\.(?:[cm]?[jt]sx?|pyi?|rb|php|go|rs|java|kts?|scala|swift|dart|cs|c|h|[ch]pp|cc|mm?|exs?|erl|hs|ml|pl|pm|r"
    r"|lua|el|vim|vue|svelte|astro|sql|md|mdx|rst|adoc|tex|csv|tsv)"
)
_IGNORED_FILES: Final = re.compile(
    r"(?i).*\.(?:log(?:\.\w+)?|jsonl|lock|sum|map|min\.js|d\.ts|s?css|less|html?|svg|pot?|snap|pub|crt|png|jpe?g|gif"
    r"|webp|heic|ico|mp[34]|pdf|[ot]tf|woff2?|zip|gz|xz|jar|class|pyc|[oad]|so|dll|exe|wasm|enc|gpg|age)"
    r"|known_hosts.*|authorized_keys|\.zcompdump.*|Local State|(?:Secure )?Preferences|TransportSecurity"
    r"|.*[-.]lock\.\w+|readme.*|changelog.*|test_.*|.*[._-](?:test|spec)\.(?:[cm]?[jt]sx?|py|go|rb)"
)
_MAX_FOLDER_FILES: Final = 200  # files in a folder; more are data
SMALL_FILE_BYTES: Final = 256 << 10  # bytes
_LIKELY_SIZE: Final = 2 << 20
MAX_FILE_BYTES: Final = 16 << 20  # a history or ~/.claude.json can have several million


class FolderScope(NamedTuple):
    """What the search knows about a folder.

    Attributes:
        place: the path from the home directory, as long as it is that or a folder that programs share.
        tool: the program whose settings the folder has.
        levels: among settings, the number of levels that are still searched, with this one.
        depth: the number of levels below its project or its program's folder, or else below the path to check.
        is_project: whether it is in a project.
        is_sample: whether it is among a project's tests, examples or build output.
        clone: its git work tree.
    """

    place: str | None = None
    tool: str | None = None
    levels: int | None = None
    depth: int = 0
    is_project: bool = False
    is_sample: bool = False
    clone: GitClone | None = None

    def inspect_folder(self, folder: str, names: Collection[str]) -> FolderScope | None:
        """The scope of a folder that has these entries; ``None`` if it is not searched."""
        # The home directory and shared folders such as ~/.config are always searched, and are never projects.
        if self.place is not None:
            return self._replace(clone=GitClone(folder)) if ".git" in names else self

        # The store has its own row, and the user must not be advised to delete the vault's key.
        if "vault.header" in names:
            return None

        if ".git" in names:
            clone = GitClone(folder)
            # Version managers such as pyenv are clones that install into their own folder, so they keep the limit.
            levels = self.levels if self.levels is not None and clone.is_foreign else None
            return self._replace(clone=clone, levels=levels, depth=0, is_project=True, is_sample=False)

        # A file such as package.json starts a project, but not inside another one or among a program's settings.
        if not self.is_project and self.levels is None and any(map(is_project_file, names)):
            return self._replace(depth=0, is_project=True)

        # A browser profile or a Python environment is skipped, unless it is the path to check.
        is_below_start = self.depth or self.tool
        if is_below_start and any(marker in names for marker in _MARKERS):
            return None
        return self

    def enter_folder(self, name: str) -> FolderScope | None:
        """The scope of a subfolder; ``None`` if it is not searched."""
        place = f"{self.place}/{'*' if self.place == _PACKAGES else name}".lstrip("/")
        if self.place is not None and place in _SHARED:
            return self._replace(place=place, levels=_SHARED[place], depth=self.depth + 1)

        # A hidden folder in the home directory has settings: ~/.gradle is searched, unlike a project's .gradle.
        if self.place == "" and name.startswith("."):
            return self._enter_settings(name, levels=5)
        if _DEPENDENCIES.fullmatch(name) or place in _MEDIA:
            return None
        if self.levels is not None:
            return self._enter_settings(name, levels=self.levels - 1)
        return self._descend(name)

    def _enter_settings(self, name: str, *, levels: int) -> FolderScope | None:
        """The scope of a subfolder among programs' settings; ``None`` if it is too deep, or has only their data."""
        if levels == 0 or _PROGRAM_DATA.fullmatch(name):
            return None
        inner = self._descend(name)
        # The outermost folder names the program, as in ~/.config/doctl.
        if self.tool is None:
            return inner._replace(levels=levels, tool=_name_tool(name), depth=0)
        return inner._replace(levels=levels)

    def _descend(self, name: str) -> FolderScope:
        """This scope, one level further down."""
        inner = self._replace(place=None, depth=self.depth + 1)
        return inner._replace(is_sample=True) if self.is_project and _SAMPLES.fullmatch(name) else inner

    def limit_size(self, name: str, neighbors: int) -> int:
        """The size up to which a file of this name is read, among so many others; 0 if it is not read."""
        if self.name_tool(name) == "history":
            return MAX_FILE_BYTES
        # Files such as tests/server.key and terraform.tfvars.example are skipped despite their names.
        if self.is_sample or _IGNORED_FILES.fullmatch(name) or is_example(name):
            return 0
        if suggests_credentials(name):
            return SMALL_FILE_BYTES if is_code(name) else _LIKELY_SIZE

        # Hundreds of files in one folder are data, unless it is near the top, as ~/Downloads is.
        max_crowded_depth = 0 if self.tool else 1
        if neighbors > _MAX_FOLDER_FILES and self.depth > max_crowded_depth:
            return 0

        # Notes and scripts, such as ~/Documents/notes.md, can have any name.
        max_notes_depth = 1 if self.is_project or self.tool else 3
        if self.depth <= max_notes_depth:
            return SMALL_FILE_BYTES

        # Further down, the name must look like that of settings, such as application-local.properties.
        # In a project, a name without an extension counts too.
        if _SETTINGS.search(name) or (self.is_project and "." not in name):
            return SMALL_FILE_BYTES
        return 0

    def name_tool(self, name: str) -> str | None:
        """The program that a file belongs to, if it is among settings."""
        if self.is_project or not (self.tool or (self.place is not None and name.startswith("."))):
            return None
        return "history" if _HISTORY.fullmatch(name) else self.tool or _name_tool(name)


def suggests_credentials(name: str) -> bool:
    """Whether a file's name suggests credentials."""
    return _CREDENTIAL_NAME.search(name) is not None


def is_code(name: str) -> bool:
    """Whether a file's name is that of source code, documentation or a table."""
    return _CODE.fullmatch(name) is not None


def _name_tool(name: str) -> str:
    name = name.lstrip(".").lower()
    return _TOOLS.get(name, name)
