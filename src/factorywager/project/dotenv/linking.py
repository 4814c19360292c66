"""Plan the dotenv edits of `fw setup` in a new checkout: copy example files, and add lines for stored secrets."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from ...errors import ArgumentValueError
from ...model import Ref
from ...model.reference import format_reference
from ...system.files.exchange import read_if_exists
from ...system.git import read_committed_file
from ..location import is_within
from ..manifest_file import ManifestChange
from ..value_files import CREDENTIALS_FILE
from .file_names import LOCAL_SUFFIX, parse_mode
from .forms import choose_form
from .layout import DotenvFile
from .lines import make_reference
from .loaders import TURBO
from .rewriting import replace_lines
from .values import is_sample, list_used_variables

if TYPE_CHECKING:
    from ...flow import Deadline, Flow
    from ..manifest.compiled import Manifest
    from .layout import DotenvLayout

_EXAMPLES: Final = (".example", ".sample", ".template", ".dist")


def plan_copies(layout: DotenvLayout) -> list[tuple[str, ManifestChange]]:
    """The missing files that have an example, each after the example's path."""
    return [
        (example, ManifestChange(path, None, raw))
        for path, example in _find_examples(layout).items()
        if not os.path.lexists(path)
        and (raw := read_if_exists(os.path.realpath(example), CREDENTIALS_FILE)) is not None
    ]


def list_example_only(layout: DotenvLayout) -> Iterator[tuple[str, str, list[str]]]:
    """Yield each imported file whose example has undeclared variables that it lacks, that example, and their names."""
    for path, example in _find_examples(layout).items():
        sample = layout.read_file(example)
        if sample is None or not os.path.lexists(path):
            continue
        siblings = [file for file in layout.files if os.path.dirname(file.path) == os.path.dirname(path)]
        known = {*layout.table.variables, *(name for file in siblings if file.mode is None for name in file.lines)}
        if names := [name for name in sample.lines if name not in known]:
            yield path, example, names


def plan_blanks(layout: DotenvLayout, names: Iterable[str], deadline: Deadline) -> Flow[ManifestChange | None]:
    """The change that gives skipped secrets an empty line, so that `run` does without them."""
    lacking = [name for name in names if name in layout.table.variables and layout.find_primary_file(name) is None]
    for path in _list_paths(layout, None) if lacking else ():
        if _is_own(layout, path) and (yield from read_committed_file(path, deadline)) is None:
            raw = _read_editable(os.path.realpath(path))
            text, newline = raw or b"", b"\r\n" if b"\r\n" in (raw or b"") else b"\n"
            lines = [text.removesuffix(newline)] * bool(text) + [f"{name}=".encode() for name in lacking]
            return ManifestChange(os.path.realpath(path), raw, newline.join([*lines, b""]))
    return None


def plan_links(
    layout: DotenvLayout, manifest: Manifest, stored: Mapping[str, str], wanted: Collection[str], deadline: Deadline
) -> Flow[list[tuple[ManifestChange, list[str]]]]:
    """The changes that give stored secrets the lines that `import` would have left, each with its variables.

    Only samples are replaced, and only in files that git does not track.  Beside moved lines, a sample or a line that
    was commented out is how the user switches a secret off, so it stays.

    Args:
        stored: the values, by variable.
        wanted: the variables that the user has just named or entered, which switches them on.
    """
    mode = next((each for each in reversed(manifest.profiles) if _list_paths(layout, each)), None)
    paths = [path for path in _list_paths(layout, mode) if _is_own(layout, path)]
    untracked = []
    for path in paths:
        if (yield from read_committed_file(path, deadline)) is None:
            untracked.append(layout.read_file(path) or DotenvFile(path, os.path.realpath(path), mode, {}))
    files = [file for file in layout.imported if file.path in paths]
    parts = {part for file in files for line in file.lines.values() for part in list_used_variables(line.text)}
    is_member = len(manifest.members) > 1 and layout.table.directory in manifest.members
    is_linked = any(line.form != "value" for file in untracked for line in file.lines.values())
    disabled = {name for file in untracked for name in (*file.disabled, *(file.lines if is_linked else ()))} - {*wanted}
    texts: dict[str, dict[str, str]] = {}
    for name, value in stored.items() if untracked else ():
        if name in disabled or not _has_only_samples(layout, name, files, untracked):
            continue
        file = next((each for each in untracked if name in {*each.lines, *each.disabled}), untracked[0])
        choice = choose_form(layout, file, name, value, is_wanted=name in parts or is_member, is_shared=is_member)
        if choice.form == "reference":
            texts.setdefault(file.real_path, {})[name] = make_reference(name, turbo=TURBO in layout.table.loaders)
        elif os.path.exists(file.path) or any(name in each.lines for each in files):
            ref = Ref(manifest.find_home_service(name), manifest.declarations[name].entry)
            texts.setdefault(file.real_path, {})[name] = format_reference(ref, None)
    before = {path: _read_editable(path) for path in texts}
    return [
        (ManifestChange(path, before[path], replace_lines(before[path] or b"", new)), list(new))
        for path, new in texts.items()
    ]


def _read_editable(path: str) -> bytes | None:
    raw = read_if_exists(path, CREDENTIALS_FILE)
    if b"\0" in (raw or b""):  # Windows PowerShell's `>` writes UTF-16
        raise ArgumentValueError(
            f"cannot update {os.path.relpath(path)}, which is not UTF-8",
            hint="save it as UTF-8, then run the command again",
        )
    return raw


def _find_examples(layout: DotenvLayout) -> dict[str, str]:
    """The example of each file that every mode loads, if it has one."""
    paths, found = _list_paths(layout, None), {}
    for path in paths:
        twin = path.removesuffix(LOCAL_SUFFIX)
        stems = [path] if twin in paths or os.path.lexists(twin) else [path, twin]
        examples = (stem + suffix for stem in stems for suffix in _EXAMPLES)
        if example := next((each for each in examples if os.path.isfile(each) and _is_own(layout, each)), None):
            found[path] = example
    return found


def _has_only_samples(
    layout: DotenvLayout, name: str, files: Sequence[DotenvFile], untracked: Sequence[DotenvFile]
) -> bool:
    """Whether no line of a variable is `import`'s or the user's own; a tracked file only has defaults."""
    untracked_paths = {file.path for file in untracked}
    lines = [(file.path in untracked_paths, file.lines[name]) for file in files if name in file.lines]
    return all(line.form == "value" and (not is_own or is_sample(layout, line)) for is_own, line in lines)


def _list_paths(layout: DotenvLayout, mode: str | None) -> list[str]:
    """The table's files of one mode, the strongest first."""
    paths = [layout.resolve_path(file) for file in layout.table.files if parse_mode(os.path.basename(file)) == mode]
    return sorted(
        (path for path in paths if is_within(path, layout.search_root)),
        key=lambda path: not path.endswith(LOCAL_SUFFIX),
    )


def _is_own(layout: DotenvLayout, path: str) -> bool:
    """Whether a path stays in the repository; a manifest or a link may name any file."""
    return is_within(os.path.realpath(path), layout.search_root)
