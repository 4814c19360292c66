"""Values that are hard to quote, and the shells that read them back."""

from harness.parts import require
from harness.writers import nushell

VALUES = {
    "PLAIN": "made-up-0123",
    "EMPTY": "",
    "SPACES": "  two words  ",
    "DOLLAR": "$HOME ${HOME} $(id) `id` $$",
    "SINGLE": "it's",
    "DOUBLE": 'say "hi"',
    "BOTH": "'\"'\"",
    "BACKSLASH": "a\\b\\\\c\\",
    "SHARE": "\\\\server\\share\\",
    "BACKSLASH_QUOTE": "a\\'b\\",
    "HASH": "a #b # c",
    "CHANNEL": "#alerts",
    "SEVERAL": "-----BEGIN X-----\nabc\n\n-----END X-----\n",
    "TAB": "a\tb",
    "BANG": "a!b!!",
    "PERCENT": "100% %{x} %PATH%",
    "UNICODE": "pässwörd \u2018quoted\u2019 \U0001f511",
    "GLOB": "* ? [a] {a,b} ~",
    "OPERATORS": "a;b|c&d<e>f(g)",
    "RAW": "'# '## r#'x'#",
    "WORD": "pa$word-1 $1 $_x",
    "HASHED": "$2b$10$N9qo8uLOickgx2ZMRZoMye",
    "LETTERS": r"\a\b\c\d\e\f\n\r\t\u0041\v\x41\0\/\$\{\ x",
    "SPACE": " ",
    "BRACES": "{{ x }} {x",
    "LIKE_OTHERS": "r'x' \\n \\u0041 :: ::add-mask::",
}
ONE_LINE = {name: value for name, value in VALUES.items() if "\n" not in value}


def in_shell(shell: str) -> list[str]:
    """The start of a command line whose last word a shell evaluates, without its user's files."""
    if shell == "nushell":
        return [nushell(), "--no-config-file", "-c"]
    flags = {"fish": ["--no-config"], "zsh": ["-f"], "bash": ["--norc"]}
    return [*require(shell), *flags.get(shell, []), "-c"]
