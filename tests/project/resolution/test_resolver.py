"""From declarations to values: chains, what missing and failing mean, generated and composed values, the one error."""

import json
import warnings
from base64 import b64encode
from collections.abc import Mapping, Sequence

import pytest

from factorywager.errors import (
    ArgumentValueError,
    CanceledError,
    CorruptError,
    LockedError,
    NotFoundError,
    UnreadableWarning,
)
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.project.delivery import list_deliverable, list_withheld, select_deliverable
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Terms

from .projects import ResolverProject, manifest


class Locked(MemoryStore):
    """A store that refuses to be read in bulk, and counts."""

    name = "memory"

    def __init__(self) -> None:
        super().__init__()
        self.reads: list[tuple[str, list[str]]] = []
        self.locked = True

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        self.reads.append((service, sorted(names or ())))
        if self.locked:
            raise LockedError("the store is locked")
        return (yield from super().get_many(service, names, terms))


def test_the_first_source_that_has_the_value_wins() -> None:
    shop = ResolverProject(
        '[secrets.A]\n[secrets.B]\nchain = ["env", "store"]\n', {"a": "1", "b": "2"}, {"A": "3", "B": "4"}
    )
    assert shop.values() == {"A": "1", "B": "4"}
    assert [str(each.source) for each in shop.outcomes().values()] == ["store (memory: shop/a)", "env ($B)"]


def test_a_source_without_the_value_is_skipped() -> None:
    shop = ResolverProject("[secrets.A]\n", {}, {"A": "3"})
    (outcome,) = shop.outcomes().values()
    assert (outcome.value, list(map(str, outcome.tried))) == (Secret("3"), ["store (memory: shop/a) has no value"])


def test_locked_source_fails_the_secret_instead_of_falling_through_to_the_next_source() -> None:
    shop = ResolverProject("[secrets.A]\n", {}, {"A": "3"}, store=Locked())
    (outcome,) = shop.outcomes().values()
    assert outcome.status == "failed"
    assert outcome.value is None
    assert isinstance(outcome.error, LockedError)
    with pytest.raises(LockedError, match=r"A could not be read: store \(memory: shop/a\).*the store is locked"):
        shop.resolver.require(shop.outcomes())


def test_failed_source_is_skipped_with_a_warning_if_on_failure_is_next() -> None:
    text = '[secrets.A]\nchain = [{ source = "store", on_failure = "next" }, "env"]\n'
    shop = ResolverProject(text, {}, {"A": "3"}, store=Locked())
    with pytest.warns(UnreadableWarning, match="A: skipped store .*, which failed"):
        assert shop.values() == {"A": "3"}


def test_an_empty_variable_counts_as_set() -> None:
    shop = ResolverProject(
        "[secrets.A]\nmin_length = 1\n[secrets.B]\n[secrets.C]\ndefault = 'x'\n", {}, {"A": "", "B": "", "C": ""}
    )
    assert shop.statuses() == {"A": "invalid", "B": "resolved", "C": "resolved"}
    assert shop.values("B", "C") == {"B": "", "C": ""}


def test_profile_uses_its_own_stored_secrets_and_inherits_the_missing_ones() -> None:
    text = '[profiles.dev]\ninherits = ["default"]\n[secrets.A]\n[secrets.B]\n'
    shop = ResolverProject(text, {"shop/dev/a": "dev", "shop/a": "default", "shop/b": "below"}, named=["dev"])
    assert shop.values() == {"A": "dev", "B": "below"}


def test_all_variables_are_read_from_a_source_in_one_batch() -> None:
    store = Locked()
    store.locked = False
    text = '[secrets.A]\n[secrets.B]\nchain = ["env", "store"]\n[secrets.C]\nchain = ["env"]\n[secrets.D]\n'
    shop = ResolverProject(text, {"a": "1", "b": "2"}, {"C": "3"}, store=store)
    assert shop.values() == {"A": "1", "B": "2", "C": "3", "D": None}
    assert store.reads == [("shop", ["a", "b", "d"]), ("shop", ["D"])]  # what is missing, by its variable's name


