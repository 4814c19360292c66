"""Values that clients parse: their placeholders, the requests that carry their parts, and secrets in a URL path."""

import json
import re
from base64 import b64decode, urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable
from urllib.parse import quote, urlsplit

import pytest

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.http.exchange import AdmittedRequest, ClientRequest, admit_request
from factorywager.addons.broker.http.response_masker import ResponseMasker, build_replacements
from factorywager.addons.broker.placeholders.placeholder import make_placeholder
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.rules.suggestions import suggest_rule
from factorywager.model.fields import InvalidValueError
from factorywager.project.manifest.requests import parse_request_rule

from ..running import API, Running, basic, credential
from .structured_values import DISCORD, HEX, KEY, SENTRY, SLACK, TELEGRAM

UUID = "3b1f7c52-9d4e-4a68-b0c3-7e5d2f8a6c91"
_TEAMS = f"https://acme.webhook.office.com/webhookb2/{UUID}@{UUID}/IncomingWebhook/{HEX}/{UUID}/V2{KEY}"
_WORKFLOW = (
    f"https://prod-1.westus.logic.azure.com:443/workflows/{HEX}/triggers/manual/paths/invoke"
    f"?api-version=2016-06-01&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig={KEY}"
)
_CHAT = f"https://chat.googleapis.com/v1/spaces/AAAA7MadeUp/messages?key={KEY}&token={KEY[::-1]}%3D"
_AZURE = (
    f"DefaultEndpointsProtocol=https;AccountName=shop;AccountKey={KEY * 3}+/MadeUp7Qb2aZ==;EndpointSuffix=example.net"
)
_U = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"


def declare(value: str, *rules: str) -> BrokerCredential:
    return credential(*rules, name="HOOK", mark=make_placeholder("HOOK", value=value), value=value)


def send(url: str, *known: BrokerCredential, **headers: str) -> AdmittedRequest:
    parts = urlsplit(url)
    target = parts.path + (f"?{parts.query}" if parts.query else "")
    sent = [(name.encode(), text.encode()) for name, text in headers.items()]
    return admit_request(ClientRequest("POST", target, sent, parts.hostname, 443), known)


@pytest.mark.parametrize(
    ("value", "shape"),
    [
        (SLACK, r"https://hooks\.slack\.com/services/[0-9A-Z]{9}/[0-9A-Z]{11}/\w{24}"),
        (DISCORD, r"https://discord\.com/api/webhooks/\d{19}/\w{68}"),
        (SENTRY, r"https://[0-9a-f]{32}@o450\.ingest\.us\.sentry\.io/4507654321"),
        (_TEAMS, rf"https://acme\.webhook\.office\.com/webhookb2/{_U}@{_U}/IncomingWebhook/[0-9a-f]{{32}}/{_U}/\w+"),
        (_WORKFLOW, r".*/workflows/\w{32}/triggers/manual/paths/invoke\?api-version=2016-06-01&.*&sig=\w{24}"),
        ("https://elastic:MadeUp%2F7Qb2@es.example.test/logs", r"https://elastic:\w{16}@es\.example\.test/logs"),
        (f"https://{KEY}:x-oauth-basic@git.example.test/a/b.git", r"https://\w{24}:\w{16}@git\.example\.test/a/b\.git"),
        (f"https://x.example.test/daily?units=metric&key={KEY}", r".*/daily\?units=metric&key=\w{24}"),
        ("https://ntfy.example.test/madeup?tag=madeup", r"https://ntfy\.example\.test/\w{16}\?tag=\w{16}"),
        (f"https://x.example.test/a#{KEY}", r"fw_hook_[0-9a-f]+"),
        ("https://madeup.example.test/", r"fw_hook_[0-9a-f]+"),
        (TELEGRAM, r"\d{10}:AA\w{33}"),
        (f"{UUID}:{HEX}", rf"{_U}:[0-9a-f]{{32}}"),
        (f"AC{HEX}", "AC[0-9a-f]{32}"),
        (f"{HEX}-us21", "[0-9a-f]{32}-us21"),
        (HEX.upper(), "[0-9A-F]{32}"),
        (UUID, _U),
        (_AZURE, r"DefaultEndpointsProtocol=https;AccountName=shop;AccountKey=\w{86}==;EndpointSuffix=example\.net"),
    ],
)
def test_placeholder_keeps_the_structure_of_the_value_but_none_of_its_secret_parts(value: str, shape: str) -> None:
    made = {make_placeholder("HOOK", value=value) for _ in range(10)}
    assert len(made) == 10
    for text in made:
        assert re.fullmatch(shape, text)
        assert not re.search("madeup|7Qb2aZ|2bQ7pU|9f3c5a7e|3b1f7c52|7e5d2f8a|92837465|72045183", text, re.IGNORECASE)


