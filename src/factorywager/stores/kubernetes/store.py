"""`KubernetesStore`: entries in the Secret objects of a cluster, through kubectl.

A service is an object, and its names are the object's keys, so several entries are read and written as one.
"""

from __future__ import annotations

import base64
import builtins
import hmac
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from ...errors import ArgumentValueError, TooLongError
from ...flow import Flow, Lock
from ...model import Info, Ref, Secret
from ..abilities import revised
from ..programs import resolve_path_variable
from ..remote import pause
from ..store import Options, Terms
from .cluster import PAGE, Kubectl
from .names import key_of, object_of, read
from .translate import STORE, translate

_TURNS: Final = 20  # attempts while other clients change the object concurrently
_REVIEWS: Final = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
_KIND: Final = "Opaque"  # of objects that people make; the others belong to programs
_BUSY: Final = frozenset({"Conflict", "AlreadyExists", "NotFound"})

Values = dict[str, bytes]

_LONGEST_SECRET: Final = 1 << 20  # bytes (MaxSecretSize of the core API)


class KubernetesStore:
    """Secrets of one namespace.

    Args:
        place: the part after ``k8s://`` in the store's name: ``CONTEXT/NAMESPACE``, each of which may be left out.

    .. versionadded:: 1.4
    """

    name = STORE
    lasting = True

    def __init__(self, place: str = "") -> None:
        context, _, namespace = place.rpartition("/") if "/" in place else (place, "", "")
        self._cluster = Kubectl(context)
        self._place = place if context and namespace else None
        self._lock = Lock("a Secret object")  # threads of one process would only refuse each other's changes
        self._given = namespace
        self._namespace = namespace

    def where(self) -> str | None:
        return self._place and f"{resolve_path_variable('KUBECONFIG')} {self._place}"

    def close(self) -> None:
        """Nothing stays open."""
        self._namespace = self._given
        self._cluster.reset()

    # --- entries ------------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return (yield from self.get_many(ref.service, [ref.name], terms)).get(ref.name)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        found = yield from self._read(service, terms)
        values = _values(found)
        if names is None:
            named = [(read(key), value) for key, value in values.items()]
            return {name: Secret(value) for name, value in named if name is not None}
        keys = {name: key_of(name) for name in names}
        return {name: Secret(values[key]) for name, key in keys.items() if key in values}

    def check_limits(self, ref: Ref, value: Secret) -> None:
        """Only the cluster knows whether all values of a service fit together."""
        object_of(ref.service)
        key_of(ref.name)
        with value.bytes as view:
            if len(view) > _LONGEST_SECRET:
                raise TooLongError(
                    "value too long: a Kubernetes Secret holds at most 1 MiB",
                    hint="keep the data in an encrypted file and store only its key",
                    store=STORE,
                )

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        yield from self.set_many(ref.service, {ref.name: value}, terms, options)

    def set_many(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[None]:
        given = {key_of(name): _bytes(value) for name, value in values.items()}
        yield from self._change(service, terms, lambda there: {**there, **given})

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        key, given = key_of(ref.name), _bytes(value)
        return (
            yield from self._change(ref.service, terms, lambda there: None if key in there else {**there, key: given})
        )

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Delete the key only: another program may be adding one to an object that has no other."""
        return (yield from self._without(ref.service, [ref.name], terms))

    def delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]:
        yield from self._without(service, names, terms)

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        if service is None:
            objects = yield from self._objects(terms)
        else:
            found = yield from self._read(service, terms)
            objects = [] if found is None else [found]
        infos = []
        for each in objects:
            metadata = each["metadata"]
            owner = read(metadata["name"])
            names = [name for key in each.get("data") or () if (name := read(key)) is not None]
            infos += [Info(owner, name, self.name) for name in names if owner is not None]
        return sorted(infos)

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        """The cluster counts the changes of a whole object, so a key's value identifies its state."""
        found = yield from self._read(service, terms)
        states = {read(key): _state(found, value) for key, value in _values(found).items()}
        return {name: state for name, state in states.items() if name is not None}

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        before = yield from self._read(ref.service, terms)
        key, given = key_of(ref.name), None if value is None else _bytes(value)
        known = _values(before).get(key)
        if (None if known is None else _state(before, known)) != revision:
            raise revised(STORE, ref)

        def changed(there: Values) -> Values | None:
            if there.get(key) == given:  # also after a write without an answer
                return None
            if there.get(key) != known:
                raise revised(STORE, ref)
            others = {name: each for name, each in there.items() if name != key}
            return others if given is None else {**others, key: given}

        yield from self._change(ref.service, terms, changed)
        return None if given is None else _state(before or (yield from self._read(ref.service, terms)), given)

    def refused(self, service: str, names: Sequence[str], terms: Terms, *, deletes: bool) -> Flow[builtins.set[str]]:
        """Every change of a key is an update of its object."""
        namespace = yield from self._scope(terms)
        wanted = {"namespace": namespace, "verb": "update", "resource": "secrets", "name": object_of(service)}
        question = {
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SelfSubjectAccessReview",
            "spec": {"resourceAttributes": wanted},
        }
        answer, _ = yield from self._cluster.call("create", _REVIEWS, terms, question)
        return {*names} if (answer or {}).get("status", {}).get("allowed") is False else set()

    # --- the cluster --------------------------------------------------------------------------

    def _without(self, service: str, names: Sequence[str], terms: Terms) -> Flow[bool]:
        keys = {key_of(name) for name in names}

        def left(there: Values) -> Values | None:
            return {key: value for key, value in there.items() if key not in keys} if keys & there.keys() else None

        return (yield from self._change(service, terms, left))

    def _change(self, service: str, terms: Terms, make: Callable[[Values], Values | None]) -> Flow[bool]:
        yield self._lock.acquire(terms.deadline)
        try:
            return (yield from self._changed(service, terms, make))
        finally:
            self._lock.release()

    def _changed(self, service: str, terms: Terms, make: Callable[[Values], Values | None]) -> Flow[bool]:
        """Replace an object by what is made of it, if it has not changed since it was read; else read it again.

        Args:
            make: returns ``None`` to leave it.

        Returns:
            Whether it was changed.
        """
        doubtful: Values | None = None  # what may have been written without an answer
        reason = ""
        for turn in range(_TURNS):
            yield from pause(turn, terms.deadline, "other processes keep changing this Secret; try again")
            found = yield from self._read(service, terms)
            if doubtful is not None and _values(found) == doubtful:
                return True
            values = make(_values(found))
            if values is None:
                return False
            data = {key: base64.b64encode(value).decode() for key, value in values.items()}
            if found is None:
                metadata = {"name": object_of(service), "labels": {"app.kubernetes.io/managed-by": "factorywager"}}
                made = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": _KIND, "data": data}
                _, refusal = yield from self._ask("create", "", terms, made)
                if refusal == "NotFound":
                    raise ArgumentValueError(
                        f"namespace not found: {self._namespace}",
                        hint="run `kubectl get namespaces`, then specify the store as k8s://CONTEXT/NAMESPACE",
                        store=STORE,
                    )
            else:
                _, refusal = yield from self._ask("replace", object_of(service), terms, {**found, "data": data})
            if refusal is None:
                return True
            reason, doubtful = refusal, None if refusal else values
            if reason and reason not in _BUSY:
                break
        raise translate(reason)

    def _read(self, service: str, terms: Terms) -> Flow[dict[str, Any] | None]:
        """An object; ``None`` if there is none."""
        found, reason = yield from self._ask("get", object_of(service), terms)
        if reason is not None and reason != "NotFound":
            raise translate(reason)
        return found

    def _objects(self, terms: Terms) -> Flow[builtins.list[dict[str, Any]]]:
        found: builtins.list[dict[str, Any]] = []
        more = ""
        while True:
            query = f"?fieldSelector=type%3D{_KIND}&limit={PAGE}&continue={quote(more, safe='')}"
            page, reason = yield from self._ask("get", query, terms)
            if reason in ("Expired", "Gone"):  # the list is older than the cluster remembers
                found, more = [], ""
                continue
            if reason is not None or page is None:
                raise translate(reason or "")
            found += page.get("items") or ()
            more = (page.get("metadata") or {}).get("continue") or ""
            if not more:
                return found

    def _ask(
        self, verb: str, path: str, terms: Terms, document: Mapping[str, Any] | None = None
    ) -> Flow[tuple[dict[str, Any] | None, str | None]]:
        """The cluster's answer, or the reason for its refusal, which is empty if kubectl got no answer."""
        url = f"/api/v1/namespaces/{quote((yield from self._scope(terms)), safe='')}/secrets"
        url += path if path.startswith("?") or not path else f"/{path}"
        return (yield from self._cluster.call(verb, url, terms, document))

    def _scope(self, terms: Terms) -> Flow[str]:
        """The namespace."""
        if not self._namespace:
            self._namespace = (yield from self._cluster.place(terms)).namespace
        return self._namespace


def _values(found: Mapping[str, Any] | None) -> Values:
    return {key: base64.b64decode(value) for key, value in ((found or {}).get("data") or {}).items()}


def _state(found: Mapping[str, Any] | None, value: bytes) -> str:
    """A text that identifies a key's value, which cannot be guessed without the object."""
    return hmac.new(str((found or {})["metadata"]["uid"]).encode(), value, "sha256").hexdigest()


def _bytes(value: Secret) -> bytes:
    with value.bytes as view:
        return bytes(view)
