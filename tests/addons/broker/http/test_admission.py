"""What `admit_request` passes on to the server, and what it gives the audit log and the response masker."""

from collections.abc import Mapping
from datetime import UTC, datetime
from hashlib import sha256
from urllib.parse import quote

import pytest

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.http.exchange import AdmittedRequest, ClientRequest, admit_request
from factorywager.addons.broker.rejection import Rejection
from factorywager.stores.aws.signature import AwsCredentials, sign_headers

from ..running import API, MARK, VALUE, basic, credential

_FORM = {"Content-Type": "application/x-www-form-urlencoded"}
_PART, _SECRET_PART = "Placeholder7Qb2aZ93xYz", "MadeUp7Qb2aZ93"  # of a URL


def _request(target: str = "/", headers: Mapping[str, str] = {}, body: str = "", port: int = 443) -> ClientRequest:
    lines = [(name.encode(), value.encode()) for name, value in headers.items()]
    return ClientRequest("POST", target, lines, API, port, sha256(body.encode()).hexdigest(), body.encode())


def _headers(admitted: AdmittedRequest) -> dict[str, str]:
    return {name.decode(): value.decode() for name, value in admitted.headers}


def _reject(request: ClientRequest, *credentials: BrokerCredential) -> Rejection:
    with pytest.raises(Rejection) as caught:
        admit_request(request, credentials)
    return caught.value


def _webhook(target: str, *rules: str, secret: str = _SECRET_PART) -> BrokerCredential:
    """A URL whose secret part replaces the braces in the target."""
    url = f"https://{API}{target}"
    return credential(*rules, name="HOOK", mark=url.format(_PART), value=url.format(secret))


@pytest.mark.parametrize(("port", "host"), [(443, API), (8443, f"{API}:8443")])
def test_missing_host_header_is_inserted_as_the_first_header(port: int, host: str) -> None:
    admitted = admit_request(_request(headers={"Accept": "*/*"}, port=port), [])
    assert list(_headers(admitted).items()) == [("Host", host), ("Accept", "*/*")]


@pytest.mark.parametrize("host", [API, API.upper(), f"{API}:443"])
def test_host_header_is_accepted_in_upper_case_or_with_the_default_port(host: str) -> None:
    request = _request(headers={"host": host})
    assert admit_request(request, []).headers == request.headers


@pytest.mark.parametrize("hosts", [[f"{API}:8443"], [API, "other.example.test"]])
def test_another_port_or_a_second_host_header_is_rejected(hosts: list[str]) -> None:
    request = _request()._replace(headers=[(b"Host", host.encode()) for host in hosts])
    assert _reject(request).status == 421


def test_only_the_proxy_headers_are_removed() -> None:
    kept = {"Host": API, "Content-Length": "3"}
    sent = {**kept, "Proxy-Authorization": basic("fw", "made-up"), "Proxy-Connection": "keep-alive"}
    assert _headers(admit_request(_request(headers=sent), [])) == kept


@pytest.mark.parametrize("value", ["a\rb", "a\nb", "a\0b", " ab", "ab\t"])
def test_secret_with_control_characters_or_outer_whitespace_is_rejected_in_a_header(value: str) -> None:
    request = _request(headers={"X-First": "other-mark", "X-Key": MARK})
    rejection = _reject(request, credential(API, name="OTHER", mark="other-mark"), credential(API, value=value))
    assert "API_TOKEN cannot be sent in a header" in rejection.text


def test_header_without_a_placeholder_is_not_validated() -> None:
    assert _headers(admit_request(_request(headers={"X-Note": "a\fb"}), [credential(API)]))["X-Note"] == "a\fb"


@pytest.mark.parametrize("user", ["a", "ab", "abc"])
def test_placeholder_in_basic_auth_is_replaced_with_or_without_base64_padding(user: str) -> None:
    sent, filled = basic(user, MARK).rstrip("="), basic(user, VALUE)
    admitted = admit_request(_request(headers={"Authorization": sent}), [credential(API)])
    assert _headers(admitted)["Authorization"] == filled
    assert admitted.encoded == {filled.removeprefix("Basic ").encode(): sent.removeprefix("Basic ").encode()}


