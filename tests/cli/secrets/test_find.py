"""`find` prints references that other commands accept."""

import pytest

from harness.command_line import CommandLine

ENTRIES = {
    "com.example.shop": ["stripe-key", "database-url", "a name?with#signs"],
    "com.example.blog": ["STRIPE_KEY", "smtp"],
}


@pytest.fixture
def filled(command: CommandLine) -> CommandLine:
    for service, names in ENTRIES.items():
        for name in names:
            command.fw("set", name, "--service", service, stdin=f"{service} {name}")
    return command


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("stripe_k", ["fw://com.example.blog/STRIPE_KEY", "fw://com.example.shop/stripe-key"]),
        ("SMTP", ["fw://com.example.blog/smtp"]),
        ("e.shop/d", ["fw://com.example.shop/database-url"]),
        ("?with", ["fw://com.example.shop/a%20name%3Fwith%23signs"]),
    ],
)
def test_find_matches_substrings_of_names_and_services(text: str, found: list[str], filled: CommandLine) -> None:
    done = filled.fw("find", text)
    assert done.text.splitlines() == found
    assert done.err == ""


def test_get_set_history_and_delete_accept_the_printed_reference(filled: CommandLine) -> None:
    (reference,) = filled.fw("find with").text.splitlines()
    assert filled.fw("get", reference).out == b"com.example.shop a name?with#signs\n"
    filled.fw("set", reference, stdin="new")
    assert filled.fw("history", reference, "--json").out.count(b'"version"') == 2
    filled.fw("delete", reference)


def test_find_with_store_option_includes_the_store_in_the_printed_reference(filled: CommandLine) -> None:
    filled.env["FACTORYWAGER_STORE"] = "auto"
    done = filled.fw("find smtp --store vault")
    assert done.out == b"fw://vault@com.example.blog/smtp\n"
    assert filled.fw("get", done.text.strip()).out == b"com.example.blog smtp\n"


def test_find_matches_the_description_in_the_manifest(filled: CommandLine) -> None:
    declared = '[project]\nname = "com.example.blog"\n[secrets.SMTP]\nabout = "The mail server"\n'
    (filled.directory / "factorywager.toml").write_text(declared)
    assert filled.fw("find", "mail server").out == b"fw://com.example.blog/smtp\n"


def test_find_does_not_search_values_and_exits_3_without_a_match(filled: CommandLine) -> None:
    done = filled.fw("find", "shop stripe", status=3)
    assert done.out == b""
    assert "no secret's name or service contains" in done.err
    assert filled.fw("find smtp --json").json()[0]["reference"] == "fw://com.example.blog/smtp"


@pytest.mark.parametrize(("name", "text"), [("médico", "medico"), ("me\u0301dico", "MÉDICO"), ("Łódź-søk", "lodz_sok")])
def test_find_ignores_accents_when_matching_names(name: str, text: str, command: CommandLine) -> None:
    command.fw("set", name, stdin="made-up")
    assert [each["name"] for each in command.fw("find", text, "--json").json()] == [name]
