"""Benchmark the current store.

Compares the store with environment variables, a `.env` file and any similar tools that are installed. The benchmark
writes test secrets to a temporary service and deletes them afterwards, even after Ctrl-C. Cases are interleaved, so
other load on the machine affects them all equally.
"""

from pathlib import Path
from typing import TYPE_CHECKING, cast

from factorywager.cli.options import DryRunOptions, option, parse_output_path
from factorywager.cli.output import BOLD, colorize
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.terminal.interrupts import guarantee_cleanup
from factorywager.errors import ArgumentValueError, StoreError
from factorywager.model import __version__
from factorywager.model.ref import describe_store
from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS
from factorywager.system.files.private import check_writable
lazy from factorywager.addons.bench import chart, report
lazy from factorywager.addons.bench.analysis import analyze_results
lazy from factorywager.addons.bench.cases import Bench

if TYPE_CHECKING:
    from factorywager.addons.bench.cases import BenchOutcome
    from factorywager.flow.progress import Progress

    from .documents import Benchmark

_MAX_ROUNDS = 10_000


def _parse_rounds(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= _MAX_ROUNDS:
        raise ArgumentValueError(f"expected a number of rounds from 1 to {_MAX_ROUNDS}")
    return int(text)


class Options(DryRunOptions):
    rounds: int = option(
        "--rounds", "N", "number of times to measure each case (default: 20)", read=_parse_rounds, default=20
    )
    svg: str | None = option("--svg", "FILE", "also write an SVG chart to FILE", read=parse_output_path)


def run(session: Session, options: Options) -> Result[Benchmark]:
    bench = Bench(session.operations)
    if options.dry_run:
        return _report_dry_run(session, options, bench)
    results, absent = _run_benchmark(session, bench, options.rounds)
    sentences = analyze_results(session.store, {result.case.key: result for result in results})
    if options.svg is not None:
        title = f"`fw store bench` on {describe_store(session.store)}"
        _write_chart(options.svg, chart.render_svg(title, report.format_machine_line(), results))
    document = report.build_document(__version__, session.store, options.rounds, results, absent, analysis=sentences)
    explanation = [colorize("What this means", BOLD), *(f"  {sentence}" for sentence in sentences)]
    return Result(
        lambda: cast("Benchmark", document),
        table=Table(report.TABLE_HEADERS, report.build_rows(results)),
        text="\n".join(["", *chart.render_text_bars(results), "", *explanation]),
        note=[f"Skipped {skipped.name} ({skipped.reason})" for skipped in absent],
    )


def _report_dry_run(session: Session, options: Options, bench: Bench) -> Result[Benchmark]:
    """Report on a dry run, which checks that the entries and the chart could be written."""
    session.run(bench.check_writable())
    if options.svg is not None:
        check_writable(str(Path(options.svg) if Path(options.svg).exists() else Path(options.svg).absolute().parent))
    document = report.build_document(__version__, session.store, options.rounds, [], [], analysis=[])
    return Result(
        lambda: cast("Benchmark", document),
        note=f"Would benchmark {describe_store(session.store)} in {options.rounds} rounds, using test secrets in "
        f"{bench.service}. Nothing was measured.",
    )


def _run_benchmark(session: Session, bench: Bench, rounds: int) -> BenchOutcome:
    def show(progress: Progress) -> None:
        session.output.progress(f"round {progress.done + 1} of {progress.total}")

    def clear() -> None:
        session.output.progress(None)
        try:
            session.run(bench.clear())
        except StoreError:
            session.output.warning(f"could not clean up; test secrets may remain in the service {bench.service}")
            raise

    with guarantee_cleanup(clear):
        session.run(bench.prepare())
        session.output.note(f"Measuring {len(bench.cases)} cases on {describe_store(session.store)} in {rounds} rounds")
        return session.run(bench.measure(rounds, show))


def _write_chart(path: str, svg: str) -> None:
    try:
        Path(path).write_text(svg, encoding="utf-8")
    except OSError as error:
        raise DEFAULT_FILE_ERRORS.translate(error, path, "write to") from None
