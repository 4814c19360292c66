"""`find_possible_secrets` finds the same as `SecretDetector` with the engine, in generated text and in real files."""

import random
import sysconfig
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.detection.tokens import TOKENS
from factorywager.matching.detector import SecretDetector, find_possible_secrets
from harness.planted.credentials import bare, drawn, passwords
from harness.planted.harmless import harmless
from harness.planted.logins import LOGINS
from harness.planted.places import NAMED, written
from harness.plugin.repeats import often

_BETWEEN = [
    *(
        "\n",
        "\r\n",
        " ",
        "\t",
        "",
        '"',
        "'",
        "`",
        "=",
        ":",
        ".",
        "-",
        "_",
        ",",
        ";",
        "\0",
        "(",
        ")",
        "<",
        ">",
        "/",
        "@",
    ),
    *("\\", "ü", "{", "}", "?", "&", "|", "a", "A", "1", "export ", "ENV ", "value", "password", "token", "PAT", "key"),
]


@pytest.fixture(scope="module")
def detector() -> SecretDetector:
    return SecretDetector()


def _differ(detector: SecretDetector, data: bytes) -> bool:
    return set(detector.search(data, 0, len(data))) != set(find_possible_secrets(data))


def _pieces() -> list[Callable[[], str]]:
    chance = random.Random(random.random())
    lines, named, logins = list(harmless(chance)), [*bare(chance), *passwords(chance)], passwords(chance)
    shaped = [token for token in TOKENS if token.name not in ("URL with a password", "private key")]
    return [
        lambda: drawn(random.choice(shaped).pattern, chance),
        lambda: written(random.choice(list(NAMED.values())), random.choice(named)),
        lambda: written(random.choice(list(LOGINS.values())), random.choice(logins)),
        lambda: random.choice(lines),
        lambda: random.choice(random.choice(TOKENS).marks),
        lambda: "".join(random.choices(_BETWEEN, k=5)),
    ]


@pytest.mark.parametrize("times", [20, pytest.param(5000, marks=pytest.mark.long)])
def test_find_possible_secrets_agrees_with_the_engine_on_generated_text(times: int, detector: SecretDetector) -> None:
    pieces = _pieces()
    for _ in range(min(times, often(times))):
        parts = [random.choice(pieces)()[: random.choice((10, 50, 3000))] for _ in range(random.randrange(60))]
        text = "".join(part + random.choice(_BETWEEN) for part in parts)
        if random.random() < 0.5:
            text = text.replace("\n", " ")  # as minified scripts are
        assert not _differ(detector, text.encode()), repr(text)


@pytest.mark.parametrize("times", [5, pytest.param(300, marks=pytest.mark.long)])
def test_find_possible_secrets_agrees_with_the_engine_on_real_files(times: int, detector: SecretDetector) -> None:
    """Some of Python's own tests hold keys."""
    top = Path(sysconfig.get_path("stdlib"))
    files = [path for path in (*top.glob("*.py"), *top.glob("test/**/*.p[ye]*")) if path.suffix in (".py", ".pem")]
    chosen = [path for path in random.sample(files, min(times, len(files))) if path.stat().st_size < 100_000]
    assert [path for path in chosen if _differ(detector, path.read_bytes())] == []
