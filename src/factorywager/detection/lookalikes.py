"""Recognize false positives: templates, code, identifiers, public keys, examples and alphabets.

Among the examples are keys that issuers and standards print, and that many programs copy.
"""

from itertools import pairwise
from typing import Final

from .lazy_pattern import LazyPattern
from .names import is_ordinary_value
from .placeholders import is_placeholder
from .spelling import is_wordlike

# The beginnings are enough.
_PUBLISHED_EXAMPLES: Final = (
    "AKIAIOSFODNN7EXAMPLE",
    "wJalrXUtnFEMI/K7MDENG",
    "AKIAI44QH8DHBEXAMPLE",
    "je7MtGbClwBF/2Zp9Utk",
    "sk_test_4eC39HqLyjWDarjtT1zdp7dc",
    "sk_test_BQokikJOvBiI2HlWgH4olfQ2",
    "sk_test_26PHem9AhJZvU623DfE1x4sd",
    "sk_test_tR3PYbcVNZZ796tH88S4VQ2u",
    "pk_test_TYooMQauvdEDq54NiTphI7jx",
    "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiIxMjM0NTY3ODkwIiwibmFtZSI6IkpvaG4gRG9lI",
    "eyJhbGciOiJIUzI1NiJ9.e30.",
    "6fe4476ee5a1832882e326b506d14126",  # yarn's search
    "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==",  # Azurite
    "C2y6yDjf5/R+ob0N8A7Cgv30VRDJIWEHLM+4QDU5DEJR2E5rSp5ZQcaCuOEFFeBaWWzg/qgIGvZ",  # the Cosmos emulator
    "dGhlIHNhbXBsZSBub25jZQ==",  # RFC 6455, section 1.3
    "258EAFA5-E914-47DA-95CA-C5AB0DC85B11",  # the same
    "QWxhZGRpbjpvcGVuIHNlc2FtZQ==",  # RFC 7617, section 2
    # keys of Google's samples and of Chromium's and Firebase's sources, which are public
    "AIzaSyAnLA7NfeLquW1tJFpx_eQCxoX-oo6YyIs",
    "AIzaSyCkEhVjf3pduRDt6d1yKOMitrUEke8agEM",
    "AIzaSyDMAScliyLx7F0NPDEJi1QmyCgHIAODrlU",
    "AIzaSyD3asb-2pEZVqMkmL6M9N6nHZRR_znhrh0",
    "AIzayDNSXIbFmlXbIE6mCzDLQAqITYefhixbX4A",
    "AIzaSyAdOS2zB6NCsk1pCdZ4-P6GBdi_UUPwX7c",
    "AIzaSyASWm6HmTMdYWpgMnjRBjxcQ9CKctWmLd4",
    "AIzaSyANUvH9H9BsUccjsu2pCmEkOPjjaXeDQgY",
    "AIzaSyA5_iVawFQ8ABuTZNUdcwERLJv_a_p4wtM",
    "AIzaSyA4UrcGxgwQFTfaI3no3t7Lt1sjmdnP5sQ",
    "AIzaSyDSb51JiIcB6OJpwwMicseKRhhrOq1cS7g",
    "AIzaSyBF2RrAIm4a0mO64EShQfqfd2AFnzAvvuU",
    "AIzaSyBcE-OOIbhjyR83gm4r2MFCu4MJmprNXsw",
    "AIzaSyB8qGxt4ec15vitgn44duC5ucxaOi4FmqE",
    "AIzaSyA8vmApnrHNFE0bApF4hoZ11srVL_n0nvY",
    "f4556650ac31d35461610bac4ed81b1a181b2d8a43ea2854cbae22ca74560813",  # of OpenSSL's FIPS provider
    "JBSWY3DPEHPK3PXP",  # the example of one-time passwords
    "mF_9.B5f-4.1JqM",  # RFC 6750, section 2.1
    "SlAV32hkKG",  # RFC 6749, examples
    "tGzv3JOkF0XG5Qx2TlKWIA",  # the same
    "2YotnFZFEjr1zCsicMWpAA",  # the same
    "gX1fBat3bV",  # the same
    "7Fjfp0ZBr1KtDRbnfVdmIw",  # the same
    "dpf43f3p2l4k3l03",  # RFC 5849, section 1.2
    "kd94hf93k423kf44",  # the same
    "hh5s93j4hdidpola",  # the same
    "hdhd0244k9j7ao03",  # the same
    "nnch734d00sl2jdk",  # the same
    "pfkkdhi9sl3r4s00",  # the same
    "0685bd9184jfhq22",  # the same, section 3
    "ad180jjd733klru7",  # the same
    "9djdj82h48djs9d2",  # the same
    "kkk9d7dh3k39sjv7",  # the same
    "wOJIO9A2W5mFwDgiDvZbTSMK",  # the same
    "h480djs93hd8",  # RFC 6749, section 7.1
    "eyJzb21lIjoicGF5bG9hZCJ9",  # the documentation of PyJWT
    "]35d/{pB9Fo9wJ",  # the reference of AWS IAM, ChangePassword
    "3s0K_;xh4~8XXI",  # the same
    "h]6EszR}vJ*m",  # the same, CreateLoginProfile
    "29AV1-3OFV9-VVIUB-NKT0I-LRO6V",  # the reference of AWS Storage Gateway, ActivateGateway
    "33f!!lloppa",  # the reference of nuget.config
    "hal+9ooo_da!sY",  # the same
    "1f2d1e2e67df",  # the documentation of Kubernetes Secrets
    "5f4dcc3b5aa765d61d8327deb882cf99",  # MD5 of "password"
    "e10adc3949ba59abbe56e057f20f883e",  # of "123456"
    "d41d8cd98f00b204e9800998ecf8427e",  # of nothing
    # examples in the sources of other scanners
    "3012a5754bbd716926f99c028f7ea428-us18",
    "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJjb25maWRlbmNlIjowLjh9",
)


