"""`set --generate` stores a random value in the requested form, and shows it only on request."""

import string
from collections import Counter
from importlib.resources import files

import pytest

from factorywager.project.generation import generate_random
from harness.command_line import CommandLine

ALPHANUMERIC = set(string.ascii_letters + string.digits)


def _value(command: CommandLine, *options: str) -> str:
    """What such a command stores; it prints nothing of it."""
    done = command.fw("set x", *options)
    assert done.out == b"", done.err
    value = command.fw("get x").text.rstrip("\n")
    assert value not in done.err
    return value


def test_set_generate_defaults_to_32_random_letters_and_digits(command: CommandLine) -> None:
    value = _value(command, "--generate")
    assert len(value) == 32
    assert set(value) <= ALPHANUMERIC
    assert value != _value(command, "--generate")


@pytest.mark.parametrize(
    ("options", "length", "symbols"),
    [
        (["24", "--generate"], 24, ""),
        (["--generate", "--symbols", "all"], 32, string.punctuation),
        (["8", "--symbols", "-_"], 8, "-_"),
        (["--generate", "9", "--symbols", "none"], 9, ""),
        (["--symbols", ""], 32, ""),
    ],
)
def test_generate_honours_the_length_and_symbols_options(
    options: list[str], length: int, symbols: str, command: CommandLine
) -> None:
    value = _value(command, *options)
    assert len(value) == length
    assert set(value) <= ALPHANUMERIC | set(symbols)
    assert bool(set(value) & set(symbols)) == bool(symbols)


def test_words_option_generates_a_passphrase_from_the_eff_list(command: CommandLine) -> None:
    words = _value(command, "--words", "7").split("-")
    known = files("factorywager.project").joinpath("eff_large_wordlist.txt").read_text().split()
    assert len(known) == len(set(known)) == 6**5
    assert len(words) >= 7  # four of the words have a hyphen
    assert set("-".join(words).split("-")) <= {part for word in known for part in word.split("-")}


def test_passwords_contain_every_character_class_without_bias() -> None:
    """Seven characters in 4,000 passwords: each count is within six standard deviations."""
    recipe = {"kind": "password", "length": 8, "characters": "abAB12!"}
    passwords = [generate_random(recipe).decode() for _ in range(4000)]
    assert all(each & set(word) for word in passwords for each in ({*"ab"}, {*"AB"}, {*"12"}, {*"!"}))
    counts = Counter("".join(passwords))
    for one, other in ("ab", "AB", "12"):
        assert abs(counts[one] - counts[other]) < 6 * (counts[one] + counts[other]) ** 0.5


def test_password_can_be_shorter_than_its_number_of_character_classes() -> None:
    assert len(generate_random({"kind": "password", "length": 1, "characters": "aA1!"})) == 1


def test_show_prints_the_generated_value_as_text_or_json(command: CommandLine) -> None:
    done = command.fw("set x --generate --show")
    assert command.fw("get x").out == done.out
    document = command.fw("set x --generate --show --json").json()
    assert command.fw("get x").text == f"{document['value']}\n"


@pytest.mark.parametrize(
    ("declaration", "said"),
    [
        ('generate = { kind = "hex", length = 8 }', "0123456789abcdef"),
        ("max_length = 12\npattern = '^[a-z]'", None),
    ],
)
def test_generate_follows_the_manifest_declaration(declaration: str, said: str | None, command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(f'[project]\nname = "p"\n[secrets.TOKEN]\n{declaration}\n')
    command.fw("set TOKEN --generate")
    value = command.fw("get TOKEN").text.strip()
    assert len(value) == (16 if said else 12)
    assert set(value) <= set(said) if said else value[0].islower()


@pytest.mark.parametrize(
    ("declaration", "status", "said"),
    [
        ('type = "url"', 14, "the value generated for TOKEN"),
        ('generate = { kind = "command", command = ["true"] }', 2, "fw setup TOKEN"),
    ],
)
def test_generate_fails_if_it_cannot_satisfy_the_declaration(
    declaration: str, status: int, said: str, command: CommandLine
) -> None:
    (command.directory / "factorywager.toml").write_text(f'[project]\nname = "p"\n[secrets.TOKEN]\n{declaration}\n')
    done = command.fw("set TOKEN --generate", status=status)
    assert said in done.err


@pytest.mark.parametrize(
    ("line", "said"),
    [
        (["24", "token", "--generate"], "expected a number from 8"),
        (["x", "7", "--generate"], "expected a number from 8"),
        (["x", "9", "--words", "6"], "cannot be used with --words"),
        (["x", "--words", "3"], "from 4 to 64"),
        (["x", "--words", ""], "from 4 to 64"),
        (["x", "--symbols", "é"], "printable ASCII"),
        (["x", "--copy"], "add --generate"),
        (["x", "made-up", "--show"], "add --generate"),
        (["x", "--generate", "--copy"], "no clipboard is available"),
    ],
)
def test_invalid_generate_options_store_nothing(line: list[str], said: str, command: CommandLine) -> None:
    done = command.fw("set", *line, status=(2, 17))
    assert said in done.err
    assert command.fw("list --count").out == b"0\n"
