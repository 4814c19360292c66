"""FactoryWager's start hook: a script or module that runs in your checkout gets its secrets, unless it is an installer.

`fw integrate python` copies this file into a virtual environment, and `fw integrate python --undo` removes it. It runs
at every start of Python 3.10 or later, so it imports only what Python has loaded already until it needs more.
"""

# It cannot import the package, whose functions the linter asks for.
# ruff: noqa: S603, TID251
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from types import ModuleType
    from typing import Any

# `fw integrate python` fills these in.
RECORD: str = ""
MARK: str = ""
INSTALLER_PATTERN: str = ""
INSTALLER_PREFIXES: "tuple[str, ...]" = ()
INSTALL_EVENTS: "tuple[str, ...]" = ()

OFF = "off"
CLEARED = "TURBO_FW_CLEARED"  # see project/dotenv/values.py
NODE_OPTION_PATTERN = r'--require "[^"]*start-hooks[\\/]+start\.cjs"'
TIMEOUT = 30  # seconds; fw gives up on a store before that
# Whatever runs below these is part of an install. The other installers also run the project's own programs.
BUILDERS = ("pip", "setup.py", "_in_process.py")
REFERENCE_PATTERN = r"(?:TURBO_)?FW_(\w+?)(?:__BASE)?_[0-9A-F]{8}"
TAG_BYTES = 12
PROJECT_FILES = (".git", "factorywager.toml", "pyproject.toml")
# The parameters of `Popen`, up to the last one that matters here.
POPEN_PARAMETERS = (
    *("args", "bufsize", "executable", "stdin", "stdout", "stderr"),
    *("preexec_fn", "close_fds", "shell", "cwd", "env"),
)

has_started = False


def start() -> None:
    """Run the hook once, although `site` may read a virtual environment's .pth files twice."""
    global has_started  # noqa: PLW0603
    if has_started:
        return
    has_started = True
    try:
        if os.environ.get(MARK) != OFF:
            prepare_program()
    except KeyboardInterrupt:  # Python would report a fatal error in `site`
        os._exit(130)
    except Exception as error:  # noqa: BLE001
        warn(f"the start hook failed ({type(error).__name__})", "run `fw integrate python` again")


def prepare_program() -> None:
    first = sys.argv[0]
    name = name_program()
    try:
        current = os.getcwd()
    except OSError:  # it was deleted
        current = ""
    event = os.environ.get("npm_lifecycle_event", "")  # noqa: SIM112
    is_installing = (
        event in INSTALL_EVENTS
        or event.startswith("pnpm:")
        or "PIP_BUILD_TRACKER" in os.environ
        or "node_modules" in current.split(os.sep)
    )
    if is_installing or is_installer(name):
        if MARK in os.environ:
            ChildGuard().drop_loaded()
        if is_installing or name.removesuffix(".exe").rstrip("0123456789.") in BUILDERS:
            os.environ[MARK] = OFF
        return
    if MARK not in os.environ:
        if first == "-c":  # uv builds packages this way
            os.environ[MARK] = OFF
        elif first not in ("", "-"):
            load_secrets(current, "" if first == "-m" else os.path.realpath(first))
    if os.environ.get(MARK, OFF) != OFF:
        ChildGuard().install()


def name_program() -> str:
    """Return the script's file name, or the module's top package."""
    if sys.argv[0] == "-m":
        word = sys.orig_argv[-len(sys.argv)]
        module = word.partition("m")[2] if word.startswith("-") else word  # as in -Impip
        return module.partition(".")[0]
    folder, name = os.path.split(os.path.normcase(os.path.normpath(sys.argv[0])))
    return os.path.basename(folder) if name in ("__main__.py", "__pip-runner__.py") else name


def is_installer(name: str) -> bool:
    if not name.startswith(INSTALLER_PREFIXES):  # importing `re` takes 5 ms
        return False
    import re

    return re.fullmatch(INSTALLER_PATTERN, name, re.IGNORECASE) is not None


