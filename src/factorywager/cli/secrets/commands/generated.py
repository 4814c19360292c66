"""`store_generated`: store a random value, which is shown only if the user asks for it."""

import os
import string
import warnings
from typing import TYPE_CHECKING, Any, Final, NoReturn, cast

from factorywager.cli.entries.naming import find_named_declaration
from factorywager.cli.results import Result
from factorywager.cli.secrets.first_line import has_several_lines, is_pass_entry, replace_first_line
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    ConflictError,
    CorruptError,
    ExpiredWarning,
    FactoryWagerError,
    PlatformError,
)
from factorywager.model import Secret
from factorywager.model.secret import is_protected
from factorywager.project.generation import generate_random, generate_value
lazy from factorywager.cli.entries.hints import format_command

from .storing import store_value
lazy from .copying import choose_clipboard, copy_secret_to_clipboard

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.cli.documents import StoreResult
    from factorywager.cli.secrets.team_offer import TeamOffer
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.manifest.compiled import Declaration

    from .declaring import PendingDeclaration
    from .set import Options

_LENGTHS: Final = range(8, 4097)  # characters; systems that take fewer than 8 are better given a value by hand
_WORDS: Final = range(4, 65)  # 52 bits and more
_DEFAULT_LENGTH: Final = 32  # characters
_DEFAULT_RECIPE: Final = {"kind": "password", "length": _DEFAULT_LENGTH}


def store_generated(
    session: Session, options: Options, ref: Ref, offer: TeamOffer | None, pending: PendingDeclaration | None
) -> Result[StoreResult]:
    """Generate a value and store it; then copy or print it, if that is wanted.

    Raises:
        ArgumentValueError: the options do not fit together.
        CorruptError: what is generated is not what the project's file demands.
        PlatformError: there is no clipboard; nothing was stored.
    """
    recipe = _build_recipe(options)
    if options.uses_clipboard:
        choose_clipboard(os.environ)
    declaration = find_named_declaration(session, options.name)
    value = (
        Secret(generate_random(recipe or _DEFAULT_RECIPE))
        if declaration is None
        else _generate_for_declaration(session, declaration, recipe)
    )
    copy = Secret(value.bytes)
    try:
        value, note = _keep_other_lines(session, options, ref, value)
        result = store_value(session, options, ref, value, options.expires, offer, pending)
        if note is not None:
            result.notes = (*result.notes, note)
        if options.uses_clipboard and not options.dry_run:
            try:
                copied = copy_secret_to_clipboard(session, ref, Secret(copy.bytes), options, "The value of ")
                result.notes = (*result.notes, *copied.notes)
            except FactoryWagerError as error:  # it is stored all the same
                result.failure = error
        elif options.show:
            result = _add_value_to_result(result, Secret(copy.bytes))
    finally:
        copy.wipe()
    return result


def _keep_other_lines(session: Session, options: Options, ref: Ref, new: Secret) -> tuple[Secret, str | None]:
    """The value to store, with the lines of the current one that stay; and a note on those lines."""
    old = None if options.lines == "all" else _read_current(session, ref, is_required=options.lines == "first")
    if old is None:
        return new, None

    try:
        if is_protected(old):
            return new, "The secret is protected, so all of it is replaced; `--lines first` keeps its other lines."
        if not has_several_lines(old):
            return new, None
        if not options.lines and not is_pass_entry(old):
            verb = options.past_or_would("replaced", "replace").capitalize()
            return new, f"{verb} a value of several lines; `--lines first` replaces only the first."

        joined = replace_first_line(old, new)
        new.wipe()
        verb = options.past_or_would("replaced", "replace").capitalize()
        return (
            joined,
            None if options.lines else f"{verb} only the first line; use `--lines all` to replace everything.",
        )
    finally:
        old.wipe()


def _read_current(session: Session, ref: Ref, *, is_required: bool) -> Secret | None:
    """The stored value.  One that cannot be read can still be replaced as a whole, so that is only a warning.

    A protected value is decrypted only if it is required.
    """
    if is_required:
        session.allow_protected([ref])
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", ExpiredWarning)  # it is being replaced
            return session.run((session.operations if is_required else session.operations.stored()).get(ref))
    except AccessDeniedError, ConflictError, CorruptError, PlatformError:
        if is_required:
            raise
        session.output.warning("cannot read the current value, so none of its lines are kept")
        return None


def _build_recipe(options: Options) -> dict[str, Any] | None:
    """The table that `generate_random` takes, as the options ask for it; ``None`` if they leave it open."""
    if not options.generates:
        if options.lines is not None:
            raise ArgumentValueError("--lines only applies to generated values", hint="add --generate")
        raise ArgumentValueError("--copy, --clear and --show only apply to generated values", hint="add --generate")

    # With --generate, the argument VALUE is the length, as in `fw set NAME 20 --generate`.
    if options.words is not None:
        if options.value is not None:
            raise ArgumentValueError("a length (VALUE) cannot be used with --words")
        return {"kind": "words", "length": _parse_number(options.words, _WORDS, "--words")}
    if options.value is None and options.symbols is None:
        return None

    length = _DEFAULT_LENGTH if options.value is None else _parse_number(options.value, _LENGTHS, "invalid length")
    # A character that the user repeats in --symbols must not become more probable than the others.
    characters = dict.fromkeys(string.ascii_letters + string.digits + _parse_symbols(options.symbols))
    return {"kind": "password", "length": length, "characters": "".join(characters)}


def _parse_symbols(text: str | None) -> str:
    """Return the characters that ``--symbols`` adds to letters and digits."""
    if text is None or text == "none":
        return ""
    if text == "all":
        return string.punctuation
    if not all(" " < character <= "~" for character in text):
        raise ArgumentValueError("--symbols: expected all, none, or a list of printable ASCII characters")
    return text


def _parse_number(text: str, allowed: range, label: str) -> int:
    if not (text.isascii() and text.isdecimal() and len(text) < 6 and int(text) in allowed):
        raise ArgumentValueError(f"{label}: expected a number from {allowed[0]} to {allowed[-1]}")
    return int(text)


def _generate_for_declaration(session: Session, declaration: Declaration, recipe: Mapping[str, Any] | None) -> Secret:
    """A value as the project's file demands it."""
    spec = recipe or declaration.generate
    if spec is None:
        longest = declaration.max_length or _DEFAULT_LENGTH
        spec = {**_DEFAULT_RECIPE, "length": max(min(_DEFAULT_LENGTH, longest), declaration.min_length or 0)}

    def reject_command(argv: list[str]) -> NoReturn:
        setup = format_command(session, "setup", declaration.variable)
        raise ArgumentValueError(
            f"{declaration.variable} is generated by a command in the manifest",
            hint=f"run `{setup}` to generate the value if it is missing",
        )

    return session.run(generate_value(declaration, reject_command, spec))


def _add_value_to_result(result: Result[StoreResult], value: Secret) -> Result[StoreResult]:
    make_document = result.document
    assert make_document is not None
    return Result(
        lambda: cast("StoreResult", {**make_document(), "value": value.reveal()}), value=value, note=result.notes
    )
