"""Scan for plaintext copies of your secrets and print a report that others can verify.

The one-page report lists what was searched, what was found and what to do next. The search is the same as in `fw scan`,
except that .fwignore files apply only with `--fwignore`. Anything excluded is listed, and marks the report incomplete.

`--json` and `--html` reports are sealed (HMAC) and signed (Ed25519) with keys that are created in your store on first
use. Text reports are signed once the signing key exists. Check a report with `--verify`. To let others check it without
your store, give them the output of `--public-key`.

The exit status is 0 if the report is clean, 20 if a copy was found, and 21 if the scan was incomplete.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, ClassVar, Final, cast

from ... import __version__
from ...cli.options import flag, option
from ...cli.output import BOLD, STDOUT, fitted, painted, shown
from ...cli.results import Result
from ...cli.session import Session
from ...cli.statuses import FOUND, UNSEARCHED
from ...cli.terminal import progress as line
from ...errors import ArgumentValueError
from ...ledger import signing
from .. import page, proof, sealing
from ..page import PageLine
from .scan import ScopeOptions, scope
from .sources import open_main_store

if TYPE_CHECKING:
    from .documents import Proof

_HEADS: Final = ("title", "head")


class Options(ScopeOptions):
    EXCLUSIVE = (("public_key", "json"),)
    IGNORED = (
        (
            "verify",
            "places",
            "unknown",
            "only",
            "excepted",
            "since",
            "exclude",
            "gitignore",
            "largest",
            "html",
            "protected",
        ),
        ("html", "json"),
    )
    FORMER: ClassVar = {"--no-fwignore": ".fwignore files apply only with --fwignore"}

    fwignore: bool = flag("--fwignore", help="exclude files that match .fwignore")
    html: bool = flag("--html", help="print the sealed report as an HTML page")
    verify: str | None = option("--verify", "FILE", "verify a report's seal and signature, and exit")
    key: str | None = option(
        "--key", "FILE", "with --verify: check the signature against this public key instead of using the store"
    )
    public_key: bool = flag("--public-key", help="print the public key for verifying this store's reports, and exit")


def run(session: Session, options: Options) -> Result[Proof]:
    if options.public_key:
        return _public_key(session, options)
    if options.verify is not None:
        return _verify(session, options, options.verify)
    if options.key is not None:
        raise ArgumentValueError("--key requires --verify")
    seals = options.html or options.json
    notes = _rehearsed(session, options) if options.dry_run else []
    report = proof.prove if seals and not options.dry_run else proof.review
    with line.of_a_scan(session.output) as on_progress:
        wanted = scope(session, options)._replace(fwignore=options.fwignore)
        made = session.run(report(session.once(open_main_store), wanted, __version__, on_progress))
    text: str | None = None
    if options.html and not options.dry_run:
        text = session.run(sealing.sealed_page(session.once(open_main_store), made, shown))
    elif not options.json:
        text = _text(session, made)
    document = {**made, **{name: made.get(name) for name in ("signer", "seal", "signature")}}
    return Result(lambda: cast("Proof", document), text=text, note=notes, status=_status(made))


def _rehearsed(session: Session, options: Options) -> list[str]:
    """The notes of a dry run, which prints text in place of a page, and no seal."""
    if not (options.html or options.json):
        return ["--dry-run has no effect: a text report changes nothing"]
    there = session.run(proof.rehearse(session.once(open_main_store)))
    keys = "the store's keys" if there else "new keys that would be saved in the store"
    return [f"dry run: this would print {'an HTML' if options.html else 'a JSON'} report, sealed with {keys}"]


def _status(made: dict[str, Any]) -> int:
    if made["scan"]["found"]:
        return FOUND
    return 0 if made["clean"] and "Inconclusive" not in page.verdict(made) else UNSEARCHED


def _public_key(session: Session, options: Options) -> Result[Proof]:
    options.alone("--public-key")
    signer = session.run(signing.obtain(session.once(open_main_store)))
    try:
        key = signer.public
    finally:
        signer.wipe()
    return Result(
        text=key.pem.rstrip(), note=f"this is public key {key.id}; others can use it to verify this store's reports"
    )


def _verify(session: Session, options: Options, path: str) -> Result[Proof]:
    options.alone("--verify", besides=["key"])
    sealed = session.run(sealing.read(path))
    if options.key is None:
        session.run(sealing.verify(session.once(open_main_store), sealed))
        matches = "valid signature" if sealed.report is None else "valid seal"
    else:
        key = session.run(signing.read_public(options.key))
        sealing.verify_with(key, sealed)
        matches = f"valid signature from key {key.id}"
    note = f"{matches}: {sealed.title[:1].lower()}{sealed.title[1:]}"
    report = sealed.report
    if sealed.is_page_open:
        session.output.warning(
            "this page is from version 1.3, which sealed only the embedded report, not the visible text; add --json "
            "to print the verified report"
        )
    return Result(None if report is None else lambda: cast("Proof", report), note=note)


def _text(session: Session, made: dict[str, Any]) -> str:
    """The page as text, signed if the store has a key for it."""
    lines = [PageLine(each.kind, (shown("".join(each.parts)),)) for each in page.lines(made)]
    signed = session.run(sealing.signed_text(session.once(open_main_store), "\n".join(map(_indented, lines))))
    if signed is None:
        lines.append(
            PageLine(
                "line",
                (
                    "This report is not signed. Use --json or --html, or run `fw prove --public-key` once to sign "
                    "text reports too.",
                ),
            )
        )
    if signed is None or os.isatty(1):  # in a file, colours would be bytes that were not signed
        written = ((each.kind, _indented(each)) for each in lines)
        if signed is None:  # the lines of a signed text stay whole, so that it can be copied
            written = ((kind, fitted(each, 4, STDOUT)) for kind, each in written)
        text = (painted(each, BOLD) if kind in _HEADS else each for kind, each in written)
        return "\n".join([*text, *([] if signed is None else [signed.rpartition("\n")[2]])])
    return signed


def _indented(line: PageLine) -> str:
    return ("" if line.kind in _HEADS else "  - " if line.kind == "item" else "  ") + line.parts[0]
