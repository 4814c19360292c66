"""Intentions that change a value. Each does nothing if it makes no sense for this person today."""

import re

from . import files, teamwork
from .apps import DEVELOPMENT, PRODUCTION
from .checkout import CommandFailedError

_EDITOR = '#!/bin/sh\nfor file; do :; done\nprintf %s "$TYPED" > "$file"\n'


def fill_blank(project, person, environment):
    """Give a value to a blank, a placeholder or the sample password; in production, to a key that it inherits."""
    lines = files.read_values(person.read_plaintext(DEVELOPMENT))
    names = [name for name in files.KEYS if name in lines and name not in person.list_keys(environment)]
    if names:
        _set_key(project, person, environment, project.random.choice(names), "fill a blank")


def add_key(project, person, environment):
    for name in _pick(project, _list_unused_names(project)):
        _set_key(project, person, environment, name, "add a key")


def change_key(project, person, environment):
    """The key may be one that the person has typed into the file, or switched off."""
    keys = person.list_keys(environment)
    names = [name for name in files.KEYS if name in keys or person.has_edited(environment, name)]
    for name in _pick(project, names):
        _set_key(project, person, environment, name, "change a key")


def _set_key(project, person, environment, name, title):
    forms = ["pipe", "pipe", "argument", "generate"]
    if (environment, name) in person.stored:
        forms += ["service", "entry", "edit"]
    if project.shared is None and (environment, name) in person.stored.keys() - person.protected:
        forms += ["delete first"]
    form = project.random.choice(forms)
    with project.step(f"{title} ({form})", *project.people):
        value = _store_value(project, person, environment, name, form)
        _finish_change(project, person, environment, name, value)


def _store_value(project, person, environment, name, form):
    value = project.draw_value(environment)
    if form == "pipe":
        person.fw("set", name, *environment.options, stdin=value)
    elif form == "delete first":
        person.fw("delete", name, *environment.options)
        person.messages.pop()  # about a state that the next command ends
        person.fw("set", name, *environment.options, stdin=value)
    elif form == "argument":
        person.fw("set", name, value, *environment.options)
    elif form == "service":
        person.fw("set", name, "--service", project.read_service(environment), stdin=value)
    elif form == "entry":
        person.fw("set", name.lower().replace("_", "-"), *environment.options, stdin=value)
    elif form == "edit":
        editor = person.user.home / "editor"
        editor.write_text(_EDITOR)
        editor.chmod(0o755)
        person.fw("secret", "edit", name, *environment.options, variables={"EDITOR": str(editor), "TYPED": value})
    else:
        person.fw("set", name, "--generate", *environment.options)
        return _read_new_value(project, person, environment, name)
    return value


def _read_new_value(project, person, environment, name):
    """Ask for a value that `fw` has made up, as one does to enter it on a website."""
    value = person.fw("get", "-n", name, *environment.options)
    person.messages.pop()  # only the plaintext copy needs this command
    if not value or value in person.read_plaintext(environment):
        raise CommandFailedError(f"`fw get {name}` prints no new value")
    if environment is PRODUCTION:
        project.production_values.add(value)
    return value


def _finish_change(project, person, environment, name, value):
    person.edit_plaintext(environment, files.assign, name, value)
    person.stored[environment, name] = value
    teamwork.share_or_keep(project, person, environment, name)


def rotate_key(project, person, environment):
    keys = [key for key in person.stored if key not in person.protected or not project.is_shared(*key)]
    for name in _pick(project, [name for place, name in keys if place is environment]):
        with project.step("rotate a key", *project.people):
            person.fw("rotate", name, "--driver", "generated", *environment.options)
            value = _read_new_value(project, person, environment, name)
            person.edit_plaintext(environment, files.assign, name, value)
            person.stored[environment, name] = value
            if project.is_shared(environment, name) and (environment, name) not in person.personal:
                teamwork.announce_value(project, person, environment, name, value)


