"""Intentions that change no value: importing, other ways of starting, branches, CI and leaving."""

import re

from . import apps, changes, files, teamwork
from .apps import DEVELOPMENT, PRODUCTION
from .checkout import Checkout, CommandFailedError


def import_project(project):
    """Commit an example, copy it, fill in some keys, and import."""
    founder = project.founder
    filled = [name for name in files.SAMPLES if name == "API_TOKEN" or project.toss(0.4)]
    values = {name: project.draw_value(DEVELOPMENT) for name in filled}
    with project.step("import", founder):
        committed = {".gitignore": ".env\n.env.production\n__pycache__\n", **project.app.files}
        for file, text in (committed | {".env.example": files.build_example(project.app, {})}).items():
            founder.write(file, text)
        founder.shell("git init -qb main; git add -A; git commit -qm Start")
        founder.edit_both(DEVELOPMENT, lambda _: files.build_example(project.app, values))
        if project.toss(0.3):
            _write_production(project)
        _import_files(founder, founder.environments)
        founder.choose_start()
        founder.shell("git init -qb main --bare ../../origin.git; git remote add origin ../../origin.git")
        founder.shell("git add -A; git commit -qm Import; git push -qu origin main")


def add_production(project, _person, _environment):
    founder = project.founder
    if PRODUCTION in founder.environments:
        return
    with project.step("add production", *project.people):
        _write_production(project)
        _import_files(founder, [PRODUCTION])
        if project.shared is not None:
            teamwork.push_keys(project, founder, PRODUCTION)
        project.publish(founder)


def _write_production(project):
    names = ["DB_PASSWORD", "API_TOKEN"]
    names += [name for name in ("STRIPE_KEY", "MAIL_PASSWORD") if project.toss()]
    values = {name: project.draw_value(PRODUCTION) for name in names}
    project.founder.environments.append(PRODUCTION)
    project.founder.edit_both(PRODUCTION, lambda _: files.build_production(project.app, values))


def _import_files(person, environments, *options):
    person.fw("import", *options, *(environment.file for environment in environments))
    for environment in environments:
        person.stored |= {(environment, name): value for name, value in person.list_keys(environment).items()}


def set_variable(project, person, environment):
    """``NAME=value COMMAND``."""
    with project.step("set a variable in the shell"):
        project.compare(person, environment, variables=_draw_variable(project, person))


def export_to_shell(project, person, environment):
    variables = _draw_variable(project, person) if project.toss() else {}
    with project.step("export to a shell"):
        project.compare(person, environment, start=apps.start_after_export, variables=variables)


def _draw_variable(project, person):
    name = project.random.choice(["PORT", "API_HOST", *person.list_keys(DEVELOPMENT)])
    if name in files.SETTINGS:
        return {name: str(project.random.randrange(4000, 9000))}
    return {name: project.draw_value(DEVELOPMENT)}


def work_on_branch(project, person, environment):
    """Change a key on a topic branch, look at the main branch, and merge. Nobody else works meanwhile."""
    if len(project.people) > 1:
        return
    project.publish(person)  # advice that was followed may have changed the manifest
    person.shell("git switch -qC topic")
    project.branch = "topic"
    project.random.choice([changes.add_key, changes.fill_blank, changes.change_key])(project, person, environment)
    project.branch = "main"
    with project.step("switch to the main branch", person):
        person.shell("git diff --quiet || git commit -qam Change")
        person.shell("git switch -q main")
    with project.step("merge a branch", person):
        person.shell("git merge -q topic; git push -q origin main")


def visit_old_branch(project, person, _environment):
    """It may be older than the import, or have an older team file.

    That file has the older values, as the team guide says, while the plaintext ``.env`` ignores branches. So only
    the person's own, current values are compared there, and a pull must leave them alone.
    """
    project.publish(person)
    count = int(person.shell("git rev-list --count main"))
    if count == 1:
        return
    with project.step("switch to an old branch"):
        person.shell(f"git switch -qC old main~{project.random.randrange(1, count)}")
        ignored = []
        if person.shell("git diff --name-only main -- factorywager.team"):
            current = [name for name in files.KEYS if _has_current_copy(project, person, name)]
            ignored = [name for name in files.NAMES if files.BUILT_FROM.get(name, name) in {*files.KEYS} - {*current}]
            for name in current:
                person.try_fw(["team", "pull", name, "--prune"])
        changes = person.shell("git diff -U0 main -- '*factorywager.toml'")
        deleted = [name for name in files.KEYS if f"\n+{name} " in changes and (DEVELOPMENT, name) not in person.stored]
        project.compare(person, DEVELOPMENT, ignored=ignored, deleted=deleted)
    with project.step("switch back", person):
        person.shell("git switch -q --discard-changes main")


def _has_current_copy(project, person, name):
    key = (DEVELOPMENT, name)
    return key in person.stored and (key in person.personal or person.stored[key] == project.shared.get(key))


