"""Decode the base64 fields of Kubernetes manifests and of cloud CLI output.

The ``data`` of a ``kind: Secret`` must be base64, or kubectl rejects the whole file
(kubernetes.io/docs/concepts/configuration/secret). So these values are decoded when read and encoded again when
written. `_CLOUD_BASE64_MEMBERS` lists the base64 fields of cloud CLIs.
"""

import base64
import binascii
import re
from collections.abc import Callable, Mapping
from typing import Final

from factorywager.formats.found import FoundValue, Slot, ValueOrigin

_OBJECT: Final = re.compile(r"(\[[0-9]+\]\.)?(items\[[0-9]+\]\.)?")  # of a file with several documents, of a List
_OBJECT_KIND: Final = ValueOrigin("identifies the kind of Kubernetes object", is_external=True)
_NO_TEXT: Final = ValueOrigin("binary data in base64, which cannot be replaced with text", is_external=False)
_JSON_ONLY: Final = ValueOrigin("Kubernetes accepts only JSON in this type of Secret", is_external=False)
_SEALED: Final = ValueOrigin("encrypted by Sealed Secrets", is_external=True)
_JSON_TYPES: Final = ("kubernetes.io/dockerconfigjson", "kubernetes.io/dockercfg")
# kinds that only refer to a secret, in members that sound like the secret's own
_REFERENCE_KINDS: Final = (
    *("ExternalSecret", "ClusterExternalSecret", "PushSecret", "SecretStore", "ClusterSecretStore"),
    *("SecretProviderClass", "VaultStaticSecret", "VaultDynamicSecret", "VaultAuth"),
    *("OnePasswordItem", "InfisicalSecret", "DopplerSecret"),
)
_REMARK: Final = "decoded from base64"
# A member in base64, and one that is beside it then: `aws secretsmanager get-secret-value`, `gcloud secrets versions
# access --format=json`, whose alphabet is that of URLs, and `oci secrets secret-bundle get`.
_CLOUD_BASE64_MEMBERS: Final = (
    ("SecretBinary", "ARN", re.compile(r"arn:aws.*")),
    ("payload.data", "name", re.compile(r"projects/.+/secrets/.+/versions/.+")),
    ("secret-bundle-content.content", "secret-bundle-content.content-type", re.compile("BASE64")),
)
_FROM_URLS: Final = str.maketrans("-_", "+/")
_LINE_BREAKS: Final = str.maketrans("", "", "\r\n")


def decode_base64_text(written: str) -> str | None:
    """The text that base64 stands for, as Go's decoder has it, which skips line breaks; ``None`` if it is none."""
    try:
        return base64.b64decode(written.translate(_LINE_BREAKS), validate=True).decode()
    except binascii.Error, ValueError:  # UnicodeDecodeError is a ValueError
        return None


def make_base64_writer(write: Callable[[str], bytes]) -> Callable[[str], bytes]:
    """Writes a value as base64."""
    return lambda text: write(base64.b64encode(text.encode()).decode())


def read(found_values: list[FoundValue]) -> list[FoundValue]:
    """Decode the values that belong to manifests as Kubernetes does, and return all values."""
    values = {found_value.key: found_value.value for found_value in found_values}
    found_values = [
        _with_decoded_data(item, _decode_any_base64(item.value)) if _is_encoded(item.key, values) else item
        for item in found_values
    ]
    objects = _objects(values)
    return (
        [_read(found_value, *_split(found_value.key, objects), values) for found_value in found_values]
        if objects
        else found_values
    )


def read_values(values: Mapping[str, str]) -> Mapping[str, str]:
    """Like `read`, for a plain mapping of values."""
    values = {
        key: _decode_any_base64(value) or value if _is_encoded(key, values) else value for key, value in values.items()
    }
    objects = _objects(values)
    return {key: _value(value, *_split(key, objects)) for key, value in values.items()} if objects else values


def _objects(values: Mapping[str, str]) -> dict[str, str]:
    """Map each object's key prefix to its kind."""
    prefixes = [key.removesuffix("apiVersion") for key in values if key.endswith("apiVersion")]
    return {
        prefix: values[f"{prefix}kind"]
        for prefix in prefixes
        if f"{prefix}kind" in values and _OBJECT.fullmatch(prefix)
    }


def _split(key: str, objects: Mapping[str, str]) -> tuple[str, str, str]:
    """Split a key into its object's key prefix, that object's kind, and the rest of the key."""
    match = _OBJECT.match(key)
    prefixes = (match[0], match[1] or "", "") if match else ("",)
    prefix = next((prefix for prefix in prefixes if prefix in objects), "")
    return prefix, objects.get(prefix, ""), key[len(prefix) :]


def _is_encoded(key: str, values: Mapping[str, str]) -> bool:
    """Whether this is a member that a cloud has in base64."""
    for member, sibling, pattern in _CLOUD_BASE64_MEMBERS:
        prefix = key.removesuffix(member)
        if prefix != key and prefix[-1:] in ("", ".") and pattern.fullmatch(values.get(f"{prefix}{sibling}", "")):
            return True
    return False


def _decode_any_base64(value: str) -> str | None:
    return decode_base64_text(value.translate(_FROM_URLS))


def _value(value: str, prefix: str, kind: str, rest: str) -> str:
    if kind != "Secret" or not rest.startswith("data."):
        return value
    text = decode_base64_text(value)
    return value if text is None else text


def _read(found_value: FoundValue, prefix: str, kind: str, rest: str, values: Mapping[str, str]) -> FoundValue:
    if kind and rest in ("apiVersion", "kind"):
        return found_value._replace(origin=_OBJECT_KIND)
    if kind == "SealedSecret" and rest.startswith("spec.encryptedData."):
        return found_value._replace(origin=_SEALED)
    if kind in _REFERENCE_KINDS:
        return found_value._replace(secret=False)
    if kind != "Secret" or not rest.startswith(("data.", "stringData.")):
        return found_value

    if values.get(f"{prefix}type") in _JSON_TYPES:
        found_value = found_value._replace(origin=_JSON_ONLY)
    return (
        _with_decoded_data(found_value, decode_base64_text(found_value.value))
        if rest.startswith("data.")
        else found_value._replace(secret=True)
    )


def _with_decoded_data(found_value: FoundValue, text: str | None) -> FoundValue:
    """A value in base64 that stands for this text."""
    if text is None:
        return found_value._replace(secret=True, slots=(), origin=_NO_TEXT)
    places = tuple(Slot(place.begin, place.end, make_base64_writer(place.write)) for place in found_value.slots)
    return found_value._replace(value=text, slots=places, remarks=(*found_value.remarks, _REMARK), secret=True)