def test_basic_auth_is_decoded_only_in_the_authorization_header() -> None:
    assert not admit_request(_request(headers={"X-Note": basic("ada", MARK)}), [credential(API)]).used


def test_body_placeholders_are_replaced_and_content_length_is_updated() -> None:
    body, filled = f"a=1&key={MARK}&b=2&key={MARK}", "a=1&key=a%2Fb&b=2&key=a%2Fb"
    request = _request(headers={**_FORM, "Content-Length": str(len(body))}, body=body)
    admitted = admit_request(request, [credential(f"{API}?key", value="a/b")])
    assert admitted.body == filled.encode()
    assert _headers(admitted) == {"Host": API, **_FORM, "Content-Length": str(len(filled))}


def test_credential_helper_secret_is_allowed_in_any_body_field_but_not_in_the_url_path() -> None:
    login = credential(API)._replace(is_login=True)
    assert admit_request(_request(headers=_FORM, body=f"token={MARK}"), [login]).body == f"token={VALUE}".encode()
    assert "cannot be sent in the URL path" in _reject(_request(f"/{MARK}"), login).text


@pytest.mark.parametrize(
    ("sent", "arrived"), [("key=a+mark", "key=a%2Fb"), ("key=a%20mark", "key=a%2Fb"), ("", ""), ("x&&y=", "x&&y=")]
)
def test_query_string_is_unchanged_except_for_the_replaced_placeholder(sent: str, arrived: str) -> None:
    known = credential(f"{API}?key", mark="a mark", value="a/b")
    assert admit_request(_request(f"/?{sent}"), [known]).target == f"/?{arrived}"


@pytest.mark.parametrize("sent", ["a:mark/1", quote("a:mark/1"), quote("a:mark/1", safe="")])
def test_secret_in_the_url_path_is_percent_encoded_and_that_form_is_masked_in_responses(sent: str) -> None:
    known = credential(f"{API}/{{secret}}", mark="a:mark/1", value="a:b?c%20#")
    admitted = admit_request(_request(f"/{sent}"), [known])
    assert admitted.target == "/a:b%3Fc%2520%23"
    assert admitted.encoded == {b"a:b%3Fc%2520%23": b"a:mark/1"}


_ESCAPED = MARK.replace("-", "%2D")


@pytest.mark.parametrize("path", [f"/{_ESCAPED}", f"/{MARK}/{_ESCAPED}", f"/{MARK}/{MARK}", f"/{{secret}}/{_ESCAPED}"])
def test_a_repeated_or_oddly_escaped_placeholder_is_rejected(path: str) -> None:
    rejection = _reject(_request(path), credential(f"{API}/{{secret}}/**"))
    assert "API_TOKEN cannot be sent in the URL path more than once or with unusual escapes" in rejection.text
    assert rejection.request == f"POST {API}/"


def test_audit_log_gets_the_rule_instead_of_a_url_path_that_contains_a_secret() -> None:
    in_path = credential("*.example.test/accounts/{secret}/**")
    in_header = credential(f"{API}/accounts/*/messages", name="OTHER", mark="other-mark", value="made-up-other")
    admitted = admit_request(_request(f"/accounts/{MARK}/messages", {"X-Key": "other-mark"}), [in_path, in_header])
    assert (admitted.target, _headers(admitted)["X-Key"]) == (f"/accounts/{VALUE}/messages", "made-up-other")
    assert admitted.rules == {"API_TOKEN": f"{API}/accounts/{{secret}}/**", "OTHER": f"{API}/accounts/*/messages"}
    assert not admitted.encoded
    assert not admit_request(_request("/accounts/1/messages", {"X-Key": "other-mark"}), [in_header]).rules


def test_placeholder_is_replaced_in_both_the_url_path_and_a_header_of_one_request() -> None:
    admitted = admit_request(_request(f"/{MARK}", {"X-Key": MARK}), [credential(f"{API}/{{secret}}")])
    assert (admitted.target, _headers(admitted)["X-Key"]) == (f"/{VALUE}", VALUE)


