"""`examine_file` and `examine_environment`: the plaintext credentials in one place."""

import os
import re
import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Final

from factorywager.detection.heuristics import Appearance, classify_value
from factorywager.detection.private_keys import inspect_key, list_keys
from factorywager.errors import FactoryWagerError, UnavailableError
from factorywager.formats import registry, sops
from factorywager.formats.classification import find_suspicion, is_literal_value, is_public_name, judge_found_value
from factorywager.formats.found import FoundValue
from factorywager.formats.names import make_display_key
from factorywager.matching.copies import Hit
from factorywager.matching.detector import SecretDetector, find_possible_secrets
from factorywager.migration.importing.finding import find_repository_root, is_home
from factorywager.migration.mcp.configs import is_mcp_file, parse_config
from factorywager.migration.mcp.tokens import find_tokens
from factorywager.model.op_references import has_op_reference
from factorywager.model.paths import identify_path
from factorywager.model.plurals import format_count
from factorywager.project.survey.readers import is_project_folder
from factorywager.system.files.reading import decode_file_text

from .findings import CheckupGap, Exposure, ExposureKind
from .locations import CredentialFile
from .scope import is_code, suggests_credentials

_ENCRYPTED: Final = (
    b"\0GITCRYPT",
    b"age-encryption.org/",
    b"-----BEGIN AGE ",
    b"-----BEGIN PGP MESS",
    b"$ANSIBLE_VAULT",
)
_KINDS: Final[Mapping[str, ExposureKind]] = {"dotenv": "dotenv", "shell": "shell", "fish": "shell", "script": "shell"}
_VALUE: Final = r"""(?P<value>"[^"\n]*"|'[^'\n]*'|[^\s;#]+)"""
_ASSIGNMENTS: Final = tuple(
    re.compile(rf"(?im)^[^#\n]{{0,200}}?{start}{_VALUE}")
    for start in (
        r"\b(?:setx|Set-Item(?: -Path)?)[ \t]+(?:env:\\?)?(?P<name>\w+)[ \t]+(?:-Value[ \t]+)?",
        r"\bSETUVAR (?:--\w+ )*(?P<name>\w+):",  # fish_variables
        r"\$\{?(?:\w+:)?(?P<name>\w+)\}?[ \t]*=[ \t]*",  # PowerShell
        r"""SetEnvironmentVariable\(\s*["'](?P<name>\w+)["']\s*,\s*""",
    )
)
_COMPUTED: Final = re.compile(r"""[($\[@&]|"[^"]*\$[\w({]|[A-Z][a-z]+-[A-Z][A-Za-z]+\Z""")
# Kinds of tokens that only identify an account, or that their issuers mean to be published.
_PUBLIC_KINDS: Final = ("key id", "public key", "browser key")
_NAME_BEFORE: Final = re.compile(rb"""(\w+)["']?[ \t]*[:=][ \t]*["']?\Z""")
# Up to the end of a value that only names something: a PGP key, or the secret in `kubectl get secret NAME`.
_IDENTIFIER_CONTEXT: Final = re.compile(
    rb"""(?i:(?:signing|gpg|default|recv)[-_]?keys?["':= \t]+(?:0x)?(?:[0-9a-f]{16}|[0-9a-f]{40}))\Z"""
    rb"|[a-z] secrets? [a-z0-9]+(?:-[a-z0-9]+)+\Z"
)
# Firebase's API keys are public.
_FIREBASE: Final = re.compile(rb"mobilesdk_app_id|GOOGLE_APP_ID|authDomain|messagingSenderId")
# Formats that are not read as such where no tool is known to read them; the detector judges those files.
_GENERIC_FORMATS: Final = frozenset({"dotenv", "shell", "fish", "ini", "json", "yaml", "toml", "keepass", "1password"})
_RECOVERY_CODES: Final = re.compile(r"(?i)(?:recovery|backup)[-_ ]?codes")
_PASSWORD_LIST: Final = re.compile(r"(?i)(?:.*[-_. ])?pass(?:word|phrase)s?")
_HEX: Final = re.compile(r"[0-9A-Fa-f-]+")  # without a name, it is an ID
_ONE_WORD: Final = re.compile(r"[^\s=:{<]+=*")
_LOGIN_SIZE: Final = 4096  # bytes
_SECRET_AFTER_ID: Final = re.compile(rb"[:,\s]+[A-Za-z0-9+/]{30,}")  # as in AWS's accessKeys.csv
_SSH_KEYS: Final = (b"-----BEGIN OPENSSH ", b"PuTTY-")
_ENGINE_LOCK: Final = threading.Lock()  # an abandoned worker may wake up
_START_LOCK: Final = threading.Lock()
# Variables of desktops, terminals and prompts that only identify a session.
_SESSION_VARIABLES: Final = ("XDG_", "STARSHIP_", "ITERM_", "WARP_", "KITTY_", "ATUIN_SESSION", "SECURITYSESSIONID")
_IN_DATABASE: Final = re.compile(rb'"(refresh_token|private_key)": ?"[^"]')  # gcloud keeps JSON in SQLite


