"""Add a member to one team file, or remove one and replace the file's key. No I/O."""

from collections.abc import Iterable, Sequence, Set

from factorywager.errors import ArgumentValueError, ConflictError, NotFoundError
from factorywager.model.locked import LockedBuffer
from factorywager.model.shell import quote_argument
from factorywager.model.suggestions import suggest_name

from .exposure import note_exposed_values
from .file import STORE, TeamFileContents, TeamLine, compute_key_id, encrypt_line, join_keys, new_key
from .unlocked_file import UnlockedTeamFile, encrypt_keys_to_members


def add_member(opened: UnlockedTeamFile, name: str, publics: Sequence[str]) -> TeamFileContents:
    """Return the contents with a new member, who gets all the keys.

    Raises:
        ConflictError: a member has this name, or one of these keys.
    """
    members = opened.members()
    if name in members:
        raise ConflictError(
            f"{name} is already a member",
            hint="on an older branch, they must merge the main one; to change their key, remove and add them again",
            store=STORE,
        )
    other = next((member for member, line in members.items() if {*line.public_keys} & {*publics}), None)
    if other is not None:
        raise ConflictError(
            f"this key already belongs to {other}", hint="run `fw team list` to see the members", store=STORE
        )

    line = opened.build_replacement(TeamLine((name,), public=join_keys(publics)))
    contents = _record_member(opened.contents, line)
    return encrypt_keys_to_members(contents, opened.keys.values(), [*members.values(), line])


def remove_member(
    opened: UnlockedTeamFile, name: str, known_values: Set[str], given: Sequence[str]
) -> TeamFileContents:
    """Return the contents without a member, re-encrypted with a new key for the others.

    The envelope also has the previous keys, so that lines which other branches encrypted with them stay readable.

    Args:
        known_values: the fingerprints of the values that the member could read.
        given: the public keys to which the file's key was given under this name, by an addition that it lacks.

    Raises:
        NotFoundError: there is no such member.
        ArgumentValueError: it is the last one, or the member who asks.
    """
    members = opened.members()
    leaver = members.pop(name, None)
    if leaver is None and not given:
        raise make_not_member_error(name, members)
    if not members:
        raise ArgumentValueError(
            "cannot remove the last member: nobody would be able to read the secrets",
            hint="add another member first",
            store=STORE,
        )
    if name == opened.find_own_name():  # whoever generates the new key could keep it
        raise ArgumentValueError(
            "you cannot remove yourself, because you would generate the new team key and so still know it",
            hint=f"ask another member to run `fw team remove {quote_argument(name)}`",
            store=STORE,
        )

    public = join_keys([*dict.fromkeys([*(leaver.public_keys if leaver else ()), *given])])
    removal = opened.build_replacement(TeamLine((name,), public=public, gone=True))
    contents = _record_member(note_exposed_values(opened, known_values), removal)

    key = new_key()
    keys = {compute_key_id(key): key, **opened.keys}
    lines = {
        names: tuple(reencrypt_line(opened, line, key) if opened.uses_current_key(line) else line for line in group)
        for names, group in contents.lines.items()
    }
    return encrypt_keys_to_members(contents._replace(lines=lines), keys.values(), members.values())


def reencrypt_line(opened: UnlockedTeamFile, line: TeamLine, key: LockedBuffer) -> TeamLine:
    """Return the same line under another key."""
    value = opened.decrypt(line)
    try:
        return encrypt_line(line, value.view, key)
    finally:
        value.wipe()


def make_not_member_error(name: str, members: Iterable[str], where: str = "") -> NotFoundError:
    """The error for a name that is none of these."""
    suggestion = suggest_name(name, members)
    hint = f"did you mean `{suggestion}`?" if suggestion else "run `fw team list` to see the members"
    return NotFoundError(f"{name} is not a member{where}", hint=hint, store=STORE)


def _record_member(contents: TeamFileContents, line: TeamLine) -> TeamFileContents:
    """Return the contents with a member's new line, keeping the removals of keys that the member has lost."""
    lost = [old for old in contents.lines.get(line.names, ()) if old.gone and {*old.public_keys} - {*line.public_keys}]
    return contents._replace(lines={**contents.lines, line.names: (line, *lost)})
