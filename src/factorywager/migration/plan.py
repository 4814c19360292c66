"""`MigrationPlan`: the steps of a migration; making one reads the store and changes nothing."""

import os
import re
from bisect import bisect
from codecs import BOM_UTF8
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from factorywager.errors import ArgumentValueError, ConflictError, CorruptError
from factorywager.flow import Flow
from factorywager.formats.found import FoundValue, Slot, rewrite_values
from factorywager.model import Ref, Secret
from factorywager.model.reference import format_reference, is_reference, parse
from factorywager.model.secret import is_protected
from factorywager.model.shell import quote_argument
from factorywager.operations import Operations
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.project.value_files import ValueFile
from factorywager.records.fingerprints import Fingerprints
from factorywager.stores.store import LostValueError

from .selection import ChosenValue

if TYPE_CHECKING:
    from datetime import datetime

_NEWLINE: Final = re.compile(rb"\r\n?|\n")


class MigrationStep(NamedTuple):
    """The step for one value.

    Attributes:
        state: ``new``; ``unchanged`` (the entry has this value already); ``conflict`` (it has a different one);
            ``empty`` (there is nothing to store); ``reference`` (the text refers to an entry).
        fingerprint: see `Fingerprints`.
        expires: the expiry of the entry's conflicting value.
        is_protected: whether the entry is protected. Unless it is unlocked, it counts as a conflict.
        is_lost: whether the entry is there without a value, as a keyring leaves it if it dies during a write.
    """

    source: ValueFile
    found: FoundValue
    name: str
    value: Secret
    state: Literal["new", "unchanged", "conflict", "empty", "reference"]
    fingerprint: str
    expires: datetime | None = None
    is_protected: bool = False
    is_lost: bool = False

    @property
    def needs_write(self) -> bool:
        """Whether carrying it out changes the store."""
        return self.state in ("new", "conflict")

    @property
    def ends_up_stored(self) -> bool:
        """Whether the store holds the value in the end, so that the file need not."""
        return self.needs_write or self.state == "unchanged"


class FileRewrite(NamedTuple):
    """A file, and its new content."""

    source: ValueFile
    path: str
    after: bytes


class PrecomputedEdit(NamedTuple):
    """The new contents of a migration's files, if the caller computes them itself, as `import` does.

    Values are stored as the caller gives them, and need not be in the files.

    Attributes:
        batch: the same for all migrations of one `fw import`.
        contents: the new bytes, by `ValueFile.path`; a file may be absent or unchanged.
        replaceable_entries: entries that may be overwritten without force.
        relinked_lines: the path and variable of each line that changes although its value is stored already.
        created_entries: those that the caller has just created, and that an undo removes. Their values are not given.
    """

    batch: str
    contents: Mapping[str, bytes]
    replaceable_entries: frozenset[str] = frozenset()
    relinked_lines: frozenset[tuple[str | None, str]] = frozenset()
    created_entries: frozenset[str] = frozenset()


class MigrationPlan(NamedTuple):
    """The whole plan.  Steps are in the order of the files, and of the values in each.

    Attributes:
        provider: the store that references name; ``None`` if it is the one in use without being named.
        declared: the variables that the manifest declares.  In a ``.env`` file their lines become comments, so that a
            program started without `run` gets no value instead of mistaking the reference for one.
        manifest_changes: files that are also written.
        edit: the source of the rewrites, if they are not computed from the steps.
    """

    service: str
    treatment: FileTreatment
    steps: Sequence[MigrationStep]
    rewrites: Sequence[FileRewrite]
    fingerprints: Fingerprints
    provider: str | None = None
    declared: frozenset[str] = frozenset()
    manifest_changes: Sequence[ManifestChange] = ()
    edit: PrecomputedEdit | None = None

    @property
    def files_with_references(self) -> list[ValueFile]:
        """The files in which references stand in the place of values, and not only in comments."""
        source_ids = {id(step.source) for step in self.steps if step.ends_up_stored and not self._is_comment(step)}
        return [rewrite.source for rewrite in self.rewrites if id(rewrite.source) in source_ids]

    def _is_comment(self, step: MigrationStep) -> bool:
        is_dotenv = step.source.format is not None and step.source.format.name == "dotenv"
        return is_dotenv and self.treatment is FileTreatment.REPLACE and step.found.key in self.declared

    @property
    def writes(self) -> dict[str, MigrationStep]:
        """The steps that store a value, by entry: a value that two files have is written once."""
        return {step.name: step for step in self.steps if step.needs_write}

    @property
    def moves(self) -> dict[str, MigrationStep]:
        """The steps whose values the store holds in the end, by entry."""
        return {step.name: step for step in self.steps if step.ends_up_stored}

    @property
    def overwrites(self) -> list[str]:
        """The names of entries that hold another value."""
        return list(dict.fromkeys(step.name for step in self.steps if step.state == "conflict"))

    @property
    def conflicts(self) -> list[str]:
        """Those of `overwrites` that need the user's consent."""
        return [name for name in self.overwrites if self.edit is None or name not in self.edit.replaceable_entries]

    @property
    def final_manifest_changes(self) -> list[ManifestChange]:
        """The last of `manifest_changes` for each file; earlier ones are already written, and kept only for undo."""
        return list({file.path: file for file in self.manifest_changes}.values())

    @property
    def has_changes(self) -> bool:
        """Whether carrying it out writes an entry or a file, or has one to record."""
        return bool(self.writes or self.rewrites or self.manifest_changes or self.created_entries)

    @property
    def created_entries(self) -> frozenset[str]:
        """See `PrecomputedEdit`."""
        return frozenset() if self.edit is None else self.edit.created_entries