def load_secrets(current: str, script: str) -> None:
    try:
        with open(RECORD, "rb") as file:
            _, _, _, program, *checkouts = os.fsdecode(file.read()).split("\0")[:-1]
    except (FileNotFoundError, NotADirectoryError, PermissionError):  # a copy, such as in an image, or another user's
        return
    prefix = os.path.realpath(sys.prefix)
    roots = [os.path.normpath(os.path.join(prefix, checkout)) for checkout in checkouts]
    folder = choose_folder(current, script, list(filter(os.path.isdir, roots)))
    if not folder:
        return
    os.environ[MARK] = OFF  # for the programs that fw runs; if it fails, this program's children do not try again
    if not os.path.isfile(program):
        warn(f"{program} no longer exists", f"run `fw integrate python` again, or delete {RECORD}")
        return
    try:
        answer = ask_fw([program, "run", "--changes", "--", sys.executable, *sys.orig_argv[1:]], folder)
    except TimeoutError:
        warn(f"fw did not answer in {TIMEOUT} seconds", "start the program with `fw run`")
        return
    for entry in os.fsdecode(answer).split("\0")[:-1]:
        variable, is_set, value = entry.partition("=")
        if is_set:
            os.environ[variable] = value
        else:
            os.environ.pop(variable, None)


def choose_folder(current: str, script: str, roots: "list[str]") -> str:
    """Return the folder whose secrets the program gets; empty if it neither runs nor is stored in a checkout."""
    if is_in_checkout(current, roots):
        return current
    folder = script if os.path.isdir(script) else os.path.dirname(script)
    if not is_in_checkout(folder, roots):
        return ""
    # One project's .venv/bin/pytest may be testing another project.
    is_borrowed = os.path.realpath(sys.prefix) in list_parents(folder) and any(
        os.path.lexists(os.path.join(parent, name)) for parent in list_parents(current) for name in PROJECT_FILES
    )
    return "" if is_borrowed else folder


def is_in_checkout(folder: str, roots: "list[str]") -> bool:
    for parent in filter(os.path.isdir, list_parents(folder)):
        if any(os.path.samefile(parent, root) for root in roots):
            return True
        if os.path.lexists(os.path.join(parent, ".git")):
            break
    return False


def list_parents(folder: str) -> "list[str]":
    """Return a folder, and those above it."""
    parents = []
    while folder and folder not in parents:
        parents.append(folder)
        folder = os.path.dirname(folder)
    return parents


def ask_fw(command: "list[str]", folder: str) -> bytes:
    """Return the output of a command that succeeds. Importing `subprocess` takes longer than fw's daemon to answer."""
    if sys.platform == "win32":
        return ask_on_windows(command, folder)
    import select
    import time

    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.chdir(folder)
            os.dup2(writer, 1)
            os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            for descriptor in (0, 1):  # in case it was closed, and is its own duplicate
                os.set_inheritable(descriptor, True)
            os.execv(command[0], command)  # noqa: S606
        except OSError as error:
            warn(f"cannot run {command[0]} ({error.strerror})", "reinstall it, then run `fw integrate python` again")
        finally:
            os._exit(1)
    os.close(writer)
    answer = b""
    deadline = time.monotonic() + TIMEOUT
    try:
        while select.select([reader], [], [], max(deadline - time.monotonic(), 0))[0]:
            chunk = os.read(reader, 1 << 16)
            if not chunk:
                return b"" if os.waitpid(child, 0)[1] else answer
            answer += chunk
        os.kill(child, 9)
        os.waitpid(child, 0)
        raise TimeoutError
    except ChildProcessError:  # SIGCHLD is ignored, so there is no status; a whole answer ends with the mark
        return answer if answer.split(b"\0")[-2:][0].startswith(MARK.encode()) else b""
    finally:
        os.close(reader)


