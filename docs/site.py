"""Build the documentation site in `build/site`: ``python docs/site.py``.

Zensical reads one folder, but the README and some other pages are at the repository's root. So this script copies all
pages to a temporary folder, adjusts their links, and builds that.
"""

import re
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"

_ROOT_PAGES = (
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "MAINTAINING.md",
    "SECURITY.md",
    "SECURITY-REVIEW.md",
    "STORED-FORMATS.md",
)
_PUBLISHED_SUFFIXES = (".md", ".svg", ".css", ".json")
_RELATIVE_LINK = re.compile(r"\[([^\]]*)\]\(([^)#:]+)(#[^)]*)?\)")


def build_site(output: Path) -> int:
    """Replace the folder `output` with the site, unless Zensical warns or fails. Return Zensical's exit status."""
    config = yaml.safe_load((ROOT / "mkdocs.yml").read_bytes())
    _add_unlisted_pages(config["nav"])

    with tempfile.TemporaryDirectory() as temporary:
        project = Path(temporary)
        _copy_files(project / config["docs_dir"])
        (project / "mkdocs.yml").write_text(yaml.safe_dump(config), encoding="utf-8")
        build = subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=project, check=False)
        if build.returncode != 0:
            return build.returncode

        if output.exists():
            shutil.rmtree(output)
        shutil.copytree(project / "site", output)
    return 0


def _add_unlisted_pages(navigation: list[dict[str, list[Any]]]) -> None:
    """Add each page that `mkdocs.yml` does not list to the section of its folder."""
    listed = set(re.findall(r"[\w/.-]+\.md", str(navigation)))
    sections = {title: pages for section in navigation for title, pages in section.items()}
    decisions: list[str] = []
    sections["Development"].append({"Decisions": decisions})
    section_by_folder = {"adr": decisions, "guides": sections["Guides"], "start": sections["Start"]}

    for path in sorted(DOCS.rglob("*.md")):
        page = path.relative_to(DOCS).as_posix()
        if page not in listed:
            section_by_folder.get(path.parent.name, sections["Reference"]).append(page)


def _map_site_paths() -> dict[Path, str]:
    """Return the path in the site for each published file."""
    site_paths = {ROOT / name: name for name in _ROOT_PAGES}
    site_paths[ROOT / "README.md"] = "index.md"
    for path in DOCS.rglob("*"):
        if path.suffix in _PUBLISHED_SUFFIXES:
            site_paths[path] = path.relative_to(DOCS).as_posix()
    return site_paths


def _copy_files(folder: Path) -> None:
    site_paths = _map_site_paths()
    for source, site_path in site_paths.items():
        text = source.read_text(encoding="utf-8")
        if source.suffix == ".md":
            text = _RELATIVE_LINK.sub(partial(_adjust_link, source, site_paths), text)
        copy = folder / site_path
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(text, encoding="utf-8")


def _adjust_link(page: Path, site_paths: dict[Path, str], link: re.Match[str]) -> str:
    text, address, anchor = link.groups(default="")
    target = (page.parent / address).resolve()
    # A broken link stays, so that Zensical reports it.
    if not target.exists():
        return link[0]
    # The site has no source files or folder listings to link to.
    if target not in site_paths:
        return text

    way_up = "../" * site_paths[page].count("/")
    return f"[{text}]({way_up}{site_paths[target]}{anchor})"


if __name__ == "__main__":
    sys.exit(build_site(ROOT / "build/site"))
