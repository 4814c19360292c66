"""Recognize credentials by their issuer's format, and tell how to revoke each kind.

The shapes are those that issuers document for secret scanning.  Each is a regular expression over ASCII, valid for
text and for bytes, without a repetition inside a repetition, so that matching takes linear time on any input.
"""

import re
from functools import cache
from typing import Final

from factorywager.model.named_tuple import NamedTuple

from .credential_patterns import PATTERNS
from .spelling import is_wordlike

# No part of a word, except in an escape of JSON, of a URL or of a terminal.
_LEFT_BOUNDARY: Final = (
    r"(?:(?<![A-Za-z0-9_])|(?<=\\[nrt])|(?<=\\u00[0-9a-fA-F][0-9a-fA-F])|(?<=%[0-9a-fA-F][0-9a-fA-F])|(?<=\[[0-9]m)"
    r"|(?<=[\[;][0-9][0-9]m))"
)
_WEAK_MARK: Final = 2  # characters
_ENOUGH_DIGITS: Final = 4  # digits in the random tail, which words do not have
_RANDOM_TAIL: Final = 24  # randomly generated characters at the end of a credential

HEADERLESS_KEY_NAME: Final = "private key without a header"


class TokenKind(NamedTuple):
    """One kind of credential.

    Attributes:
        name: the issuer's name for it.
        marks: literal texts, one of which is in every match, so that most texts need no regular expression.
        pattern: the whole credential, without its boundaries, which `expression` adds.
        revoke_hint: one sentence that tells its owner how to revoke it.
    """

    name: str
    marks: tuple[str, ...]
    pattern: str
    revoke_hint: str

    @property
    def expression(self) -> str:
        """`pattern`, but not inside a longer word."""
        return f"{_LEFT_BOUNDARY}{self.pattern}(?![A-Za-z0-9_~])"

    @property
    def has_short_marker(self) -> bool:
        """Whether the issuer's mark is so short that it occurs everywhere."""
        return max(map(len, self.marks)) <= _WEAK_MARK

    def is_plausible(self, text: str) -> bool:
        """Whether a text of this shape is a credential: with a weak mark, words can have the same shape."""
        if not self.has_short_marker:
            return True
        tail = text[-_RANDOM_TAIL:]
        digits = sum(character.isdigit() for character in tail)
        return digits >= _ENOUGH_DIGITS or (digits > 0 and not is_wordlike(tail))


_GITHUB: Final = "Delete it in GitHub under Settings, Developer settings, and check the security log."
_SLACK: Final = "Revoke it on the app's OAuth page in Slack, or call auth.revoke with it."
_STRIPE: Final = "Roll the key in the Stripe dashboard under Developers, API keys."
_AWS: Final = "Deactivate the access key in IAM, create a new one, then delete the old one."
_REVOKE: Final = "Revoke it in your {} account settings, then create a new one."
_GITLAB: Final = "Revoke it in GitLab under the access tokens of the user, group or project."