def is_published_example(text: str) -> bool:
    """Whether this is, or holds, an example that an issuer or a standard prints."""
    return "EXAMPLE" in text or any(example in text for example in _PUBLISHED_EXAMPLES)


_TEMPLATE: Final = LazyPattern(
    r"\$\{|\$\([A-Za-z]|\$\[|\{\{[^{}]|\{[A-Za-z_][\w.]*\}|\{[0-9]?\}|<[A-Za-z][^>]*>|\$[A-Z_]{3,}(?![a-z0-9])"
    r"|%(?:\[[0-9]\])?[sdrxi](?![A-Za-z0-9])|%\(|…|\*{3}|\.\.\.|://|\A//|%\w?\{|\$\w+\["
    r"|0-9a-z|a-z0-9|a-zA-Z|A-Za-z|\\.*\\"  # regular expressions
)
# Of a program or a regular expression; random passwords have such signs, too.
_CODE: Final = LazyPattern(
    r"\}\}|\A[$%!./~&#^]|\A@[\w.]+\Z|::|\]\(|\)\)|\{[0-9]+,?[0-9]*\}|\(\?|\[\^|\\[nrtux0-9]"
    r"|(?<![A-Za-z])a-z|A-Z(?![A-Za-z])|0-9a-f"
    r"|[A-Za-z_]\w*[(\[]|->|=>|&&|\|\||==(?!\Z)"
)
_EXAMPLE_WORDS: Final = LazyPattern(
    r"(?i)example|placeholder|changeme|change[-_]me|replace|dummy|y[-_]?o[-_]?u[-_]?r[-_]|redacted|x{6}|0{8}|\*{4}"
    r"|insert|todo|sample|not[-_ ]?(?:(?:a|my)[-_ ]?)?(?:real|secret)|#{4}|fixture|foo[-_]?bar|made[-_]?up|lorem|fake"
    r"|mock|deadbeef|([0-9]{3,})(?:-\1){2}"
)
# Passwords in documentation and tests: `somePassw0rd`, `4-v3ry-53cr37-p455w0rd`, `Test1234!`.
_LEETSPEAK: Final = str.maketrans("@43105$7!", "aaeiosstl")
_PASSWORD_WORDS: Final = LazyPattern(
    r".*pass?(?:word|wd).*"
    r"|(?:my|the|some|super|top|very|new|old|strong|weak|long|short|db|admin|root|user|secure|secret|pass|pwd|word|token|key|api"
    r"|test|testing|hello|world|foo|bar|baz|qux|guest|demo|dev|local|welcome|letmein|qwerty|abc|for|not|is|this|your|here|value"
    r"|correct|good|bad|other|another|first|second|string|data|login|app|client|service|server)+"
)
_PASSWORD_HASH: Final = LazyPattern(
    r"(?:argon2:)?\$[0-9a-z][0-9a-z-]{0,12}\$|pbkdf2[_:-]|\{(?i:ssha|sha|crypt|pbkdf2|scrypt|argon2|bcrypt)|SCRAM-SHA-|md5[0-9a-f]{32}\Z|\*[0-9A-F]{40}\Z"
)
# Public keys and checksums, by their beginnings.
_PUBLIC: Final = LazyPattern(
    r"ssh-|ecdsa-|AAAA[BCE]3Nza|MII|MFkwEwYH|MHYwEAYH|MIGfMA0G|MCowBQYDK2|mQ[EIMG][NM]|mDME|xs[BFC][NM]|age1"
    r"|pk_(?:live|test)_|pk\.eyJ|sha(?:1|256|384|512)[:-]|hmac-sha|data:|arn:|urn:|phc_|AGE-PLUGIN-YUBIKEY-"
    r"|2\.[A-Za-z0-9+/]{22}==\||\{[A-Za-z0-9+/]{43,}={1,2}\}"  # ciphertext of Bitwarden and Maven
)
_IDENTIFIERS: Final = LazyPattern(
    r"(?i)v?[0-9]+\.[0-9]+\.[0-9]+[-.+][\w./+-]*"  # versions
    r"|[0-9.]+(?:[-_.]?(?:rc|alpha|beta|a|b|dev|post|snapshot|final|release|jre|android)[-_.0-9]*)*"
    r"|[0-9]{4}-[0-9]{2}.*|[0-9:.+TZ-]+"
    r"|(?:big)?(?:u?int|float)[0-9]+(?:clamped)?(?:array)?"  # types
    r"|(?:aws4-)?hmac-sha[0-9-]+|(?:GHSA|CVE)-[\w-]+"
    r"|[\w@/.-]+\.(?:json|ya?ml|toml|xml|txt|md|html?|css|jsx?|tsx?|py|rb|go|rs|java|php|sh|pem|crt|cer|key|pub|p12|pfx|jks|conf"
    r"|cfg|ini|log|csv|sql|zip|gz|png|jpe?g|svg|exe|dll|so|jar|service|example)"  # files
    r"|(?-i:[a-z]+(?:_[a-z][a-z0-9]{2,}){2,}|[A-Z]+(?:_[A-Z]+){2,})"  # settings
    r"|(?-i:[a-z][a-z0-9]{0,15}(?:\.[a-z][a-z0-9]{0,12}[A-Z]?[a-z]{0,12}){2,})"
    r"|0x[0-9a-f_]{1,31}"  # numbers in code; a key has at least 128 bits
)
# Words of technology that have digits.
_TECHNICAL: Final = LazyPattern(
    r"(?i)(?:ed|x|curve)?(?:25519|448)|x509|base(?:16|32|58|64)|saml2|sha-?[0-9]{1,3}|md5|utf-?(?:8|16)|ipv[46]|oauth[12]"
    r"|(?<![a-z])(?:k8s|i18n|l10n|ec2|s3)(?![a-z])"
    r"|aes-?[0-9]{0,3}|p(?:256|384|521)|secp[0-9]{3}[kr]1|pkcs[0-9]{1,2}|rfc[0-9]+|http[23]|(?<![a-z])v[0-9]{1,2}|3des"
    r"|(?:win|int|uint)(?:16|32|64)|x86(?:_64)?|(?:amd|arm)64|pbkdf2"
)
_LONGEST_ALPHABET: Final = 24  # characters; a longer text without a repetition is a list of them

