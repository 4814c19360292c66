"""Choose the function that finds environment reads in a file, by its name or its ``#!`` line."""

import re
from collections.abc import Callable, Iterator
from importlib import import_module
from typing import Final

from .env_read import EnvRead

type EnvReader = Callable[[str], Iterator[EnvRead]]

_BY_EXTENSION: Final = {
    "py": "python.find_reads",
    "pyw": "python.find_reads",
    "ipynb": "python.find_notebook_reads",
    **dict.fromkeys(
        ("js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx", "vue", "svelte", "astro"), "javascript.find_reads"
    ),
    "go": "go.find_reads",
    "php": "calls.php",
    **dict.fromkeys(("java", "kt", "kts", "scala", "groovy"), "calls.java"),
    "cs": "calls.csharp",
    "prisma": "calls.prisma",
    "rs": "calls.rust",
    **dict.fromkeys(("ex", "exs"), "calls.elixir"),
    **dict.fromkeys(("rb", "rake", "ru", "gemspec"), "ruby.find_reads"),
    "erb": "ruby.find_template_reads",
    **dict.fromkeys(("sh", "bash", "zsh", "ksh"), "shell.find_reads"),
}
_BY_NAME: Final = {"Rakefile": "ruby.find_reads", "Gemfile": "ruby.find_reads", ".envrc": "shell.find_reads"}
_SPRING: Final = re.compile(r"(?:application|bootstrap)(?:-[\w-]+)?\.(?:ya?ml|properties)")  # and Quarkus, Micronaut


def find_reader(file: str, head: str) -> EnvReader | None:
    """The reader of a file that is not for Compose; ``None`` if it has none.

    Args:
        file: its name, without its directory.
        head: its first characters, for ``#!``.
    """
    named = _BY_NAME.get(file)
    extension = file.rpartition(".")[2].lower() if "." in file.lstrip(".") else ""
    if named is None and _SPRING.fullmatch(file):
        named = (
            "configurations.find_properties_reads" if extension == "properties" else "configurations.find_spring_reads"
        )
    elif named is None and extension in ("yml", "yaml"):
        named = "configurations.find_yaml_reads"
    named = named or _BY_EXTENSION.get(extension) or _find_by_interpreter(head)
    if named is None:
        return None

    module, _, name = named.partition(".")
    reader: EnvReader = getattr(import_module(f".{module}", __package__), name)
    return reader


def _find_by_interpreter(head: str) -> str | None:
    shebang = re.match(r"#!\s*(?:\S*/)?(?:env\s+(?:-S\s+)?)?(?:\S*/)?([a-z]+)[0-9.]*\b", head)
    if shebang is None:
        return None
    return {
        "python": "python.find_reads",
        "ruby": "ruby.find_reads",
        "node": "javascript.find_reads",
        "bun": "javascript.find_reads",
        "deno": "javascript.find_reads",
        **dict.fromkeys(("sh", "bash", "zsh", "dash", "ksh"), "shell.find_reads"),
    }.get(shebang[1])
