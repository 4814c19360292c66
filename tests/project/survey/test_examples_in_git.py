"""A value counts as public only if a committed example has the same name and value."""

import pytest

from factorywager.project.survey.committed_examples import CommittedExamples, may_be_real, parse_example_blobs

RANDOM = "k3Jd8sLq0Zx7Vb2Nm5Tg"
LONG = "u8Kq2Zr7Lx9Vb3Nc6Kd1Wm5Tg4Hs0Jp2Ye7A" * 3


@pytest.mark.parametrize(
    ("example", "written", "is_public"),
    [
        ("KEY=value", "value", True),
        ("# KEY='value'", '"value"', True),
        ("KEY=`value`", "value", True),
        ("KEY=value", "other", False),
        ("OTHER=value", "value", False),
        ("KEY=value", "xvaluex", False),
        ("KEY=value", "'valuex", False),
        ("KEY=", "'", False),
        ("KEY=value\n" + "#" * (1 << 20), "value", False),
    ],
    ids=range(9),
)
def test_find_example_matches_only_an_env_example_line_with_the_same_name_and_value(
    example: str, written: str, is_public: bool
) -> None:
    examples = CommittedExamples({".env.example": example.encode()})
    assert examples.find_example("KEY", written, ".env") == (".env.example" if is_public else None)


def test_has_line_matches_only_a_whole_line_of_env_example() -> None:
    examples = CommittedExamples({".env.example": b"  # password: sample\r\n"})
    lines = (b"# password: sample\n", b"# password: sample2", b"sample")
    assert [examples.has_line(line) for line in lines] == [True, False, False]


def test_list_possible_keys_returns_only_random_looking_secrets_of_env_example() -> None:
    text = f"API_TOKEN={RANDOM}\n# OLD_TOKEN={RANDOM}\nDB_PASSWORD=minioadmin\nBUILD=a1b2c3x9z\n"
    assert CommittedExamples({".env.example": text.encode()}).list_possible_keys() == ["API_TOKEN", "OLD_TOKEN"]


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (RANDOM, True),
        ("xk7qz2p9", True),
        (f"ghp_{LONG[:36]} example", True),
        (f"{LONG[:50]}EXAMPLE{LONG[50:]}", True),
        (f"postgres://app:{RANDOM}@example.com/shop", True),
        (f"{RANDOM}EXAMPLE", False),
        ("@cf/qwen/qwen3-30b-a3b-fp8", False),
        ("minioadmin", False),
    ],
    ids=range(8),
)
def test_may_be_real_is_true_for_values_that_look_randomly_generated(value: str, expected: bool) -> None:
    assert may_be_real(value) == expected


def test_parse_example_blobs_ignores_real_dotenv_files_and_symlinks() -> None:
    entries = [
        "100644 blob a1\tweb/.env.example",
        "100755 blob a2\t.dev.vars.example",
        "100644 blob b1\t.env",
        "100644 blob b2\tenv/settings.example.py",
        "120000 blob b3\t.env.sample",
    ]
    assert parse_example_blobs("\0".join(entries).encode()) == {"web/.env.example": "a1", ".dev.vars.example": "a2"}
