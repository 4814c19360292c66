"""mkdocs hooks: add the pages outside `docs/`, and adjust links to them."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files

ROOT = Path(__file__).parents[1]
ABOVE = {"README.md": "index.md"} | {
    name: name for name in ("ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "STORED-FORMATS.md")
}

_SCHEMA = re.compile(r"^```json schema\n(.*?)^```\n", re.M | re.S)
_LINK = re.compile(r"\[([^\]]*)\]\(([^)#:]+)(#[^)]*)?\)")


def on_config(config: Any) -> Any:
    """Add the pages that `nav` does not name to the section of their directory, so that a new page is in the site."""
    named = set(re.findall(r"[\w/.-]+\.md", str(config.nav)))
    sections = {title: pages for each in config.nav for title, pages in each.items()}
    records: list[str] = []
    sections["Development"].append({"Decisions": records})
    for path in sorted((ROOT / "docs").rglob("*.md")):
        page = path.relative_to(ROOT / "docs").as_posix()
        if page not in named:
            places = {"adr": records, "guides": sections["Guides"], "start": sections["Start"]}
            places.get(page.partition("/")[0], sections["Reference"]).append(page)
    return config


def on_files(files: Files, config: Any) -> Files:
    """Add the pages of the repository's root."""
    for name, page in ABOVE.items():
        files.append(File.generated(config, page, content=(ROOT / name).read_text()))
    return files


def on_page_markdown(markdown: str, page: Any, config: Any, files: Files) -> str:
    """Point each link at the page's place in the site. A link to a source file becomes plain text."""
    uri = page.file.src_uri
    source = ROOT / next((name for name, made in ABOVE.items() if made == uri), f"docs/{uri}")
    depth = uri.count("/")

    def found(link: re.Match[str]) -> str:
        text, target, anchor = link[1], (source.parent / link[2]).resolve().relative_to(ROOT).as_posix(), link[3] or ""
        there = ABOVE.get(target, target.removeprefix("docs/"))
        if files.get_file_from_path(there) is None:
            return text if (ROOT / target).exists() else link[0]
        return f"[{text}]({'../' * depth}{there}{anchor})"

    return _SCHEMA.sub(_folded, _LINK.sub(found, markdown))


def _folded(block: re.Match[str]) -> str:
    """A JSON schema as a collapsed block."""
    return '??? info "JSON schema"\n\n' + "".join(f"    {line}\n" for line in f"```json\n{block[1]}```".splitlines())
