"""``~/.kube/config``: tokens, passwords and embedded keys, each keyed by the name of its cluster, user or context."""

from collections import Counter
from collections.abc import Callable, Mapping

from factorywager.formats.document import Document, drop_unsafe_slots
from factorywager.formats.found import FoundValue, Slot, path_ends_with
from factorywager.formats.structured import kube_manifests, yaml
from factorywager.formats.structured.kube_manifests import decode_base64_text, make_base64_writer
from factorywager.model.reference import is_reference

name = "kube"

_NAMED_LISTS = ("clusters", "contexts", "users")


def recognizes(file: str) -> bool:
    """The path of kubectl, and ``*.kubeconfig``."""
    return path_ends_with(file, ".kube/config") or file.endswith(".kubeconfig")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every text and number, as ``users.NAME.user.token``; keys and certificates as the base64 that the file has.

    A reference in such a place is base64 too, because kubectl refuses the whole file for anything else there.

    Raises:
        CorruptError: as `yaml.read`.
    """
    document = Document(raw, file)
    found_values = [
        _adapt_embedded_data(found_value)
        for found_value in kube_manifests.read(yaml.make_found_values(document, _leaves(document)))
    ]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return _values(Document(raw, file))


def _values(document: Document) -> dict[str, str]:
    return {key: _decode_reference(key, value) for key, value in yaml.index_values(_leaves(document)).items()}


def _adapt_embedded_data(found_value: FoundValue) -> FoundValue:
    found_value = found_value._replace(secret=_is_secret(found_value.key))
    if not found_value.key.endswith("-data"):
        return found_value
    places = tuple(Slot(place.begin, place.end, _writer(place.write)) for place in found_value.slots)
    return found_value._replace(value=_decode_reference(found_value.key, found_value.value), slots=places)


def _is_secret(key: str) -> bool | None:
    if key.endswith(("certificate-data", "certificate-authority-data")):
        return False
    return True if key.startswith("users") and key.endswith((".token", ".password", ".client-key-data")) else None


def _writer(write: Callable[[str], bytes]) -> Callable[[str], bytes]:
    encoded = make_base64_writer(write)
    return lambda text: encoded(text) if is_reference(text) else write(text)


def _decode_reference(key: str, value: str) -> str:
    """The reference that the value is in base64; any other value unchanged."""
    if not key.endswith("-data"):
        return value
    text = decode_base64_text(value)
    return text if text is not None and is_reference(text) else value


def _leaves(document: Document) -> list[yaml.YamlLeaf]:
    leaves = yaml.read_leaves(document)
    names = {leaf.path[:2]: leaf.value for leaf in leaves if _is_name(leaf)}
    name_counts = Counter((path[0], value) for path, value in names.items())
    return [
        leaf._replace(path=(leaf.path[0], names[leaf.path[:2]], *leaf.path[2:]))
        if leaf.path[:2] in names and name_counts[leaf.path[0], names[leaf.path[:2]]] == 1
        else leaf
        for leaf in leaves
        # a name that is part of the other keys is not a value
        if not (_is_name(leaf) and name_counts[leaf.path[0], leaf.value] == 1)
    ]


def _is_name(leaf: yaml.YamlLeaf) -> bool:
    return len(leaf.path) == 3 and leaf.path[0] in _NAMED_LISTS and leaf.path[2] == "name"
