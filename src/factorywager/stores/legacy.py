"""Legacy names that `store` exported in version 1.3, kept for stores written against that version.

Most are now in `abilities`. The protocols defined here are those that have since changed; nothing else uses them.
"""

from __future__ import annotations

from math import isnan
from typing import Protocol, cast, runtime_checkable

from factorywager.flow import Flow
from factorywager.model import Ref, Secret, Version

from .abilities import (
    Creates,
    CreatesMany,
    Diagnoses,
    Diagnosis,
    KeepsExpiry,
    KnowsWriters,
    Limited,
    Lists,
    Probes,
    ReadsMany,
    Stamp,
    Watch,
    Watches,
    WritesEach,
    WritesMany,
)
from .store import Terms

__all__ = [
    "Coherent",
    "Creates",
    "CreatesMany",
    "Diagnoses",
    "Finding",
    "KeepsExpiry",
    "KeepsVersions",
    "KnowsWriters",
    "Limited",
    "Lists",
    "Probes",
    "Pulse",
    "ReadsMany",
    "Version",
    "Watch",
    "Watches",
    "WritesEach",
    "WritesMany",
]

Finding = Diagnosis


@runtime_checkable
class KeepsVersions(Protocol):
    """`abilities.KeepsVersions` without its `restore`."""

    def versions(self, ref: Ref, terms: Terms) -> Flow[list[Version]]: ...

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]: ...


class Pulse(Protocol):
    """`abilities.Stamps` as a number: NaN while the store cannot report changes."""

    @property
    def beat(self) -> float: ...

    def close(self) -> None: ...


@runtime_checkable
class Coherent(Protocol):
    """`abilities.Coherent`, with a `Pulse`."""

    def pulse(self, terms: Terms) -> Flow[Pulse | None]: ...


class _PulseStamps:
    """A pulse as `abilities.Stamps`."""

    def __init__(self, pulse: Pulse) -> None:
        self._pulse = pulse
        self.close = pulse.close

    @property
    def stamp(self) -> Stamp | None:
        beat = self._pulse.beat
        return None if isnan(beat) else cast("Stamp", beat)


def start_pulse_stamps(store: Coherent, terms: Terms) -> Flow[_PulseStamps | None]:
    """The result of `abilities.Coherent.stamps` for a store that has a pulse."""
    pulse = yield from store.pulse(terms)
    return None if pulse is None else _PulseStamps(pulse)
