"""The part of `fw setup` that gives a new git worktree the main one's dotenv files, which have no secrets."""

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.detection.samples import has_issued_token
from factorywager.model.paths import format_path, identify_path, make_relative_path
from factorywager.model.plurals import join_first
from factorywager.model.settings import is_sandboxed
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.syntax.file_names import (
    USUAL_NAMES,
    find_file_mode,
    is_backup_copy,
    is_dotenv_name,
    parse_mode,
)
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.dotenv.values import has_plaintext_secret
from factorywager.project.location import is_imported_file
from factorywager.project.main_worktree import find_main_worktree
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.manifest_file import lock_project_files
from factorywager.project.value_files import CREDENTIALS_FILE
from factorywager.system.files.exchange import read_if_exists
from factorywager.system.files.writing import write_atomically
from factorywager.system.git import read_git
from factorywager.system.repositories import find_worktree_root

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.resolver import Resolver


def fill_worktree(session: Session, resolver: Resolver) -> dict[str, bytes]:
    """Copy the main worktree's ignored dotenv files if an imported one is missing, and return the copies by path."""
    top = find_worktree_root(resolver.project.root)
    if top is None or is_sandboxed():
        return {}
    main = find_main_worktree(top)
    if main is None:
        return {}

    missing = []
    for path in _list_missing_paths(resolver):
        name = make_relative_path(path, top)
        # A manifest may name any file, so only one that was imported in the main worktree counts.
        if is_imported_file(os.path.join(main, name)):
            missing.append(name)
    if not missing:
        return {}

    names_by_folder = _list_files_by_folder(session, main, top, missing)
    modes = {
        make_relative_path(layout.resolve_path(path), top): find_file_mode(layout.table, path)
        for layout in resolver.dotenv.layouts
        for path in layout.table.files
    }
    copies: dict[str, bytes] = {}
    with session.run(lock_project_files(session.start_deadline(), dry_run=session.dry_run)):
        for names in names_by_folder.values():
            # A folder gets all files or none: a copy of .env.local would override a .env that was written here.
            present = [name for name in names if os.path.lexists(os.path.join(top, name))]
            if not present:
                copies |= _copy_folder(session, main, top, names, modes)
            elif needed := [name for name in names if name in missing and modes.get(name) is None]:
                session.output.warning(f"did not copy {needed[0]} from the main worktree, because {present[0]} exists")

    if copies:
        del resolver.dotenv  # it was cached before the files existed
        verb = "Would copy" if session.dry_run else "Copied"
        files = join_first(sorted(map(format_path, copies)))
        session.output.note(f"{verb} {files} from the main worktree ({format_path(main)}).")
    return copies


def _list_files_by_folder(session: Session, main: str, top: str, missing: Sequence[str]) -> dict[str, list[str]]:
    """Return the main worktree's files that each folder of this one should have, in the order of copying."""
    # The manifest does not list a file that has only settings, so git has to find those.
    others = [name for name in _list_ignored_files(session, main) if name not in missing]

    # The manifest's files come last. If copying is interrupted, one of them is still missing, and `fw run` warns.
    names_by_folder: dict[str, list[str]] = {}
    for name in dict.fromkeys([*others, *missing]):
        folder = os.path.dirname(os.path.join(top, name))
        if name in missing or os.path.isdir(folder):
            names_by_folder.setdefault(folder, []).append(name)
    return names_by_folder


def _list_missing_paths(resolver: Resolver) -> list[str]:
    layouts = list(resolver.dotenv.layouts)
    for member in resolver.open_imported_members():
        with closing(member):
            layouts += member.dotenv.layouts
    paths = [layout.resolve_path(name) for layout in layouts for name in layout.table.files]

    # A member may have .env.local where the manifest lists the founder's .env, or the other way round.
    if resolver.manifest.reads_team:
        for layout in layouts:
            listed = (layout.resolve_path(name) for name in USUAL_NAMES if name in layout.table.files)
            if not all(map(os.path.lexists, listed)):
                paths += map(layout.resolve_path, USUAL_NAMES)
    return [path for path in paths if not os.path.lexists(path)]


def _list_ignored_files(session: Session, main: str) -> Iterator[str]:
    arguments = ("ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory")
    listing = session.run(read_git(main, session.start_deadline(), *arguments))
    for path in os.fsdecode(listing or b"").split("\0"):
        name = os.path.basename(path)
        if is_dotenv_name(name) and not is_backup_copy(name) and os.path.isfile(os.path.join(main, path)):
            yield os.path.normpath(path)


def _copy_folder(
    session: Session, main: str, top: str, names: Sequence[str], modes: Mapping[str, str | None]
) -> dict[str, bytes]:
    """Copy all of a folder's files or none.

    Without ``.env.test``, tests would use the database of ``.env``. A copy of ``.env.local`` would override a ``.env``
    that was written for this worktree.

    Args:
        modes: those of the imported files.
    """
    copies = {}
    for name in names:
        source = identify_path(os.path.join(main, name))
        raw = read_if_exists(source, CREDENTIALS_FILE) or b""
        obstacle = _find_obstacle(session, top, name, DotenvLayout(DotenvTable(main, [name]), main, (), {source: raw}))
        origin = f"from the main worktree ({format_path(main)})"
        if obstacle is None:
            copies[os.path.join(top, name)] = (raw, os.stat(source).st_mode & 0o666)
        elif _is_for_deployment(modes.get(name) or parse_mode(os.path.basename(name))):
            session.output.warning(f"did not copy {name} {origin}: {obstacle}, then copy the file")
        else:
            session.output.warning(
                f"did not copy {join_first(names)} {origin}, so you get at most the example's settings: {obstacle}, "
                "then delete the new dotenv files here and run `fw setup` again"
            )
            return {}

    if not session.dry_run:
        for path, (raw, mode) in copies.items():
            os.makedirs(os.path.dirname(path), exist_ok=True)
            write_atomically(path, raw, mode)
    return {path: raw for path, (raw, _) in copies.items()}


def _is_for_deployment(mode: str | None) -> bool:
    """A bare `import` leaves such a file in plaintext, and development does without it."""
    return mode is not None and not mode.startswith(("dev", "test"))


def _find_obstacle(session: Session, top: str, name: str, original: DotenvLayout) -> str | None:
    # git also rejects a path that is outside of the worktree, or behind a link
    if session.run(read_git(top, session.start_deadline(), "check-ignore", "--quiet", "--", name)) is None:
        return f"git does not ignore {name} here; add it to .gitignore"
    if secrets := list(dict.fromkeys(_list_plaintext(original))):
        return f"{name} has {join_first(secrets)} in plaintext; import or remove that there"
    return None


def _list_plaintext(layout: DotenvLayout) -> Iterator[str]:
    """Yield the variables that seem to have a secret, even on a line that is repeated or commented out."""
    (file,) = layout.imported
    public_rows = {row for example in layout.examples for row in example.text.splitlines()}
    rows = [row for row in file.text.splitlines() if row not in public_rows]
    single_lines = [line for row in rows for line in index_lines(row.lstrip("# \t")).values()]
    yield from (line.name for line in (*file.lines.values(), *single_lines) if has_plaintext_secret(layout, line))
    if any(has_issued_token(row.partition("#")[2]) for row in rows):
        yield "a key in a comment"
