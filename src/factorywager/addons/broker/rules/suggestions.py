"""What `fw agent rule add` suggests for a value, and what `fw agent rule` says about clients that need a setting."""

import re
from typing import Final

from factorywager.addons.broker.databases.database import parse_database_url
from factorywager.addons.broker.placeholders.parts import PATH, URL, find_parts
from factorywager.addons.broker.placeholders.shapes import TELEGRAM_TOKEN
from factorywager.model.fields import InvalidValueError
from factorywager.project.manifest.requests import SECRET_MARKER, AllowedRequest, parse_request_rule

_TWILIO_ACCOUNT: Final = re.compile("AC[0-9a-f]{32}")
_DISCORD: Final = re.compile(r"(?:\w+\.)?discord(?:app)?\.com")
_SDK_SETTINGS: Final = (
    (re.compile(r"\w+\.stripe\.com"), 'Python\'s stripe needs `stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]`.'),
    (
        re.compile(r".*\.sentry\.io"),
        "Python's sentry_sdk needs `proxy_headers`; see the Broker clients page of the documentation.",
    ),
)


def suggest_rule(value: bytes) -> AllowedRequest | None:
    """The rule for a value that shows where it goes.  It has no secret part of the value."""
    if database := parse_database_url(value):
        return parse_request_rule(database.request)

    text = value.decode("latin-1").strip()
    if TELEGRAM_TOKEN.fullmatch(text) and ":AA" in text:
        return parse_request_rule(f"api.telegram.org/bot{SECRET_MARKER}/*")
    if _TWILIO_ACCOUNT.fullmatch(text):
        return parse_request_rule(f"api.twilio.com/2010-04-01/Accounts/{SECRET_MARKER}/**")

    url, parts = URL.fullmatch(text), find_parts(text)
    if url is None or not parts:  # without parts, the host itself may be the secret
        return None

    host, path = url["host"].lower(), ""
    if parts[0].place == PATH:
        # Discord's libraries insert an API version.
        start = "/api/**/webhooks/" if _DISCORD.fullmatch(host) else text[url.start("path") : parts[0].begin]
        path = f"{start}{SECRET_MARKER}/**"
    try:
        return parse_request_rule(f"{host}:{url['port'] or 443}{path}")
    except InvalidValueError:
        return None


def list_sdk_settings(host: str) -> list[str]:
    """What the SDKs for a host need in order to use the broker."""
    return [text for hosts, text in _SDK_SETTINGS if hosts.fullmatch(host)]


def explain_rejection(server: str) -> list[str]:
    """The cause and the fix, after a client has rejected the broker's certificate for ``HOST[:PORT]``."""
    cause = f"A client rejected the broker's certificate for {server} because it uses its own CA list"
    return [f"{cause}; make it trust the file in $SSL_CERT_FILE.", *list_sdk_settings(server.partition(":")[0])]
