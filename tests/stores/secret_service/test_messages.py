"""Calls are marshalled as jeepney marshals them."""

import pytest
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.padding import PKCS7
from hypothesis import given
from hypothesis import strategies as st
from jeepney.low_level import Message
from jeepney.wrappers import DBusAddress, new_method_call

from factorywager.model import Ref, Secret
from factorywager.model.locked import LockedBuffer
from factorywager.stores.secret_service import messages as api
from factorywager.stores.secret_service.session_key import SessionKey
from factorywager.stores.secret_service.write_calls import Ciphertext, create_item

_PATHS = st.lists(st.from_regex(r"(/[A-Za-z0-9_]{1,9}){1,4}", fullmatch=True), max_size=70)
_PATH = st.from_regex(r"(/[A-Za-z0-9_]{1,9}){1,4}", fullmatch=True)


def _by_jeepney(paths: list[str], session: str) -> Message:
    address = DBusAddress(api.ROOT, api.BUS_NAME, "org.freedesktop.Secret.Service")
    return new_method_call(address, "GetSecrets", "aoo", (paths, session))


@pytest.mark.long
@given(paths=_PATHS, session=_PATH, serial=st.integers(1, 2**32 - 1))
def test_get_secrets_call_is_serialized_like_jeepney(paths: list[str], session: str, serial: int) -> None:
    assert api.get_secrets(paths, session).serialise(serial) == _by_jeepney(paths, session).serialise(serial)


_TEXT = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"), max_size=20)
_NAME = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"), min_size=1, max_size=20)


@given(attributes=st.dictionaries(_TEXT, _TEXT, max_size=5), serial=st.integers(1, 2**32 - 1))
def test_search_items_call_is_serialized_like_jeepney(attributes: dict[str, str], serial: int) -> None:
    address = DBusAddress(api.ROOT, api.BUS_NAME, "org.freedesktop.Secret.Service")
    expected = new_method_call(address, "SearchItems", "a{ss}", (attributes,)).serialise(serial)
    assert api.search(attributes).serialise(serial) == expected


@pytest.mark.long
@pytest.mark.smoke
@given(
    collection=_PATH,
    service=_NAME,
    name=_NAME,
    secret=st.tuples(_PATH, st.binary(max_size=40), st.binary(max_size=200), _TEXT),
    serial=st.integers(1, 2**32 - 1),
)
def test_create_item_call_is_serialized_like_jeepney(
    collection: str, service: str, name: str, secret: tuple, serial: int
) -> None:
    properties = {
        "org.freedesktop.Secret.Item.Label": ("s", f"{service}/{name}"),
        "org.freedesktop.Secret.Item.Attributes": ("a{ss}", api.attributes(Ref(service, name))),
    }
    address = DBusAddress(collection, api.BUS_NAME, "org.freedesktop.Secret.Collection")
    expected = new_method_call(address, "CreateItem", "a{sv}(oayays)b", (properties, secret, True)).serialise(serial)
    assert create_item(collection, Ref(service, name), Ciphertext(*secret)).serialise(serial) == expected


@given(values=st.lists(st.binary(max_size=100), min_size=1, max_size=5))
def test_session_key_encrypts_each_value_independently_with_a_fresh_iv(values: list[bytes]) -> None:
    """One encryptor serves them all; whoever has the key decrypts each alone, as RFC 5652 6.3 says."""
    key = SessionKey(LockedBuffer(16))
    vectors = set()
    for value in values * 2:
        iv, encrypted = key.encrypt(Secret(value))
        vectors.add(iv)
        decryptor = Cipher(algorithms.AES(bytes(16)), modes.CBC(iv)).decryptor()
        unpadder = PKCS7(128).unpadder()
        assert unpadder.update(decryptor.update(encrypted)) + unpadder.finalize() == value
        assert key.decrypt(iv, encrypted) == Secret(value)
    assert len(vectors) == 2 * len(values)
    pairs = [key.encrypt(Secret(value)) for value in values]
    assert key.decrypt_many(pairs) == [Secret(value) for value in values]
