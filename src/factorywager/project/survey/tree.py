"""Earlier names, until their last callers have moved."""

from .files import Survey, join_paths, match_path
from .loaders.uses import Caveat, LoaderUse

RepositoryTree = Survey

__all__ = ["Caveat", "LoaderUse", "RepositoryTree", "join_paths", "match_path"]
