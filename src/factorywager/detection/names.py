"""Distinguish the names of secrets from the names of configuration."""

import re
from collections.abc import Sequence
from typing import Final

from .lazy_pattern import LazyPattern

_WORD: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


# The last significant word decides: TOKEN_URL is a URL, URL_TOKEN is a token, DB_PASSWORD_PROD is a password.
_SECRET_WORDS: Final = _words(
    "password passwords passwd passphrase passcode pwd secret secrets token tokens apikey apitoken credential "
    "credentials creds authtoken privatekey accesskey secretkey psk passwort kennwort senha contrasena motdepasse "
    "wachtwoord losenord passord salasana haslo heslo jelszo parola parool lozinka sifre requirepass masterauth"
)
# These count only at the end of a name, or before words such as PROD.
_WEAK_WORDS: Final = _words(
    "pass passw pw jwt dsn pat pin otp totp signature salt pepper webhook auth seed mnemonic authorization bearer "
    "cookie key"
)
_SECRET_PAIRS: Final = _words(
    "webhook.url deploy.hook build.hook snmp.community connection.string connection.strings secret.id key.data "
    "signing.seed auth.ident auth.code de.passe recovery.code recovery.codes backup.codes "
    "pass.phrase seed.phrase seed.words recovery.phrase recovery.words mnemonic.phrase mnemonic.words backup.phrase "
    "wallet.phrase"
)
# Anywhere in a name, these mark a value with the form of a wallet's seed phrase (BIP 39): 12 to 25 short words.
_SEED_PHRASE_WORDS: Final = _words("mnemonic mnemonics seed seedphrase seedwords phrase wallet recovery bip")
_SEED_PHRASE: Final = LazyPattern(r"[a-z]{3,8}(?: [a-z]{3,8}){11,24}")
_QUALIFIERS: Final = _words(
    "prod production prd dev develop development devel stage staging stg test testing tests local live sandbox qa uat "
    "preprod preview demo ci main default global shared old new current next previous prev primary secondary backup "
    "bak fallback temp tmp value val text plain plaintext raw string str base b64 base64 hex enc v internal external "
    "private readonly rw ro master replica eu us asia east west a b"
)
# KEY after one of these names no secret.
_NON_SECRET_KEY_KINDS: Final = _words(
    "public recv foreign ref parameter option sort partition hash range cache group object host lookup idempotency "
    "routing map event query row unique record column index publishable anon site translation message i18n locale "
    "metric label tag field config setting sorting primary order dedup dedupe bucket registry hot short shortcut home "
    "arrow up down left right enter space page path prefix fingerprint context project issue compare distribution "
    "document result"
)
# A token after one of these names is not a secret, but a place in a list, or what makes a request unique.
_NON_SECRET_TOKEN_KINDS: Final = _words(
    "public request change next page continuation sync action pagination idempotency cancellation csrf xsrf starting "
    "authenticity output input lock sequence"
)
_SECRET_KEY_KINDS: Final = _words(
    "api access secret private preshared signing encryption master account license ssh service storage shared session "
    "auth deploy refresh admin app server hmac aes tls ssl"
)
_HARMLESS_WORDS: Final = _words(
    "url uri urls host hostname port path file filename dir directory folder name names user username login email mail "
    "id ids region endpoint enabled enable disabled required ttl timeout expiry expires expiration expire lifetime "
    "age length len size count limit max min type format algorithm alg algo header method mode level public version "
    "prefix suffix policy provider issuer audience scope scopes hint reset days hours minutes seconds commit sha "
    "digest checksum integrity revision rev etag fingerprint uuid guid process helper helpers helperpath store "
    "command cmd source profile arn sock socket agent domain samesite httponly rotation cert certificate cacert "
    "lifespan window interval bucket budget usage address realm service strategy driver backend engine class plugin "
    "module schema iss aud site page description title label note notes comment encoding charset pattern regex "
    "attempts retries cost rounds iterations bytes chars characters placeholder example environment target ref refs "
    "manager hasher hashers encoder validator validators verifier accessor duration within alphabet"
)
# Values with these names are often random but not secret.
_RANDOM_BY_NATURE: Final = _words(
    "id ids uuid guid arn commit sha digest checksum integrity revision rev ref refs etag fingerprint version public "
    "publishable anon site cert certificate cacert aud audience iss issuer user username login name names bucket "
    "path file filename dir directory folder prefix suffix alphabet characters chars charset pattern regex example "
    "placeholder idempotency pagination continuation next csrf xsrf authenticity request dedup dedupe cache object "
    "address"
)
# Members in which docker compose and Helm name secrets that are elsewhere.
_SECRET_REFERENCE_KEY: Final = LazyPattern(
    r"(?i)(?:\A|\.)secrets\[[0-9]+\]\Z|existing_?-?secret\Z", "secret", ("]", "existing")
)
# Secrets may begin with a slash, too, but not with these.
_FOLDERS: Final = ("/run/", "/etc/", "/home/", "/Users/", "/opt/", "/var/", "/usr/", "./", "../", "~/", "C:\\")
_HARMLESS_NAMES: Final = ("pwd", "oldpwd", "publickeytoken")  # a shell's working directories (POSIX); a name in .NET

