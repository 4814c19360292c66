"""Print a shell hook that loads a project's variables when you enter its directory.

eval "$(fw hook bash)"        # in ~/.bashrc
eval "$(fw hook zsh)"         # in ~/.zshrc
fw hook fish | source         # in ~/.config/fish/config.fish
factorywager hook powershell | Out-String | Invoke-Expression    # in $PROFILE

For direnv, run this once, then add `use factorywager` to .envrc:

fw hook direnv > ~/.config/direnv/lib/factorywager.sh    # once

For Nushell, run `mkdir $nu.user-autoload-dirs.0`, then:

fw hook nushell | save -f ($nu.user-autoload-dirs.0 | path join factorywager.nu)    # once

Then run `fw allow --shell` in each project whose variables you want in your shell. After a plain `fw allow`, the hook
loads only those declared with `deliver = "shell"`. When you leave the directory, it restores their previous values,
even in a subshell started inside the project. It loads nothing under `fw run --broker`, and it never prompts, so it
skips protected secrets.

In PowerShell, the hook also removes the built-in alias `fw` (Format-Wide), which would otherwise hide this command.
"""

from __future__ import annotations

import os
from contextlib import closing
from functools import partial
from typing import TYPE_CHECKING, Final, Literal, get_args

from ...cli.options import CommonOptions, argument, flag
from ...cli.program_path import locate_program
from ...cli.results import Result
from ...cli.session import Session
from ...errors import FactoryWagerError, NotFoundError
from ...model.settings import HOOK_STATE, is_behind_broker
from ...model.wsl import share_with_windows
from ...project import current
from ..exports.hooks import HOOKS, Watched, script

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...project.commands.documents import HookScript
    from ...project.project import Project
    from ...project.resolver import Resolver

Shell = Literal["bash", "zsh", "fish", "nushell", "powershell", "direnv"]

_LIKELY_ARRIVALS: Final = (".env.local", ".env.test", ".env.test.local", ".env.testing", "conftest.py")


class Options(CommonOptions):
    shell: Shell = argument("SHELL", "bash, zsh, fish, nushell, powershell or direnv", choices=get_args(Shell))
    update: bool = flag("--update", help="print the code for the current directory (called by the hook at each prompt)")
    unload: bool = flag("--unload", help="like --update, but only unload variables (called by the hook after Ctrl-C)")


def run(session: Session, options: Options) -> Result[HookScript]:
    if options.update or options.unload:
        text, notes = _update(session, options.shell, loads=not options.unload)
        text += HOOKS[options.shell].end
    else:
        text, notes = script(options.shell, locate_program()), []
    return Result(
        lambda: {"shell": options.shell, "script": text}, text=text.removesuffix("\n") if text else None, note=notes
    )


def _update(session: Session, shell: str, *, loads: bool) -> tuple[str, list[str]]:
    """Code for the shell, and notes for its user; a mistake in a project's file never breaks a prompt."""
    from ...project.hook_state import HookState, changes, hashed, hook_key, sealed, stamp, too_long
    from ...project.location import here, may_have_project
    from ...transports.files.store_changes import daemons_paths

    hook = HOOKS[shell]
    notes: list[str] = []
    state = HookState.read(os.environ.get(HOOK_STATE, ""))
    try:
        key = hook_key()
        changed = [changes(), *daemons_paths()]
        since = stamp(session.parent)  # last, as a newer file has changed
    except FactoryWagerError:  # a home that cannot be written matters only where there is something to load
        if state.root or may_have_project(here()):
            raise
        return "", notes
    times = [os.stat(path).st_mtime_ns for path in changed]
    watched = _watched(session, shell, since, notes)
    watch = hook.watch(watched._replace(files=[*watched.files, *changed]))
    project, level = _find_allowed(session, shell, notes)
    if not loads:
        if project is not None and project.root == state.root:
            return watch, notes
        project = None
    digest = ""
    if project is not None:  # the files' contents, and their last change
        there = [path for path in _list_sources(session, project) if os.path.exists(path)]
        times += [os.stat(path).st_mtime_ns for path in there]
        digest = f"{project.digest} {max(times)} {len(there)} {level}"
    if project is not None and (project.root, digest) == (state.root, state.digest):
        return watch, notes
    loaded = state.still_set(os.environ, key)
    former = {name: value for name, value in state.former(key).items() if name in loaded}
    text = hook.unload(loaded) + hook.restore(former)
    if state.sealed is not None:
        text += hook.withdraw(name for name in loaded if name not in former)
    fresh = HookState()
    if project is not None:
        own = {name: value for name, value in os.environ.items() if name not in loaded} | former
        protected: list[str] = []
        values = _values(session, shell, level, own, notes, protected)
        if protected and (project.root != state.root or not state.hashes.keys().isdisjoint(protected)):
            notes.append(f"factorywager: skipped {', '.join(dict.fromkeys(protected))} (protected); use `fw run`")
        former |= {name: os.environ[name] for name in values if name in os.environ and name not in loaded}
        former = {name: former[name] for name in values if name in former}
        for name in too_long(former):
            notes.append(f"{name} was not loaded: its current value is too long to save and restore later")
            del values[name], former[name]
        hashes = {name: hashed(value, key) for name, value in values.items()}
        fresh = HookState(project.root, digest, hashes, sealed(former, key))
        text += hook.load(_add_record(session, values) if shell == "direnv" else values)
    if fresh != state:
        text += hook.state(fresh.written() if fresh.root else None)
    if shell != "direnv":  # which shows that itself
        notes += fresh.news(state)
    return text + watch, notes


