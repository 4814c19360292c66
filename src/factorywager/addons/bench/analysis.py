"""Explains benchmark results, and compares them with the targets in the specification."""

from collections.abc import Mapping

from factorywager.model.ref import describe_store

from .baseline import PING_KEY
from .measure import Measurement
from .report import format_quantity, format_significant


def analyze_results(store: str, results: Mapping[str, Measurement]) -> list[str]:
    """The explanation, sentence by sentence.

    Args:
        store: the name of the store that was measured.
        results: by the key of their case; those of ``library.get`` and ``library.get_many_50`` must be there.
    """
    single, fifty = results["library.get"].median, results["library.get_many_50"].median
    sentences = [
        f"On {describe_store(store)}, reading one secret takes {format_quantity(single)} "
        f"and reading fifty takes {format_quantity(fifty)}. "
        "The design targets are 0.4 - 1.2 µs and 80 - 180 µs."
    ]

    ping = results.get(PING_KEY)
    if ping is not None:
        sentences.append(
            "The store runs in another process, so no read can be faster than a D-Bus Ping, "
            f"which takes {format_quantity(ping.median)}. "
            f"One read takes {format_significant(single / ping.median)} times as long, "
            f"and a batch of fifty {format_significant(fifty / ping.median)} times as long."
        )

    environ = results["environ.get"].median
    sentences.append(
        f"The targets match an in-memory lookup: os.environ[…] takes {format_quantity(environ)}. "
        f"Reading from the store takes {format_significant(single / environ)} times as long."
    )
    sentences.append(_describe_cache(results))

    dotenv = results.get("dotenv.parse_50")
    if dotenv is not None:
        sentences.append(
            f"Parsing a 50-line .env file takes {format_quantity(dotenv.median)}, but leaves plaintext on disk. "
            f"Reading fifty secrets from the store takes {format_significant(fifty / dotenv.median)} times as long."
        )

    cold, empty = results.get("library.process"), results.get("python.process")
    if cold is not None and empty is not None:
        sentences.append(
            f"In practice, startup time dominates: starting Python, importing this library and reading one secret "
            f"takes {format_quantity(cold.median)}, of which Python itself needs {format_quantity(empty.median)}."
        )
    return sentences


def _describe_cache(results: Mapping[str, Measurement]) -> str:
    single, fifty = (results[f"library.cached_{what}"].median for what in ("get", "get_many_50"))
    return (
        f"Only an in-process cache comes close: with cache=60, one secret takes {format_quantity(single)} "
        f"and fifty take {format_quantity(fifty)}. The cache is off by default. "
        "It keeps values in locked memory and drops them when the store reports a change."
    )