def examine_file(source: CredentialFile, raw: bytes) -> Iterator[Exposure | CheckupGap]:
    """The exposures in a file.  One that cannot be parsed is searched as text, and is a gap if that finds nothing."""
    if source.form == "unknown":
        yield from _examine_unknown(source, raw)
        return

    if source.form == "key":
        if not (keys := list_keys(raw)):
            yield from _examine_text(source._replace(tool="other"), raw)
        elif any(key.protection == "none" for key in keys):
            yield Exposure("ssh-key", "key without a passphrase", (source.path,), tool=source.tool)
        return

    if _is_encrypted(raw):
        return
    try:
        yield from _examine_mcp(source, raw) if source.form == "mcp" else _examine_values(source, raw)
    except FactoryWagerError as error:
        lines = _find_lines(raw)
        yield (
            _build_exposure(source, "text", lines)
            if lines
            else CheckupGap(source.path, error.message.removeprefix(source.path).lstrip(":, "))
        )


def _examine_unknown(source: CredentialFile, raw: bytes) -> list[Exposure]:
    """A file of the general search, or one that the user has specified."""
    if raw.startswith(_SSH_KEYS):
        return _examine_as(source._replace(tool="ssh"), "key", raw)
    if raw.startswith(b"SQLite format") and suggests_credentials(os.path.basename(source.path)):
        return _examine_as(source, "database", raw)

    is_binary = "\0" in decode_file_text(raw[:1024])
    if is_binary or _is_encrypted(raw):
        return []

    # The format is only a guess, so the file is also searched as text if reading it that way finds nothing.
    form = _guess_format(source.path, raw)
    if form is not None and (rows := _examine_as(source, form, raw)):
        return rows
    return _examine_text(source, raw)


def _is_encrypted(raw: bytes) -> bool:
    return raw.startswith(_ENCRYPTED) or sops.is_encrypted(raw)


def _guess_format(path: str, raw: bytes) -> str | None:
    """Return the format for credentials that a file seems to have, if any."""
    known = registry.recognize(path)
    if known is not None and known.name not in _GENERIC_FORMATS:
        # A table counts only with a column "password" or "Password", as in a browser's export.
        if known.name != "csv" or b"assword" in raw[:300]:
            return known.name
    if b"mcp" in raw and is_mcp_file(path):
        return "mcp"
    return None


def _examine_text(source: CredentialFile, raw: bytes) -> list[Exposure]:
    name = os.path.basename(source.path)
    if source.tool == "history":
        raw = raw.replace(b"\\040", b" ")  # as libedit writes a space

    lines = _find_lines(raw, is_strict=is_code(name))
    if (
        not lines
        and len(raw) <= _LOGIN_SIZE
        and not is_code(name)
        and (suggests_credentials(name) or source.tool != "other")
    ):
        lines = _find_login(source.path, raw)
    if not lines:
        return []

    if raw.startswith(b"-----BEGIN ") and list_keys(raw):
        return [_build_exposure(source._replace(tool="key"), "text", lines)._replace(what="private key")]
    row = _build_exposure(source, "text", lines)
    return [row if source.tool in ("other", "history") else row._replace(kind="login")]


def _examine_as(source: CredentialFile, form: str, raw: bytes) -> list[Exposure]:
    """The exposures in a file that may have this format."""
    return [row for row in examine_file(source._replace(form=form), raw) if isinstance(row, Exposure)]


def _find_login(path: str, raw: bytes) -> list[str]:
    """The lines whose secret only the file's name or structure shows, as in ``master.key``."""
    name = os.path.basename(path).removesuffix(".txt")
    text = decode_file_text(raw).strip()

    # Anything in a file such as github-recovery-codes.txt is a secret.
    if _RECOVERY_CODES.search(name) and "." not in name:
        return ["line 1"] if text else []

    # The only line of a file such as restic/password is a secret, even if it consists of ordinary words.
    if _PASSWORD_LIST.fullmatch(name) and len(text.splitlines()) == 1 and is_literal_value(name, text):
        return ["line 1"]

    values = _parse_settings(path, raw)
    if values is None:
        values = _list_bare_words(name, text)
    is_login_file = suggests_credentials(name) or b'"username"' in raw
    lines = {value.line or 1 for value in values if _is_credential(value, name, is_login_file=is_login_file)}
    return [f"line {line}" for line in sorted(lines)]


