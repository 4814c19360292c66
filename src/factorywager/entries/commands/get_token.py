"""Print the token that `fw store-token` stored, for example for `TOKEN=$(fw get-token)`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.results import Result
from ...cli.session import Session
from ...errors import NotFoundError
from ...model import Ref, standard_names
from .get import ValueOptions, printed, read_own
from .shortcuts import service_of

if TYPE_CHECKING:
    from .documents import Copied, Value


class Options(ValueOptions):
    pass


def run(session: Session, options: Options) -> Result[Value | Copied]:
    name = standard_names.API_TOKEN
    session.tolerate_broken_manifest((name,))
    session.allow_protected()
    try:
        found = read_own(session, name, Ref(service_of(session, (name,)), name))
    except NotFoundError as error:
        if error.name == name:
            error.hint = "run `fw store-token` to store a token"
        raise
    return printed(session, found, options)