# Neighbours in the alphabet, among the digits and on a keyboard.
_SEQUENCES: Final = ("abcdefghijklmnopqrstuvwxyz", "01234567890", "qwertyuiop", "asdfghjkl", "zxcvbnm")
_NEIGHBOURS: Final = frozenset(pair for order in (*_SEQUENCES, "9a", "f0", "z0", "90") for pair in pairwise(order))
_MIN_SEQUENCE_LENGTH: Final = 9  # characters; in fewer, half follow each other by chance
_ALTERNATING_MARGIN: Final = 0.15


def is_example(text: str) -> bool:
    """Whether this is, or holds, an example of a secret, as in documentation and tests."""
    return (
        is_published_example(text)
        or is_placeholder(text, example=True)
        or _EXAMPLE_WORDS.search(text) is not None
        or _has_only_common_words(text)
        or is_sequential(text)
    )


def is_sample_token(text: str) -> bool:
    """Whether a text of a known shape holds a template or an example."""
    rest = text.partition("://")[2] or text
    return (
        is_published_example(text)
        or _EXAMPLE_WORDS.search(text) is not None
        or _TEMPLATE.search(rest) is not None
        or is_sequential(text, 0.7)
    )


def is_template(text: str) -> bool:
    """Whether a program replaces a part of this text, or this is a URL."""
    return _TEMPLATE.search(text) is not None


