"""The layout of the screen for each size, in Textual's CSS.  Colours are the terminal's own."""

from typing import Final

STYLE: Final = """
Screen { layout: vertical; }
* { scrollbar-color: ansi_bright_black; scrollbar-color-hover: ansi_bright_black; scrollbar-color-active: ansi_default;
    scrollbar-background: ansi_default; scrollbar-background-hover: ansi_default;
    scrollbar-background-active: ansi_default; }
#summary { height: auto; padding: 0 1; }
#middle { height: 1fr; }
#services { width: 34; padding: 0 0 0 1; border-right: solid ansi_bright_black; }
#right { width: 1fr; }
#entries { height: 1fr; padding: 0 0 0 1; }
#filter { dock: top; height: 2; border: none; border-top: solid ansi_bright_black !important;
    border-title-color: ansi_default; padding: 0 1; display: none; }
#side { height: 45%; max-height: 14; padding: 0 0 0 1; border-top: solid ansi_bright_black; }
#side:focus { height: 85%; max-height: 100%; border-top: heavy ansi_default; }
Pane, RowList { scrollbar-size-vertical: 1; scrollbar-gutter: stable; }
#about, #notes, #words, #said, Question { height: auto; }
#notes { padding: 1 0 0 0; }
#value { height: auto; margin: 0 0 1 0; }
RowList { scrollbar-size-horizontal: 0; overflow-x: hidden; }
CommandPanel { height: auto; padding: 0 1; border-top: solid ansi_bright_black; display: none; }
CommandPanel:focus-within { border-top: heavy ansi_default; }
CommandPanel Input { height: 1; border: none; padding: 0; }
#log { height: auto; max-height: 30vh; }
KeyBar { height: 1; padding: 0 1; }
Help { align: center middle; }
Help Pane { width: 90%; max-width: 110; height: auto; max-height: 90%;
    border: round ansi_bright_black; padding: 0 1; }
Help Static { height: auto; }

.-narrow #services { display: none; }
.-narrow Help Pane { width: 100%; height: 100%; max-height: 100%; }
.-wide #right { layout: horizontal; }
.-wide #side { width: 42%; height: 1fr; max-height: 100%; border-top: none; border-left: solid ansi_bright_black; }
.-wide #side:focus { height: 1fr; border-top: none; border-left: heavy ansi_default; }
"""
