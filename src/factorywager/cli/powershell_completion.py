"""Completion in PowerShell: the script, and the answers to its requests.

argcomplete's own script for PowerShell splits the line by POSIX rules, lists files with bash, and writes the names to a
temporary file. This one sends the words as PowerShell has parsed them, and reads JSON from standard output.
"""

import io
import json
import os
import re
import shlex
from argparse import ArgumentParser
from typing import Final

from argcomplete.completers import BaseCompleter
from argcomplete.finders import CompletionFinder

from factorywager.model.powershell import REMOVE_ALIAS, quote_powershell

# If a completer returns nothing, PowerShell completes file names; where none fits, the word itself is offered.
_SCRIPT: Final = """\
Register-ArgumentCompleter -Native -CommandName factorywager, factorywager.exe, fw, fw.exe -ScriptBlock {
  param($word, $command, $cursor)
  Set-StrictMode -Off
  $ErrorActionPreference = 'Continue'
  $PSNativeCommandUseErrorActionPreference = $false
  $words = @()
  $current = ''
  foreach ($element in $command.CommandElements) {
    $text = if ($element.Value -is [string]) { $element.Value } else { $element.Extent.Text }
    if ($element.Extent.EndOffset -lt $cursor) { $words += $text }
    elseif ($element.Extent.StartOffset -lt $cursor) { $current = $text }
  }
  $status = $global:LASTEXITCODE
  try {
    $env:_ARGCOMPLETE = '1'
    $env:_ARGCOMPLETE_WORDS = ConvertTo-Json -Compress -InputObject ($words + $current)
    $answer = & PROGRAM | ConvertFrom-Json
  } finally {
    $env:_ARGCOMPLETE = $env:_ARGCOMPLETE_WORDS = $null
    $global:LASTEXITCODE = $status
  }
  foreach ($offer in $answer.offers) {
    [Management.Automation.CompletionResult]::new($offer.code, $offer.text, 'ParameterValue', $offer.help)
  }
  if (-not $answer.offers -and -not $answer.files) { if ($word) { $word } else { ' ' } }
}
"""

# Words that need no quotes. PowerShell splits `-a.b` and `-a:b`, but not `--a=b.c`.
_BARE: Final = re.compile(r"(?:\w|--)[\w./:=+-]*|-[a-zA-Z]")
_QUOTES: Final = re.compile("['\u2018-\u201b]")  # PowerShell takes typographic quotes for plain ones


def build_script(program: str) -> str:
    """Return the code for the profile. Without the alias's removal, `fw` would complete as `Format-Wide`."""
    return REMOVE_ALIAS + _SCRIPT.replace("PROGRAM", quote_powershell(program))


def answer_request(parser: ArgumentParser, request: str) -> str:
    """Return the offers as ASCII JSON, which no console code page changes.

    Args:
        request: a JSON array of the words up to the cursor, the last of which is to be completed.
    """
    *words, current = json.loads(request)
    line = f"{shlex.join(words)} {shlex.quote(current) if current else ''}"
    os.environ.update(COMP_LINE=line, COMP_POINT=str(len(line)))
    finder, files = _Finder(), _FileRequest()
    finder(
        parser,
        always_complete_options=False,
        exit_method=lambda status: None,
        output_stream=io.StringIO(),
        default_completer=files,
    )
    helps = finder.get_display_completions()
    offers = [{"text": text, "code": _quote_word(text), "help": helps.get(text) or text} for text in finder.offers]
    return json.dumps({"offers": offers, "files": files.is_wanted})


def _quote_word(word: str) -> str:
    return word if _BARE.fullmatch(word) else "'" + _QUOTES.sub(r"\g<0>\g<0>", word) + "'"


class _Finder(CompletionFinder):
    """Keeps the completions unquoted, and does not open descriptor 9."""

    offers: list[str]

    def _init_debug_stream(self) -> None:
        pass

    def quote_completions(
        self, completions: list[str], cword_prequote: str, last_wordbreak_pos: int | None
    ) -> list[str]:
        self.offers = completions
        return completions


class _FileRequest(BaseCompleter):
    """Notes that a file name fits here; PowerShell completes it."""

    is_wanted = False

    def __call__(self, **_: object) -> list[str]:
        self.is_wanted = True
        return []