def test_later_source_is_not_read_if_an_earlier_one_has_the_value() -> None:
    shop = ResolverProject('[secrets.A]\nchain = ["env", "store"]\n', {}, {"A": "3"}, store=Locked())
    assert shop.values() == {"A": "3"}


@pytest.mark.parametrize("service", ["com.factorywager.vault", "com.factorywager.bench.x"])
def test_a_source_cannot_read_a_reserved_factorywager_service(service: str) -> None:
    shop = ResolverProject(
        f'[sources.theirs]\nkind = "store"\nservice = "{service}"\n[secrets.A]\nchain = ["theirs"]\n'
    )
    (outcome,) = shop.outcomes().values()
    assert outcome.status == "failed"
    assert getattr(outcome.error, "code", None) == "ERR_SECRETS_ACCESS_DENIED"


# --- the form in which it is delivered ------------------------------------------------------


def _outcome(said: str, stored: str) -> tuple[str, str | None]:
    (outcome,) = ResolverProject(f"[secrets.A]\n{said}\n", {"a": stored}).outcomes().values()
    return str(outcome.status), outcome.value.reveal() if outcome.value is not None else outcome.problem


_DOCUMENT = json.dumps({"prod": {"key": "k", "n": 1, "list": ["x", True]}, "a/b": {"~": "t"}, "none": None})


@pytest.mark.parametrize(
    ("said", "stored", "delivered"),
    [
        ('field = "/prod/key"', _DOCUMENT, "k"),
        ('field = "/prod/n"', '{"prod":{"n":1.10}}', "1.10"),
        ('field = "/prod/list"', _DOCUMENT, '["x",true]'),
        ('field = "/prod/list/0"', _DOCUMENT, "x"),
        ('field = "/a~1b/~0"', _DOCUMENT, "t"),
        ('field = "/db/Password"', "[db]\nPassword = k%1\n", "k%1"),
        ("line = 2", "first\r\nk\n", "k"),
        ('field = "/n"', '{"n": 123456789012345678901234567890}', "123456789012345678901234567890"),
        ('encoding = "base64"', b64encode(b"plain").decode(), "plain"),
        ('encoding = "base64url"', "cGxhaW4", "plain"),
        ('encoding = "hex"', "706c61696e\n", "plain"),
        ('encoding = "base64"\nfield = "/key"', json.dumps({"key": b64encode(b"plain").decode()}), "plain"),
        ('type = "int"', "12", "12"),
        ('pattern = "^sk_"', "sk_1", "sk_1"),
    ],
)
def test_a_stored_value_is_converted_as_declared_before_delivery(said: str, stored: str, delivered: str) -> None:
    assert _outcome(said, stored) == ("resolved", delivered)


@pytest.mark.parametrize(
    ("said", "stored", "why"),
    [
        ('field = "/prod/nokey"', _DOCUMENT, "has no field /prod/nokey"),
        ('field = "/prod/list/01"', _DOCUMENT, "has no field"),
        ('field = "/none"', _DOCUMENT, "has null"),
        ('field = "/x"', "hunter2", "is not JSON or INI"),
        ("line = 2", "hunter2", "must have at least 2 lines"),
        ('encoding = "base64"', "hunter2!", "must be valid base64"),
        ('encoding = "hex"', "hunter2", "must be valid hex"),
        ('encoding = "base64"', b64encode(b"\xff\xfe").decode(), "must be valid UTF-8"),
        ('encoding = "hex"', "00", "contains a NUL"),
        ('type = "int"', "hunter2", "must be an integer"),
        ('type = "int"', "12\n", "must not end with whitespace"),
        ("type = { int = { min = 20 } }", "12", "must be at least 20"),
        ("min_length = 9", "hunter2", "must be at least 9 characters long, not 7"),
        ("max_length = 1", "hunter2", "must be at most 1 character long, not 7"),
        ("max_length = 3", "hunter2", "must be at most 3 characters long, not 7"),
        ('pattern = "^sk_"', "hunter2", "does not match the `pattern`"),
    ],
)
def test_a_validation_error_names_the_rule_and_not_the_value(said: str, stored: str, why: str) -> None:
    status, problem = _outcome(said, stored)
    assert status == "invalid"
    assert why in str(problem)
    assert "hunter2" not in str(problem)
    shop = ResolverProject(f"[secrets.A]\n{said}\n", {"a": stored})
    with pytest.raises(CorruptError, match=r"^A in the memory store ") as caught:
        shop.resolver.require(shop.outcomes())
    assert "hunter2" not in f"{caught.value} {caught.value.hint}"


