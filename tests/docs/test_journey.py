"""`harness.pages.journey` reads a page's examples, and notices when the output differs from them."""

import pytest

from harness.pages.journey import Command, Edit, effort, read_steps
from harness.shell import Question

PAGE = """\
```sh
cd shop
fw set token
```

```console
Value for token:
Add it to the manifest? [Y/n]: y
```

```toml
version = 1
```

<!-- varies: 3 days -->
<!-- continues -->
```console
$ fw allow
$ fw status
Secrets:
token  3 days old
```
"""


def test_commands_are_read_with_their_output_and_prompts() -> None:
    entering, storing, editing, allowing, status = read_steps(PAGE)
    assert (entering, editing) == (Command("cd shop"), Edit("toml", "version = 1\n"))
    assert isinstance(storing, Command)
    assert storing.list_questions("s") == [Question("Value for token: ", "s"), Question("[Y/n]: ", "y")]
    assert allowing == Command("fw allow", "", ("3 days",))
    assert status == Command("fw status", "Secrets:\ntoken  3 days old\n", ("3 days",), continues=True)
    assert effort(PAGE, "fw status") == (3, 2)


@pytest.mark.parametrize(
    ("shown", "continues", "matches"),
    [
        ("token is 1\n  minute old\n", False, True),
        (f"token is 3 days{' old' * 30}\n", False, False),
        ("key is 3 days old\n", False, False),
        ("token is 3 days old\nwarning\n", False, False),
        ("token is 3 days old\nwarning\n", True, True),
        ("warning\ntoken is 3 days old\n", True, False),
    ],
)
def test_documented_output_may_differ_from_real_output_only_in_parts_marked_as_varying(
    shown: str, continues: bool, matches: bool
) -> None:
    assert Command("fw status", "token is 3 days old\n", ("3 days",), continues).matches(shown) is matches


def test_read_steps_rejects_a_varies_comment_whose_text_is_not_in_the_example() -> None:
    with pytest.raises(AssertionError, match="'4 days' is not in this block"):
        read_steps(PAGE.replace("varies: 3", "varies: 4"))
