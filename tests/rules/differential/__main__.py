"""Run chosen scenarios, and count the steps that needed a warning.

For example: ``PYTHONPATH=tests python -m rules.differential python 1 40``.

To test another checkout's source, add its ``src`` to ``PYTHONPATH``.
"""

import argparse
import collections
import sys
import tempfile
from pathlib import Path

from . import adoption, apps, scenario


def run_scenarios(options):
    for seed in range(options.first, (options.last or options.first) + 1):
        with tempfile.TemporaryDirectory() as folder:
            project = scenario.run_scenario(Path(folder), options.app, seed, options.plan or scenario.draw_intentions)
        if options.scripts:
            (options.scripts / f"{options.app}-{seed}.txt").write_text("\n".join(project.script))
        if project.findings:
            print(f"seed {seed}:\n{scenario.format_findings(project)}", flush=True)
        yield project


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("app", choices=apps.APPS)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("last", type=int, nargs="?", help="the last seed")
    parser.add_argument(
        "--tour",
        dest="plan",
        action="store_const",
        const=scenario.list_every_intention,
        help="take every intention once",
    )
    parser.add_argument(
        "--adoption",
        dest="plan",
        action="store_const",
        const=adoption.list_intentions,
        help="take a team's first month",
    )
    parser.add_argument(
        "--scripts", type=Path, metavar="FOLDER", help="write each scenario's commands and messages there"
    )
    projects = list(run_scenarios(parser.parse_args()))
    print(scenario.format_figures(projects))
    for title, count in collections.Counter(title for project in projects for title in project.warned).most_common():
        print(f"{count:5} {title}")
    kinds = collections.Counter(finding.kind for project in projects for finding, _, _ in project.findings)
    print("findings:", dict(kinds) or "none")
    return bool(kinds)


if __name__ == "__main__":
    sys.exit(main())