def test_secret_delivered_as_a_file_may_contain_nul_and_non_utf8_bytes() -> None:
    shop = ResolverProject('[secrets.A]\nas = { file = "a.bin" }\nencoding = "hex"\n', {"a": "00ff"})
    (outcome,) = shop.outcomes().values()
    assert outcome.value is not None
    with outcome.value.lease() as view:
        assert bytes(view) == b"\x00\xff"


# --- no value -------------------------------------------------------------------------------

_PROFILES = '[profiles.prod]\ninherits = ["default"]\n[profiles.dev]\ninherits = ["default"]\n'


def test_a_default_applies_except_to_a_secret_in_production() -> None:
    text = _PROFILES + "[secrets.A]\ndefault = 'd'\n[secrets.B]\nsecret = false\ndefault = 'd'\n"
    assert ResolverProject(text).statuses() == {"A": "defaulted", "B": "defaulted"}
    assert ResolverProject(text, named=["prod"]).statuses() == {"A": "missing_required", "B": "defaulted"}


def test_a_default_of_the_wrong_type_is_invalid() -> None:
    assert ResolverProject("[secrets.A]\ntype = 'int'\ndefault = 'd'\n").statuses() == {"A": "invalid"}


def test_required_can_be_true_false_or_a_list_of_profiles() -> None:
    text = _PROFILES + "[secrets.A]\n[secrets.B]\nrequired = false\n[secrets.C]\nrequired = ['prod']\n"
    assert ResolverProject(text).statuses() == {
        "A": "missing_required",
        "B": "missing_optional",
        "C": "missing_optional",
    }
    assert ResolverProject(text, named=["prod"]).statuses()["C"] == "missing_required"


@pytest.mark.parametrize(
    ("generate", "pattern"),
    [
        ('{ kind = "password", length = 20 }', "^[A-Za-z0-9]{20}$"),
        ('{ kind = "password", length = 5, characters = "ab" }', "^[ab]{5}$"),
        ('{ kind = "hex", length = 8 }', "^[0-9a-f]{16}$"),
        ('{ kind = "base64", length = 3 }', "^[A-Za-z0-9+/]{4}$"),
        ('{ kind = "rsa", length = 2048 }', "^-----BEGIN PRIVATE KEY-----\\n"),
        ('{ kind = "uuid" }', "^[0-9a-f]{8}-[0-9a-f]{4}-4"),
    ],
)
def test_secret_is_generated_only_with_mint_and_is_then_stored_and_reused(generate: str, pattern: str) -> None:
    shop = ResolverProject(f"[secrets.A]\ngenerate = {generate}\npattern = '{pattern}'\n")
    assert shop.statuses() == {"A": "would_generate"}
    assert shop.stored("a") is None
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # five characters are few
        made = shop.values(mint=True)["A"]
    assert made is not None
    assert shop.stored("a") == made
    assert shop.values(mint=True) == {"A": made}


def test_a_generated_value_is_stored_in_the_declared_encoding() -> None:
    shop = ResolverProject('[secrets.A]\ngenerate = { kind = "password" }\nencoding = "hex"\n')
    made = shop.values(mint=True)["A"]
    assert made is not None
    assert shop.stored("a") == made.encode().hex()
    assert shop.values() == {"A": made}


