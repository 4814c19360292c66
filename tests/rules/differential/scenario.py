"""A seeded random scenario of intentions, and its report."""

from . import apps, changes, occasions, teamwork
from .checkout import CommandFailedError
from .oracle import Finding
from .project import AppStoppedError, Project

STEPS = 14  # a scenario ends after the intention that reaches this number, and then everybody leaves

# How often people do each, relative to the others. In this order, each makes sense after those before it.
WEIGHTS = {
    changes.fill_blank: 4,
    changes.add_key: 3,
    changes.change_key: 4,
    changes.restore_key: 1,
    changes.copy_key: 1,
    changes.rename_key: 1,
    changes.try_value: 1,
    occasions.work_on_branch: 2,
    occasions.leave_and_return: 1,
    changes.type_value: 2,
    changes.import_typed_values: 3,
    changes.remove_key: 2,
    occasions.add_production: 2,
    changes.edit_setting: 2,
    occasions.set_variable: 2,
    occasions.export_to_shell: 2,
    occasions.run_ci_job: 1,
    teamwork.add_teammate: 2,
    changes.rotate_key: 2,
    teamwork.change_team_value: 2,
    changes.drop_personal_key: 1,
    occasions.visit_old_branch: 1,
    changes.protect_key: 1,
    changes.switch_line: 2,
}


def draw_intentions(project):
    while len(project.steps) < STEPS:
        (intention,) = project.random.choices(list(WEIGHTS), list(WEIGHTS.values()))
        person = project.random.choice(project.people)
        yield intention, person, project.random.choice(person.environments)


def list_every_intention(project):
    """The founder does everything once, in development."""
    return [(intention, project.founder, apps.DEVELOPMENT) for intention in WEIGHTS]


def run_scenario(root, app_name, seed, plan=draw_intentions):
    """Return the project after the scenario. A difference does not end it, but a command that fails does."""
    project = Project(root, apps.APPS[app_name], seed)
    try:
        occasions.import_project(project)
        for intention, person, environment in plan(project):
            intention(project, person, environment)
        occasions.leave_for_good(project)
    except CommandFailedError as error:
        project.report(Finding("failure", str(error)))
    except AppStoppedError:
        project.script.append("# The scenario ends here, because an app does not start.")
    return project


def format_findings(project):
    return "\n".join(f"{finding.kind} in '{title}': {finding.text}" for finding, title, _ in project.findings)


def format_script(project):
    """The steps up to the first finding. Each person has their own HOME, and works in NAME/shop."""
    end = project.findings[0][2] if project.findings else None
    return "\n".join(project.script[:end])


def format_figures(projects):
    steps = sum(len(project.steps) for project in projects)
    warned = sum(len(project.warned) for project in projects)
    return f"{steps} steps, of which {warned} needed a warning ({warned / steps:.1%})"
