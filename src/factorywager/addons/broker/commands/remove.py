"""Stop the broker from sending a secret in matching requests.

REQUEST is a rule as `fw agent rule list` shows it. You can omit it if the variable has only one rule. With --host, the
command removes a host that `fw agent rule add --host` has allowed.

The rest of factorywager.toml is left unchanged. If you have already run `fw allow` for the project, you do not need to
run it again.
"""

from typing import TYPE_CHECKING

from factorywager.addons.broker.rules.rule_change import RuleChange, plan_host_removal, plan_rule_removal
from factorywager.cli.options import DryRunOptions, ProjectOptions, option, optional
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.project.delivery import check_declared
from factorywager.project.manifest.requests import AllowedRequest, parse_request_rule
from factorywager.project.trust import Trust

from .add import parse_host_argument, parse_rule_argument

if TYPE_CHECKING:
    from factorywager.project.project import Project

    from .documents import RuleRemoved

_LIST_HINT = "run `fw agent rule list` to see the rules"


class Options(DryRunOptions, ProjectOptions):
    name: str | None = optional("NAME", "variable that holds the secret")
    request: AllowedRequest | None = optional(
        "REQUEST", "the rule to remove: [METHODS] HOST[/PATH]", read=parse_rule_argument
    )
    host: str | None = option("--host", "HOST[:PORT]", "stop allowing this host", read=parse_host_argument)


def run(session: Session, options: Options) -> Result[RuleRemoved]:
    if (options.host is None) == (options.name is None):
        raise ArgumentValueError(
            "missing argument NAME" if options.name is None else "--host cannot be used with NAME",
            hint="for example: `fw agent rule remove API_TOKEN` or `fw agent rule remove --host example.org`",
        )

    project = current.project(session)
    if options.name is None:
        change = _plan_host(project, str(options.host))
        what = f"the host {change.request}"
    else:
        change = _plan_rule(project, options.name, options.request)
        what = f"the rule {change.request} for {options.name}"

    if options.dry_run:
        change.change.write(dry_run=True)
    allowed = Trust().is_allowed(project) if options.dry_run else change.write(session.settings.profiles)
    # Without a record, no broker can be running with this project's rules.
    if not allowed and not options.dry_run and Trust().has_record(project):
        session.output.warning(f"a running agent keeps {what} until you review the manifest and run `fw allow`")

    path = change.file.display_path
    return Result(
        lambda: {
            "name": change.name,
            "request": change.request,
            "path": path,
            "removed": not options.dry_run,
            "allowed": allowed,
            "dry_run": options.dry_run,
        },
        note=f"{'Would remove' if options.dry_run else 'Removed'} {what} from {path}.",
    )


def _plan_host(project: Project, host: str) -> RuleChange:
    listed = [spelling for spelling in project.manifest.agents.get("hosts", ()) if spelling.lower() == host]
    if not listed:
        raise NotFoundError(f"{host} is not an allowed host", hint=_LIST_HINT)
    return plan_host_removal(project, listed)


def _plan_rule(project: Project, name: str, rule: AllowedRequest | None) -> RuleChange:
    check_declared(project.manifest, [name])
    declaration = project.manifest.declarations[name]
    rules = list(dict.fromkeys(declaration.requests))
    if not rules:
        raise NotFoundError(f"{name} has no rules", hint=_LIST_HINT)
    hint = f"specify one of: {', '.join(f'`{candidate}`' for candidate in rules)}"
    if rule is None and len(rules) > 1:
        raise ArgumentValueError(f"{name} has {len(rules)} rules", hint=hint)
    if rule is not None and rule not in rules:
        raise NotFoundError(f"{name} has no rule {rule}", hint=hint)
    spellings = [text for text in declaration.table["requests"] if parse_request_rule(text) == (rule or rules[0])]
    return plan_rule_removal(project, name, spellings)
