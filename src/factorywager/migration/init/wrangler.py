"""Read the required secrets from a Cloudflare Workers configuration.

`wrangler dev` and Cloudflare's Vite plugin give a Worker the variables in `.env`.  They pass on the process environment
only if ``CLOUDFLARE_INCLUDE_PROCESS_ENV`` is set.  If `.dev.vars` exists, they read nothing else
(developers.cloudflare.com, "Environment variables and secrets").
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final
lazy import tomllib

from factorywager.errors import CorruptError
from factorywager.formats.structured.json_text import blank_comments
from factorywager.project.survey.env_reads.env_read import VARIABLE_NAME
from factorywager.system.files.reading import decode_file_text

from .foreign_manifests import ForeignDeclaration, IncludedFile

FILES: Final = ("wrangler.toml", "wrangler.json", "wrangler.jsonc")
_ABOUT: Final = "makes Wrangler pass environment variables to Workers in local development"


def read_wrangler(raw: bytes, file: str) -> Iterator[ForeignDeclaration]:
    """The secrets that ``secrets.required`` names, and the variable with which Workers get them from `run`.

    Raises:
        CorruptError: it is not valid.
    """
    text = decode_file_text(raw)
    try:
        secrets = parse_config(text, file).get("secrets")
    except ValueError, RecursionError:
        raise CorruptError(
            f"cannot parse {file}", hint="fix the file, or choose which files to read (sources=)"
        ) from None

    keys = {"about": _ABOUT, "secret": False, "default": "true"}
    yield ForeignDeclaration("CLOUDFLARE_INCLUDE_PROCESS_ENV", 1, keys)

    required = secrets.get("required") if isinstance(secrets, Mapping) else None
    if not isinstance(required, list):
        return
    for name in required:
        if isinstance(name, str) and VARIABLE_NAME.fullmatch(name):
            yield ForeignDeclaration(name, text.count("\n", 0, text.find(name)) + 1, {})


def list_includes(raw: bytes, file: str) -> Sequence[IncludedFile]:
    """Return nothing: a Wrangler configuration includes no other file."""
    return ()


def parse_config(text: str, file: str) -> Mapping[str, Any]:
    """Parse TOML, or JSON with comments and trailing commas.

    Raises:
        ValueError, RecursionError: it is not valid.
    """
    config = tomllib.loads(text) if file.endswith(".toml") else json.loads(blank_comments(text))
    return config if isinstance(config, Mapping) else {}
