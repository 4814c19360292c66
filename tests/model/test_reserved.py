"""Which services belong to the program itself, and that their names stand in one file."""

import re
from pathlib import Path

import pytest

import factorywager
from factorywager.model import ref as reserved
from factorywager.model import standard_names


@pytest.mark.parametrize(
    "service", [reserved.VAULT_KEYS_SERVICE, reserved.SCAN_SERVICE, reserved.DOCTOR_SERVICE, reserved.ROTATIONS_SERVICE]
)
def test_the_program_s_own_services_are_reserved(service: str) -> None:
    assert reserved.is_reserved(service)
    assert not reserved.is_reserved(f"{service}.more")


def test_temporary_service_names_are_unique_and_reserved_including_their_subservices() -> None:
    first, second = (
        reserved.make_temporary_service(reserved.BENCH_SERVICE),
        reserved.make_temporary_service(reserved.BENCH_SERVICE),
    )
    assert first != second
    assert all(map(reserved.is_reserved, (reserved.BENCH_SERVICE, first, f"{second}.more")))


@pytest.mark.parametrize(
    "service",
    [
        standard_names.SERVICE,
        reserved.HELPERS_SERVICE,
        "com.factorywager.demo.0a1b2c3d",
        "com.factorywager",
        "com.factorywager.scanner",
        "com.example.scan",
    ],
)
def test_the_user_s_services_are_not_reserved(service: str) -> None:
    assert not reserved.is_reserved(service)


def test_reserved_service_names_are_defined_only_in_ref_py() -> None:
    root = Path(factorywager.__file__).parent
    literal = re.compile(r"[\"']com\.factorywager\.(?!cli\b)\w")
    assert [path.name for path in root.rglob("*.py") if literal.search(path.read_text("utf-8"))] == ["ref.py"]