_COMMON_TOKENS: Final = (
    TokenKind("GitHub personal access token", ("ghp_",), r"ghp_[A-Za-z0-9]{36,251}", _GITHUB),
    TokenKind("GitHub OAuth token", ("gho_",), r"gho_[A-Za-z0-9]{36,251}", _GITHUB),
    TokenKind(
        "GitHub app token",
        ("ghu_", "ghs_"),
        # since April 2026, some are the app's ID and a JWT of some 500 characters (github.blog/changelog)
        r"gh[us]_(?:[A-Za-z0-9]{36,251}|[A-Za-z0-9]{1,40}_eyJ[A-Za-z0-9_-]{10,255}(?:\.[A-Za-z0-9_-]{20,1024}){2})",
        _GITHUB,
    ),
    TokenKind("GitHub refresh token", ("ghr_",), r"ghr_[A-Za-z0-9]{36,251}", _GITHUB),
    TokenKind("GitHub fine-grained token", ("github_pat_",), r"github_pat_[A-Za-z0-9_]{59,255}", _GITHUB),
    TokenKind("GitLab token", ("glpat-",), r"glpat-[A-Za-z0-9_.-]{20,255}", _GITLAB),
    TokenKind("GitLab deploy token", ("gldt-",), r"gldt-[A-Za-z0-9_-]{20,64}", _GITLAB),
    TokenKind("GitLab runner token", ("glrt-", "glrtr-"), r"glrtr?-[A-Za-z0-9_.-]{20,255}", _GITLAB),
    TokenKind(
        "GitLab job token", ("glcbt-",), r"glcbt-[A-Za-z0-9_-]{20,255}", "It expires with its CI job; cancel the job."
    ),
    TokenKind("AWS access key id", ("AKIA", "ASIA"), r"A[KS]IA[A-Z2-7]{16}", _AWS),
    TokenKind(
        "Slack token", ("xox",), r"xox(?:[bep]-[0-9A-F]{8,14}-[A-Za-z0-9-]{16,255}|[aors]-[A-Za-z0-9-]{16,255})", _SLACK
    ),
    TokenKind("Slack app token", ("xapp-",), r"xapp-[0-9]-[A-Za-z0-9-]{20,255}", _SLACK),
    TokenKind(
        "Slack webhook",
        ("hooks.slack.com/services/",),
        r"https?://hooks\.slack\.com/services/[A-Za-z0-9]{8,12}/[A-Za-z0-9]{8,12}/[A-Za-z0-9]{20,32}",
        "Remove the webhook on the app's page in Slack, then add a new one.",
    ),
    TokenKind("Stripe secret key", ("sk_live_", "sk_test_"), r"sk_(?:live|test)_[A-Za-z0-9]{10,255}", _STRIPE),
    TokenKind("Stripe restricted key", ("rk_live_", "rk_test_"), r"rk_(?:live|test)_[A-Za-z0-9]{10,255}", _STRIPE),
    TokenKind("Stripe webhook secret", ("whsec_",), r"whsec_[A-Za-z0-9+/=]{24,88}", _STRIPE),
    TokenKind(
        "npm token", ("npm_",), r"npm_[A-Za-z0-9]{36,64}", "Revoke it with `npm token revoke`, or under Access Tokens."
    ),
    TokenKind(
        "PyPI token", ("pypi-",), r"pypi-[A-Za-z0-9_-]{50,512}", "Remove it in PyPI under Account settings, API tokens."
    ),
    TokenKind(
        "crates.io token", ("cio",), r"cio[A-Za-z0-9]{32}", "Revoke it in crates.io under Account Settings, API Tokens."
    ),
    TokenKind(
        "RubyGems key", ("rubygems_",), r"rubygems_[a-f0-9]{48}", "Delete it in RubyGems under Settings, API keys."
    ),
    TokenKind(
        "Docker token",
        ("dckr_pat_", "dckr_oat_"),
        r"dckr_[op]at_[A-Za-z0-9_-]{20,64}",
        "Delete it in Docker Hub under Account settings, Personal access tokens.",
    ),
    TokenKind(
        "Google API key", ("AIza",), r"AIza[A-Za-z0-9_-]{35}", "Delete it in the Cloud console under Credentials."
    ),
    TokenKind(
        "Google OAuth secret",
        ("GOCSPX-",),
        r"GOCSPX-[A-Za-z0-9_-]{28}",
        "Add a new secret to the OAuth client in the Cloud console, then disable the old one.",
    ),
    TokenKind(
        "Google access token", ("ya29.",), r"ya29\.[A-Za-z0-9_-]{20,1024}", "Revoke it with `gcloud auth revoke`."
    ),
    TokenKind(
        "OpenAI key",
        ("sk-proj-", "sk-svcacct-", "sk-admin-", "sk-None-", "T3BlbkFJ"),
        r"sk-(?:(?:proj|svcacct|admin|None)-[A-Za-z0-9_-]{20,255}|[A-Za-z0-9]{20}T3BlbkFJ[A-Za-z0-9]{20})",
        "Delete it on OpenAI's API keys page.",
    ),
    TokenKind(
        "Anthropic key",
        ("sk-ant-",),
        r"sk-ant-[a-z]{2,6}[0-9]{2,3}-[A-Za-z0-9_-]{80,120}AA",
        "Delete it in Anthropic's console under API keys.",
    ),
    TokenKind("Hugging Face token", ("hf_",), r"hf_[A-Za-z]{34}", "Invalidate it in Hugging Face under Access Tokens."),
    TokenKind(
        "SendGrid key",
        ("SG.",),
        r"SG\.[A-Za-z0-9_-]{22}\.[A-Za-z0-9_-]{43}",
        "Delete it in SendGrid under Settings, API Keys.",
    ),
    TokenKind("Twilio API key", ("SK",), r"SK[0-9a-f]{32}", "Delete it in the Twilio console under API keys."),
    TokenKind("Mailgun key", ("key-",), r"key-[0-9a-f]{32}", "Reset it in Mailgun under API security."),
    TokenKind(
        "Telegram bot token",
        (":AA",),
        r"(?:bot)?[0-9]{8,10}:AA[A-Za-z0-9_-]{33}",
        "Ask BotFather for a new one with /revoke.",
    ),
    TokenKind(
        "DigitalOcean token",
        ("dop_v1_", "doo_v1_", "dor_v1_"),
        r"do[opr]_v1_[a-f0-9]{64}",
        "Delete it in DigitalOcean under API, Tokens.",
    ),
    TokenKind(
        "Shopify token",
        ("shpat_", "shpca_", "shppa_", "shpss_"),
        r"shp(?:at|ca|pa|ss)_[a-fA-F0-9]{32}",
        "Rotate it on the app's API credentials page in Shopify.",
    ),
    TokenKind("Vault token", ("hvs.", "hvb."), r"hv[sb]\.[A-Za-z0-9_-]{24,512}", "Revoke it with `bao token revoke`."),
    TokenKind(
        "Doppler token", ("dp.",), r"dp\.(?:pt|st|ct|sa|scim|audit)\.[A-Za-z0-9_.-]{40,128}", "Revoke it in Doppler."
    ),
    TokenKind("Linear key", ("lin_api_",), r"lin_api_[A-Za-z0-9]{40}", "Revoke it in Linear under Settings, API."),
    TokenKind(
        "Notion token", ("ntn_",), r"ntn_[0-9]{11}[A-Za-z0-9]{35}", "Refresh it on the integration's page in Notion."
    ),
    TokenKind(
        "Age secret key",
        ("AGE-SECRET-KEY-1", "AGE-SECRET-KEY-PQ-1"),
        r"AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]{58}",
        "Generate a new key and re-encrypt your files with it.",
    ),
)

