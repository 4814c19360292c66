"""`JsonFields`: the keys of a secret in Secrets Manager whose value is a JSON object, as the console creates it."""

import json
from itertools import count

from factorywager.errors import ConflictError, CorruptError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.abilities import revised
from factorywager.stores.fields import Fields, FieldsChange
from factorywager.stores.remote import back_off
from factorywager.stores.store import Terms

from .store import AwsStore


class JsonFields:
    """Implements `fields.FieldAccess` for a secret whose value is a JSON object."""

    def __init__(self, store: AwsStore) -> None:
        self._store = store

    def is_service(self, fields: Fields) -> bool:
        return True

    def read_fields(self, ref: Ref, terms: Terms, version: int = 0) -> Flow[Fields | None]:
        value = yield from self._store.get(ref, terms)
        if value is None:
            return None
        try:
            fields = json.loads(value.reveal())
        except CorruptError, ValueError, RecursionError:  # an ordinary value
            return None
        finally:
            value.wipe()
        return fields if isinstance(fields, dict) else None

    def change_fields(self, ref: Ref, terms: Terms, change: FieldsChange) -> Flow[bool]:
        for attempt in count():
            yield from back_off(attempt, terms.deadline, "other processes keep changing this secret; try again")
            revision = yield from self._store.revision(ref, None, terms)
            fields = yield from self.read_fields(ref, terms)
            if revision is None or fields is None:
                break

            changed = change(fields)
            if changed is None:
                return False
            try:
                yield from self._store.revise(ref, Secret(json.dumps(changed, ensure_ascii=False)), revision, terms)
            except ConflictError:
                continue
            return True
        raise revised(self._store.name, ref)
