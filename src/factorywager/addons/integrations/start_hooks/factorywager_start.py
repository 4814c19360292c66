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
PROFILE: str = ""
LAUNCHER_PATTERN: str = ""
LAUNCHER_PREFIXES: "tuple[str, ...]" = ()
TEST_WORDS: "tuple[str, ...]" = ()
INSTALL_EVENTS: "tuple[str, ...]" = ()
INSTALL_PATTERN: str = ""
MANAGER_PATTERN: str = ""
QUOTING_PATTERN: str = ""

# See project/start_hooks/switches.py.
MARK = "TURBO_FW_STARTED"
LOADED = "TURBO_FW_LOADED"
PLACE = "FW_STARTED_IN"
CAN_STOP = "FW_HOOK_CAN_STOP"
EXIT_STATUS = "FW_EXIT_STATUS"
OFF = "off"

TIMEOUT = 30  # seconds; fw gives up on a store before that
# Whatever runs below these is part of an install. The other launchers also run the project's own programs.
BUILDERS = ("pip", "setup.py", "_in_process.py")
POETRY_SCRIPT = "import sys; from importlib import import_module; sys.argv"  # how it starts an entry point, with -c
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
    is_builder = name.removesuffix(".exe").rstrip("0123456789.") in BUILDERS
    is_launcher = has_launcher_name(name)
    if is_builder or is_installing(current) or (is_launcher and is_install([name, *sys.argv[1:]])):
        for variable in list_loaded():
            os.environ.pop(variable, None)
        os.environ[MARK] = OFF
    elif name == "launcher":  # debugpy's puts the editor's empty values over the loaded ones
        os.environ.pop(PLACE, None)
        os.environ.pop(LOADED, None)
    elif first == "-c" and not sys.orig_argv[-len(sys.argv)].startswith(POETRY_SCRIPT):  # uv builds packages this way
        os.environ.setdefault(MARK, OFF)
    elif not is_launcher and first not in ("", "-"):
        is_test = not {name, *sys.argv[1:]}.isdisjoint(TEST_WORDS)
        load_secrets(current, "" if first in ("-m", "-c") else os.path.realpath(first), always=is_test)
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


def has_launcher_name(name: str) -> bool:
    if not name.startswith(LAUNCHER_PREFIXES):  # importing `re` takes 5 ms
        return False
    import re

    return re.fullmatch(LAUNCHER_PATTERN, name, re.IGNORECASE) is not None


def is_installing(current: str) -> bool:
    event = os.environ.get("npm_lifecycle_event", "")  # noqa: SIM112
    return event in INSTALL_EVENTS or "PIP_BUILD_TRACKER" in os.environ or "node_modules" in current.split(os.sep)


def is_install(words: "list[str]") -> bool:
    """Whether a command only installs packages."""
    import re

    line = re.sub(QUOTING_PATTERN, lambda match: match[1] or "_", "\0".join(["", *words]))
    line = line.replace("\0", " ")
    return bool(re.search(MANAGER_PATTERN, line, re.IGNORECASE) and re.match(INSTALL_PATTERN, line, re.IGNORECASE))


def list_loaded() -> "list[str]":
    """Return the variables that may hold a secret. fw 1.6.0 lists them in the mark, some as NAME:TAG."""
    entries = os.environ.get(LOADED, os.environ.get(MARK, MARK)).split(",")
    return [entry.partition(":")[0] for entry in entries]


def load_secrets(current: str, script: str, *, always: bool) -> None:
    """Ask fw, unless the parent has asked for the same project and profile."""
    try:
        with open(RECORD, "rb") as file:
            _, recorded, site_packages, program, *checkouts = os.fsdecode(file.read()).split("\0")[:-1]
    except (FileNotFoundError, NotADirectoryError, PermissionError):  # a copy, such as in an image, or another user's
        return
    # It may have been moved, and `uv run --with` has another sys.prefix.
    here = os.path.realpath(os.path.dirname(__file__))
    environment = os.path.normpath(os.path.join(here, os.path.relpath(recorded, site_packages)))
    roots = [os.path.normpath(os.path.join(environment, checkout)) for checkout in checkouts]
    folder = choose_folder(current, script, environment, list(filter(os.path.isdir, roots)))
    place = f"{find_project(folder) or folder}|{os.environ.get(PROFILE, '')}"
    if not folder or (os.environ.get(PLACE) == place and not always):
        return
    os.environ[PLACE] = place  # if fw fails, this program's children do not try again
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
        if variable == EXIT_STATUS:
            os._exit(int(value))  # Python would report `SystemExit` as a fatal error in `site`
        os.environ.pop(variable, None)
        if is_set:
            os.environ[variable] = value
        if value and os.name == "nt":  # os.environ has changed the name to capitals, which children would inherit
            os.unsetenv(variable)
            os.putenv(variable, value)


def choose_folder(current: str, script: str, environment: str, roots: "list[str]") -> str:
    """Return the folder whose secrets the program gets; empty if it neither runs nor is stored in a checkout."""
    if is_in_checkout(current, roots):
        return current
    folder = script if os.path.isdir(script) else os.path.dirname(script)
    # One project's .venv/bin/pytest may be testing another project.
    is_borrowed = environment in list_parents(folder) and find_project(current)
    return folder if is_in_checkout(folder, roots) and not is_borrowed else ""


def find_project(folder: str) -> str:
    """Return the nearest folder that looks like a project; empty if there is none."""
    files = (os.path.join(parent, name) for parent in list_parents(folder) for name in PROJECT_FILES)
    return os.path.dirname(next(filter(os.path.lexists, files), ""))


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
    variables = {**os.environ, MARK: OFF, CAN_STOP: "1"}  # the mark is for the programs that fw runs
    if sys.platform == "win32":
        return ask_on_windows(command, folder, variables)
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
            os.execve(command[0], command, variables)  # noqa: S606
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


def ask_on_windows(command: "list[str]", folder: str, variables: "dict[str, str]") -> bytes:
    import subprocess

    flags = 0 if sys.stderr else getattr(subprocess, "CREATE_NO_WINDOW", 0)  # pythonw has no console
    try:
        return subprocess.check_output(
            command, cwd=folder, env=variables, stdin=subprocess.DEVNULL, timeout=TIMEOUT, creationflags=flags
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
    """Makes `Popen` start an install without the loaded variables. As a finder, it waits for `subprocess`."""

    def __init__(self) -> None:
        self.loaded = {variable.upper() for variable in list_loaded()}  # Windows ignores case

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
        kinds = (str, bytes, os.PathLike)
        words: Any = options.get("args")
        if isinstance(words, kinds) or not hasattr(words, "__iter__"):
            words = [words]
        elif iter(words) is words:  # it can be read only once
            words = options["args"] = list(words)
        if options.get("shell") or isinstance(options.get("args"), str):  # on Windows, text is a command line
            words = ["-c", *words]
        if is_install([os.fsdecode(word) for word in words if isinstance(word, kinds)]):
            given = os.environ if options.get("env") is None else options["env"]
            pairs = zip(map(os.fsdecode, given), given.values(), strict=True)
            options["env"] = {name: value for name, value in pairs if name.upper() not in self.loaded} | {MARK: OFF}
