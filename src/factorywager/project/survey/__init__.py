"""What a project's code, scripts and commands reveal about its use of dotenv files and variables.

Start at `files`, which has the one walk, and `nearby`, through which `run` asks. `import` and `check` search with
``loaders/``, ``starts/`` and `defaults`, and `init` with `variable_usage`. ``scripts/`` and ``tasks/`` follow a
command.

The tests are in tests/project/survey/. Those of ``loaders/`` and ``starts/`` begin with an import, so they are in
tests/migration/importing/.
"""