@pytest.mark.parametrize("length", range(20, 24))
def test_jwt_placeholder_decodes_and_has_no_private_claim(length: int) -> None:
    claims = {"iss": "supabase", "ref": "x" * length, "role": "anon", "email": "ada@example.test", "exp": 1}
    parts = [json.dumps({"alg": "HS256", "kid": "madeup"}).encode(), json.dumps(claims).encode(), HEX.encode()]
    value = ".".join(urlsafe_b64encode(each).decode().rstrip("=") for each in parts)
    text = make_placeholder("SUPABASE_KEY", value=value)
    header, payload, signature = (urlsafe_b64decode(f"{each}==") for each in text.split("."))
    assert json.loads(header) == {"alg": "HS256", "typ": "JWT"}
    assert json.loads(payload).keys() == {"jti", "iss", "exp", "role"}
    assert (json.loads(payload)["role"], json.loads(payload)["iss"]) == ("anon", "fw")
    assert HEX.encode()[:8] not in signature
    assert len(text) == len(value)


@pytest.mark.parametrize(
    "value", [SLACK, DISCORD, _TEAMS, _WORKFLOW, _CHAT, "https://ntfy.example.test/a%20topic?to=a&to=madeup1"]
)
@pytest.mark.parametrize("is_suggested", [False, True])
def test_request_to_a_placeholder_url_reaches_the_real_url(value: str, is_suggested: bool) -> None:
    known = declare(value, str(suggest_rule(value.encode())) if is_suggested else f"POST {urlsplit(value).hostname}")
    head = send(known.placeholder, known)
    assert head.target == "/" + value.split("/", 3)[3]
    assert list(head.used) == [known]
    assert ResponseMasker(build_replacements(known)).mask(value.encode()) == known.placeholder.encode()


def test_rearranged_url_parts_are_substituted_in_requests_and_masked_in_responses() -> None:
    known = declare(DISCORD, "discord.com/api/**/webhooks/{secret}/**")
    *_, number, token = known.placeholder.split("/")
    head = send(f"https://discord.com/api/v10/webhooks/{number}/{token}/messages/1?wait=true", known)
    assert head.target == f"/api/v10/webhooks/{DISCORD.split('webhooks/')[1]}/messages/1?wait=true"
    answer = json.dumps(DISCORD.split("/")[-2:]).encode()
    assert json.loads(ResponseMasker(build_replacements(known)).mask(answer)) == [number, token]


def test_ordinary_path_segment_after_the_token_is_not_masked() -> None:
    known = declare(f"https://{API}/{KEY}/messages", API)
    answer = ResponseMasker(build_replacements(known)).mask(f'{{"messages": "{KEY}"}}'.encode())
    assert json.loads(answer) == {"messages": known.placeholder.split("/")[-2]}


def test_percent_encoded_url_password_is_sent_decoded_in_basic_auth() -> None:
    known = declare(f"https://elastic:MadeUp%2F7Qb2@{API}/logs", API)
    head = send(f"https://{API}/logs", known, Authorization=basic("elastic", urlsplit(known.placeholder).password))
    assert b64decode(head.headers[1][1][6:]) == b"elastic:MadeUp/7Qb2"


def test_sentry_key_goes_to_sentry_only() -> None:
    known = declare(SENTRY, "o450.ingest.us.sentry.io")
    key, url = urlsplit(known.placeholder).username, "https://o450.ingest.us.sentry.io/api/4507654321/envelope/"
    assert send(f"{url}?sentry_key={key}", known).target.endswith(f"/?sentry_key={HEX}")
    assert send(url, known, Auth=f"Sentry sentry_key={key}").headers[1][1] == f"Sentry sentry_key={HEX}".encode()
    assert not send(f"https://{API}/", known, baggage=f"sentry-public_key={key}").used


