"""`InstallSandbox`: what an install sees, and the environment that it gets."""

import os
import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final

from factorywager.addons.broker.environment import LOOPBACK_NO_PROXY
from factorywager.addons.broker.hosts import LOOPBACK_NAMES
from factorywager.addons.sandbox import Sandbox
from factorywager.addons.sandbox.installations import expand_path, match_paths
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.state import locate_state
from factorywager.addons.sandbox.storage import SandboxStorage
from factorywager.addons.sandbox.system import is_system_path
from factorywager.addons.sandbox.view import ToolView
from factorywager.errors import PlatformError
from factorywager.model.home import data_home
from factorywager.model.paths import get_current_directory
from factorywager.project.location import is_within
from factorywager.system.launch import Program

from .differences import LIMITS_DOC, check_differences, list_skipped_hooks
from .hard_links import InstalledFiles
from .host_logins import load_git_logins, load_netrc
from .installation import InstallTarget
from .installers import ARCHIVES, CARGO, NODE, PYTHON
from .masked_files import find_masked_files
from .npm_settings import load_npm_settings
from .registries import Registries, RegistryServer, parse_server
from .variables import NOWHERE, select_variables
from .workspace import find_outer_repository, passes_through, read_text
lazy from .cargo_settings import load_cargo_settings
lazy from .node_tool_settings import load_node_tool_settings
lazy from .python_settings import load_python_settings

_CLAIMED_SETTINGS: Final = ("/.npmrc", "/etc/npmrc", "/pnpm/rc", "/pip.conf", "/uv/uv.toml")
_OTHER_TOOL_SETTINGS: Final = ("/settings.xml", "/.condarc", "gemrc")
_CERTIFICATE: Final = re.compile(r"-----BEGIN CERTIFICATE-----[\s\w+/=]+-----END CERTIFICATE-----", re.ASCII)
# These take precedence over a proxy in the project's own settings.
_PROXY_VARIABLES: Final = ("HTTP_PROXY", "http_proxy", "PIP_PROXY", "CARGO_HTTP_PROXY")


class _InstallMounts(Mounts):
    """The mounts of a sandboxed install.

    Attributes:
        claimed: settings files that `ToolView` has asked about.  It leaves them to us, which saves it from loading
            the patterns of all known secrets.
    """

    def __init__(self, own: Collection[str], endings: tuple[str, ...]) -> None:
        super().__init__()
        self.claimed: list[str] = []
        self._own, self._endings = own, endings

    def find_mount(self, path: str) -> str | None:
        mount = super().find_mount(path)
        if mount is None and (path in self._own or path.endswith(self._endings)) and not is_system_path(path):
            self.claimed.append(path)
            return path
        return mount

    def protect(self, path: str) -> None:
        """Also keep a symbolic link in place.  `find_masked_files` has dealt with its target."""
        if not os.path.islink(path):
            super().protect(path)
        elif self.is_writable(path):
            self.pin_link(path)


class _InstallView(ToolView):
    """Also replaces files: the project's secrets, and the user's settings.

    Attributes:
        texts: what the command sees at each path.
        binds: further mount arguments.
    """

    texts: Mapping[str, str]
    binds: Sequence[str]
    _with_inputs = False  # only Python's installers get them, with placeholders for the logins

    def write_settings(self, folder: str) -> list[str]:
        self._copies = {path: text for path, text in self._copies.items() if path not in self.texts}
        words, files = [*self.binds, *super().write_settings(folder)], dict[str, str]()
        for path, text in self.texts.items():
            if text not in files:
                with open(files.setdefault(text, f"{folder}/cover-{len(files)}"), "wb") as file:
                    file.write(os.fsencode(text))
            words += ["--ro-bind", files[text], path]
        return words

    def _suggest_sharing(self, path: str) -> str:
        return f"see {LIMITS_DOC}"  # `files` in a manifest does not apply


