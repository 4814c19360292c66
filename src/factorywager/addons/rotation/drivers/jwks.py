"""A private key that signs tokens, and the file of public keys by which others check them (a JSON Web Key Set).

The new public key is announced first, and its private key signs only when all readers have had time to fetch it; the
old one stays until the last token that it signed has expired.
"""

import json
import os
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.addons.rotation.key_pairs import new_signing_key, public_jwk
from factorywager.errors import ArgumentValueError, CorruptError, PlatformError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Secret
from factorywager.project.manifest.policy import parse_seconds
from factorywager.system.files.exchange import read_if_exists
from factorywager.system.files.reading import FileKind
from factorywager.system.files.writing import write_atomically
lazy from factorywager.stores.rest import fetch_page
lazy from factorywager.system.http import HttpClient

OPTIONS: Final = {
    "file": "JWKS file that holds the public keys",
    "url": "URL where the JWKS file is published, to check that the new key is served",
    "announce": "how long to publish the new key before it is used for signing (default: 15m)",
    "tokens": "longest lifetime of a signed token (default: the overlap, or 24h)",
}

_KIND: Final = FileKind("a JWKS file", 1 << 20)
_CACHE_SECONDS: Final = 30.0  # seconds for which a server may still give an earlier file


def make(means: Means) -> Flow[JwksDriver]:
    """Create the driver.

    Raises:
        ArgumentValueError: the file is not specified, or a duration is not valid.
    """
    yield from ()
    if "file" not in means.options:
        raise ArgumentValueError(
            "the `jwks` driver needs the path of the JWKS file", hint="specify the file (options=file=PATH)"
        )
    return JwksDriver(means)


class JwksDriver:
    """Rotates a signing key and updates the JWKS file that publishes its public key."""

    def __init__(self, means: Means) -> None:
        options = means.options
        self._path = os.path.join(means.directory, options["file"])
        self._url = options.get("url")
        self._timeout = means.operations.timeout
        self.facts = Facts(
            overlap=True,
            patience=_CACHE_SECONDS if self._url else 0.0,
            settling=parse_seconds(options.get("announce", "15m")),
            lasts=parse_seconds(options.get("tokens", "24h")),
        )

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        return self._run_blocking(partial(_generate_key, old))

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        return self._run_blocking(partial(self._change, new, old, True))

    def verify(self, value: Secret) -> Flow[bool]:
        raw = (yield from self._fetch()) if self._url else (yield from self._run_blocking(self._read))
        return _key_id(value) in {key.get("kid") for key in _parse_jwks(raw)["keys"]}

    def drain(self, old: Secret) -> Flow[bool]:
        yield from ()
        return True

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        return self._run_blocking(partial(self._change, value, valid, False))

    # --- internals ----------------------------------------------------------------------------------

    def _change(self, value: Secret, other: Secret | None, is_wanted: bool) -> None:
        """Add a public key to the set, or remove it. All other keys are kept."""
        document = _parse_jwks(self._read())
        published = {key.get("kid"): key for key in document["keys"]}
        pair = [value] if other is None else [value, other]
        template: Mapping[str, object] = next((published[kid] for kid in map(_key_id, pair) if kid in published), {})
        by_id = {
            key["kid"]: published.get(key["kid"], key)
            for key in (_to_public_jwk(private_key, template) for private_key in pair)
        }
        ours = list(by_id.values())[0 if is_wanted else 1 :]
        document["keys"] = [*ours, *(key for key in document["keys"] if key.get("kid") not in by_id)]
        write_atomically(self._path, json.dumps(document, indent=2).encode() + b"\n", 0o644)

    def _read(self) -> bytes:
        return read_if_exists(self._path, _KIND) or b'{"keys": []}'

    def _fetch(self) -> Flow[bytes]:
        reply = yield from fetch_page(HttpClient(), str(self._url), Deadline(self._timeout))
        if reply.status != 200:
            raise PlatformError(f"cannot read the published keys: {self._url} returned HTTP {reply.status}")
        return bytes(reply.body)

    def _run_blocking(self, function: Callable[[], Any]) -> Flow[Any]:
        return (yield Work(function, Deadline(self._timeout)))


def _parse_jwks(raw: bytes) -> dict[str, Any]:
    try:
        document = json.loads(raw)
        if all(isinstance(key, dict) for key in document["keys"]):
            return dict(document)
    except ValueError, TypeError, KeyError:
        pass
    raise CorruptError("invalid JWKS: expected a JSON object with a list of `keys`")


def _generate_key(old: Secret) -> Secret:
    with old.bytes as view:
        return Secret(new_signing_key(bytes(view)))


def _to_public_jwk(value: Secret, template: Mapping[str, object] = frozendict()) -> dict[str, str]:
    with value.bytes as view:
        return public_jwk(bytes(view), template)


def _key_id(value: Secret) -> str:
    return _to_public_jwk(value)["kid"]
