"""Request headers and response masking without a connection; responses are split at every byte."""

from itertools import pairwise
from urllib.parse import unquote_to_bytes

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.addons.broker.http.exchange import ClientRequest, admit_request
from factorywager.addons.broker.http.response_masker import GrpcResponseMasker, ResponseMasker, build_replacements
from factorywager.addons.broker.rejection import Rejection

from ..running import API, MARK, VALUE, credential

# Texts of few letters overlap, begin each other and end as others begin.
TEXTS = st.dictionaries(st.text("ab", min_size=1, max_size=5), st.text("abc", max_size=6), min_size=1, max_size=4)


@given(TEXTS, st.text("abc", max_size=40), st.data())
def test_masked_response_is_the_same_however_it_is_chunked(
    texts: dict[str, str], body: str, data: st.DataObject
) -> None:
    sent = {text.encode(): other.encode() for text, other in texts.items()}
    restorer = ResponseMasker(sent)
    cuts = sorted({0, len(body), *data.draw(st.lists(st.integers(0, len(body))))})
    pieces = [body[begin:end].encode() for begin, end in pairwise(cuts)]
    assert b"".join([*map(restorer.feed, pieces), restorer.end()]) == ResponseMasker(sent).mask(body.encode())


@given(TEXTS, st.lists(st.text("abc", max_size=20), max_size=5), st.data())
def test_grpc_masker_emits_each_message_without_waiting_for_the_next(
    texts: dict[str, str], messages: list[str], data: st.DataObject
) -> None:
    sent = {text.encode(): other.encode().ljust(len(text), b"x")[: len(text)] for text, other in texts.items()}
    restorer = GrpcResponseMasker(sent)
    for message in messages:
        before = b"\0" + len(message).to_bytes(4)
        body = before + message.encode()
        cuts = sorted({0, len(body), *data.draw(st.lists(st.integers(0, len(body))))})
        passed = b"".join(restorer.feed(body[begin:end]) for begin, end in pairwise(cuts))
        assert passed == before + ResponseMasker(sent).mask(message.encode())


@pytest.mark.parametrize("cut", range(len(VALUE) + 20))
def test_masker_replaces_a_secret_that_is_split_across_two_chunks(cut: int) -> None:
    restorer = ResponseMasker(build_replacements(credential()))
    body = b"data: 123\n" + VALUE.encode() + b"\ndata: 456"
    first = restorer.feed(body[:cut])
    assert first + restorer.feed(body[cut:]) + restorer.end() == b"data: 123\n" + MARK.encode() + b"\ndata: 456"
    assert b"made-up-v" not in first


def test_masker_buffers_only_a_possible_prefix_of_a_secret() -> None:
    restorer = ResponseMasker({b"token-1234567": b"token-abcdefg"})
    assert restorer.feed(b"data: a\n\n") == b"data: a\n\n"
    assert restorer.feed(b"this is a t") == b"this is a t"  # which the placeholder has as well
    assert restorer.feed(b"oken-12") == b"oken-"
    assert restorer.feed(b"!") == b"12!"


def test_masker_replaces_url_encoded_and_json_escaped_secrets() -> None:
    restorer = ResponseMasker(build_replacements(credential(value='a"b/c d\\efgh', mark="made-up-mark")))
    text = restorer.mask(b'a"b/c d\\efgh a%22b%2Fc%20d%5Cefgh a\\"b/c d\\\\efgh')
    assert unquote_to_bytes(text) == b"made-up-mark made-up-mark made-up-mark"


def test_short_secret_is_not_masked() -> None:
    assert build_replacements(credential(value="1234567")) == {}


@given(
    st.lists(st.tuples(st.sampled_from(["X-A", "authorization", "Accept"]), st.text("aB1 =,;/", max_size=20))),
    st.text("ab/?&=%+2F.", max_size=30),
)
def test_request_line_and_headers_without_a_placeholder_are_forwarded_unchanged(
    headers: list[tuple[str, str]], target: str
) -> None:
    texts = [(name, f"Basic {value}" if name == "authorization" else value) for name, value in headers]
    sent = [(b"Host", API.encode()), *((name.encode(), text.strip().encode()) for name, text in texts)]
    found = admit_request(ClientRequest("GET", f"/{target}", sent, API, 443), [credential(API)])
    assert (found.target, list(found.headers), list(found.used)) == (f"/{target}", sent, [])


@pytest.mark.parametrize("header", ["Cookie", "Referer", "Origin", "User-Agent", "Via", "Forwarded"])
def test_placeholder_is_rejected_in_commonly_logged_headers_such_as_user_agent(header: str) -> None:
    sent = [(b"Host", API.encode()), (header.encode(), MARK.encode())]
    with pytest.raises(Rejection, match=f"cannot be sent in the {header.lower()} header"):
        admit_request(ClientRequest("GET", "/", sent, API, 443), [credential(API)])


def test_content_length_is_dropped_from_a_chunked_request() -> None:
    sent = [(b"Host", API.encode()), (b"Content-Length", b"3"), (b"Transfer-Encoding", b"chunked")]
    found = admit_request(ClientRequest("POST", "/", sent, API, 443), [])
    assert found.headers == [sent[0], sent[2]]


@given(st.binary(min_size=1, max_size=12))
def test_secret_of_arbitrary_bytes_is_inserted_into_basic_auth_unchanged(value: bytes) -> None:
    from base64 import b64decode, b64encode

    login = b"Basic " + b64encode(f"ada:{MARK}".encode())
    request = ClientRequest("GET", "/", [(b"Host", API.encode()), (b"Authorization", login)], API, 443)
    found = admit_request(request, [credential(API)._replace(value=value)])
    assert b64decode(found.headers[1][1][6:]) == b"ada:" + value
    assert "made-up-value" not in repr(found)
