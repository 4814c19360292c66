"""Formats benchmark results as a JSON document and as a table."""

import os
import platform
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from .measure import Measurement, SkippedCase, Unit

TABLE_HEADERS = ("what", "who", "median", "p10 - p90", "relative to fw")
TIMES = "\N{MULTIPLICATION SIGN}"


def build_document(
    version: str,
    store: str,
    rounds: int,
    results: Sequence[Measurement],
    absent: Sequence[SkippedCase],
    *,
    goals: Sequence[Mapping[str, Any]] = (),
    analysis: Sequence[str] = (),
) -> dict[str, Any]:
    """The whole run, in the form that docs/reference/cli.schema.json describes.

    Args:
        version: this library's version.
        store: the name of the store that was measured.
        goals: what the project's own benchmarks judge; none in `factorywager store bench`.
    """
    return {
        "version": version,
        "date": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "machine": describe_machine(),
        "store": store,
        "rounds": rounds,
        "results": [_serialize_result(result) for result in results],
        "absent": [skipped._asdict() for skipped in absent],
        "goals": list(goals),
        "analysis": list(analysis),
    }


def describe_machine() -> dict[str, Any]:
    """The machine and the interpreter."""
    return {
        "system": f"{platform.system()} {platform.release()}",
        "processor": _read_processor_name(),
        "cores": os.cpu_count() or 1,
        "python": f"{platform.python_implementation()} {platform.python_version()}",
    }


def format_machine_line() -> str:
    """The machine and the date, in one line."""
    machine = describe_machine()
    return (
        f"{machine['processor']}, {machine['cores']} cores, {machine['system']}, "
        f"{machine['python']}; {time.strftime('%Y-%m-%d')}"
    )


def _read_processor_name() -> str:
    try:
        with open("/proc/cpuinfo", encoding="utf-8") as info:
            models = [line.partition(":")[2].strip() for line in info if line.startswith("model name")]
    except OSError:
        models = []
    return models[0] if models else platform.machine()


def _serialize_result(result: Measurement) -> dict[str, Any]:
    low, high = result.spread
    return {
        "key": result.case.key,
        "group": result.case.group,
        "who": result.case.who,
        "secrets": result.case.secrets,
        "unit": result.case.unit,
        "samples": len(result.samples),
        "median": round(result.median, 1),
        "p10": round(low, 1),
        "p90": round(high, 1),
    }


# --- for people -------------------------------------------------------------------------------


def group_results(results: Iterable[Measurement]) -> dict[str, list[Measurement]]:
    """The results by group, fastest first; the groups in the order of their first results."""
    groups: dict[str, list[Measurement]] = {}
    for result in results:
        groups.setdefault(result.case.group, []).append(result)
    return {group: sorted(members, key=lambda result: result.median) for group, members in groups.items()}


def is_ours(result: Measurement) -> bool:
    """Whether it is a measurement of this library."""
    return result.case.key.startswith("library.")


def build_rows(results: Iterable[Measurement]) -> list[list[str]]:
    """The rows of the table under `TABLE_HEADERS`; the last column compares with the group's first case of ours."""
    results = list(results)
    first = {result.case.group: result for result in reversed(results) if is_ours(result)}
    table = []
    for group, members in group_results(results).items():
        ours = first.get(group)
        for number, result in enumerate(members):
            low, high = (format_quantity(value, result.case.unit) for value in result.spread)
            relative = (
                "" if ours is None or result is ours else f"{format_significant(result.median / ours.median)} {TIMES}"
            )
            median = format_quantity(result.median, result.case.unit)
            table.append([group if number == 0 else "", result.case.who, median, f"{low} - {high}", relative])
    return table


def format_quantity(value: float, unit: Unit = "ns") -> str:
    """A figure with three digits, in a suitable unit."""
    if unit == "bytes":
        return f"{value / (1 << 20):.1f} MiB"
    for name, size in (("s", 1e9), ("ms", 1e6), ("µs", 1e3)):
        if abs(value) >= size * 0.9995:
            return f"{format_significant(value / size)} {name}"
    return f"{format_significant(value / 1e3)} µs"


def format_significant(value: float) -> str:
    """Three digits, or all digits before the decimal point."""
    if abs(value) >= 0.0995:
        decimals = 0 if abs(value) >= 99.95 else 1 if abs(value) >= 9.995 else 2
        return f"{value:,.{decimals}f}"
    return f"{value:.3g}"
