"""`draw_terminal`: a terminal session as an SVG picture that loads nothing and needs no particular font."""

from collections.abc import Iterator, Sequence
from html import escape
from typing import Final

from ..shell import SIZE

_FONT_SIZE: Final = 14
_COLUMN_WIDTH: Final = 8.7  # monospace fonts are about 0.6 em wide; this leaves room for the wider ones
_LINE_HEIGHT: Final = 20
_MARGIN: Final = 20
_TITLE_HEIGHT: Final = 36


def draw_terminal(title: str, session: Sequence[tuple[str, str]]) -> str:
    """Draw each command line of a session, followed by its output."""
    lines = list(_format_lines(session))[:-1]
    width = round(SIZE[0] * _COLUMN_WIDTH) + 2 * _MARGIN
    height = _TITLE_HEIGHT + len(lines) * _LINE_HEIGHT + _MARGIN
    texts = "".join(
        f'<text x="{_MARGIN}" y="{_TITLE_HEIGHT + number * _LINE_HEIGHT}" xml:space="preserve">{line}</text>\n'
        for number, line in enumerate(lines, 1)
        if line
    )
    return f"""\
<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img">
<title>{escape(title)}</title>
<rect width="{width}" height="{height}" rx="8" fill="#1e2228"/>
<circle cx="26" cy="20" r="6" fill="#ff5f57"/>
<circle cx="46" cy="20" r="6" fill="#febc2e"/>
<circle cx="66" cy="20" r="6" fill="#28c840"/>
<g font-family="ui-monospace, Menlo, Consolas, DejaVu Sans Mono, monospace" font-size="{_FONT_SIZE}" fill="#c5cbd3">
{texts}</g>
</svg>
"""


def _format_lines(session: Sequence[tuple[str, str]]) -> Iterator[str]:
    for command, output in session:
        yield f'<tspan fill="#5fd7af" font-weight="bold">$ {escape(command)}</tspan>'
        for line in output.splitlines():
            assert len(line) <= SIZE[0], f"this line does not fit the picture: {line}"
            yield escape(line.rstrip(), quote=False)
        yield ""
