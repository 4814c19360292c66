"""Allow the broker to send a secret in matching requests.

Rules apply to commands started with `fw agent run` and to `fw agent mcp`. REQUEST is a host, such as `api.example.com`,
optionally with methods and a path: `GET,POST api.example.com/repos/*/issues`. It defaults to the API of the token's
issuer, or to the server in a webhook, PostgreSQL or Redis URL.

With --host, it allows connections to a host that the sandbox or `others = "refuse"` blocks. No secret is sent there.
Without a port, HOST stands for ports 443 and 80.

The change to factorywager.toml is shown for confirmation, so this command needs a terminal. If you have already run
`fw allow` for the project, you do not need to run it again. To remove a rule, use `fw agent rule remove`.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from factorywager.addons.broker.rules.rule_change import RuleChange, plan_host, plan_rule
from factorywager.addons.broker.rules.suggestions import list_sdk_settings, suggest_rule
from factorywager.cli.options import DryRunOptions, ProjectOptions, option, optional
from factorywager.cli.output import write_stderr
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, CanceledError, InteractionNotAllowedError
from factorywager.model.fields import InvalidValueError
from factorywager.model.ref import escape_text
from factorywager.model.shell import quote_argument
from factorywager.project.delivery import check_declared
from factorywager.project.manifest.requests import AllowedRequest, parse_host, parse_request_rule
from factorywager.project.trust import Trust
lazy from factorywager.detection.tokens import ISSUER_API_PATTERNS, identify_token
lazy from factorywager.project.kinds.registry import parse_type

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.project import Project

    from .documents import RuleAdded


def parse_rule_argument(
    text: str, read: Callable[[str], AllowedRequest] = parse_request_rule, what: str = "rule"
) -> AllowedRequest:
    """Parse a rule from the command line, rejecting one that contains a secret."""
    if identify_token(text) is not None:
        raise ArgumentValueError(
            f"the {what} contains what looks like a secret, which must not be committed in factorywager.toml"
        )
    try:
        return read(text)
    except InvalidValueError as error:
        raise ArgumentValueError(f"the {what} {error}") from None


def parse_host_argument(text: str) -> str:
    """Validate a host from the command line, and return it in lowercase."""
    parse_rule_argument(text, parse_host, "host")
    return text.lower()


class Options(DryRunOptions, ProjectOptions):
    name: str | None = optional("NAME", "variable that holds the secret")
    request: AllowedRequest | None = optional(
        "REQUEST", "requests that may use the secret: [METHODS] HOST[/PATH]", read=parse_rule_argument
    )
    host: str | None = option(
        "--host", "HOST[:PORT]", "allow connections to this host, without any secret", read=parse_host_argument
    )


def run(session: Session, options: Options) -> Result[RuleAdded]:
    if options.host is not None and options.name is None:
        return _add_host(session, options, options.host)
    if options.host is not None or options.name is None:
        raise ArgumentValueError(
            "missing argument NAME" if options.name is None else "--host cannot be used with NAME",
            hint="for example: `fw agent rule add API_TOKEN api.example.com` or `fw agent rule add --host example.org`",
        )

    project = current.project(session)
    check_declared(project.manifest, [options.name])
    declaration = project.manifest.declarations[options.name]
    if not declaration.allows_delivery("broker"):
        raise ArgumentValueError(
            f"{options.name} cannot be used through the broker because it has deliver = {declaration.delivery!r}",
            hint=f'to allow it in requests, set `deliver = "broker"` for {options.name} in factorywager.toml',
        )

    rule = options.request or _propose_rule(session, declaration)
    summary = f"{options.name} can be used in {'these requests:' if rule.methods else 'requests to'} {rule}"
    if rule in declaration.requests:
        place = project.manifest.origin(options.name, "requests")[-1]
        allowed = Trust().is_allowed(project)
        return _build_result(
            options, str(rule), place.rsplit(":", 2)[0], allowed, [f"This rule already exists in {place}."], added=False
        )

    change = plan_rule(project, options.name, str(rule))
    return _apply_change(session, options, project, change, [summary, *list_sdk_settings(rule.host)])


def _add_host(session: Session, options: Options, host: str) -> Result[RuleAdded]:
    project = current.project(session)
    change = plan_host(project, host)
    if host in project.manifest.agents.get("hosts", ()):
        allowed = Trust().is_allowed(project)
        later = "" if allowed else "; review the file, then run `fw allow`"
        notes = [f"{host} is already listed in {change.file.display_path}{later}."]
        return _build_result(options, host, change.file.display_path, allowed, notes, added=False)
    return _apply_change(session, options, project, change, [f"Commands behind the broker can connect to {host}"])


def _apply_change(
    session: Session, options: Options, project: Project, change: RuleChange, outcome: list[str]
) -> Result[RuleAdded]:
    rule, path = change.request, change.file.display_path
    if options.dry_run:
        change.change.write(dry_run=True)
        notes = [*change.difference, "Would add the rule."]
        return _build_result(options, rule, path, Trust().is_allowed(project), notes, added=False)

    if not session.can_prompt_at_terminal:
        raise InteractionNotAllowedError(
            "adding a rule requires your confirmation, but there is no terminal",
            hint=f"run this in a terminal: fw agent rule add {change.name or '--host'} {quote_argument(rule)}",
        )

    for line in change.difference:  # a part of the question, so `--quiet` does not hide it
        write_stderr(escape_text(line))
    if not session.prompts.confirm("Add this rule?"):
        raise CanceledError("nothing was changed")

    allowed = change.write(session.settings.profiles)
    later = "" if allowed else " after you review factorywager.toml and run `fw allow`"
    return _build_result(options, rule, path, allowed, [f"{outcome[0]}{later}.", *outcome[1:]], added=True)


def _build_result(
    options: Options, rule: str, path: str, allowed: bool, notes: list[str], *, added: bool
) -> Result[RuleAdded]:
    return Result(
        lambda: {
            "name": options.name or "",
            "request": rule,
            "path": path,
            "added": added,
            "allowed": allowed,
            "dry_run": options.dry_run,
        },
        note=notes,
    )


def _propose_rule(session: Session, declaration: Declaration) -> AllowedRequest:
    """The rule that fits the value, or the API of the issuer in the type or name; else the user is asked."""
    kind, options = parse_type(declaration.type)
    issuer = options.get("issuer") if kind.name == "token" else None
    words = declaration.variable.lower().split("_")
    possible_issuers = [issuer] if issuer else words
    api = next((ISSUER_API_PATTERNS[name] for name in possible_issuers if name in ISSUER_API_PATTERNS), None)
    # Reading a value can prompt or start a lease, so only where the name is not enough.
    needs_value = api is None or not {"url", "uri", "webhook", "hook", "sid"}.isdisjoint(words)
    if needs_value and (rule := _suggest_for_value(session, declaration.variable)):
        return rule
    if api is not None:
        return parse_request_rule(api)
    if not session.can_prompt_at_terminal:
        raise ArgumentValueError(
            f"cannot tell which API {declaration.variable} is for",
            hint=f"specify the host, for example: fw agent rule add {declaration.variable} api.example.com",
        )
    return parse_rule_argument(
        session.prompts.line(f"Host that may receive {declaration.variable} (for example, api.example.com)")
    )


def _suggest_for_value(session: Session, variable: str) -> AllowedRequest | None:
    outcome = session.run(current.resolver(session).resolve_all([variable]))[variable]
    if outcome.value is None:
        return None
    with outcome.value.bytes as view:
        rule = suggest_rule(bytes(view))
    outcome.value.wipe()
    return rule