# Words that are written together: PGPASSWORD, DBPASS, AUTHTOKEN, ACCESSKEY.
_COMPOUND: Final = LazyPattern(
    r"(?P<before>[a-z]{0,40}?)(?P<word>password|passwd|passphrase|passcode|passwort|pwd|secret|token|credential)s?"
    r"(?P<after>[a-z]{0,40})"
    r"|(?P<kind>api|access|secret|private|preshared|encryption|encrypt|signing|sign|license|auth|master|account|session|service"
    r"|storage|shared|ssh|deploy|admin|app|server|hmac|aes|client|public|site|publishable|anon)(?P<key>keys?)"
    r"|(?P<whose>db|database|pg|postgres|mysql|maria|mariadb|mongo|redis|smtp|imap|mail|ftp|ldap|root|admin|user|my|rabbitmq"
    r"|amqp|http|proxy|wifi|wpa|sudo|bind|ssh|sftp|sa|sql|sys|basic|key|store|keystore|truststore|trust|cert|pfx|git|vpn|vnc|mqtt|login"
    r"|(?:remote|local|server|client|auth|priv|new|old|enc|sasl|snmp|rcon|relay|ipmi|radius|ppp|l2tp|web|app|api|host"
    r"|device|account|service|backup|archive|zip|pdf|jks|tls|ssl|pop|irc)(?!auth|psk))(?P<pass>pass|pw|psk|auth)",
    ("pass", "pw", "secret", "token", "credential", "key", "psk", "auth"),
)
_NOT_COMPOUNDS: Final = _words(
    "tokenizer tokenize tokenized tokenizers tokenization secretary passwordless secretion detokenize bypass compass "
    "authority xauthority"
)

_ORDINARY_VALUE: Final = LazyPattern(
    r"[0-9]{1,15}|[0-9.]{3,40}|[0-9]{4}-[0-9]{2}-[0-9]{2}.{0,30}"  # numbers, versions and addresses, dates
    r"|(?:/|\./|~/|[A-Za-z]:\\)[^\s]{0,1000}"  # paths
    r"|[a-z][a-z0-9+.-]{1,20}://\S{1,2000}"  # URLs; those with a password were matched before
    r"|[A-Za-z0-9.-]{1,200}\.(?:com|org|net|io|dev|local|internal|example|test)(?::[0-9]+)?"  # hosts
    r"|[^\s@]{1,64}@[A-Za-z0-9.-]{1,200}"  # email addresses
    r"|(?:sha1|sha256|sha384|sha512|md5)[:=-][A-Za-z0-9+/=]{16,128}"  # checksums in lock files and image references
)


def classify_name(key: str, text: str) -> bool | None:
    """Whether the name belongs to a secret (true) or to configuration (false); ``None`` if it shows neither."""
    if key.lower() in _HARMLESS_NAMES or _SECRET_REFERENCE_KEY.search(key[-512:]):
        return False
    words = [part for word in _WORD.findall(key[-512:]) for part in _split_compound(word.lower())]
    if not _SEED_PHRASE_WORDS.isdisjoint(words) and _SEED_PHRASE.fullmatch(text):
        return True
    alone = key.lower().rpartition(".")[2] in ("key", "keys")  # as in `{key: NAME, value: VALUE}`
    following: list[str] = []  # the words after the current one, all inconclusive
    for index in range(len(words) - 1, -1, -1):
        qualified = all(later.isdigit() or later in _QUALIFIERS for later in following)
        verdict = _classify_last_word(words[: index + 1], text, last=qualified, alone=alone)
        if verdict is not None:
            return verdict
        following.append(words[index])
    return False if "public" in words[-2:] else None


