"""Warn of private tokens under names that a bundler publishes, wherever the value is stored."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from factorywager.formats.classification import is_public_name
from factorywager.model.paths import identify_path
from factorywager.project.dotenv.layout import DotenvLayout
lazy from factorywager.detection.private_tokens import name_private_token

if TYPE_CHECKING:
    from factorywager.formats.found import FoundValue

    from .planning import FolderPlan

# `is_public_name` also decides what an import moves, so adding these there would leave values in plaintext.
_MORE_PREFIXES: Final = (
    "BLITZ_PUBLIC_", "BUN_PUBLIC_", "ELM_APP_", "GRIDSOME_", "MIX_", "NUXT_ENV_", "NX_PUBLIC_", "PLASMO_PUBLIC_",
    "RAZZLE_", "REDWOOD_ENV_", "RENDERER_VITE_", "SANITY_STUDIO_", "TARO_APP_", "UMI_APP_", "WXT_",
)  # fmt: skip


def is_bundled_name(name: str) -> bool:
    """Whether some bundler copies a variable of this name into the code that users download."""
    return is_public_name(name) or name.startswith(_MORE_PREFIXES)


def list_new_values(plan: FolderPlan) -> Iterator[FoundValue]:
    """Yield the values that no earlier import has judged, so that each gets its warning once."""
    moved = [move.found for move in plan.moves if move.is_new]
    yield from moved

    earlier = DotenvLayout(plan.target.dotenv_table, plan.target.folder)
    imported_paths = {file.real_path for file in earlier.imported}
    for candidate in plan.skipped:
        if identify_path(candidate.file.path) not in imported_paths:
            yield candidate.found
        if not candidate.reading.used_variables:
            continue
        # VITE_KEY=${STRIPE_KEY} publishes the other variable's value.
        for secret in moved:
            if secret.key in candidate.reading.used_variables:
                yield secret._replace(key=candidate.name)


def describe_published_tokens(values: Iterable[FoundValue]) -> Iterator[str]:
    """Yield one warning if some of these variables have a public name and a private token."""
    bundled = [variable for variable in values if is_bundled_name(variable.key)]
    if not bundled:
        return
    labels = {}
    for variable in bundled:
        if kind := name_private_token(variable.value):
            labels[variable.key] = f"{variable.key} ({kind})"
    if labels:
        yield (
            f"{', '.join(labels.values())}: this is a private token, but a bundler publishes such a name to the "
            "browser, even after the import; use a name without the public prefix, and rotate the token if you have "
            "deployed it"
        )
