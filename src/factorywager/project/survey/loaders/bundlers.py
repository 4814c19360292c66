"""Find the bundler settings that copy the whole environment into the code that browsers download."""

import os
import re
from typing import Final

from factorywager.project.survey.files import join_paths

from .paths import SourceFile
from .uses import Caveat, LoaderUse

_DEFINES: Final = r"\bdefine[\"']?\s*[:=]\s*|\b(?:(?:Define|Environment)Plugin|(?<![.\w])(?:replace|define))\s*(?=\()"
_NEXT_DEFINES: Final = r"\b(?:env|publicRuntimeConfig)\s*:\s*"
# process.env as a value: not one of its variables, a key in quotes, or the source of a destructuring
_WHOLE_PROCESS_ENV: Final = r"(?<![\"'`])(?<!\} = )\bprocess\.env\b(?!\s*(?:\??\.|\[|=[^=]))"
_EVERY_KEY: Final = re.compile(rf"(?:\bin |Object\.(?:keys|entries)\()(?={_WHOLE_PROCESS_ENV})")
_FILTER_CALL: Final = re.compile(r"\.(?:filter|startsWith|test|match|includes)\(|\bpick\w*\(")
_DEFINES_KEY: Final = r"`(?:process|import\.meta)\.env\.\$\{|[\"'](?:process|import\.meta)\.env\.[\"']\s*\+"
_MAX_LOOP_LENGTH: Final = 300  # characters in which a loop shows that it selects

_BUNDLED: Final = Caveat(
    "{evidence} copies the whole environment into the bundle, so a build under `fw run` publishes the secrets from "
    "{file}; list only the variables that the browser needs",
    loss="{evidence} copies the whole environment into the bundle, so a build under `fw run` would publish it; list "
    "only the variables that the browser needs, and import again",
)


def find_bundler_uses(source: SourceFile) -> list[LoaderUse]:
    """A caveat for the dotenv files beside and above a source file, if it bundles the environment."""
    if not _bundles_environment(source):
        return []
    folders = source.survey.list_parents(source.folder)
    return [
        LoaderUse("", source.path, tuple(path for folder in folders for path in join_paths(folder, ["*"])), _BUNDLED)
    ]


def _bundles_environment(source: SourceFile) -> bool:
    if source.contains(r"EnvironmentPlugin\(\s*[\"']all[\"']\s*\)"):  # vite-plugin-environment
        return True
    is_next = os.path.basename(source.path).startswith(("next.config.", "nuxt.config."))
    defines = f"{_DEFINES}|{_NEXT_DEFINES}" if is_next else _DEFINES
    for value in source.find_after(defines, ",;\n"):
        for expression in (value, *source.find_definitions(value.replace("...", " "))):
            if re.search(_WHOLE_PROCESS_ENV, expression) and not _FILTER_CALL.search(expression):
                return True
    loops = (source.text[match.end() : match.end() + _MAX_LOOP_LENGTH] for match in _EVERY_KEY.finditer(source.text))
    return any(re.search(_DEFINES_KEY, loop) and not _FILTER_CALL.search(loop) for loop in loops)