def restore_key(project, person, environment):
    """Overwrite a key by mistake, and get it back."""
    for name in _pick(project, _list_managed_keys(person, environment)):
        value = person.stored[environment, name]
        with project.step("change a key (by mistake)", person):
            person.edit_plaintext(
                environment, files.assign, name, _store_value(project, person, environment, name, "pipe")
            )
        with project.step("restore a key", person):
            person.fw("secret", "restore", name, *environment.options)
            person.edit_plaintext(environment, files.assign, name, value)


def copy_key(project, person, environment):
    """Copy a development key to another name, or to production."""
    sources = [name for name in _list_managed_keys(person, DEVELOPMENT) if (DEVELOPMENT, name) not in person.protected]
    for name in _pick(project, sources):
        blanks = [each for each in files.SAMPLES if each not in person.list_keys(DEVELOPMENT)]
        targets = [name] if environment is PRODUCTION else blanks + _list_unused_names(project)[:2]
        for target in _pick(project, targets):
            where = ["--to-service", project.read_service(PRODUCTION)] if environment is PRODUCTION else [target]
            with project.step("copy a key", *project.people):
                person.fw("secret", "copy", name, *where, "--yes")
                # A script's copy could be a spare, so it is not declared unless the example still asks for it.
                is_expected = target in blanks and files.has_line(person.read(".env.example"), target)
                if target != name and not is_expected:
                    person.fw("project", "add", target)
                    person.fw("setup")
                _finish_change(project, person, environment, target, person.stored[DEVELOPMENT, name])


def rename_key(project, person, _environment):
    if project.shared is not None or len(project.people) > 1:
        return
    names = [
        name for name in _list_removable_keys(person) if not files.has_line(person.read_plaintext(PRODUCTION), name)
    ]
    for name in _pick(project, names):
        for new_name in _pick(project, _list_unused_names(project)):
            with project.step("rename a key", person):
                person.write(".env.example", files.rename(person.read(".env.example"), name, new_name))
                person.fw("secret", "move", name, new_name)
                person.edit_plaintext(DEVELOPMENT, files.rename, name, new_name)
                person.stored[DEVELOPMENT, new_name] = person.stored.pop((DEVELOPMENT, name))
                if (DEVELOPMENT, name) in person.protected:
                    person.protected ^= {(DEVELOPMENT, name), (DEVELOPMENT, new_name)}
                project.publish(person)


def remove_key(project, person, environment):
    """The app no longer needs a key, or production no longer needs its own."""
    if environment is PRODUCTION:
        _remove_production_key(project, person)
        return
    names = [name for name in _list_removable_keys(person) if not project.founder.has_edited(PRODUCTION, name)]
    for name in _pick(project, names):
        if name in project.founder.list_keys(PRODUCTION):
            _remove_production_key(project, project.founder, name)
        with project.step("remove a key", *project.people):
            is_of_team = len(project.people) > 1 or project.is_shared(DEVELOPMENT, name)
            options = ["--undeclare"] if project.toss(0.75) or is_of_team else []
            person.write(".env.example", files.remove(person.read(".env.example"), name))
            person.fw("delete", name, *options)
            teamwork.forget_key(project, person, DEVELOPMENT, name)


def _remove_production_key(project, person, *chosen):
    inherited = person.list_keys(DEVELOPMENT)
    names = [name for name in _list_managed_keys(person, PRODUCTION) if name != "DB_PASSWORD" and name in inherited]
    for name in chosen or _pick(project, names):
        with project.step("remove a production key", person):
            person.fw("delete", name, *PRODUCTION.options)
            teamwork.forget_key(project, person, PRODUCTION, name)


def drop_personal_key(project, person, environment):
    """Go back to the team's value."""
    names = [name for name in _list_managed_keys(person, environment) if project.is_shared(environment, name)]
    for name in _pick(project, [name for name in names if (environment, name) in person.personal]):
        with project.step("drop a personal key", person):
            person.fw("delete", name, *environment.options)
            person.edit_plaintext(environment, files.assign, name, project.shared[environment, name])
            person.forget(environment, name)


