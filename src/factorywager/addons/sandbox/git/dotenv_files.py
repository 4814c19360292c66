"""Find a repository's private dotenv files, so that a sandbox can hide those of other projects."""

import os

from factorywager.project.dotenv.syntax.file_names import is_dotenv_example

from .config import GitRunner
from .user_config import select_environment


def list_untracked_dotenv_files(git: GitRunner, top: str) -> list[str]:
    """Return the ``.env*`` files that git does not track. If git cannot say, return all but the examples."""
    words = ("ls-files", "-z", "--others", "--", ":(glob)**/.env*")
    listing = git.run(*words, directory=top, environment=select_environment())
    if listing.status == 0:
        return [f"{top}/{name}" for name in os.fsdecode(listing.output).split("\0")[:-1]]
    paths = []
    for folder, _, names in os.walk(top):
        paths += [f"{folder}/{name}" for name in names if name.startswith(".env") and not is_dotenv_example(name)]
    return paths