def test_a_value_is_generated_only_in_its_profiles_and_with_a_store_in_the_chain() -> None:
    text = _PROFILES + '[secrets.A]\ngenerate = { kind = "hex", in = ["dev"] }\n'
    assert ResolverProject(text).statuses(mint=True) == {"A": "missing_required"}
    shop = ResolverProject(text, named=["dev"])
    assert shop.statuses(mint=True) == {"A": "resolved"}
    assert shop.stored("a", "shop/dev") is not None
    assert ResolverProject('[secrets.A]\nchain = ["env"]\ngenerate = { kind = "hex" }\n').statuses(mint=True) == {
        "A": "missing_required"
    }


def test_an_invalid_generated_value_is_not_stored() -> None:
    shop = ResolverProject('[secrets.A]\ngenerate = { kind = "password", length = 8 }\nmin_length = 9\n')
    assert shop.statuses(mint=True) == {"A": "failed"}
    assert shop.stored("a") is None


def test_composed_value_resolves_even_if_its_inputs_have_deliver_never() -> None:
    text = (
        '[secrets.C]\ncompose = "x${B}"\n[secrets.B]\ndeliver = "never"\ncompose = "u:${A|percent}@$$"\n'
        '[secrets.A]\ndeliver = "never"\n'
    )
    shop = ResolverProject(text, {"a": "p/w${B}"})
    assert shop.values("C") == {"C": "xu:p%2Fw%24%7BB%7D@$"}


@pytest.mark.parametrize(
    ("inner", "status"),
    [
        ("", "missing_required"),
        ("type = 'int'\ndefault = 'd'", "invalid"),
        ("generate = { kind = 'hex' }", "would_generate"),
    ],
)
def test_a_composed_value_inherits_the_status_of_its_inputs(inner: str, status: str) -> None:
    assert ResolverProject(f'[secrets.C]\ncompose = "x${{A}}"\n[secrets.A]\n{inner}\n').statuses("C") == {"C": status}


def test_exactly_one_group_passes_with_one_secret_set_and_fails_with_none_or_both() -> None:
    text = "[secrets.A]\n[secrets.B]\n[groups.g]\nexactly_one = ['A', 'B']\n"
    shop = ResolverProject(text, {"a": "1"})
    shop.resolver.require(shop.outcomes())
    for entries in ({}, {"a": "1", "b": "2"}):
        shop = ResolverProject(text, entries)
        with pytest.raises(NotFoundError, match="group g: exactly one of A, B"):
            shop.resolver.require(shop.outcomes())


# --- a person -------------------------------------------------------------------------------


def test_a_prompt_is_shown_only_if_needed_and_its_answer_is_not_stored() -> None:
    asked = []

    def ask(declaration: object) -> Secret:
        asked.append(declaration.variable)  # type: ignore[attr-defined]
        return Secret("123456")

    text = '[secrets.OTP]\nchain = ["prompt"]\n[secrets.A]\nchain = ["store", "prompt"]\n'
    shop = ResolverProject(text, {"a": "1"}, ask=ask)
    assert shop.statuses() == {"OTP": "would_ask", "A": "resolved"}
    assert asked == []
    shop.resolver.require(shop.outcomes(), is_for_run=False)
    with pytest.raises(NotFoundError, match="OTP is missing"):
        shop.resolver.require(shop.outcomes())
    assert shop.values(ask=True) == {"OTP": "123456", "A": "1"}
    assert asked == ["OTP"]
    assert shop.stored("otp") is None