def protect_key(project, person, environment):
    for name in _pick(project, _list_managed_keys(person, environment)):
        with project.step("protect a key", person):
            person.record("# create the key for protected secrets, and answer its prompts with pinentry")
            person.user.prepare_protection()
            person.fw("protect", name, "--yes", *environment.options)
            person.protected.add((environment, name))


def edit_setting(project, person, environment):
    name = project.random.choice(files.SETTINGS)
    number = project.random.randrange(4000, 9000)
    value = {"PORT": str(number), "LOG_LEVEL": f"level{number} # for now", "API_HOST": f"h{number}.example.com"}[name]
    with project.step("edit a setting", person):
        person.edit_both(environment, files.assign, name, value)


def type_value(project, person, environment):
    """Paste a key into the file, as before the import."""
    names = [name for name in files.KEYS if files.has_line(person.read_plaintext(environment), name)]
    for name in _pick(project, names + _list_unused_names(project)[:1]):
        with project.step("type a value", person):
            person.edit_both(environment, files.assign, name, project.draw_value(environment))


def _remove_line_with(text, value):
    """A start with a profile may have rewritten the line, so that it yields."""
    return "".join(line for line in text.splitlines(keepends=True) if value not in line)


def try_value(project, person, environment):
    """Add a second line for a key, and remove it again."""
    for name in _pick(project, _list_managed_keys(person, environment)):
        value = project.draw_value(environment)
        with project.step("try a value", person):
            person.edit_both(environment, lambda text, added: text + added, f"{name}={value}\n")
        with project.step("stop trying a value", person):
            person.edit_both(environment, _remove_line_with, value)


def import_typed_values(project, person, environment):
    typed = [name for name in person.list_keys(environment) if person.has_edited(environment, name)]
    if not typed or any(map(person.differs_in, files.KEYS)):
        return
    with project.step("import typed values", *project.people):
        # A key that was typed and then commented out stays in plaintext, so the import is incomplete.
        has_leftover = re.search(r"(?m)^(# )+\w+=Zq7", person.read(environment.file))
        person.fw("import", "--force", environment.file, statuses=(0, 20) if has_leftover else (0,))
        for name in typed:
            _finish_change(project, person, environment, name, person.list_keys(environment)[name])


def switch_line(project, person, environment):
    """Switch a line on again if one is off, and otherwise switch one off."""
    names = [name for name in (*files.KEYS, "PORT") if files.has_line(person.read(environment.file), name)]
    names = [name for name in names if not person.differs_in(name) and name != "DB_PASSWORD"]
    off = [name for name in names if files.is_switched_off(person.read_plaintext(environment), name)]
    on = [name for name in names if name in files.read_values(person.read_plaintext(environment))]
    on = [name for name in on if not files.has_only_comments(person.read(environment.file), name)]
    # Commenting out a typed value goes back to the stored one, as deleting it does.
    stored = project.list_stored_keys(environment)
    on = [name for name in on if not (name in stored and person.has_edited(environment, name))]
    for name in _pick(project, off or on):
        with project.step("switch a line on" if off else "switch a line off", person):
            person.edit_both(environment, files.switch_on if off else files.switch_off, name)


def _pick(project, names):
    """One of the names, or none if there are none."""
    return [project.random.choice(names)] if names else []


def _list_managed_keys(person, environment):
    """The keys that the person uses, has stored, and has not touched in the file."""
    return [
        name
        for name, value in person.list_keys(environment).items()
        if person.stored.get((environment, name)) == value
        and not person.has_edited(environment, name)
        and not person.differs_in(name)
    ]


def _list_removable_keys(person):
    return [name for name in _list_managed_keys(person, DEVELOPMENT) if name not in ("DB_PASSWORD", "API_TOKEN")]


def _list_unused_names(project):
    texts = "".join(person.read_plaintext(each) for person in project.people for each in person.environments)
    return [name for name in files.NEW_KEYS if not files.has_line(texts, name)]