class InstallSandbox(Sandbox):
    """The sandbox for a package manager under `fw run --sandbox`.

    It takes over the network of `Sandbox.start`, which runs first so that the broker can start while this module loads.

    Attributes:
        notes: how the result may differ from that outside; set by `prepare`.
    """

    notes: list[str]
    _installed: InstalledFiles | None = None
    _suggests_rules = False

    def prepare(self, installation: InstallTarget, registries: Registries, hosts: Collection[str]) -> dict[str, str]:
        """Read the user's settings, find what the command will see, and return its variables.

        Args:
            hosts: further servers that the user trusts, as ``hosts`` in a manifest lists them.
        """
        root, home = installation.root, registries.home
        self._registries, self._hosts = registries, [*hosts]
        store = _load_settings(installation, registries, hosts)

        repository = find_outer_repository(root, os.path.realpath(home))
        covers = find_masked_files(root, [*installation.environments, *repository], registries)
        registries.warnings += check_differences(installation, covers.packages, registries.environment)
        self.notes = [*covers.list_notes(), *(list_skipped_hooks(root) if NODE in installation.ecosystems else ())]
        registries.inputs += installation.inputs

        home_files = {f"{home}/{name}" for name in registries.home_files}
        mounts = self._mounts = _InstallMounts(
            home_files, _CLAIMED_SETTINGS if installation.is_generic else _CLAIMED_SETTINGS + _OTHER_TOOL_SETTINGS
        )
        mounts.bind(root)
        self._workspaces.append(SandboxStorage(root, "install"))  # with .git read-only, no `Workspace` is needed
        mounts.share([*installation.environments, *(f"{path}:ro" for path in repository)], os.path.realpath(home))

        view = self._tools = _InstallView(mounts, root, installation.command)
        inputs = _share_inputs(mounts, registries, root)
        if not is_within(rustup := expand_path("~/.rustup", "RUSTUP_HOME"), home) and not is_system_path(rustup):
            mounts.add(rustup, ("--tmpfs", rustup))  # it creates directories beside its toolchains
        mounts.hide_private_directories()

        for path in covers.read_only:
            mounts.protect(path)
        for path in covers.replaced:  # if the command moved their directory, the next run might not find them
            mounts.cover(path, ("--ro-bind", path, path))
        visible = [path for path in registries.originals if is_system_path(path) or Mounts.find_mount(mounts, path)]

        variables = select_variables(registries.environment, registries)
        state = locate_state(root, "install-extras")
        view.binds = []
        if NODE in installation.ecosystems:
            store = variables["pnpm_config_store_dir"] = _find_pnpm_store(store, root, home)
            registries.home_files[".config/pnpm/rc"] = f"store-dir={store}\nglobal-dir={NOWHERE}\n"  # before pnpm 11
            if not is_within(store, home) and mounts.find_mount(store) is None:
                os.makedirs(f"{state}/pnpm", 0o700, exist_ok=True)
                view.binds = ["--bind", f"{state}/pnpm", store]
        variables["NODE_COMPILE_CACHE"] = f"{home}/.cache/node-compile-cache"  # its default, in /tmp, is not kept
        variables["UV_PYTHON_INSTALL_DIR"] = expand_path("$XDG_DATA_HOME/uv/python", "UV_PYTHON_INSTALL_DIR")
        if not any(map(mounts.find_mount, match_paths(home, ".local/lib/python*"))):  # else that is read-only
            variables["PYTHONUSERBASE"] = NOWHERE

        view.texts = {
            **dict.fromkeys([*visible, *mounts.claimed], ""),
            **inputs,
            **covers.replaced,
            **{f"{home}/{name}": text for name, text in registries.home_files.items()},
        }
        registries.warnings += view.warnings

        installed = InstalledFiles(covers.installed, f"{state}/installed.json")
        installed.separate()
        self._installed = installed
        self._authorities = _read_certificates(registries.ca_files, registries.inline_cas)
        return variables

    def describe(self) -> dict[str, Any]:
        """Return what the broker needs; see `downloads.DownloadPolicy`."""
        return {**self._registries.describe(), "authorities": self._authorities, "hosts": self._hosts}

    def write_ca_bundle(self, bundle: str) -> str:
        """Add the registries' CAs to the broker's bundle, which ends with its own CA; return the new bundle's path."""
        registries, known = self._registries, read_text(bundle)
        broker_ca = known[known.rindex("-----BEGIN") :]
        extra_ca_file = os.path.realpath(registries.environment.get("NODE_EXTRA_CA_CERTS") or os.devnull)
        self._node_authorities = f"{bundle}.node"
        texts = {
            self._node_authorities: _read_certificates(
                [extra_ca_file, *registries.npm_ca_files], [broker_ca, *registries.inline_cas]
            ),
            f"{bundle}.all": known + self._authorities,
        }
        for path, text in texts.items():
            with open(path, "x", encoding="ascii") as file:
                file.write(text)
        return f"{bundle}.all"

    def wrap_program(self, program: Program, files: Sequence[str]) -> Program:
        """Also send plain HTTP to the broker, and requests for a registry on localhost."""
        try:
            outer = super().wrap_program(program, files)
        except OSError as error:
            raise PlatformError(f"cannot prepare the sandbox's files: {error}") from None

        is_local = any(server.host in LOOPBACK_NAMES for server in self._registries.servers)
        environment = {
            **outer.environment,
            **dict.fromkeys(map(str.encode, _PROXY_VARIABLES), program.environment[b"HTTPS_PROXY"]),
            **dict.fromkeys((b"NO_PROXY", b"no_proxy"), b"" if is_local else LOOPBACK_NO_PROXY.encode()),
        }

        # Node has the public CAs built in.  It would parse a whole bundle at each start, and npm for each connection.
        environment[b"NODE_EXTRA_CA_CERTS"] = os.fsencode(self._node_authorities)
        if not (self._registries.npm_ca_files or self._registries.inline_cas):  # else it overrides `cafile`
            del environment[b"NPM_CONFIG_CAFILE"]
        if self.network.sockets.is_redirected:  # it slows down the start of every Node process
            environment.pop(b"NODE_USE_ENV_PROXY", None)
        return Program(outer.argv, environment)

    def finish(self) -> list[str]:
        if self._installed is not None:
            self._installed.remember()
            self._installed = None
        try:
            return super().finish()
        except OSError as error:
            return [f"cannot finish cleaning up after the sandbox; the next run tries again: {error}"]


