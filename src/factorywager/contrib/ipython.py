"""``%load_ext factorywager``: load secrets into notebook variables, and mask them in the notebook's output."""

import re
from argparse import ArgumentParser
from typing import TYPE_CHECKING, Any, NoReturn
lazy import os

from IPython.core.error import UsageError

from factorywager.errors import FactoryWagerError
lazy from factorywager.api import project
lazy from factorywager.blocking import Secrets
lazy from factorywager.flow import blocking
lazy from factorywager.model import Ref
lazy from factorywager.project.nested_runs.inheritance import build_record_variables
lazy from factorywager.project.outcome import reveal_and_wipe

from .redaction import Redactor

if TYPE_CHECKING:
    from collections.abc import Callable


def load_ipython_extension(shell: Any) -> None:
    """Register ``%secrets``, and mask its values in all kernel messages: output, errors and inspections.

    Nothing is masked in terminal IPython, which does not save its output.
    """
    redactor = Redactor({})
    kernel = getattr(shell, "kernel", None)
    if kernel is not None:
        kernel.session.pack = _wrap_packer(kernel.session.pack, redactor)
    shell.register_magic_function(_SecretsMagic(shell, redactor).magic, "line", "secrets")


def _wrap_packer(pack: Callable[[Any], bytes], redactor: Redactor) -> Callable[[Any], bytes]:
    """The serializer of the kernel's messages, with masked values."""
    return lambda message: pack(redactor.within(message))


class _Parser(ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise UsageError(message)


class _SecretsMagic:
    def __init__(self, shell: Any, redactor: Redactor) -> None:
        self._shell = shell
        self._redactor = redactor
        self._parser = _Parser("%secrets", add_help=False)
        self._parser.add_argument("names", nargs="*")
        self._parser.add_argument("--service")
        self._parser.add_argument("--env", action="store_true")

    def magic(self, line: str) -> None:
        """Make variables of secrets: ``%secrets [NAME ...] [--service SERVICE] [--env]``.

        Without names, of all that the project declares; with ``--service``, of the entries of that service, where
        ``api-token`` becomes ``api_token``.  ``--env`` sets environment variables instead, which ``!commands`` see.
        """
        arguments = self._parser.parse_args(line.split())
        try:
            values, hidden = _load_values(arguments.names, arguments.service)
        except FactoryWagerError as error:
            raise UsageError(f"{error} ({error.hint})" if error.hint else str(error)) from None
        self._redactor.add(hidden)
        if arguments.env:
            os.environ.update({**values, **build_record_variables(values, None)})
        else:
            self._shell.push({re.sub(r"\W", "_", name): value for name, value in values.items()})


def _load_values(names: list[str], service: str | None) -> tuple[dict[str, str], dict[str, str]]:
    """The values of these names, and those of them that are hidden.

    Raises:
        NotFoundError, StoreError: they cannot be had.
    """
    if service is None:
        choose = (lambda _: dict.fromkeys(names, True)) if names else None
        outcomes = blocking.run(project.read_variables({}, choose))
        texts = reveal_and_wipe(outcomes)
        return texts, {name: text for name, text in texts.items() if outcomes[name].declaration.secret}
    with Secrets(service=service) as secrets:
        values = secrets.get_many(service, names or None)
        for name in names:
            if values.get(name) is None:  # raises the error of a protected or damaged secret
                raise secrets.operations.missing(Ref(service, name))
    return values, values
