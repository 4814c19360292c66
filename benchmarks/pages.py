"""`write`: puts the tables and the picture of a run into the pages that show them."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

import auditing
import brokering
import fetching
import hiding
import prompts
import questions
import remote
import scaling
import teams
import vaults
from bench import COMMAND_LINE, FLOOR, MEMORY
from judge import markdown
from readiness import MEMORY as WAITING

import running
from factorywager.addons.bench import chart, report
from factorywager.addons.bench.measure import Measurement

PICTURED: Final = ("one secret", "50 secrets", "1,000 secrets asked for at once", COMMAND_LINE)
HEADLINE: Final = "from the command line"  # selects the groups of docs/performance.md

_TITLE: Final = "Reading secrets from GNOME Keyring (logarithmic; shorter is faster)"
_ROOT: Final = Path(__file__).parents[1]

# What the tables of those pages call a group.  `--json` also has the groups that say the same as another.
_HEADLINE: Final = {
    FLOOR: "the floor: Python with `cryptography` loaded",
    COMMAND_LINE: "`fw get`",
    running.IMPORTED_GET: "`fw get` in an imported project with 50 secrets",
    running.IMPORTED_RUN: "`fw run` in that project",
    running.TAB: "TAB for a variable in that project",
    running.LOAD: "Python's `load()` with 20 secrets",
    running.TIME: "`fw run` with 50 secrets",
    running.MORE: "`fw run` with 200 secrets",
}
_COMMANDS: Final = {
    questions.GIT: "git credential lookup",
    questions.DOCKER: "Docker credential lookup",
    fetching.NEAR: "`git fetch` with nothing to fetch",
    fetching.FAR: "`git fetch` with 50 ms of server latency",
    prompts.SAME: "shell hook: nothing changed",
    prompts.ENTER: "shell hook: entering a project with 50 secrets",
    prompts.LEAVE: "shell hook: leaving it",
}
_LIBRARY: Final = {
    "one secret": "one secret",
    "50 secrets": "50 secrets",
    "1,000 secrets asked for at once": "1,000 concurrent reads",
    "one secret among 10,000": "one secret in a keyring of 10,000",
    "set": "store one secret",
    auditing.GROUP: "one secret, with the audit log",
}
_MORE: Final = {
    **{
        group: group for group in (*vaults.GROUPS, *remote.GROUPS, *brokering.GROUPS, *scaling.GROUPS, *auditing.GROUPS)
    },
    hiding.PIPE: "`fw run --mask`: 500 MB of logs through a pipe",
    hiding.SHORT: "`fw run --mask`: 5 MB",
    hiding.TERMINAL: "`fw run --mask`: 20 MB on a terminal",
    MEMORY: "peak memory of `fw get`",
    running.MEMORY: "peak memory of `fw run`",
    WAITING: "memory of the daemon",
}
_UNSEEN: Final = frozenset(
    {"imports.command", "imports.memory", "library.audited_cached_get", "library.audited_cached_get_many_50"}
)


def picture(results: Sequence[Measurement]) -> str:
    return chart.render_svg(_TITLE, report.format_machine_line(), _pictured(results))


def terminal(results: Sequence[Measurement]) -> str:
    shown = _pictured(results)
    return "\n".join(chart.render_text_bars(shown)) if shown else ""


def write(results: Sequence[Measurement]) -> None:
    """Rewrite docs/performance.svg, and the text between each ``<!-- NAME -->`` and ``<!-- end of NAME -->``."""
    _ROOT.joinpath("docs/performance.svg").write_text(picture(results))
    parts = {
        "machine": report.format_machine_line() + "\n",
        "commands": _table(results, _COMMANDS, _COMMAND_COLUMNS),
        "team": format_team_table(results),
        "library": _table(results, _LIBRARY, {"this library": report.is_ours, "others": _is_other}),
        "more": _table(results, _MORE, {"FactoryWager": report.is_ours, "others": _is_other}),
    }
    _replace_parts(_ROOT / "benchmarks/README.md", parts)


def write_headline(results: Sequence[Measurement]) -> None:
    """Rewrite the table of docs/performance.md."""
    parts = {"machine": report.format_machine_line() + "\n", "headline": _table(results, _HEADLINE, _COMMAND_COLUMNS)}
    _replace_parts(_ROOT / "docs/performance.md", parts)


def _replace_parts(page: Path, parts: Mapping[str, str]) -> None:
    text = page.read_text()
    for name, part in parts.items():
        # a function, because a backslash in a template would be a group reference
        text = re.sub(
            rf"(<!-- {name} -->\n).*?(<!-- end of {name} -->)",
            lambda found, part=part: found[1] + part + found[2],
            text,
            flags=re.S,
        )
    page.write_text(text)


def format_team_table(results: Sequence[Measurement]) -> str:
    """The table of commands in a team; empty if none was measured."""
    figures = {result.case.key: result.undisturbed for result in results}
    rows = []
    for store, label in teams.STORES.items():
        run = figures.get(teams.format_key("run", store, teams.LARGE))
        for command in teams.COMMANDS:
            large = figures.get(teams.format_key(command, store, teams.LARGE))
            small = figures.get(teams.format_key(command, store, teams.SMALL))
            if run and large and small:
                ratios = [f"{large / other:.1f} {report.TIMES}" for other in (run, small)]
                rows.append([label, f"`fw {command}`", report.format_quantity(large, "ns"), *ratios])
    heads = ["store", "command", f"{teams.LARGE} secrets", "compared with `fw run`", f"with {teams.SMALL} secrets"]
    return markdown(heads, rows) if rows else ""


# --- tables -----------------------------------------------------------------------------------


def _table(
    results: Iterable[Measurement], names: Mapping[str, str], columns: Mapping[str, Callable[[Measurement], bool]]
) -> str:
    """A row for each group, with its results in the columns that they belong to, fastest first."""
    groups = report.group_results(result for result in results if result.case.key not in _UNSEEN)
    rows = [
        [name, *(_cell([result for result in groups[group] if belongs(result)]) for belongs in columns.values())]
        for group, name in names.items()
        if group in groups
    ]
    return markdown(["what", *columns], rows)


def _cell(results: Sequence[Measurement]) -> str:
    """Figures by which goals are judged, too; one of ours that stands alone needs no name."""
    alone = len(results) == 1 and report.is_ours(results[0])
    said = []
    for result in sorted(results, key=lambda each: each.undisturbed):
        figure = report.format_quantity(result.undisturbed, result.case.unit)
        said.append(figure if alone else f"{_name(result.case.who)} {figure}")
    return "<br>".join(said)


def _name(who: str) -> str:
    return re.sub("^factorywager,? ", "", who)


def _is_ready(result: Measurement) -> bool:
    return result.case.key.startswith("library.ready_")


def _is_plain(result: Measurement) -> bool:
    return report.is_ours(result) and not _is_ready(result)


def _is_other(result: Measurement) -> bool:
    return not report.is_ours(result)


def _has_daemon(result: Measurement) -> bool:
    return result.case.key.startswith("fnox_daemon.")


_COMMAND_COLUMNS: Final = {
    "`fw` with its daemon": _is_ready,
    "others with a daemon": _has_daemon,
    "`fw` without it": _is_plain,
    "others without one": lambda result: _is_other(result) and not _has_daemon(result),
}


def _pictured(results: Sequence[Measurement]) -> list[Measurement]:
    return [result for result in results if result.case.group in PICTURED]