def _parse_settings(path: str, raw: bytes) -> list[FoundValue] | None:
    """Return the values of a JSON, YAML, TOML or INI file, or ``None`` if the file is none of these."""
    known = registry.recognize(path)
    if known is not None and known.name in ("json", "yaml", "toml", "ini"):
        with suppress(FactoryWagerError):  # only its name suggests this format
            return known.read(raw, path, {})
    return None


def _list_bare_words(file_name: str, text: str) -> list[FoundValue]:
    """Return a file's only word, or all words of a file such as passwords.txt. Their key is the file's name."""
    words = [(word, number) for number, line in enumerate(text.splitlines(), 1) for word in line.split()]
    if len(words) != 1 and not _PASSWORD_LIST.fullmatch(file_name):
        return []
    return [FoundValue(file_name, word, number) for word, number in words if _ONE_WORD.fullmatch(word)]


def _is_credential(candidate: FoundValue, file_name: str, *, is_login_file: bool) -> bool:
    """Return whether a value's key, or the file that it is in, shows that it is a secret."""
    # In a login such as kaggle.json, "key" is an API key. Elsewhere it may be an index.
    is_api_key = is_login_file and candidate.key.rpartition(".")[2] == "key"
    suspicion = find_suspicion("api_key" if is_api_key else candidate.key, candidate.value)
    if suspicion is None:
        return False

    if suspicion.reason == "random":
        # Randomness alone counts only in a login, or for a bare word, as in ~/.openai.
        if not is_login_file and candidate.key != file_name:
            return False
        # Hexadecimal digits are taken for an ID, as in ~/.config/app/installation.
        if _HEX.fullmatch(candidate.value):
            return False
    elif suspicion.reason != "name":
        return False

    threshold = Appearance.PASSWORD if is_login_file else Appearance.RANDOM
    return classify_value(candidate.value) >= threshold


def examine_environment(environment: Mapping[str, str]) -> list[Exposure]:
    """The secrets that every program started from this shell inherits."""
    names = [make_display_key(name) for name, value in sorted(environment.items()) if _is_exported_secret(name, value)]
    return [Exposure("environment", describe_names(names), names=tuple(names))] if names else []


def describe_names(names: Sequence[str]) -> str:
    """One secret by its name, several by their number."""
    return names[0] if len(names) == 1 and len(names[0]) <= 30 else format_count(len(names), "secret")


def _is_exported_secret(name: str, value: str) -> bool:
    suspicion = None if name.startswith(_SESSION_VARIABLES) else find_suspicion(name, value)
    return suspicion is not None and suspicion.reason != "random" and not has_op_reference(value)


def _examine_mcp(source: CredentialFile, raw: bytes) -> Iterator[Exposure]:
    if not is_mcp_file(identify_path(source.path)) and not is_mcp_file(source.path):
        yield from _examine_text(source._replace(tool="other"), raw)
        return
    by_obstacle: dict[str | None, list[str]] = {}
    for token in find_tokens(parse_config(raw, source.path)):
        by_obstacle.setdefault(token.problem, []).append(token.label)
    for obstacle, names in by_obstacle.items():
        what = format_count(len(names), "MCP token")
        yield Exposure("mcp", what, (source.path,), tuple(names), obstacle=obstacle)


def _examine_values(source: CredentialFile, raw: bytes) -> Iterator[Exposure]:
    kind = _KINDS.get(source.form, "login")
    found_values: list[FoundValue] = []
    if source.form == "text":
        names = _find_lines(raw)
    elif source.form == "token":
        names = ["token"] if is_literal_value("token", decode_file_text(raw)) else []
    elif source.form == "database":
        names = [name.decode() for name in _IN_DATABASE.findall(raw)]
    else:
        is_script = source.form == "script"
        found_values = (
            list(_read_script(raw)) if is_script else registry.by_name(source.form).read(raw, source.path, {})
        )
        names = [candidate.key for candidate in found_values if _is_secret(candidate, kind)]

    if names:
        yield _build_exposure(source, kind, names)

    # Values such as "https://u:TOKEN@$HOST" are not settled yet.
    settled = [candidate for candidate in found_values if candidate.origin is None or candidate.key in names]
    if kind != "login" and (lines := _find_lines(raw, settled)):
        yield _build_exposure(source, "text", lines)