def is_code(text: str) -> bool:
    """Whether this may be an expression of a program, a regular expression or a path."""
    return _CODE.search(text) is not None or is_ordinary_value(text) or len(set(text)) == len(text) > _LONGEST_ALPHABET


def is_public_key_or_hash(text: str) -> bool:
    """Whether this is a public key, a checksum, or the hash of a password."""
    return _PUBLIC.match(text) is not None or _PASSWORD_HASH.match(text) is not None


def is_identifier(text: str) -> bool:
    """Whether this names something: a version, a type, a file, a setting, ``ed25519PublicKey``."""
    if _IDENTIFIERS.fullmatch(text):
        return True
    plain = _TECHNICAL.sub("", text)
    return plain != text and not any(map(str.isdigit, plain)) and is_wordlike(plain) is not False


def is_sequential(text: str, min_ratio: float = 0.5) -> bool:
    """Whether most characters follow each other in the alphabet or on a keyboard: ``abcd1234efgh``, ``a1b2c3d4e5``.

    Args:
        min_ratio: the share of them; more if letters and digits take turns.
    """
    lower = [character for character in text.lower() if character.isalnum()]
    if len(lower) < _MIN_SEQUENCE_LENGTH:
        return False
    pairs = list(pairwise(lower))
    adjacent = sum((first, second) in _NEIGHBOURS or (second, first) in _NEIGHBOURS for first, second in pairs)
    alternating = sum(pair in _NEIGHBOURS for pair in zip(lower, lower[2:], strict=False))
    return adjacent > min_ratio * len(pairs) or alternating > (min_ratio + _ALTERNATING_MARGIN) * (len(pairs) - 1)


def _has_only_common_words(text: str) -> bool:
    word = text.rstrip("0123456789!@#$%^&*?._-").lower()
    plain = "".join(filter(str.isalpha, word.translate(_LEETSPEAK)))
    return _PASSWORD_WORDS.fullmatch(plain) is not None or _PASSWORD_WORDS.fullmatch(word) is not None
