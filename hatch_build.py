"""Hatchling's hooks: the native client, the record that `fw version` prints, and the description for a package index.

On Linux, a wheel gets the client if `CC` or `cc` can compile it. `.ci/release` sets two more variables:

- `FACTORYWAGER_BUILD_PLATFORM`: the wheel's platform tag. `any` builds the pure wheel. With any other tag, `CC` must
  compile for that platform, and the build fails if it cannot.
- `FACTORYWAGER_BUILD_REPOSITORY`: the repository's web address, to which the README's relative links then lead.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import runpy
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

_OLD_PYTHON_ERROR = """\
error: factorywager requires a different Python: {version} not in '>=3.15'
hint: install Python 3.15 from https://www.python.org/downloads/, or with `uv python install 3.15`. Then:
  for pip, delete the virtual environment, and create it with `python3.15 -m venv` (on Windows, `py -3.15 -m venv`)
  for pipx, add `--python python3.15`"""


def _reject_old_python() -> None:
    """pip before 24.2 first tries every old version of every dependency, for minutes.

    The error has pip's own wording, after which pipx looks for another Python.
    """
    if sys.version_info >= (3, 15) or os.environ.get("PIP_IGNORE_REQUIRES_PYTHON"):
        return
    # Only pip sets these. uv may build with any Python, and then chooses one that fits the result.
    if "PIP_BUILD_TRACKER" in os.environ or "PIP_REQ_TRACKER" in os.environ:
        sys.exit(_OLD_PYTHON_ERROR.format(version=".".join(map(str, sys.version_info[:3]))))


_reject_old_python()  # before build.py, which needs Python 3.9

_ROOT = Path(__file__).resolve().parent
_BUILD = runpy.run_path(str(_ROOT / "src/factorywager/model/build.py"))
_RECORD = _BUILD["BUILD_FILE"]
_NAMES = ("fw", "factorywager", "git-credential-factorywager", "docker-credential-factorywager")

# Code is matched too, so that nothing inside it is taken for a link.
_CODE_OR_LINK = re.compile(
    r"^```.*?^```|`[^`]*`|(?P<image>!?)\[(?P<text>(?:`[^`]*`|[^][`])*)\]\((?P<target>[^)\s]+)\)", re.M | re.S
)


def _hash_sources() -> str:
    digest = hashlib.sha256()
    paths = [path for path in (_ROOT / "src").rglob("*") if path.suffix in (".py", ".c")]
    for name in sorted(path.relative_to(_ROOT).as_posix() for path in paths):
        digest.update(name.encode() + hashlib.sha256((_ROOT / name).read_bytes()).digest())
    return digest.hexdigest()


def _run_git(arguments: list[str], environment: dict[str, str]) -> bytes:
    try:
        return subprocess.check_output(["git", *arguments], env=environment, stdin=subprocess.DEVNULL)  # noqa: S603, S607
    except (OSError, subprocess.CalledProcessError):
        return b""


def _find_origin() -> dict[str, Any]:
    """The commit of this checkout or unpacked source archive, and whether the code differs from it."""
    if (_ROOT / _RECORD).exists():
        record = json.loads((_ROOT / _RECORD).read_text("utf-8"))
        return {"commit": record["commit"], "modified": record["sources"] != _hash_sources() or record["modified"]}
    build = _BUILD["inspect_checkout"](str(_ROOT), _run_git)
    return {"commit": build.commit, "modified": build.modified}


def rewrite_links(markdown: str, repository: str, commit: str | None) -> str:
    """Point relative links at a commit of the repository. Without a repository, keep only their text."""

    def rewrite(found: re.Match[str]) -> str:
        image, text, target = found.groups()
        if target is None or target.startswith(("#", "https://", "http://", "mailto:")):
            return found[0]
        if not repository:
            return "" if image else text
        view = "raw" if image else "tree" if (_ROOT / target.partition("#")[0]).is_dir() else "blob"  # GitHub's names
        return f"{image}[{text}]({repository}/{view}/{commit}/{target})"

    return _CODE_OR_LINK.sub(rewrite, markdown)


class IndexHook(MetadataHookInterface):
    """Sets `readme` and `urls`. A wheel that is built from the source archive takes both from the archive."""

    def update(self, metadata: dict[str, Any]) -> None:
        repository = os.environ.get("FACTORYWAGER_BUILD_REPOSITORY", "").rstrip("/").removesuffix(".git")
        commit = None
        urls = {"Bun.secrets": "https://bun.com/docs/runtime/secrets"}
        if repository:
            if not re.fullmatch(r"https://[\w.:-]+(/[\w.-]+)+", repository):  # so no credentials get published
                raise ValueError("the repository must look like https://HOST/OWNER/NAME, without credentials")
            commit = _find_origin()["commit"]
            if commit is None:
                raise ValueError("cannot link to the repository, because the commit is unknown; build in a git clone")
            urls |= {
                "Source": repository,
                "Issues": f"{repository}/issues",
                "Documentation": f"{repository}/tree/{commit}/docs",
                "Changelog": f"{repository}/blob/{commit}/CHANGELOG.md",
            }
        text = rewrite_links((_ROOT / "README.md").read_text("utf-8"), repository, commit)
        if not repository:
            heading = "\n## Documentation\n"
            text = text.replace(heading, f"{heading}\nThese pages are in the source archive, mostly in `docs/`.\n")
        metadata["readme"] = {"content-type": "text/markdown", "text": text}
        metadata["urls"] = urls


class BuildHook(BuildHookInterface):  # type: ignore[type-arg]
    """Adds the record of the build, and the client to a wheel. An editable installation gets neither."""

    _directory: Path | None = None

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":
            return
        self._directory = Path(tempfile.mkdtemp())
        if self.target_name == "sdist":
            target, details = _RECORD, {"sources": _hash_sources()}
        else:
            has_client = self._add_client(self._directory / "client", build_data)
            target, details = f"factorywager/{_RECORD}", {"native_client": has_client}
        record = self._directory / _RECORD
        record.write_text(json.dumps(_find_origin() | details) + "\n", "utf-8")
        build_data["force_include"][str(record)] = target

    def _add_client(self, client: Path, build_data: dict[str, Any]) -> bool:
        """Put the client in the place of four scripts, and add the script that it falls back on."""
        platform = os.environ.get("FACTORYWAGER_BUILD_PLATFORM")
        if platform == "any" or not (platform or sys.platform == "linux"):
            return False
        compiler = shlex.split(os.environ.get("CC") or "cc")
        try:
            argv = [*compiler, "-O2", "-s", "-o", client, _ROOT / "src/factorywager/cli/daemon/client.c"]
            subprocess.run(argv, check=True)  # noqa: S603
        except (OSError, subprocess.CalledProcessError) as error:
            if platform:
                raise RuntimeError(f"cannot compile the client for {platform}") from error
            self.app.display_warning("cannot compile the client, so each command will start Python")
            return False
        scripts = self.metadata.core.scripts
        for name in _NAMES:
            del scripts[name]
            build_data["shared_scripts"][str(shutil.copy(client, client.with_name(name)))] = name
        scripts["factorywager-plain"] = "factorywager.cli.daemon.plain:main"
        build_data["tag"] = f"py3-none-{platform or re.sub('[-.]', '_', sysconfig.get_platform())}"
        build_data["pure_python"] = False
        return True

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        if self._directory is not None:
            shutil.rmtree(self._directory)
