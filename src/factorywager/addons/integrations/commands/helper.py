"""Act as a credential helper for git, Docker and other tools.

You do not normally run this yourself: `fw integrate TOOL` configures the tool to call it. Input and output follow the
tool's own protocol. Credentials are stored in the service com.factorywager.helpers, unless you specify `--service`.
"""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, cast

from factorywager.addons.integrations import registry
from factorywager.cli.command_session import CommandSession
from factorywager.cli.options import CommonOptions, argument, flag, remaining
from factorywager.cli.output import write
from factorywager.cli.reader import parse_options
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model import Secret
from factorywager.model.credential_request import HELPER_TOOLS, CredentialRequest, ToolReply, require_single_line
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.settings import FORWARDED_STORE, has_broker_address
lazy from factorywager.addons.integrations.helpers.failures import record_failure
lazy from factorywager.addons.integrations.helpers.git import find_approved_login
lazy from factorywager.addons.integrations.helpers.git_plaintext import erase_plaintext, may_save_plaintext
lazy from factorywager.addons.integrations.helpers.lookup import has_credentials, respond
lazy from factorywager.addons.integrations.helpers.ssh_agent import ADD_KEY, add_key
lazy from factorywager.addons.integrations.placeholders import should_answer
lazy from factorywager.cli.terminal.secret_input import read_stdin
lazy from factorywager.stores.forwarded.own_store import find_local_store
lazy from factorywager.system.files.reading import read_file_text

if TYPE_CHECKING:
    from factorywager.addons.integrations.interfaces import ForwardingTool, GreetingTool, Tool
    from factorywager.operations import Operations


class Options(CommonOptions):
    tool: str = argument("TOOL", f"the calling tool: {', '.join(HELPER_TOOLS)}", choices=HELPER_TOOLS)
    words: tuple[str, ...] = remaining("WORD", "arguments added by the tool (get, store, …), or the name of the secret")
    cargo_plugin: bool = flag("--cargo-plugin", help="ignored; cargo passes this option")


def run(session: Session, options: Options) -> Result[None]:
    session.output.quiet = True  # tools show on every call what is written to standard error
    session.purpose = options.tool
    session.output.as_json = False  # the tool's protocol sets the form of the answer
    if options.tool == "askpass" and len(options.words) == 2:  # a prompt, which a server may write, is one word
        if options.words[0] == ADD_KEY:
            session.run(add_key(options.words[1], os.environ))
            return Result()
    tool = registry.helper(options.tool)
    if hasattr(tool, "GREETING"):
        reply = _greet_and_reply(session, options, cast("GreetingTool", tool))
    else:
        data = _read_input(session) if tool.reads(options.words) else b""
        reply = _reply(session, options, tool, data)
        # If the store did not take the login, git's own file may get its only copy.
        if options.tool == "git" and reply.status == 0:
            _erase_git_plaintext(session, options, data)
    return Result(value=Secret(reply.data), newline=False, status=reply.status)


def _erase_git_plaintext(session: Session, options: Options, data: bytes) -> None:
    """Keep the login that git has just used out of the file of a `git credential-store` that it calls next."""
    login = find_approved_login(options.words, data)
    if login is None or has_broker_address():  # behind the broker, git has only a placeholder
        return
    if may_save_plaintext(os.environ):
        warnings = session.run(erase_plaintext(login, os.environ))
        session.output.quiet = False
        for warning in warnings:
            session.output.warning(warning)


def _greet_and_reply(session: Session, options: Options, tool: GreetingTool) -> ToolReply:
    """Greet, then answer one line, with the options that it has besides those of the command line."""
    write(tool.GREETING)
    data = _read_input(session, line=True)
    try:
        more = tool.options(data)
        if more:
            options = parse_options(Options, [options.tool, *options.words, *more], f"fw helper {options.tool}")
            session = CommandSession(session.command, options, session.output, ends_process=session.ends_process)
    except FactoryWagerError as error:
        return _report_failure(session, options, tool, error)
    try:
        return _reply(session, options, tool, data)
    finally:
        if more:
            session.close()


def _reply(session: Session, options: Options, tool: Tool, data: bytes) -> ToolReply:
    places: Sequence[str] = ()
    try:
        question = tool.question(options.words, data, os.environ)
        if isinstance(question, ToolReply):
            return question
        if hasattr(tool, "is_own") and not cast("ForwardingTool", tool).is_own(question, _read_parent_name(session)):
            raise ArgumentValueError(
                "rejected a git or sudo password prompt that came through ssh",
                hint="the remote server may have sent this prompt; run the command in a terminal to see it",
            )
        places = question.places
        if has_broker_address():
            if not should_answer(question, _read_parent_name(session)):
                return ToolReply()
        if question.action != "store":
            session.allow_protected(program=[options.tool])
        elif question.value is None:
            question = question._replace(value=_prompt_for_value(session, question))
        service = options.service or HELPERS_SERVICE
        return session.run(respond(_choose_store(session, service, question), service, tool, question))
    except FactoryWagerError as error:
        return _report_failure(session, options, tool, error, *places[:1])


def _choose_store(session: Session, service: str, question: CredentialRequest) -> Operations:
    """Under `fw project ssh`, credentials that were not forwarded come from this machine's own store."""
    if session.settings.store == FORWARDED_STORE:
        name = find_local_store(session.settings)
        if name is not None and not session.run(has_credentials(session.operations, service, question)):
            own_session = session.get_cached(lambda _: session.open_store(name))
            if session.run(has_credentials(own_session, service, question)):
                return own_session
    return session.operations


def _read_parent_name(session: Session) -> str:
    """The name of the program that has started this one; empty where the system does not report it."""
    return read_file_text(f"/proc/{session.parent_pid}/comm", 64).strip()


def _prompt_for_value(session: Session, question: CredentialRequest) -> Secret:
    """The value to store, typed at the terminal: the tool has standard input."""
    value = session.prompts.secret(question.prompt)
    with value.bytes as view:
        require_single_line(bytes(view), question.tool)
    return value


def _report_failure(
    session: Session, options: Options, tool: Tool, error: FactoryWagerError, place: str = ""
) -> ToolReply:
    record_failure(options.tool, place, error)
    reply = tool.failed(error)
    if not reply.contains_error:
        session.output.error(error)
    return reply


def _read_input(session: Session, *, line: bool = False) -> bytes:
    with Secret.adopt(read_stdin(session.start_deadline(), line=line)).lease() as view:
        return bytes(view)