# An issuer's API, as the requests to it, by the first word of its tokens' names.  They are in the issuers' references:
# docs.github.com/rest, docs.gitlab.com/api/rest, docs.slack.dev, docs.stripe.com/api, linear.app/developers,
# developers.openai.com/api/reference, platform.claude.com/docs/en/api, docs.digitalocean.com/reference/api,
# twilio.com/docs/sendgrid/api-reference, docs.doppler.com/reference, developers.notion.com/reference,
# core.telegram.org/bots/api, twilio.com/docs/usage/api.
ISSUER_API_PATTERNS: Final = frozendict(
    {
        "anthropic": "api.anthropic.com",
        "digitalocean": "api.digitalocean.com",
        "doppler": "api.doppler.com",
        "github": "api.github.com",
        "gitlab": "gitlab.com/api/**",
        "linear": "api.linear.app",
        "notion": "api.notion.com",
        "openai": "api.openai.com",
        "sendgrid": "api.sendgrid.com",
        "slack": "slack.com/api/**",
        "stripe": "api.stripe.com",
        "telegram": "api.telegram.org/bot{secret}/*",
        "twilio": "*.twilio.com",
    }
)

# kinds whose shape does not show the issuer
GENERIC_TOKENS: Final = (
    TokenKind(
        "JSON Web Token",
        ("eyJ",),
        r"eyJ[A-Za-z0-9_-]{10,4096}\.eyJ[A-Za-z0-9_-]{10,8192}\.[A-Za-z0-9_-]{10,1024}",
        "It is valid until its `exp` time. To revoke it earlier, rotate the signing key.",
    ),
    TokenKind(
        "JSON Web Token in base64",
        ("ZXlK",),
        r"ZXlK[A-Za-z0-9+/_-]{60,4096}={0,2}",
        "It is valid until its `exp` time. To revoke it earlier, rotate the signing key.",
    ),
    TokenKind(
        "private key",
        ("-----BEGIN ",),
        r"-----BEGIN (?:[A-Z0-9]{2,10} ){0,2}PRIVATE KEY(?: BLOCK)?-----",
        "Generate a new key pair, and remove the old public key wherever it is trusted.",
    ),
    *(
        TokenKind(
            name, marks, pattern, "Generate a new key pair, and remove the old public key wherever it is trusted."
        )
        for name, marks, pattern in (
            (
                HEADERLESS_KEY_NAME,  # the beginnings of PKCS #1 and #8 in base64
                ("IBAAKC", "IBADANBgkqh", "MIGHAgEAMBMGByqGSM49", "MHcCAQEE", "MC4CAQAwBQYDK2V"),
                r"(?:MII[A-Za-z0-9]{3,5}IBAAKC|MII[A-Za-z0-9]{3,5}IBADANBgkqh|MIGHAgEAMBMGByqGSM49|MHcCAQEE|MC4CAQAwBQYDK2V)"
                r"[A-Za-z0-9+/]{30,8192}",
            ),
            (
                "private key in base64",
                ("LS0tLS1CRUdJTi",),
                r"LS0tLS1CRUdJTi(?:BSU0EgUFJJVkFURSBLRVkt|BEU0EgUFJJVkFURSBLRVkt|BFQyBQUklWQVRFIEtFWS|BQUklWQVRFIEtFWS"
                r"|BPUEVOU1NIIFBSSVZBVEUgS0VZ|BFTkNSWVBURUQgUFJJVkFURSBLRVkt|BQR1AgUFJJVkFURSBLRVkg)[A-Za-z0-9+/=]{40,8192}",
            ),
            ("PuTTY private key", ("PuTTY-User-Key-File-",), r"PuTTY-User-Key-File-[0-9]: [a-z0-9-]{3,40}"),
            ("SSH2 private key", ("---- ",), r"---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----"),
            ("OpenVPN key", ("-----BEGIN ",), r"-----BEGIN OpenVPN Static key V[0-9]-----"),
            (
                "signify or minisign secret key",
                ("RWRCSwAA", "RWRTY0Iy"),
                r"RWR(?:CSwAA|TY0Iy)[A-Za-z0-9+/]{60,400}={0,2}",
            ),
            ("DNSSEC private key", ("Private-key-format:",), r"Private-key-format: v[0-9.]{1,8}(?=[\s\\rn]{1,40}Alg)"),
            (
                "JSON Web Key",
                ('"kty"', '"d":', '"k":'),
                r'(?:"kty"\s{0,4}:\s{0,4}"(?:RSA|EC|OKP|oct)"[^{}]{0,4000}"[dk]"\s{0,4}:\s{0,4}"[A-Za-z0-9_-]{22,2000}"'
                r'|"[dk]":\s{0,4}"[A-Za-z0-9_-]{22,2000}"[^{}]{0,4000}"kty"\s{0,4}:)',
            ),
            (
                "key of an XML signature",
                ("<RSAKeyValue>",),
                r"<RSAKeyValue>[A-Za-z0-9+/=<>\s]{0,4000}<D>[A-Za-z0-9+/=]{40,2000}</D>",
            ),
            ("extended private key", ("xprv", "tprv"), r"[xt]prv[1-9A-HJ-NP-Za-km-z]{107,108}"),
            ("Nostr private key", ("nsec1",), r"nsec1[a-z0-9]{58}"),
        )
    ),
    TokenKind(
        "URL with a password",
        ("://",),
        # The URL of a Unix socket has no host, so a path follows the password.
        r"[A-Za-z][A-Za-z0-9+.-]{1,20}://[^\s/?#:@\"'<>]{0,256}:[^\s/?@\"'<>]{1,512}@/?[^\s/?#@:\"'<>]{1,253}",
        "Change the account's password on the server in the URL.",
    ),
)

