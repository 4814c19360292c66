# Linux runs everything, through the same script as anybody's own machine.  macOS and Windows run what a Linux machine
# cannot: the README's commands with the real Keychain and the real Credential Manager, and the library's own parts on
# those systems.  tests/house/test_workflow.py checks that the commands are the README's.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        with:
          python-version: "3.13"
      - run: .ci/run

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.15"]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        id: python
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install --require-hashes -r requirements/ci.txt
      - run: python -m pip install --no-index --no-build-isolation -e ".[test]"
      # A default keychain that is unlocked and stays so, and not the runner's own.
      - run: |
          security create-keychain -p made-up factorywager.keychain
          security set-keychain-settings factorywager.keychain
          security unlock-keychain -p made-up factorywager.keychain
          security list-keychains -d user -s factorywager.keychain
          security default-keychain -d user -s factorywager.keychain
      - run: python -m factorywager doctor --store keychain
      # The README's commands install only from these wheels, whose hashes are checked.  pipx also needs one of pip.
      - run: python -m pip download --require-hashes -r requirements/ci.txt -r requirements/pip.txt -d wheels
      - name: Follow the README
        env:
          PIP_NO_INDEX: "1"
          PIP_FIND_LINKS: ${{ github.workspace }}/wheels
          PIPX_DEFAULT_PYTHON: ${{ steps.python.outputs.python-path }}
        run: |
          python3 -m venv .venv && .venv/bin/pip install -q . && .venv/bin/fw --store vault demo
          pipx install ".[cli]"
          export PATH="$(pipx environment --value PIPX_BIN_DIR):$PATH"
          cp -R .github/project ~/project
          cd ~/project
          cp example.env .env
          fw import
          fw run -- npm start
          fw import --undo
          cmp example.env .env
      - run: python -m pytest tests/unit tests/conformance tests/keychain

  windows:
    runs-on: windows-2022
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.15"]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        id: python
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install --require-hashes -r requirements/ci.txt
      - run: python -m pip install --no-index --no-build-isolation -e ".[test]"
      - run: python -m factorywager doctor --store credential-manager
      # The README's commands install only from these wheels, whose hashes are checked.  pipx also needs one of pip.
      - run: python -m pip download --require-hashes -r requirements/ci.txt -r requirements/pip.txt -d wheels
      - name: Follow the README
        shell: pwsh
        env:
          PIP_NO_INDEX: "1"
          PIP_FIND_LINKS: ${{ github.workspace }}/wheels
          PIPX_DEFAULT_PYTHON: ${{ steps.python.outputs.python-path }}
        run: |
          $PSNativeCommandUseErrorActionPreference = $true
          python -m venv .venv
          .venv\Scripts\pip install -q .
          .venv\Scripts\factorywager --store vault demo
          pipx install ".[cli]"
          $env:PATH = "$(pipx environment --value PIPX_BIN_DIR)$([IO.Path]::PathSeparator)$env:PATH"
          factorywager hook powershell | Out-String | Invoke-Expression
          Copy-Item -Recurse .github/project ~/project
          cd ~/project
          Copy-Item example.env .env
          fw import
          fw run -- npm start
          fw import --undo
          git diff --no-index --exit-code example.env .env
      - run: python -m pytest tests/unit tests/conformance