def run_ci_job(project, person, environment):
    """A fresh clone copies the example, and gets the team's keys through ``GITHUB_ENV``."""
    teamwork.start_team(project, person, environment)
    if project.shared is None:
        return
    is_all_shared = all(project.is_shared(DEVELOPMENT, name) for name in project.list_stored_keys(DEVELOPMENT))
    if project.app.is_container and not is_all_shared:  # `env_file` never gets a variable of the job itself
        return
    with project.step("run a CI job"):
        job = prepare_job(project)
        secrets = {"FACTORYWAGER_TEAM_IDENTITY_FILE": str(project.root / "ci-key")}
        for name in project.list_stored_keys(DEVELOPMENT):
            if not project.is_shared(DEVELOPMENT, name):
                secrets[name] = project.draw_value(DEVELOPMENT)  # a repository secret
            job.edit_plaintext(DEVELOPMENT, files.assign, name, secrets.get(name) or project.shared[DEVELOPMENT, name])
        if not project.compare(job, DEVELOPMENT, inherited=secrets).has_started():
            return
        inherited = secrets | _load_secrets(job, secrets)
        project.compare(job, DEVELOPMENT, inherited=inherited, start=apps.start_without_fw)
        production = project.list_stored_keys(PRODUCTION)
        is_shared = all(project.is_shared(PRODUCTION, name) and name not in secrets for name in production)
        if production and is_shared and not project.app.names_production:
            _drop_development_keys(job, secrets)
            for name in production:
                job.edit_plaintext(PRODUCTION, files.assign, name, project.shared[PRODUCTION, name])
            job.edit_plaintext(PRODUCTION, files.assign, "LOG_LEVEL", "warning")  # git does not have that file
            _deploy_from_job(project, job, inherited)


def _drop_development_keys(job, secrets):
    """A deployment's job has the example and its repository's secrets, and none of the team's for development."""
    job.edit_plaintext(DEVELOPMENT, lambda _: job.read(".env.example"))
    for name in files.KEYS:
        if name in secrets:
            job.edit_plaintext(DEVELOPMENT, files.assign, name, secrets[name])


def _deploy_from_job(project, job, inherited):
    """The start may stop for a required key that only development has. Giving production a value must help."""
    comparison = project.compare(job, PRODUCTION, inherited=inherited, start=apps.start_deployment)
    if comparison.has_started():
        return
    for name in [each.name for each in comparison.remaining if project.is_shared(DEVELOPMENT, each.name)]:
        value = project.shared[DEVELOPMENT, name]
        job.fw("set", name, *PRODUCTION.options, stdin=value, variables=inherited)
        job.edit_plaintext(PRODUCTION, files.assign, name, value)
    if not project.compare(job, PRODUCTION, inherited=inherited, start=apps.start_deployment).has_started():
        raise CommandFailedError("the job does not start with production's own values")


def prepare_job(project):
    founder = project.founder
    if not (project.root / "ci-key").exists():
        founder.shell("ssh-keygen -q -t ed25519 -N '' -C ci -f ../../ci-key")
        founder.fw("team", "add", "ci", "../../ci-key.pub")
        project.publish(founder)
    job = project.clone(f"job{len(project.steps)}")
    job.user.env |= {"CI": "true", "GITHUB_ACTIONS": "true"}
    job.shell("cp .env.example .env")
    return job


def _load_secrets(job, secrets):
    """Run the step "Load secrets" of the guide, and return what GitHub gives to later steps."""
    path = job.user.home / "github-env"
    path.touch()
    job.fw("export", "--secrets", "--format", "github", variables=secrets | {"GITHUB_ENV": str(path)})
    job.record("# later steps get the variables in that file")
    entries = re.finditer(r"(?ms)^(\w+)(?:=([^\n]*)|<<(\S+)\n(.*?)\n\3)$", path.read_text())
    return {entry[1]: entry[2] or entry[4] or "" for entry in entries}


def leave_and_return(project, person, _environment):
    edited = [name for name in files.KEYS for each in person.environments if person.has_edited(each, name)]
    if edited or person.known or person is not project.founder:
        return
    _leave(project, person)
    with project.step("import again", *project.people):
        _import_files(person, person.environments, "--force")
        person.choose_start()
        project.publish(person)


def leave_for_good(project):
    """The founder leaves first, so her teammate, and sometimes her worktree, must go on working."""
    founder = project.founder
    if project.toss(0.3):
        project.people.append(add_worktree(project, "worktree", [DEVELOPMENT]))
    _leave(project, founder)
    for mate in project.people:
        if mate.user is not founder.user:
            _leave(project, mate)


def add_worktree(project, name, environments):
    """It gets only `fw setup`, unless keys were typed into the file, so that this does not copy it."""
    founder = project.founder
    worktree = Checkout(name, project.root, project.app, project.script, founder.user)
    worktree.known = set(founder.known)
    worktree.environments = environments
    with project.step("add a worktree", worktree):
        founder.shell(f"git worktree add -qb {name} ../../{name}/shop")
        for environment in environments:
            (worktree.plaintext / environment.file).write_text(founder.read_plaintext(environment))
        is_refused = "so you get at most the example's settings" in " ".join(worktree.try_fw(["setup"]).err.split())
        if is_refused or not re.search(r"fw://|FW_", founder.read(".env")):
            founder.shell(f"cp .env ../../{name}/shop")
        worktree.choose_start()
    return worktree


def _leave(project, person):
    with project.step("leave", person, *project.list_others(person)):
        person.try_fw(["import", "--undo", "--all"])
        person.start_app = apps.start_without_fw