def test_placeholder_is_replaced_in_both_the_url_path_and_the_query_if_each_has_a_rule() -> None:
    known = credential(f"{API}/{{secret}}", f"{API}?key")
    assert admit_request(_request(f"/{MARK}?key={MARK}"), [known]).target == f"/{VALUE}?key={VALUE}"


def test_rule_suggested_for_a_header_secret_has_a_wildcard_where_the_path_has_a_secret() -> None:
    request = _request(f"/accounts/{MARK}", {"X-Key": "other-mark"})
    rejection = _reject(request, credential(f"{API}/accounts/{{secret}}"), credential(name="OTHER", mark="other-mark"))
    assert (rejection.name, rejection.request) == ("OTHER", f"POST {API}/accounts/*")


@pytest.mark.parametrize(
    ("target", "rule", "recorded"),
    [(f"/bot{MARK}/send", f"{API}/bot{{secret}}/*", f"{API}/bot{{secret}}/*"), ("/user", API, f"POST {API}/user")],
)
def test_request_for_a_secret_that_is_not_stored_is_rejected_and_logged_without_the_placeholder(
    target: str, rule: str, recorded: str
) -> None:
    rejection = _reject(_request(target, {"X-Key": MARK}), credential(rule, value=None))
    assert "API_TOKEN is not stored yet" in rejection.text
    assert rejection.request == recorded


def test_percent_escapes_in_a_stored_webhook_url_are_not_escaped_again() -> None:
    known = _webhook("/hooks/{}", API, secret="Made%20Up7Qb2")
    assert admit_request(_request(f"/hooks/{_PART}"), [known]).target == "/hooks/Made%20Up7Qb2"


@pytest.mark.parametrize(
    ("stored", "sent"),
    [
        ("/hooks/{}", "/hooks/{}x"),
        ("/hooks/{}", "/hooks/{}/../../paste"),
        ("/hooks/?key={}", "/hooks/{}"),
        ("/hooks/?key={}", "/hooks/../paste?key={}"),
    ],
)
def test_secret_part_of_a_url_is_allowed_only_at_its_original_position(stored: str, sent: str) -> None:
    known = _webhook(stored, API)
    assert admit_request(_request(stored.format(_PART)), [known]).target == stored.format(_SECRET_PART)
    assert _reject(_request(sent.format(_PART)), known).status == 403


@pytest.mark.parametrize(("target", "rule"), [("/hooks/{}", "/hooks/{secret}"), ("/daily?key={}", "/daily")])
def test_rule_suggested_for_a_blocked_webhook_url_does_not_contain_the_placeholder(target: str, rule: str) -> None:
    assert _reject(_request(target.format(_PART)), _webhook(target)).request == f"POST {API}{rule}"


def _sign_for_aws(secret: str, body: str) -> Mapping[str, str]:
    login = AwsCredentials("AKIAMADEUP", secret, None)
    return sign_headers("sts", None, body.encode(), login, "eu-central-1", API, datetime(2026, 1, 2, tzinfo=UTC))


def test_an_aws_request_is_signed_again_and_keeps_its_body() -> None:
    known, body = credential(API, f"{API}?key"), f"key={MARK}"
    admitted = admit_request(_request(headers=_sign_for_aws(MARK, body), body=body), [known])
    assert _headers(admitted) == _sign_for_aws(VALUE, body)
    assert (admitted.body, admitted.signer, admitted.used) == (body.encode(), known, [known])


def test_aws_request_signed_with_a_placeholder_is_rejected_if_no_rule_allows_it() -> None:
    rejection = _reject(_request(headers=_sign_for_aws(MARK, "")), credential(f"GET {API}"))
    assert "no rule allows API_TOKEN" in rejection.text


def test_request_that_mentions_aws_outside_the_authorization_header_is_not_treated_as_aws() -> None:
    admitted = admit_request(_request(headers={"X-Note": "AWS tools", "Authorization": MARK}), [credential(API)])
    assert _headers(admitted)["Authorization"] == VALUE
