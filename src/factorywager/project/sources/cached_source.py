"""`CachedSource`: a source whose values stay in the store for a while, so that it is not asked at each run."""

import time
from collections.abc import Collection, Sequence

from factorywager.flow import Deadline, Flow
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.manifest.compiled import Declaration

from .source import Source, SourceAnswer


class CachedSource:
    """Wraps a source, and caches its values for ``seconds``.

    A cache entry is a line with the time of the query, followed by the value. An expired value is never used, even if
    the source fails.

    Args:
        operations: the store that holds the cache.
        service: a service that is used only for this cache.
        update_cache: whether to cache new values. Commands that only check a project change nothing.
        uncached_services: those whose entries are never cached, because the profile may inherit them only at times.
    """

    may_block = True

    def __init__(
        self,
        source: Source,
        operations: Operations,
        service: str,
        seconds: float,
        *,
        update_cache: bool,
        uncached_services: Collection[str] = (),
    ) -> None:
        self.name = source.name
        self.is_expensive = source.is_expensive
        self.is_text = source.is_text
        self._source = source
        self._operations = operations
        self._service = service
        self._max_age_seconds = seconds
        self._update_cache = update_cache
        self._uncached_services = uncached_services

    def describe_location(self, declaration: Declaration) -> str:
        return self._source.describe_location(declaration)

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        operations = self._operations.until(deadline)
        names = {
            declaration.variable: declaration.name_in_source(self.name) or declaration.entry for declaration in wanted
        }
        entries = yield from operations.get_readable(self._service, list(dict.fromkeys(names.values())))
        cached = {name: self._read_if_fresh(value) for name, value in entries.items()}
        values = {
            variable: Secret(value) for variable, name in names.items() if (value := cached.get(name)) is not None
        }

        uncached = [declaration for declaration in wanted if declaration.variable not in values]
        if not uncached:
            return SourceAnswer(values)
        result = yield from self._source.read(uncached, deadline)
        if self._update_cache:
            for variable, fresh in result.values.items():
                if result.services.get(variable) in self._uncached_services:
                    continue
                with fresh.bytes as view:
                    entry = Secret(b"%d\n" % int(time.time()) + view)
                yield from operations.set(Ref(self._service, names[variable]), entry)
        return result._replace(values=values | result.values)

    def _read_if_fresh(self, entry: Secret) -> bytes | None:
        """The value of an entry; ``None`` if it is too old."""
        with entry.bytes as view:
            since, _, value = bytes(view).partition(b"\n")
        entry.wipe()
        return value if since.isdigit() and 0 <= time.time() - int(since) < self._max_age_seconds else None