@pytest.mark.parametrize("spell", [str, lambda text: quote(text, safe="")])
def test_rule_allows_a_token_at_one_position_in_the_path(spell: Callable[[str], str]) -> None:
    known = declare(TELEGRAM, f"{API}/bot{{secret}}/*")
    assert send(f"https://{API}/bot{spell(known.placeholder)}/getMe", known).target == f"/bot{TELEGRAM}/getMe"


@pytest.mark.parametrize(
    ("value", "rule", "url"),
    [
        (TELEGRAM, API, f"{API}/bot@/getMe"),
        (TELEGRAM, f"{API}/**", f"{API}/bot@/getMe"),
        (TELEGRAM, f"{API}/bot{{secret}}/*", f"{API}/botOTHER/@"),
        (TELEGRAM, f"{API}/bot{{secret}}/*", f"{API}/bot{{secret}}/@"),
        (TELEGRAM, f"{API}/bot{{secret}}/*", f"{API}/bot@/@"),
        (TELEGRAM, f"{API}/bot{{secret}}/**", f"{API}/bot@/../paste"),
        (TELEGRAM, f"{API}/bot{{secret}}/*", f"{API}/bot@/sendMessage?text=@"),
        (TELEGRAM, f"{API}/bot{{secret}}/*", "other.example.test/bot@/getMe"),
        (f"https://{API}/hooks/{KEY}", API, f"{API}/paste/@"),
        (f"https://{API}/hooks/{KEY}", API, f"{API}/hooks/@/../../paste"),
        (f"https://{API}/hooks/{KEY}", "*.example.test", "other.example.test/hooks/@"),
        (f"https://{API}/hooks/{KEY}", f"GET {API}", f"{API}/hooks/@"),
        (f"https://{API}/daily?key={KEY}", API, f"{API}/daily?text=@"),
        (f"https://{API}/daily?key={KEY}", API, f"{API}/paste?key=@"),
    ],
)
def test_placeholder_is_rejected_at_a_url_position_that_the_rule_does_not_allow(
    value: str, rule: str, url: str
) -> None:
    known = declare(value, rule)
    with pytest.raises(Rejection) as raised:
        send("https://" + url.replace("@", re.split("[/=]", known.placeholder)[-1]), known)
    assert KEY not in raised.value.text + raised.value.request


def test_rule_with_two_secret_positions_is_rejected() -> None:
    with pytest.raises(InvalidValueError, match="at most once"):
        parse_request_rule(f"{API}/{{secret}}/{{secret}}")


def test_placeholder_url_resolves_to_the_rotated_url_unless_the_url_format_changed() -> None:
    known = declare(SLACK, "hooks.slack.com")
    rotated = known._replace(value=SLACK.replace("B07", "B99").encode())
    assert "/B99MADEUP99/" in send(known.placeholder, rotated).target
    with pytest.raises(Rejection, match="no longer has the format"):
        send(known.placeholder, known._replace(value=b"something else"))


def test_secret_in_the_url_path_is_masked_in_the_response_and_not_logged(started: Callable[..., Running]) -> None:
    known = declare(TELEGRAM, f"{API}/bot{{secret}}/*")
    running = started(known)
    answer = running.ask("GET", f"/bot{known.placeholder}/getMe")
    running.stop()
    assert answer.status == 200
    assert f"/bot{known.placeholder}/getMe".encode() in answer.body
    assert running.known.notes == [("used", "HOOK", f"{API}/bot{{secret}}/*")]


def test_a_key_on_one_line_is_masked_in_a_response_with_its_newlines_restored() -> None:
    key = f"-----BEGIN PRIVATE KEY-----\n{HEX}\n-----END PRIVATE KEY-----"
    known = declare(key.replace("\n", "\\n"), "example.com")
    assert ResponseMasker(build_replacements(known)).mask(key.encode()) == known.placeholder.encode()
