"""Files of variables, for containers, build systems and programs."""

import json
import re
from collections.abc import Mapping
from typing import Final
lazy from unicodedata import is_normalized

from .export import ExportFormat, build_export_error
from .quoting import join_lines

_LINE_BREAK: Final = re.compile("[\n\r\0]")
# Bytes of a line with its end, for Go's `bufio.Scanner`; kubectl drops all lines after a longer one.
_LONGEST_LINE: Final = 1 << 16
_SPACE: Final = "\0\t\n\v\f\r "  # the characters that Ruby's `strip` removes
_NOT_HCL: Final = re.compile('["\\\\\0-\x1f\x7f-\x9f]')
_ESCAPES: Final = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\r": "\\r", "\t": "\\t"}
_NOT_YAML: Final = re.compile("[\x7f-\x9f\u2028\u2029\ufeff]")


def _json(values: Mapping[str, str]) -> str:
    return json.dumps(dict(values), indent=2, ensure_ascii=False) + "\n"


def _yaml(values: Mapping[str, str]) -> str:
    """JSON's strings, which are YAML's double-quoted ones (YAML 1.2, 1.3) but for some control characters."""
    return join_lines(f"{json.dumps(name)}: {_yaml_quoted(value)}" for name, value in values.items())


def _yaml_quoted(value: str) -> str:
    written = json.dumps(value, ensure_ascii=False)
    return _NOT_YAML.sub(lambda match: f"\\u{ord(match[0]):04x}", written)


def _env_file(values: Mapping[str, str]) -> str:
    """A file for `docker run --env-file` and `kubectl --from-env-file`: no quotes, the rest of a line is the value."""
    for name, value in values.items():
        if _LINE_BREAK.search(value):
            hint = "pass it as a file instead: declare it with `as`, or use kubectl's `--from-file`"
            raise build_export_error(name, "a newline", "a Docker or kubectl env file", hint)
        if len(f"{name}={value}\n".encode()) > _LONGEST_LINE:
            hint = "pass it as a file instead: declare it with `as`, or use kubectl's `--from-file`"
            raise build_export_error(name, "a line longer than 64 KiB", "a Docker or kubectl env file", hint)
    return join_lines(f"{name}={value}" for name, value in values.items())


def _gitlab(values: Mapping[str, str]) -> str:
    """A dotenv report of GitLab CI: no quotes, no line breaks (GitLab, `ParseDotenvArtifactService`).

    The runner replaces ``$NAME`` in such a variable, and ``$$`` by one dollar (gitlab-runner, `Variables.Expand`).
    """
    for name, value in values.items():
        if _LINE_BREAK.search(value):
            raise build_export_error(name, "a newline", "a GitLab dotenv report", "use a file variable instead")
        if value != value.strip(_SPACE):
            raise build_export_error(name, "leading or trailing whitespace", "a GitLab dotenv report")
    return join_lines(f"{name}={value.replace('$', '$$')}" for name, value in values.items())


def _tfvars(values: Mapping[str, str]) -> str:
    return join_lines(f"{name} = {_quote_hcl(name, value)}" for name, value in values.items())


def _quote_hcl(name: str, value: str) -> str:
    """A quoted template without a template (HCL native syntax specification, "Template expressions").

    Terraform composes letters and their accents, as Unicode's form NFC has them.
    """
    if not is_normalized("NFC", value):
        raise build_export_error(name, "Unicode text that is not NFC-normalized", "a Terraform variables file")
    written = _NOT_HCL.sub(lambda match: _ESCAPES.get(match[0]) or f"\\u{ord(match[0]):04x}", value)
    return '"' + written.replace("${", "$${").replace("%{", "%%{") + '"'


EXPORTS: Final = (
    ExportFormat("json", "a JSON object", _json),
    ExportFormat("yaml", "a YAML mapping", _yaml),
    ExportFormat("docker", "an env file for Docker and kubectl, without quotes", _env_file),
    ExportFormat("gitlab", "a GitLab CI dotenv report", _gitlab),
    ExportFormat("tfvars", "a variables file for Terraform and OpenTofu", _tfvars),
)