TOKENS: Final = (
    *_COMMON_TOKENS,
    *(
        TokenKind(f"{shape.issuer} {shape.kind}", shape.marks, shape.pattern, _REVOKE.format(shape.issuer))
        for shape in PATTERNS
    ),
    *GENERIC_TOKENS,
)


@cache
def compile_token_pattern(token: TokenKind) -> re.Pattern[str]:
    """The kind's expression over text, compiled on first use, because there are hundreds."""
    return re.compile(token.expression, re.ASCII)


@cache
def _compile_for_bytes(expression: str) -> re.Pattern[bytes]:
    return re.compile(expression.encode())


_MARKS: Final = tuple((mark, number) for number, token in enumerate(TOKENS) for mark in token.marks)


def find_candidate_kinds(text: str) -> list[TokenKind]:
    """Return the kinds whose literal marker occurs in the text: a cheap filter before the regular expressions."""
    return [TOKENS[number] for number in dict.fromkeys([number for mark, number in _MARKS if mark in text])]


def identify_token(text: str) -> TokenKind | None:
    """The first kind of credential whose shape occurs in the text, or ``None``."""
    for token in find_candidate_kinds(text):
        if any(token.is_plausible(match[0]) for match in compile_token_pattern(token).finditer(text)):
            return token
    return None


def find_tokens(text: str) -> list[tuple[TokenKind, str]]:
    """Every credential of a known shape in the text, with its kind, in the text's order."""
    matches = [
        (match, token) for token in find_candidate_kinds(text) for match in compile_token_pattern(token).finditer(text)
    ]
    matches.sort(key=lambda pair: pair[0].start())
    return [(token, match[0]) for match, token in matches if token.is_plausible(match[0])]


def identify_token_in_buffer(value: memoryview) -> TokenKind | None:
    """Like `identify_token`, for a value in locked memory, without copying it. Kinds with weak markers are skipped."""
    if not _any_mark().search(value):
        return None
    for token in TOKENS:
        marked = not token.has_short_marker and any(re.search(re.escape(mark.encode()), value) for mark in token.marks)
        if marked and _compile_for_bytes(token.expression).search(value):
            return token
    return None


@cache
def _any_mark() -> re.Pattern[bytes]:
    return re.compile(
        b"|".join(re.escape(mark.encode()) for token in TOKENS if not token.has_short_marker for mark in token.marks)
    )
