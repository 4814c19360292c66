"""Print the token that `fw store-token` stored, for example for `TOKEN=$(fw get-token)`."""

from typing import TYPE_CHECKING

from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import NotFoundError
from factorywager.model import standard_names

from .get import ValueOptions, find_value, output_value

if TYPE_CHECKING:
    from .documents import ClipboardResult, Value


class Options(ValueOptions):
    pass


def run(session: Session, options: Options) -> Result[Value | ClipboardResult]:
    name = standard_names.API_TOKEN
    try:
        token = find_value(session, name)
    except NotFoundError as error:
        if error.name in (name, None):
            error.hint = "run `fw store-token` to store a token"
        raise
    return output_value(session, token, options)
