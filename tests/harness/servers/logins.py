"""Ask a server whether a login works."""

from collections.abc import Callable
from contextlib import AbstractContextManager

from factorywager.detection.login import Login
from factorywager.errors import AuthenticationError


def can_log_in(open_session: Callable[[Login], AbstractContextManager[object]], login: Login) -> bool:
    """Whether the server accepts the login. Any other failure, such as a refused connection, is raised."""
    try:
        with open_session(login):
            return True
    except AuthenticationError:
        return False