def name_implies_random_value(key: str) -> bool:
    """Whether a setting's name leads one to expect a random value, as CLIENT_ID does and PRIMARY_KEY does not."""
    words = [part for word in _WORD.findall(key[-512:]) for part in _split_compound(word.lower())]
    kinds = (_RANDOM_BY_NATURE, _HARMLESS_WORDS, _NON_SECRET_KEY_KINDS, _NON_SECRET_TOKEN_KINDS)
    significant = next((word for word in reversed(words) if any(word in kind for kind in kinds)), None)
    return significant is None or significant in _RANDOM_BY_NATURE


def _classify_last_word(words: Sequence[str], text: str, *, last: bool, alone: bool) -> bool | None:
    """Whether the last of these words indicates a secret; ``None`` if it is inconclusive.

    Args:
        last: whether nothing follows but words such as PROD.
        alone: whether the last part of the name is only KEY.
    """
    word, before = words[-1], "".join(words[-2:-1])
    if word in ("key", "keys"):
        return _classify_key(words, before, alone=alone) if last else None

    # MAX_TOKENS is a limit, and NEXT_TOKEN is a place in a list.
    if word in ("token", "tokens") and ({"max", "min"} & set(words) or before in _NON_SECRET_TOKEN_KINDS):
        return False

    if word in _SECRET_WORDS:
        if last:
            return True
        # A name may only begin like a secret's (SECRET_SANTA_DATE), so the value must not look like a setting.
        if _ORDINARY_VALUE.fullmatch(text) or is_short_number_or_path(text):
            return None
        return True

    # A DSN such as null://null or smtp://localhost:1025 has no login.
    if word == "dsn" and "://" in text and "@" not in text:
        return None

    # DB_PASS and WEBHOOK_URL are secrets, but PASS_RATE need not be one.
    if last and (word in _WEAK_WORDS or f"{before}.{word}" in _SECRET_PAIRS):
        return True
    return False if word in _HARMLESS_WORDS else None


def _classify_key(words: Sequence[str], kind: str, *, alone: bool) -> bool | None:
    """Like `_classify_last_word`, for a name that ends with KEY. ``kind`` is the word before it, such as API."""
    if kind in _SECRET_KEY_KINDS:
        return True
    # INNGEST_EVENT_KEY is a secret, although EVENT_KEY is not.
    if "inngest" in words:
        return True
    # A member named `key` may hold a name, as in `{key: NAME, value: VALUE}`. But `jwt.key` is a secret.
    if alone:
        return True if "jwt" in words else None
    # S3_KEY and KEYS_1_KEY do not say what kind of key they are.
    if not kind or kind.isdigit():
        return None
    # An unknown kind, as in STRIPE_KEY, counts as a secret.
    return kind not in _NON_SECRET_KEY_KINDS


def _split_compound(word: str) -> list[str]:
    """The words that one word is made of: ``pg`` and ``password``; or the word itself."""
    if word in _NOT_COMPOUNDS:
        return [word]
    # A word that has its own meaning stays whole.
    if word in _SECRET_WORDS or word in _WEAK_WORDS or word in _HARMLESS_WORDS:
        return [word]

    compound = _COMPOUND.fullmatch(word)
    if compound is None:
        return [word]
    if compound["key"]:  # SIGNINGKEY
        return [compound["kind"], "key"]
    if compound["pass"]:  # DBPASS
        return [compound["whose"], compound["pass"]]

    # Only a known word may follow the secret one: PASSWORDFILE is two words, but SECRETARIAT is one.
    after = compound["after"]
    has_known_ending = after in ("", "key", "keys") or after in _QUALIFIERS or after in _HARMLESS_WORDS
    if not has_known_ending:
        return [word]
    return [part for part in (compound["before"], compound["word"], after) if part]


def is_short_number_or_path(text: str) -> bool:
    """Whether this is a setting about a secret: a short number (``MAX_TOKENS=4``) or a path (``PASSWORD=/run/…``)."""
    is_file = text.endswith((".json", ".pem", ".p12")) and len(text) < 64 and set(text).isdisjoint(":@= ")
    return (text.isdigit() and len(text) < 4) or text.startswith(_FOLDERS) or is_file


def is_ordinary_value(text: str) -> bool:
    """Whether this is a number, a date, a path, a URL, a host, an address or a checksum."""
    return _ORDINARY_VALUE.fullmatch(text) is not None
