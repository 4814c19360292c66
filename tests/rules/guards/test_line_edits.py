"""An edit of a dotenv file changes the lines of its variables, and keeps every other byte."""

import pytest

from factorywager.project.dotenv.editing.rewriting import remove_link, rename_link, replace_lines
from factorywager.project.dotenv.syntax.header import remove_header

REFERENCE = "${FW_KEY_7F3A9C1E}"
COMMENT = "# KEY=fw://shop/key"


def encode(text):
    return text.replace("@", REFERENCE).encode(errors="surrogateescape")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("", "KEY=@\n"),
        ("A=1", "A=1\nKEY=@\n"),
        ("A=1\r", "A=1\rKEY=@\n"),
        ("A=1\r\n", "A=1\r\nKEY=@\r\n"),
        ("A=1\nKEY=", "A=1\nKEY=@"),
        ("export KEY=x # why\nA=1\n", "export KEY=@ # why\nA=1\n"),
        ('KEY="x"# why\n', "KEY=@ # why\n"),
        ('KEY="x\ny"\nA=1\n', "KEY=@\nA=1\n"),
        ("A=1\nB=${KEY}\nC=${KEY}\n", "A=1\nKEY=@\nB=${KEY}\nC=${KEY}\n"),
        ("A=1\rB=${KEY}\r", "A=1\rKEY=@\nB=${KEY}\r"),
        (f"# {COMMENT}\n# # A=fw://shop/a\nB=1\n", "KEY=@\n# # A=fw://shop/a\nB=1\n"),
        ("# KEY=@\nKEY=x\n", "# KEY=@\nKEY=@\n"),
        ("\ufeffKEY=\n# caf\udce9\n", "\ufeffKEY=@\n# caf\udce9\n"),
    ],
)
def test_replace_lines_replaces_or_appends_exactly_one_line(before, after):
    rewritten = replace_lines(encode(before), {"KEY": REFERENCE})
    assert remove_header(rewritten) == encode(after) != rewritten


def test_several_lines_are_replaced_in_any_order():
    texts = {"B": "fw://shop/b", "A": "fw://shop/a", "C": "fw://shop/c", "KEY": "fw://shop/key"}
    rewritten = replace_lines(encode("# KEY=@\n# # C=fw://shop/c\nA=\nB=\n"), texts)
    assert remove_header(rewritten).decode() == f"{COMMENT}\n# C=fw://shop/c\n# A=fw://shop/a\n# B=fw://shop/b\n"


@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
def test_remove_link_and_rename_link_edit_placeholders_but_never_plain_values(newline):
    def surround(row):
        return encode(f"\ufeffKEY_ID=1\n{row}B=KEY\n".replace("\n", newline))

    renamed = {
        COMMENT: "# NEW=fw://shop/new",
        f"# {COMMENT}": "# # NEW=fw://shop/new",
        "KEY=fw://shop/key": "NEW=fw://shop/new",
        "export KEY=@": "export NEW=${FW_NEW_7F3A9C1E}",
        "# KEY=@": "# NEW=${FW_NEW_7F3A9C1E}",
    }
    for old, new in renamed.items():
        assert remove_link(surround(f"{old}\n"), "KEY") == surround("")
        assert rename_link(surround(f"{old}\n"), "KEY", "NEW", "new") == surround(f"{new}\n")
    for raw in map(surround, ("KEY=typed\n", "# KEY=@\nKEY=typed\n", "")):
        assert remove_link(raw, "KEY") == rename_link(raw, "KEY", "NEW", "new") == raw


@pytest.mark.parametrize("line", ["NEW=typed\n", "# # NEW=fw://shop/new\n"])
def test_rename_link_drops_the_old_line_if_the_new_variable_already_has_one(line):
    assert rename_link(encode(f"{line}KEY=@\n"), "KEY", "NEW", "new") == encode(line)
