"""Dotenv lines that refer to stored values, and a way to read them back."""

import re

from factorywager.project.dotenv.syntax.header import remove_header

DECLARED = {"KEY": "required = false"}
LINK = "# KEY=fw://shop/key"
OTHER, OTHER_LINK = "A=a # comment", "# A=fw://shop/a"


def read(shop, name=".env"):
    """A file's lines, without the header and the random end of each reference."""
    text = remove_header((shop.root / name).read_bytes()).decode()
    return re.sub(r"_[0-9A-F]{8}\}", "}", text).strip()


def open_layout(shop):
    return shop.open().dotenv.layouts[0]
