"""Each program reads in its file what is read here, before a migration and after it."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.formats.found import rewrite_values
from factorywager.formats.registry import by_name

from ..programs import PROGRAMS, REFERENCE, Place, Program
from ..registry_double import RegistryDouble


@pytest.fixture(scope="module")
def registry() -> Iterator[RegistryDouble]:
    registry = RegistryDouble()
    yield registry
    registry.close()


@pytest.fixture
def place(tmp_path: Path, registry: RegistryDouble) -> Place:
    return Place(tmp_path, registry)


@pytest.mark.external
@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_parsed_values_match_what_the_real_program_reads(program: Program, place: Place) -> None:
    raw = program.sample.replace("{port}", str(place.registry.port)).encode()
    told = program.read(place, raw)
    assert all(told.values())
    found_values = [found for found in by_name(program.format).read(raw, "any", {}) if found.key in told]
    assert {found.key: found.value for found in found_values} == told


@pytest.mark.long
@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_real_program_reads_the_rewritten_values(program: Program, place: Place) -> None:
    """Text by text for all of its secrets at once: what a migration does, and what an undone one would."""
    raw = program.sample.replace("{port}", str(place.registry.port)).encode()
    secrets = program.read(place, raw)
    found_values = [found for found in by_name(program.format).read(raw, "any", {}) if found.key in secrets]
    for text in program.texts:
        changed = rewrite_values(raw, [(found, text) for found in found_values])
        assert program.read(place, changed) == dict.fromkeys(secrets, text)


@pytest.mark.long
@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_real_program_reads_the_remaining_secrets_unchanged_after_one_is_rewritten(
    program: Program, place: Place
) -> None:
    """One secret after the other goes; what the program reads for the others is what it read before."""
    raw = program.sample.replace("{port}", str(place.registry.port)).encode()
    secrets = program.read(place, raw)
    for found in by_name(program.format).read(raw, "any", {}):
        if found.key in secrets:
            for text in (REFERENCE, ""):
                assert program.read(place, rewrite_values(raw, [(found, text)])) == secrets | {found.key: text}