def _is_secret(candidate: FoundValue, kind: ExposureKind) -> bool:
    judgement = judge_found_value(candidate, example=kind == "dotenv")  # POSTGRES_PASSWORD=postgres is no secret
    if judgement.suspicion is None or has_op_reference(candidate.value):
        return False
    if judgement.must_stay:  # it is computed, so only a literal part can be secret
        return judgement.suspicion.reason not in ("name", "random", "the file's format")
    return kind != "login" or judgement.suspicion.reason != "random"  # tools keep IDs beside their credentials


def _read_script(raw: bytes) -> Iterator[FoundValue]:
    """The literal values of a PowerShell profile, or of fish's universal variables."""
    text = decode_file_text(raw)
    for match in (match for pattern in _ASSIGNMENTS for match in pattern.finditer(text)):
        if not _COMPUTED.match(match["value"]):
            line = text.count("\n", 0, match.start("value")) + 1
            yield FoundValue(make_display_key(match["name"]), match["value"].strip("\"'"), line)


def _find_lines(raw: bytes, judged_already: Iterable[FoundValue] = (), *, is_strict: bool = False) -> list[str]:
    """The lines that have a secret outside of these values: in a comment or an alias, for example.

    Args:
        is_strict: whether a value of no known shape must look generated, because the file is full of other words.
    """
    data = decode_file_text(raw).encode()
    values = [(judged.line or 0, judged.value.count("\n")) for judged in judged_already]
    covered = {line for first, more in values for line in range(first, first + more + 1)}
    lines = {
        data.count(b"\n", 0, hit.begin) + 1
        for hit in _detect_secrets(data)
        if hit.revoke_hint or not is_strict or _looks_generated(data[hit.begin : hit.end])
    }
    return [f"line {line}" for line in sorted(lines - covered)]


def _looks_generated(value: bytes) -> bool:
    return value.isascii() and classify_value(value.decode()) >= Appearance.SHORT_RANDOM


def _detect_secrets(data: bytes) -> list[Hit]:
    """What `fw scan --unknown` finds, without what is of no use to a thief."""
    if (detector := _start_detector()) is not None:
        with _ENGINE_LOCK:
            hits = detector.search(data + b"\n", 0, len(data) + 1)
    else:
        hits = list(find_possible_secrets(data))
    harmless = {hit.begin for hit in hits if _is_harmless(data, hit)}
    return [hit for hit in hits if hit.begin not in harmless]


@cache
def _start_detector() -> SecretDetector | None:
    try:
        with _START_LOCK:
            return SecretDetector()
    except UnavailableError:  # the engine is an extra, and may fail
        return None


def is_detector_starting() -> bool:
    """Whether a thread is compiling the detector's patterns, which takes seconds on a busy machine."""
    return _START_LOCK.locked()


def _is_harmless(data: bytes, hit: Hit) -> bool:
    if (key := inspect_key(data, hit.begin)) is not None:
        return key.protection != "none"
    if hit.kind.endswith(_PUBLIC_KINDS):
        return _SECRET_AFTER_ID.match(data, hit.end) is None
    if hit.kind == "Google API key" and _FIREBASE.search(data):
        return True
    start, value = max(0, hit.begin - 100), data[hit.begin : hit.end].decode(errors="replace")
    before = _NAME_BEFORE.search(data, start, hit.begin)
    if before is not None and is_public_name(name := before[1].decode()):
        return find_suspicion(name, value) is None
    return hit.revoke_hint is None and _IDENTIFIER_CONTEXT.search(data, start, hit.end) is not None


def _build_exposure(source: CredentialFile, kind: ExposureKind, names: Sequence[str]) -> Exposure:
    what = describe_names(names)
    if kind == "login":
        what = f"{source.tool.partition('-')[0]} credentials".removeprefix("other ")
    elif kind == "text":
        what = f"secret on {names[0]}" if len(names) == 1 else _describe_lines(names)

    project = _find_project(os.path.dirname(source.path)) if kind == "dotenv" else None
    return Exposure(
        kind=kind,
        what=what,
        files=(source.path,),
        names=tuple(names),
        tool=source.tool,
        is_in_use=source.is_in_use,
        project=project,
    )


def _describe_lines(names: Sequence[str]) -> str:
    numbers = ", ".join(name.removeprefix("line ") for name in names)
    return f"secrets on lines {numbers}" if len(numbers) <= 10 else f"secrets on {len(names)} lines"


def _find_project(folder: str) -> str:
    """The root of a folder's repository; without one, the outermost project that contains the folder."""
    if (top := find_repository_root(folder)) is not None:
        return top
    project = folder
    while folder != os.path.dirname(folder) and not is_home(identify_path(folder)):
        project = folder if is_project_folder(folder) else project
        folder = os.path.dirname(folder)
    return project