def make_plan(
    operations: Operations,
    service: str,
    chosen: Sequence[ChosenValue],
    treatment: FileTreatment,
    fingerprints: Fingerprints,
    provider: str | None = None,
    *,
    declared: frozenset[str] = frozenset(),
    follows_references: bool = False,
    edit: PrecomputedEdit | None = None,
) -> Flow[MigrationPlan]:
    """Compare the values with the store's entries, and plan a step for each.

    Args:
        follows_references: whether a reference counts as the value that it stands for.

    Raises:
        CorruptError: a value is not text.
        ArgumentValueError: a value cannot be taken out of its source.
        ConflictError: without the values, something else in the file would change.
    """
    relinked = frozenset() if edit is None else edit.relinked_lines
    names = dict.fromkeys(
        chosen_value.name
        for chosen_value in chosen
        if (chosen_value.source.path, chosen_value.found.key) not in relinked
    )
    stored = yield from operations.stored().get_readable(service, list(names))
    lost, stored.unreadable = stored.unreadable, {}
    for error in lost.values():
        if not isinstance(error, LostValueError):  # any other damage may be repairable
            raise error

    protected = {name for name, stored in stored.items() if is_protected(stored)}
    if operations.unlocker.keys:
        for name in protected:
            stored[name] = yield from operations.decrypt(Ref(service, name), stored[name])

    steps = []
    for chosen_value in chosen:
        if (chosen_value.source.path, chosen_value.found.key) in relinked:
            steps.append(MigrationStep(*chosen_value, Secret(b""), "reference", ""))
            continue
        if edit is not None and chosen_value.name in edit.created_entries:
            created = yield from operations.require(Ref(service, chosen_value.name))
            steps.append(_build_step(chosen_value, created, created, fingerprints))
            continue
        value = (
            _encode_value(chosen_value.found)
            if edit
            else (yield from read_value_to_store(operations, chosen_value.found, follows_references=follows_references))
        )
        step = _build_step(chosen_value, value, stored.get(chosen_value.name), fingerprints)
        steps.append(step._replace(is_protected=chosen_value.name in protected, is_lost=chosen_value.name in lost))

    for secret in stored.values():
        secret.wipe()
    return build_plan_from_steps(service, treatment, steps, fingerprints, provider, declared=declared, edit=edit)


def build_plan_from_steps(
    service: str,
    treatment: FileTreatment,
    steps: Sequence[MigrationStep],
    fingerprints: Fingerprints,
    provider: str | None,
    *,
    declared: frozenset[str] = frozenset(),
    edit: PrecomputedEdit | None = None,
) -> MigrationPlan:
    """The plan of these steps.  See `make_plan` for its errors."""
    plan = MigrationPlan(
        service,
        treatment,
        steps,
        rewrites=(),
        fingerprints=fingerprints,
        provider=provider,
        declared=declared,
        edit=edit,
    )
    return plan._replace(rewrites=_build_rewrites(plan) if edit is None else _list_edited(steps, edit))


def read_value_to_store(
    operations: Operations, found_value: FoundValue, *, follows_references: bool
) -> Flow[Secret | None]:
    """The value to store; ``None`` for a reference that is not followed, or leads to no unprotected entry here.

    Raises:
        CorruptError: it is not text.
    """
    if not is_reference(found_value.value):
        return _encode_value(found_value)
    if follows_references:
        with suppress(CorruptError):
            ref, provider, field, version = parse(found_value.value)
            if provider in (None, operations.name) and field is None and version is None:
                value = yield from operations.stored().get(ref)
                return None if value is None or is_protected(value) else value
    return None


