"""Configuration in which a framework replaces variables: Spring's ``${NAME:default}``, Symfony's ``%env(NAME)%``."""

import re
from collections.abc import Iterator
from typing import Final

from factorywager.formats.structured.yaml_tree import blank_yaml_comments

from .env_read import EnvRead
from .quoting import LinePositions
from .ruby import find_template_reads

_NAME: Final = r"[A-Z][A-Z0-9_]*"  # a name in small letters is one of the configuration's own
_SPRING_PATTERN: Final = re.compile(rf"\$\{{(?P<name>{_NAME})(?P<how>:)?")  # Spring Boot, "Property Placeholders"
# symfony.com, "Environment Variable Processors"; `default` has an alternative
_SYMFONY_PATTERN: Final = re.compile(rf"%env\((?P<how>(?:[\w.-]+:)*)(?P<name>{_NAME})\)%")
_COMMENT: Final = re.compile(r"(?m)^[ \t]*[#!].*$")


def find_yaml_reads(text: str) -> Iterator[EnvRead]:
    """Every read in YAML: Symfony's, and those in Ruby, as Rails has them in ``config/database.yml``."""
    yield from find_template_reads(text)
    if "%env(" in text:
        yield from _find_reads(_SYMFONY_PATTERN, blank_yaml_comments(text))


def find_spring_reads(text: str) -> Iterator[EnvRead]:
    """Every read in ``application.yml``."""
    return _find_reads(_SPRING_PATTERN, blank_yaml_comments(text))


def find_properties_reads(text: str) -> Iterator[EnvRead]:
    """Every read in ``application.properties``."""
    return _find_reads(_SPRING_PATTERN, _COMMENT.sub(lambda comment: " " * len(comment[0]), text))


def _find_reads(pattern: re.Pattern[str], text: str) -> Iterator[EnvRead]:
    lines = LinePositions(text)
    for match in pattern.finditer(text):
        how = match["how"] or ""
        yield EnvRead(
            match["name"], *lines.line_and_column(match.start("name")), optional=how == ":" or "default:" in how
        )