def _read_certificates(paths: Sequence[str], texts: Sequence[str]) -> str:
    """Return the certificates in files and texts as PEM, each once."""
    certificates = _CERTIFICATE.findall("".join([*texts, *map(read_text, paths)]).replace("\\n", "\n"))
    return "".join(f"{certificate}\n" for certificate in dict.fromkeys(certificates))


def _load_settings(installation: InstallTarget, registries: Registries, hosts: Collection[str]) -> str | None:
    """Load the user's settings for the command's ecosystems, and return pnpm's store if they name one."""
    registries.servers.update(filter(None, (parse_server(f"https://{host}") for host in hosts)))
    of_git: set[RegistryServer] = {*registries.servers}
    for word in installation.command[1:]:
        if re.match(r"(?:--?[\w@:-]+=)?(?:[\w.-]+ ?[=@] ?)?(?:\w+\+)?https?://", word):
            registries.trust(word)
            of_git.update(filter(None, [parse_server(word)] if "git" in word else ()))
    store = None
    if NODE in installation.ecosystems:
        store = load_npm_settings(registries)
        load_node_tool_settings(registries, installation.root)
    if PYTHON in installation.ecosystems:
        load_python_settings(registries, installation.root)
    if CARGO in installation.ecosystems:
        of_git |= load_cargo_settings(registries, installation.root)
    if PYTHON in installation.ecosystems or of_git:
        load_netrc(registries)
    load_git_logins(registries, of_git)
    return store


def _share_inputs(mounts: Mounts, registries: Registries, root: str) -> dict[str, str]:
    """Share the directories and archives that the user names, read-only, and return copies of other files."""
    copies = {}
    for path in map(os.path.normpath, registries.inputs):
        if passes_through(root, path) or is_system_path(path):
            continue
        if os.path.isdir(path) or path.endswith(ARCHIVES):
            mounts.share([f"{path}:ro"], os.path.realpath(registries.home))
        elif os.path.isfile(path):
            copies[path] = registries.conceal_urls(read_text(os.path.realpath(path)))
    return copies


def _find_pnpm_store(configured: str | None, root: str, home: str) -> str:
    """Return the path of the store that pnpm uses outside.  With another one, it would discard ``node_modules``."""
    if configured:
        return os.path.normpath(
            f"{home}/{configured[2:]}"
            if configured.startswith("~/")
            else os.path.join(get_current_directory(), configured)
        )

    default = f"{os.environ.get('PNPM_HOME') or f'{data_home()}/pnpm'}/store"
    existing, device = default, os.stat(root).st_dev
    while not os.path.exists(existing):
        existing = os.path.dirname(existing) or "/"
    if os.stat(existing).st_dev == device:
        return os.path.normpath(default)

    top = root  # pnpm takes the topmost directory from which it can link into the project
    while top != "/" and os.stat(parent := os.path.dirname(top)).st_dev == device and os.access(parent, os.W_OK):
        top = parent
    return os.path.join(top, ".pnpm-store")
