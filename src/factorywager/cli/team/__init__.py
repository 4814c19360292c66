"""`fw team`: manage a team file's members and their access. The store itself is in ``stores/team``."""