def _add_record(session: Session, values: dict[str, str]) -> dict[str, str]:
    """direnv keeps no `HookState`, so it gets the record that `run` writes."""
    from ...project.inheritance import record_values

    return values and values | record_values(values, current.resolver(session))


def _watched(session: Session, shell: str, since: str, notes: list[str]) -> Watched:
    """The files that the shell watches; where there is no project, those that would begin one here."""
    from ...project.location import NAME, PYPROJECT, here
    from ...project.trust import Trust

    try:
        project = current.project(session)
        paths = [*project.present, *project.absent, *_list_sources(session, project), Trust().record(project)]
        if Trust().is_shell_allowed(project):
            paths += _list_arrivals(project, shell)
    except FactoryWagerError as error:
        if not isinstance(error, NotFoundError):
            notes.append(_said(error))
        paths = [os.path.join(here(), name) for name in (NAME, PYPROJECT)]
    there = [path for path in paths if path is not None and os.path.lexists(path)]
    absent = [path for path in paths if path is not None and path not in there]
    # PowerShell and Nushell read a link's own time
    return Watched(since, [*there, *(os.path.realpath(path) for path in there if os.path.islink(path))], absent)


def _list_sources(session: Session, project: Project) -> list[str]:
    """The files besides its manifests that decide what a project loads."""
    if not project.manifest.dotenvs:
        return project.source_files
    return [
        *project.source_files,
        *(path for each in current.resolver(session).dotenv.layouts for path in each.watched),
    ]


def _list_arrivals(project: Project, shell: str) -> list[str]:
    """The paths that show a new dotenv file, such as .env.test, whose values the shell's variables would hide."""
    folders = [*(table.directory for table in project.manifest.dotenvs), *project.manifest.members]
    if shell != "direnv":  # which would run the whole .envrc for each new file in the folder
        return folders
    return [os.path.join(folder, name) for folder in folders for name in _LIKELY_ARRIVALS]


def _find_allowed(session: Session, shell: str, notes: list[str]) -> tuple[Project | None, str]:
    """The directory's project if it has something to load and is allowed, and the level as for `delivery.visible`."""
    from ...project.trust import Trust

    try:
        project = current.project(session)
    except FactoryWagerError:
        return None, ""  # `_watched` has reported it
    try:
        level = "run" if Trust().is_shell_allowed(project) else "shell"
        if level == "shell" and not _declares_for_shell(session, project):
            if shell == "direnv" and not is_behind_broker():  # the .envrc has asked for them
                notes.append(
                    "factorywager: to load this project's variables, review its manifest, then run `fw allow --shell`"
                )
            return None, ""
        Trust().require(project, "its variables were not loaded")
    except FactoryWagerError as error:
        notes.append(_said(error))
        return None, ""
    return project, level


def _declares_for_shell(session: Session, project: Project) -> bool:
    from ...project.delivery import visible

    if visible(project.manifest, "shell"):
        return True
    return any(visible(member.manifest, "shell") for member in _open_members(session))


def _open_members(session: Session) -> Iterator[Resolver]:
    for member in current.resolver(session).open_members() if current.project(session).manifest.members else ():
        with closing(member):
            yield member


def _said(error: FactoryWagerError) -> str:
    return str(error) if error.hint is None else f"{error}; {error.hint}"


def _values(
    session: Session, shell: str, level: str, own_variables: Mapping[str, str], notes: list[str], protected: list[str]
) -> dict[str, str]:
    """The variables to load into a shell that has these of its own; those that are skipped go into ``protected``."""
    from ...project.delivery import deliverable, visible
    from ...project.outcome import revealed
    from ..exports.kept_names import is_safe_at_prompt, kept, left_out

    manifest = current.project(session).manifest
    names = visible(manifest, level)
    if is_behind_broker():  # the placeholders and the settings are there already
        if any(manifest.declarations[name].secret for name in names):
            notes.append("factorywager: the hook does not load secrets under `fw run --broker`")
        return {}
    own = kept(shell, names)
    if own:
        notes.append(left_out(own, "the shell"))
        names = [name for name in names if name not in own]
    values, resolver = {}, current.resolver(session)
    try:
        found = session.run(resolver.resolve_all(names, files_first=True))
        protected += [name for name, each in found.items() if each.is_protected]
        found = {name: each for name, each in found.items() if not each.is_protected}
        given = deliverable(manifest, found, level, only=names)
        texts = revealed({name: each for name, each in given.items() if each.declaration.file is None})
        if manifest.dotenvs or manifest.members:
            from ...project.dotenv.delivery import Delivery, Request, limit_names
            from .run_notes import mention_once

            admits = limit_names(manifest, found, (), (), is_scoped=False)
            request = Request(own_variables, notes.append, (), level, (), admits, callers_first=False, is_hook=True)
            mention = partial(mention_once, session.output)
            delivery = Delivery(resolver, request._replace(advise=notes.append, mention=mention, may_edit=True))
            found = delivery.excuse(found)
            session.run(delivery.arrange(texts))
            settings = delivery.read_settings(texts) if level == "run" else {}
            texts = delivery.variables | {name: text for name, text in settings.items() if is_safe_at_prompt(name)}
            protected += delivery.protected
            notes += _name_untrusted_members(session) if level == "run" else []
        values = {name: text for name, text in texts.items() if not kept(shell, [name])}
        resolver.require(found)
    except FactoryWagerError as error:
        notes.append(_said(error))
    return values and values | share_with_windows({**own_variables, **values}, values)


def _name_untrusted_members(session: Session) -> list[str]:
    apps = ", ".join(
        os.path.relpath(each.project.directory) for each in _open_members(session) if not each.is_allowed()
    )
    return [f"factorywager: skipped {apps} (manifest changed); review it, then run `fw allow`"] if apps else []
