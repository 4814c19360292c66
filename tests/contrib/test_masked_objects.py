"""An object reaches a formatter unchanged only if it cannot show a secret."""

from collections import UserDict
from enum import Enum

from factorywager.contrib.redaction import Redactor
from factorywager.contrib.redaction.objects import ObjectWalk

TOKEN = "Vx8Rm2Kq9TzLw4aaMadeUp"


class Discreet:
    """Neither `str` nor `repr` shows its content."""

    def __repr__(self) -> str:
        return "hidden"


class Headers(Discreet, UserDict):
    pass


class Key(Enum):
    LIVE = TOKEN
    TEST = "public"

    def __repr__(self) -> str:
        return self.name


class User(Discreet):
    def __init__(self) -> None:
        self.password = TOKEN


def test_object_without_a_secret_is_passed_through_unchanged() -> None:
    walk = ObjectWalk(Redactor({"TOKEN": TOKEN}))
    for harmless in (Discreet(), Headers(accept="text/html"), Key.TEST):
        assert walk(harmless) is harmless


def test_redactor_masks_mapping_items_and_enum_values_that_repr_does_not_show() -> None:
    redactor = Redactor({"TOKEN": TOKEN})
    assert redactor.within(Headers(token=TOKEN))["token"] == redactor.text(TOKEN)
    assert redactor.within(Key.LIVE).value == redactor.text(TOKEN)


def test_the_attributes_of_a_tracebacks_variables_are_masked() -> None:
    redactor = Redactor({"TOKEN": TOKEN})
    walk = ObjectWalk(redactor, names=["password"])
    assert walk(User()).password == walk(Key.LIVE).value == redactor.text(TOKEN)
    assert walk(Key.TEST) is Key.TEST
