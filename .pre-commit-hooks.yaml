# Hooks for pre-commit (https://pre-commit.com). See docs/reference/scanning.md for the setup.
- id: factorywager
  name: check staged changes for secrets
  description: Block the commit if the staged changes contain a secret from your FactoryWager store.
  entry: factorywager scan --hook pre-commit
  language: python
  language_version: python3.15
  additional_dependencies: [".[scan]"]
  stages: [pre-commit, pre-merge-commit]
  pass_filenames: false
  always_run: true
- id: factorywager-message
  name: check commit message for secrets
  description: Block the commit if its message contains a secret from your FactoryWager store.
  entry: factorywager scan --hook commit-msg
  language: python
  language_version: python3.15
  additional_dependencies: [".[scan]"]
  stages: [commit-msg]
  always_run: true
- id: factorywager-push
  name: check pushed commits for secrets
  description: Block the push if a commit contains a secret from your FactoryWager store.
  entry: factorywager scan --hook pre-push
  language: python
  language_version: python3.15
  additional_dependencies: [".[scan]"]
  stages: [pre-push]
  pass_filenames: false
  always_run: true
