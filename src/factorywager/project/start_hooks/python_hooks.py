"""The virtual environments that have the Python start hook, and the checkouts in which each may ask.

Each environment has a record in the hooks' directory, which the hook reads too. Its fields end with a NUL: the format,
the environment, its site-packages, `fw`, and the checkouts. A checkout that contains the environment is relative to it,
so that the hook still asks after a move, and `fw` can say what to do.
"""

import os
import stat
from typing import Final, NamedTuple
lazy from glob import escape, glob
lazy from hashlib import sha256

from factorywager.errors import CorruptError
from factorywager.model.home import start_hooks_directory
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.model.stored_format import StoredFormat
from factorywager.project.location import is_within
from factorywager.system.files.private import make_private_directory, remove
from factorywager.system.files.reading import read_trusted_file
from factorywager.system.files.writing import write_atomically
from factorywager.system.repositories import find_worktree_root, list_search_path

FORMAT: Final = StoredFormat("the record of a Python start hook", 1)
MODULE: Final = "factorywager_start"

_RECORD_PREFIX: Final = "python-"
_MAX_BYTES: Final = 1 << 20  # of one record


class PythonHook(NamedTuple):
    """The hook of one virtual environment, as it was installed. All paths are absolute.

    Attributes:
        program: the `fw` that it asks.
        checkouts: the roots of the projects for which it is turned on.
    """

    environment: str
    site_packages: str
    program: str
    checkouts: tuple[str, ...]

    @property
    def path(self) -> str:
        """The file that makes Python run it."""
        return os.path.join(self.site_packages, f"{MODULE}.pth")

    @property
    def has_files(self) -> bool:
        """False after the environment was deleted or created again, or its files were hidden."""
        module = os.path.join(self.site_packages, f"{MODULE}.py")
        return os.path.isfile(self.path) and os.path.isfile(module) and not is_hidden(self.path)

    @property
    def has_program(self) -> bool:
        return os.path.isfile(self.program)


def is_hidden(path: str) -> bool:
    """Python skips a .pth file with the hidden flag, which iCloud gives to everything below a folder such as .venv."""
    status = os.stat(path)
    flags = getattr(status, "st_flags", 0) & stat.UF_HIDDEN
    return bool(flags | getattr(status, "st_file_attributes", 0) & stat.FILE_ATTRIBUTE_HIDDEN)


def find_environment(directory: str) -> str | None:
    """Return the virtual environment of a project's folder, or of one above it in its repository, or the active one."""
    folders = list_search_path(directory) if find_worktree_root(directory) else [directory]
    candidates = [os.path.join(folder, name) for folder in folders for name in (".venv", "venv")]
    candidates += [os.environ.get(name, "") for name in ("VIRTUAL_ENV", "CONDA_PREFIX")]
    return next((identify_path(path) for path in candidates if path and is_environment(path)), None)


def find_unrecorded_environment(directory: str) -> str | None:
    """Return a project's environment if it has the hook but this user has no record of that, as in a new home."""
    environment = find_environment(directory)
    if environment is None or os.path.lexists(locate_record(environment)):
        return None
    library = "Lib" if os.name == "nt" else os.path.join("lib", "*")
    return environment if glob(os.path.join(escape(environment), library, "site-packages", f"{MODULE}.pth")) else None


def is_environment(path: str) -> bool:
    """Whether it is a virtual or conda environment. Conda's base is as good as a system Python."""
    is_conda = os.path.isdir(os.path.join(path, "conda-meta")) and not os.path.isdir(os.path.join(path, "condabin"))
    return is_conda or os.path.isfile(os.path.join(path, "pyvenv.cfg"))


def list_all_hooks() -> list[PythonHook]:
    directory = start_hooks_directory()
    names = sorted(os.listdir(directory)) if os.path.isdir(directory) else []
    hooks = [read_record(os.path.join(directory, name)) for name in names if name.startswith(_RECORD_PREFIX)]
    return list(filter(None, hooks))


def list_python_hooks(project_root: str) -> list[PythonHook]:
    """Return the hooks that this user has turned on for the project at this root."""
    return [hook for hook in list_all_hooks() if identify_path(project_root) in hook.checkouts]


def remove_python_hooks(project_root: str, *, dry_run: bool = False) -> list[PythonHook]:
    """Turn off the hooks of the project at this root, and return them."""
    hooks = list_python_hooks(project_root)
    if not dry_run:
        for hook in hooks:
            remove_python_hook(hook, project_root)
    return hooks


def remove_python_hook(hook: PythonHook, project_root: str) -> None:
    """Turn off a hook for one project. Its files stay while another project uses them."""
    if others := tuple(checkout for checkout in hook.checkouts if checkout != identify_path(project_root)):
        write_record(hook._replace(checkouts=others))
        return
    for path in (*list_hook_files(hook.site_packages), *list_compiled_files(hook.site_packages)):
        remove(path)
    remove(locate_record(hook.environment))


def list_hook_files(site_packages: str) -> list[str]:
    """Return the hook's files that exist. The module is last, as Python complains if only that is missing."""
    paths = [os.path.join(site_packages, f"{MODULE}.{extension}") for extension in ("start", "pth", "py")]
    return list(filter(os.path.lexists, paths))


def list_compiled_files(site_packages: str) -> list[str]:
    return glob(os.path.join(escape(site_packages), "__pycache__", f"{MODULE}.*.pyc"))


def locate_record(environment: str) -> str:
    return os.path.join(start_hooks_directory(), _RECORD_PREFIX + sha256(os.fsencode(environment)).hexdigest()[:32])


def read_record(path: str) -> PythonHook | None:
    """Return the hook that a record describes; ``None`` if there is no such file."""
    raw = read_trusted_file(path, _MAX_BYTES)
    if raw is None:
        return None
    number, *fields = os.fsdecode(raw).split("\0")
    if number.isdecimal():
        FORMAT.check_version(number)
    if not number.isdecimal() or len(fields) <= len(PythonHook._fields) or fields[-1]:
        raise CorruptError(f"{path} is damaged", hint="delete it, then run `fw integrate python` in its project")
    environment, site_packages, program, *checkouts = fields[:-1]
    roots = tuple(os.path.normpath(os.path.join(environment, checkout)) for checkout in checkouts)
    return PythonHook(environment, site_packages, program, roots)


def write_record(hook: PythonHook) -> None:
    checkouts = [
        make_relative_path(checkout, hook.environment) if is_within(hook.environment, checkout) else checkout
        for checkout in hook.checkouts
    ]
    fields = (str(FORMAT.number), hook.environment, hook.site_packages, hook.program, *checkouts)
    make_private_directory(start_hooks_directory())
    write_atomically(locate_record(hook.environment), os.fsencode("\0".join(fields) + "\0"), 0o600)