def _encode_value(found_value: FoundValue) -> Secret:
    try:
        return Secret(found_value.value.encode())
    except UnicodeEncodeError:
        raise CorruptError(f"the value of {found_value.key} is not valid UTF-8; nothing was migrated") from None


def _build_step(
    chosen_value: ChosenValue, value: Secret | None, stored: Secret | None, fingerprints: Fingerprints
) -> MigrationStep:
    source, found_value, name = chosen_value
    state: Literal["new", "unchanged", "conflict", "empty", "reference"]
    if value is None:
        # Storing it would make an entry that refers to itself. The secret is already stored elsewhere.
        state, value = "reference", Secret(found_value.value.encode(errors="surrogatepass"))
    elif value.empty:
        state = "empty"
    elif stored is None:
        state = "new"
    else:
        state = "unchanged" if stored == value else "conflict"
    expires = stored.expires if stored is not None and state == "conflict" else None
    return MigrationStep(source, found_value, name, value, state, fingerprints.compute_for_value(value), expires)


def _list_edited(steps: Sequence[MigrationStep], edit: PrecomputedEdit) -> list[FileRewrite]:
    """The files that an edit changes."""
    sources = {step.source.path: step.source for step in steps}
    assert edit.contents.keys() <= sources.keys()  # the journal has only the files of the steps
    return [
        FileRewrite(source, path, edit.contents[path])
        for path, source in sources.items()
        if path is not None and edit.contents.get(path, source.raw) != source.raw
    ]


def _build_rewrites(plan: MigrationPlan) -> list[FileRewrite]:
    """The files that change, with their new content."""
    if plan.treatment is FileTreatment.KEEP:
        return []

    # A value may leave its file only if the store will have it.
    steps_by_path: dict[str | None, list[MigrationStep]] = {}
    for step in plan.steps:
        if step.ends_up_stored:
            steps_by_path.setdefault(step.source.path, []).append(step)

    results: list[FileRewrite] = []
    for path, file_steps in steps_by_path.items():
        source = file_steps[0].source
        if path is None:
            raise ArgumentValueError(
                f"cannot remove values from {source.given_path or 'the environment'}",
                hint="copy the values without removing them (treatment=keep)",
            )
        texts = {step.found.key: _format_replacement(plan, step) for step in file_steps}
        commented = frozenset(step.found.key for step in file_steps if plan._is_comment(step))
        results.append(FileRewrite(source, path, _rewrite_file(source, texts, commented=commented)))
    return results


def _format_replacement(plan: MigrationPlan, step: MigrationStep) -> str:
    if not step.found.slots:
        raise ArgumentValueError(
            f"{step.source.given_path}: cannot remove {step.found.key} from this file",
            hint=f"skip it (without={quote_argument(step.found.key)}), or keep all values in the file (treatment=keep)",
        )
    return (
        format_reference(Ref(plan.service, step.name), plan.provider) if plan.treatment is FileTreatment.REPLACE else ""
    )


def _rewrite_file(source: ValueFile, texts: Mapping[str, str], *, commented: frozenset[str]) -> bytes:
    """The file with these texts in place of the values.  It is read again to check the new values.

    Args:
        commented: the values whose lines become comments.
    """
    assert source.format is not None  # only the environment has none
    by_key = source.by_key()
    changes = [(by_key[key], text) for key, text in texts.items()]
    after = rewrite_values(
        source.raw, [*changes, *_plan_comments(source.raw, [by_key[key] for key in texts if key in commented])]
    )

    texts = {key: "" if key in commented else text for key, text in texts.items()}
    values = source.format.read_values(after, source.given_path or "", os.environ)
    for value in source.values:
        if values.get(value.key, "") != texts.get(value.key, value.value):
            raise ConflictError(
                f"{source.given_path}: {value.key} is built from migrated variables, so its value would change",
                hint=f"migrate {value.key} as well, or keep the values in the file (treatment=keep)",
            )
    return after


def _plan_comments(raw: bytes, values: Sequence[FoundValue]) -> list[tuple[FoundValue, str]]:
    """The changes that put a ``#`` before the lines on which these values begin.

    Other lines of the same variable would count from then on: they become comments, too, with all that is in them.
    """
    results = []
    starts = [0, *(end.end() for end in _NEWLINE.finditer(raw))]
    for value in values:
        begins = [starts[bisect(starts, place.begin) - 1] for place in (*value.slots, *value.overridden_slots)]
        for place in value.overridden_slots:
            begins += [end.end() for end in _NEWLINE.finditer(raw, place.begin, place.end)]
        offsets = [begin or len(BOM_UTF8) * raw.startswith(BOM_UTF8) for begin in begins]
        results.append((value._replace(slots=tuple(Slot(begin, begin, str.encode) for begin in offsets)), "# "))
    return results
