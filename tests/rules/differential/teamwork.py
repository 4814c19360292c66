"""Intentions that involve a teammate. In plaintext, people send each other keys and paste them into their files."""

from . import files
from .apps import DEVELOPMENT


def start_team(project, _person, _environment):
    founder = project.founder
    if project.shared is not None or len(project.people) > 1:
        return
    with project.step("start a team", founder):
        founder.fw("team", "init", founder.name)
        project.shared = {}
        for environment in founder.environments:
            push_keys(project, founder, environment)
        project.publish(founder)


def push_keys(project, person, environment):
    """Share all of a person's keys of one environment, except those that are protected."""
    values = {key: value for key, value in person.stored.items() if key[0] is environment}
    values = {key: value for key, value in values.items() if key not in person.protected}
    if values and not person.protected and project.toss(0.3):
        person.fw("allow", *environment.options)
        person.fw("sync", "apply", *environment.options)
    elif values:
        person.fw("team", "push", *(name for _, name in values), *environment.options)
    project.shared |= values


def add_teammate(project, person, environment):
    """Most teams have a team file. In the others, everybody has their own keys."""
    if len(project.people) > 1:
        return
    if project.toss(0.75):
        start_team(project, person, environment)
    mate = project.clone("bob")
    project.people.append(mate)
    with project.step("add a teammate", *project.people):
        if project.shared is not None:
            admit_member(project, mate)
        mate.try_fw(["setup"])  # without a terminal, it fails if values are missing
        mate.choose_start()
        for name in project.list_stored_keys(DEVELOPMENT):
            if project.is_shared(DEVELOPMENT, name):
                mate.edit_plaintext(DEVELOPMENT, files.assign, name, project.shared[DEVELOPMENT, name])
            else:
                mate.messages.clear()  # he answers these by entering the keys
                _enter_own_key(project, mate, name)


def admit_member(project, mate):
    (project.root / "bob.pub").write_text(mate.fw("team", "key"))
    project.founder.fw("team", "add", mate.name, "../../bob.pub")
    project.publish(project.founder)


def _enter_own_key(project, person, name):
    value = project.draw_value(DEVELOPMENT)
    person.fw("setup", name, stdin=value)
    person.edit_plaintext(DEVELOPMENT, files.assign, name, value)
    person.stored[DEVELOPMENT, name] = value
    person.personal.add((DEVELOPMENT, name))


def share_or_keep(project, person, environment, name):
    """After somebody has stored a value, give it to the team or keep it personal, and commit."""
    key = (environment, name)
    was_shared = project.is_shared(*key)
    is_private = project.shared is None or key in person.protected or key in person.personal
    if not is_private and (not was_shared or project.toss(0.75)):
        _push_key(person, environment, name)
        announce_value(project, person, environment, name, person.stored[key])
        return
    if project.shared is not None:
        person.personal.add(key)
    project.publish(person)
    for other in _list_others_in(project, person, environment):
        if not was_shared and key not in other.stored and not other.has_edited(*key):
            _enter_own_key(project, other, name)


def _push_key(person, environment, name):
    """A copy that was outdated before the change is a conflict, and the person means the new value."""
    if person.try_fw(["team", "push", name, *environment.options]).status:
        person.fw("team", "push", name, "--force", *environment.options)


def change_team_value(project, person, environment):
    """Write straight to the team file."""
    names = [name for place, name in project.shared or {} if place is environment]
    names = [name for name in names if (environment, name) not in person.personal | person.protected]
    if not names:
        return
    name = project.random.choice(names)
    value = project.draw_value(environment)
    with project.step("change the team's value", *project.people):
        person.fw("set", name, "--store", "team", *environment.options, stdin=value)
        _receive_value(project, person, environment, name, value)
        announce_value(project, person, environment, name, value)


def announce_value(project, person, environment, name, value):
    project.shared[environment, name] = value
    project.publish(person)
    for other in _list_others_in(project, person, environment):
        _receive_value(project, other, environment, name, value)


def _receive_value(project, person, environment, name, value):
    """People keep a value that they have chosen for themselves, and a stored key that they have switched off."""
    key = (environment, name)
    if key in person.personal:
        return
    if files.has_only_comments(person.read(environment.file), name):
        person.edit_plaintext(environment, files.assign, name, value)
    if key not in person.protected and project.toss(0.5 if key in person.stored else 0.2):
        person.fw("team", "pull", name, *environment.options)
        person.stored[key] = value
    if files.is_switched_off(person.read_plaintext(environment), name):
        person.edit_plaintext(environment, files.assign, name, value)
        person.edit_plaintext(environment, files.switch_off, name)
    elif not person.has_edited(environment, name):
        person.edit_plaintext(environment, files.assign, name, value)


def forget_key(project, person, environment, name):
    """After somebody has deleted their copy of a key, delete it for everybody, as the team guide says."""
    key = (environment, name)
    was_shared = project.is_shared(*key)
    if was_shared:
        force = ["--force"] if key in person.personal or person.stored[key] != project.shared[key] else []
        person.fw("team", "push", name, "--prune", *force, *environment.options)
        del project.shared[key]
        if environment.options:  # a push leaves the line in a profile's file
            person.write(environment.file, files.remove(person.read(environment.file), name))
    project.publish(person)
    for other in _list_others_in(project, person, environment):
        if key in other.stored and was_shared and key not in other.personal | other.protected:
            other.fw("team", "pull", name, "--prune")
        elif key in other.stored:
            other.fw("delete", name, *environment.options)
        if name in files.SAMPLES or other.has_edited(*key):
            other.write(environment.file, files.remove(other.read(environment.file), name))
        elif was_shared and files.has_line(other.read(environment.file), name):
            other.try_fw(["setup"])  # as each start advises
    for each in (person, *_list_others_in(project, person, environment)):
        each.edit_plaintext(environment, files.remove, name)
        each.forget(environment, name)


def _list_others_in(project, person, environment):
    return [other for other in project.list_others(person) if environment in other.environments]
