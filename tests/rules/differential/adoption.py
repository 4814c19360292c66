"""A team's first month. In every checkout, `fw setup` is the only step, and no difference may be left after it."""

from . import files, occasions, teamwork
from .apps import DEVELOPMENT, PRODUCTION
from .oracle import Finding


def list_intentions(project):
    intentions = (
        _share_everything,
        _join_with_plaintext,
        _change_key,
        _work_in_worktree,
        _rename_key,
        _delete_key,
        _deploy_from_ci,
    )
    return [(intention, project.founder, DEVELOPMENT) for intention in intentions]


def _share_everything(project, founder, environment):
    with project.step("fill in the file", founder):
        founder.edit_both(environment, files.assign, "PORT", "4100")
        for name in ("DB_PASSWORD", "SENTRY_TOKEN"):
            founder.stored[environment, name] = project.draw_value(environment)
            founder.edit_both(environment, files.assign, name, founder.stored[environment, name])
        founder.fw("import", "--force", environment.file)
    occasions.add_production(project, founder, environment)
    teamwork.start_team(project, founder, environment)


def _join_with_plaintext(project, founder, environment):
    mate = project.clone("bob")
    project.people.append(mate)
    with project.step("join with a plaintext file", mate):
        mate.edit_both(environment, lambda _: files.assign(founder.read_plaintext(environment), "PORT", "4200"))
        teamwork.admit_member(project, mate)
        mate.run_at_terminal("setup")
        mate.choose_start()


def _change_key(project, founder, environment):
    value = project.draw_value(environment)
    with project.step("change a key that was in a teammate's file", *project.people):
        founder.fw("set", "DB_PASSWORD", "--store", "team", stdin=value)
        project.shared[environment, "DB_PASSWORD"] = value
        project.publish(founder)
        for person in project.people:
            person.edit_plaintext(environment, files.assign, "DB_PASSWORD", value)


def _work_in_worktree(project, founder, _environment):
    occasions.add_worktree(project, "agent", founder.environments)


def _rename_key(project, founder, _environment):
    """Other lines are built from it. The teammate has no copy, and the founder's is outdated."""
    _retire_key(project, founder, str.replace, "rename", "DB_PASSWORD", "CACHE_PASSWORD")


def _delete_key(project, founder, _environment):
    _retire_key(project, founder, files.remove, "delete", "SENTRY_TOKEN")


def _retire_key(project, founder, edit, command, *names):
    (mate,) = project.list_others(founder)
    with project.step(f"a teammate runs {command}", *project.people):
        mate.run_at_terminal(command, *names)
        mate.write(".env.example", edit(mate.read(".env.example"), *names))
        project.publish(mate)
        for person in project.people:
            for environment in person.environments:
                person.edit_plaintext(environment, edit, *names)
        _expect_warning(project, founder, DEVELOPMENT, "`fw setup`")
        founder.fw("setup")


def _deploy_from_ci(project, founder, _environment):
    with project.step("run a CI job with a profile"):
        job = occasions.prepare_job(project)
        job.user.env["FACTORYWAGER_TEAM_IDENTITY_FILE"] = str(project.root / "ci-key")
        _expect_warning(project, job, PRODUCTION, ".env.production not found")
        founder.shell("git add -f .env.production")
        project.publish(founder)
        for mate in project.list_others(founder):  # if the app loads the new file, this start says that it edits .env
            mate.start_app(mate, DEVELOPMENT, {})
        job.shell("git pull -q; git clean -qfx")
        job.fw("setup")
        for name, value in founder.list_keys(DEVELOPMENT).items():
            job.edit_plaintext(DEVELOPMENT, files.assign, name, value)
        job.edit_plaintext(PRODUCTION, lambda _: founder.read_plaintext(PRODUCTION))
        project.compare(job, PRODUCTION)


def _expect_warning(project, person, environment, text):
    for _ in range(2):
        person.start_app(person, environment, {})
        if sum(text in message for message in person.messages.pop()) != 1:
            project.report(Finding("silent", f"{person.name}: a wrong start lacks its one warning with {text}"))
