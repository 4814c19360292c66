"""`fw run --sandbox`: a package manager that sees only its project, and whose credentials allow downloads only."""
