"""Tell whether a file is a Compose file. `formats.compose` parses one."""

import os
import re
from typing import Final

from factorywager.system.files.reading import decode_file_text

from .files import YAML_SUFFIXES, Survey, is_template

_NAME: Final = r"(?:[\w.-]*[.-])?compose(?:[._-][\w.-]+)?\.ya?ml"
_STANDARD_NAME: Final = r"(?:docker-)?compose(?:[.-][\w.-]+)?\.ya?ml"
_CI_FILE: Final = r"\.(?:gitlab-ci|woodpecker|drone)\b"  # these have `services` or `include` too

# Compose's services are a mapping. Those of Render, DigitalOcean and Travis are a list.
_SERVICES: Final = r"(?m)^services:(?!(?:\s|#.*)*+[-\[]).*+(?:\n(?>[ \t\r#].*+)?$)*+"
# Symfony and many apps configure `services` too, but without the keys of a container.
_CONTAINER_KEY: Final = (
    r"[\s{,](?:image|build|volumes|env_file|environment|ports|extends|depends_on|deploy|labels|entrypoint|<<):"
    r"|[\s{,](?:healthcheck|container_name|extra_hosts|networks|network_mode):"
    r"|(?m:^[ \t]+command:)"
)
# Jekyll and Dart have `include` too, but not for a list of YAML files.
_INCLUDE: Final = r"(?m)^include:(?:\s|#.*)*+[-\[]\s*(?:path:|env_file:|project_directory:|\S*(?:\.ya?ml|://|\$))"


def has_compose_name(path: str) -> bool:
    """Whether the name alone shows a Compose file, as ``docker-compose.prod.yml`` does."""
    return re.fullmatch(_NAME, os.path.basename(path)) is not None


def has_standard_name(path: str) -> bool:
    """Whether a file is certainly for Docker Compose. Other tools' files look alike, as ``serverless-compose.yml``."""
    return path.endswith(YAML_SUFFIXES) and re.fullmatch(_STANDARD_NAME, os.path.basename(path)) is not None


def is_compose_file(path: str, text: str) -> bool:
    """Whether a file is for Compose. With ``-f``, it may have any name."""
    if not path.endswith(YAML_SUFFIXES):
        return False
    if has_compose_name(path):
        return True
    if "services:" not in text and "include:" not in text:  # saves compiling the patterns
        return False
    if re.search(_CI_FILE, os.path.basename(path)):
        return False

    services = "\n".join(re.findall(_SERVICES, text))
    return bool(re.search(_CONTAINER_KEY, services) or re.search(_INCLUDE, text))


def read_compose_text(survey: Survey, path: str) -> str:
    """Return the text of a Compose file that is in use; empty for a template, and for any other file."""
    if not path.endswith(YAML_SUFFIXES) or is_template(os.path.basename(path)):
        return ""
    text = decode_file_text(survey.read_bytes(path))
    return text if is_compose_file(path, text) else ""