def test_dismissing_one_prompt_skips_the_rest() -> None:
    asked = []

    def ask(declaration: object) -> Secret:
        asked.append(declaration)
        raise CanceledError("nothing was typed")

    shop = ResolverProject('[defaults]\nchain = ["prompt"]\n[secrets.A]\n[secrets.B]\n', ask=ask)
    outcomes = shop.outcomes(ask=True)
    assert [each.status for each in outcomes.values()] == ["failed", "failed"]
    assert len(asked) == 1
    with pytest.raises(CanceledError):
        shop.resolver.require(outcomes)


# --- the one error --------------------------------------------------------------------------


def test_missing_and_invalid_variables_are_reported_in_one_error() -> None:
    shop = ResolverProject("[secrets.A]\n[secrets.B]\ntype = 'int'\n[secrets.C]\n", {"b": "hunter2", "c": "1"})
    with pytest.raises(NotFoundError) as caught:
        shop.resolver.require(shop.outcomes())
    assert str(caught.value).splitlines() == [
        "1 variable is missing, 1 variable is invalid:",
        "  A is missing: not found in the memory store (shop/a) or the environment ($A)",
        "  B in the memory store (shop/b) must be an integer",
    ]
    assert caught.value.exit_status == 3
    assert caught.value.hint == "run `fw setup A B` to enter the values"


def test_an_undeclared_name_fails_with_a_spelling_suggestion() -> None:
    with pytest.raises(ArgumentValueError) as caught:
        ResolverProject("[secrets.API_TOKEN]\n").outcomes("API_TOKN")
    assert "did you mean API_TOKEN?" in str(caught.value.hint)


# --- delivery -------------------------------------------------------------------------------

_LEVELS = """
[secrets.S]
deliver = "shell"
[secrets.R]
[secrets.G]
deliver = "get"
[secrets.N]
deliver = "never"
[secrets.F]
as = { file = "f", variable = "F_PATH" }
[scopes]
web = ["S", "N"]
"""


@pytest.mark.parametrize(
    ("level", "more", "names"),
    [
        ("shell", {}, ["S"]),
        ("run", {}, ["S", "R", "F"]),
        ("get", {}, ["S", "R", "G", "F"]),
        ("run", {"scope": "web"}, ["S"]),
        ("run", {"only": ["R", "G"]}, ["R"]),
        ("run", {"except_": ["R"]}, ["S", "F"]),
    ],
)
def test_select_deliverable_filters_by_delivery_level_scope_and_name(
    level: str, more: Mapping[str, object], names: list[str]
) -> None:
    shop = ResolverProject(_LEVELS, {name.lower(): "1" for name in "SRGNF"})
    assert list(select_deliverable(shop.resolver.manifest, shop.outcomes(), level, **more)) == names  # type: ignore[arg-type]


def test_a_variable_without_a_value_is_not_delivered() -> None:
    shop = ResolverProject(_LEVELS, {"s": "1", "f": "1"})
    assert list(select_deliverable(shop.resolver.manifest, shop.outcomes("S", "R"), "run")) == ["S"]


def test_list_withheld_returns_every_declared_variable_that_is_not_delivered() -> None:
    ruled = manifest(_LEVELS)
    assert list_withheld(ruled, list_deliverable(ruled, "run")) == ["G", "N"]
    assert list_withheld(ruled, list_deliverable(ruled, "run", scope="web")) == ["R", "G", "N", "F", "F_PATH"]


@pytest.mark.parametrize("more", [{"scope": "wbe"}, {"only": ["SS"]}, {"except_": ["SS"]}])
def test_an_unknown_scope_or_name_is_rejected_with_a_hint(more: Mapping[str, object]) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        list_deliverable(manifest(_LEVELS), "run", **more)  # type: ignore[arg-type]
    assert "did you mean" in str(caught.value.hint) or "there are" in str(caught.value.hint)


@pytest.mark.parametrize(("text", "hint"), [(_LEVELS, "choose from: web"), ("", "does not declare any")])
def test_unknown_scope_error_lists_the_declared_scopes_if_none_is_similar(text: str, hint: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        list_deliverable(manifest(text), "run", scope="production")
    assert hint in str(caught.value.hint)