def ask_on_windows(command: "list[str]", folder: str) -> bytes:
    import subprocess

    flags = 0 if sys.stderr else getattr(subprocess, "CREATE_NO_WINDOW", 0)  # pythonw has no console
    try:
        return subprocess.check_output(
            command, cwd=folder, stdin=subprocess.DEVNULL, timeout=TIMEOUT, creationflags=flags
        )
    except subprocess.CalledProcessError:
        return b""
    except subprocess.TimeoutExpired:
        raise TimeoutError from None


def warn(reason: str, hint: str) -> None:
    if sys.stderr:
        sys.stderr.write(f"factorywager: no secrets were loaded, because {reason}; {hint}\n")
        sys.stderr.flush()


class ChildGuard:
    """Makes `Popen` start an installer without the loaded variables. As a finder, it waits for `subprocess`."""

    def __init__(self) -> None:
        mark = os.environ[MARK].upper() if os.name == "nt" else os.environ[MARK]
        # Each is NAME:TAG if fw would deliver the same value again, and else NAME.
        self.entries = {entry.partition(":")[0]: entry for entry in (*mark.split(","), MARK)}
        # A variable that is not set yet may be built from a secret when the program loads .env.
        self.loaded = {variable: os.environ.get(variable) for variable in self.entries}
        self.node_options = os.environ.get("NODE_OPTIONS", "")

    def drop_loaded(self) -> None:
        """Hide the loaded variables from this program, which is an installer."""
        kept = self.hide_secrets(dict(os.environ), list(self.loaded))
        for variable in self.loaded:
            os.environ.pop(variable, None)
        os.environ.update(kept)

    def install(self) -> None:
        if "subprocess" in sys.modules:
            self.wrap_popen(sys.modules["subprocess"])
        else:
            sys.meta_path.insert(0, self)

    def find_spec(self, name: str, path: "Any" = None, target: "Any" = None) -> "ModuleSpec | None":
        if name != "subprocess":
            return None
        from importlib.machinery import PathFinder

        spec: Any = PathFinder.find_spec(name, path, target)
        if spec is None:
            return None
        execute = spec.loader.exec_module

        def execute_and_wrap(module: "ModuleType") -> None:
            execute(module)
            if module.__name__ == name and hasattr(module, "Popen"):
                self.wrap_popen(module)

        spec.loader.exec_module = execute_and_wrap
        return spec  # type: ignore[no-any-return]

    def wrap_popen(self, subprocess: "ModuleType") -> None:
        import functools

        initialize = subprocess.Popen.__init__

        @functools.wraps(initialize)
        def initialize_guarded(popen: object, /, *positional: "Any", **named: "Any") -> None:
            options = dict(zip(POPEN_PARAMETERS, positional, strict=False)) | named
            self.withhold_variables(options)
            leading = [options.pop(name) for name in POPEN_PARAMETERS[: len(positional)]]
            initialize(popen, *leading, *positional[len(leading) :], **options)

        subprocess.Popen.__init__ = initialize_guarded

    def withhold_variables(self, options: "dict[str, Any]") -> None:
        """Change the ``env`` among the arguments of `Popen`."""
        import re

        kinds = (str, bytes, os.PathLike)
        words: Any = options.get("args")
        if isinstance(words, kinds) or not hasattr(words, "__iter__"):
            words = [words]
        elif iter(words) is words:  # it can be read only once
            words = options["args"] = list(words)
        line = " ".join(os.fsdecode(word) for word in (*words, options.get("executable")) if isinstance(word, kinds))
        names = (os.path.normcase(os.path.basename(word)) for word in re.split(r"[\s\"'`;&|()<>]+", line))
        given = os.environ if options.get("env") is None else options["env"]
        variables = {os.fsdecode(variable): os.fsdecode(value) for variable, value in given.items()}
        withheld = [variable for variable in self.loaded if not self.is_own_value(variable, variables.get(variable))]
        if any(map(is_installer, names)):
            options["env"] = self.keep_node_hook(self.hide_secrets(variables, withheld))
        elif variables.get(MARK) == self.loaded[MARK] and len(withheld) < len(self.loaded):
            options["env"] = {**variables, MARK: ",".join(self.entries[variable] for variable in withheld)}

    def keep_node_hook(self, variables: "dict[str, str]") -> "dict[str, str]":
        """The program below a launcher has to ask again, even if the launcher is given other options."""
        import re

        hook = re.search(NODE_OPTION_PATTERN, self.node_options)
        options = variables.get("NODE_OPTIONS", "")
        if hook is None or hook[0] in options or variables.get(MARK) == OFF:
            return variables
        return {**variables, "NODE_OPTIONS": f"{hook[0]} {options}".rstrip()}

    def is_own_value(self, variable: str, value: "str | None") -> bool:
        """Whether the program, or its dotenv loader, has set a value that has no secret in it."""
        if variable == MARK:
            return value == OFF
        if not value or value == self.loaded[variable]:
            return False
        return not any(secret and remove_escapes(secret) in remove_escapes(value) for secret in self.loaded.values())

    def hide_secrets(self, variables: "dict[str, str]", withheld: "list[str]") -> "dict[str, str]":
        """Drop the withheld variables that are as fw delivered them, and seal the others.

        Otherwise `uv run alembic`, given a test database, would lose it and ask for the real one. The format is that of
        project/start_hooks/sealing.py.
        """
        from hashlib import sha256

        key = read_key()
        kept = {variable: value for variable, value in variables.items() if variable not in withheld}
        for variable in variables.keys() - kept.keys() - {MARK}:
            plain = os.fsencode(variables[variable])
            tag = sha256(key + plain).digest()[:TAG_BYTES]
            if tag.hex() != self.entries[variable].partition(":")[2].lower():
                kept[variable] = seal_value(plain, tag, key) if plain else ""
        cleared = {variable for variable in withheld if kept.get(variable) == ""}
        if MARK in variables:  # an environment without it is a new one, and has lost nothing
            cleared.update(filter(self.was_set, self.entries.keys() - variables.keys()))
        if cleared:
            cleared.update(variables.get(CLEARED, "").split(","))
            kept[CLEARED] = ",".join(sorted(cleared - {""}))
        return kept | self.restore_references(variables)

    def was_set(self, variable: str) -> bool:
        return ":" in self.entries[variable] or bool(self.loaded[variable])

    def restore_references(self, variables: "dict[str, str]") -> "dict[str, str]":
        """Return the reference for each secret that was read from a dotenv file. It says from which file."""
        import re

        references = {}
        for reference, secret in self.loaded.items():
            match = re.fullmatch(REFERENCE_PATTERN, reference)
            if match and secret:
                references[match[1], remove_escapes(secret)] = reference
        keys = {variable: (variable.upper(), remove_escapes(value)) for variable, value in variables.items()}
        return {variable: f"${{{references[key]}}}" for variable, key in keys.items() if key in references}


def seal_value(plain: bytes, tag: bytes, key: bytes) -> str:
    from hashlib import pbkdf2_hmac

    stream = pbkdf2_hmac("sha256", key, tag, 1, len(plain) + 1)  # the length must not be 0
    encrypted = bytes(byte ^ mask for byte, mask in zip(plain, stream, strict=False))
    return f"${{FW_SEALED_{(tag + encrypted).hex()}}}"


def read_key() -> bytes:
    try:
        with open(os.path.join(os.path.dirname(RECORD), "hook", "key"), "rb") as file:
            return file.read()
    except OSError:
        return os.urandom(32)  # fw then says that it cannot decrypt the values


def remove_escapes(value: str) -> str:
    """fw escapes a value for a loader that would expand it."""
    return value.replace("\\", "")
