"""`fw run --sandbox`: a package manager that sees only its project, and whose credentials allow downloads only.

Start at `sandbox`. `downloads` is the install's broker, and each ``*_settings`` module copies one family of tools'
settings.
"""
