"""Entry points that other tools run under a fixed name. Each is ``factorywager helper TOOL``."""

from .main import program

# Nothing else here: `program` prepares the interpreter before anything large is imported.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import NoReturn


def _helper(*words: str) -> Callable[[], NoReturn]:
    return lambda: program("helper", *words)


git = _helper("git")
docker = _helper("docker")
cargo = _helper("cargo")
terraform = _helper("terraform")
# the arguments of these are an entry's name or a question, and may begin with a dash
askpass = _helper("askpass", "--")
ansible = _helper("ansible", "--")
bazel = _helper("bazel", "--")
