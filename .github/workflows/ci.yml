# Linux runs .ci/run, which leaves most of the long tests to .ci/full.  macOS and Windows run what a Linux machine
# cannot: the README's commands and the conformance suite with the real Keychain and the real Credential Manager.
# GitHub sets CI=true, so a skipped test fails.  tests/platforms/workflow runs these steps under Wine and in the Darwin-like Python.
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

defaults:
  run:
    shell: bash  # on Windows too: it stops at the first command that fails

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          fetch-depth: 0  # tests read the released commits
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39  # v3.2.1
        with:
          micromamba-version: 2.9.0-0
          init-shell: none
          generate-run-shell: false
      - name: Allow user namespaces, for bubblewrap
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # Tests mount file systems, so they need root, and they expect Debian 12's packages.
      - name: Run .ci/run on Debian
        run: >-
          docker run --rm --init --privileged --shm-size 1g
          --volume "$PWD:/checkout:ro" --volume "$(command -v micromamba):/usr/local/bin/micromamba:ro"
          python:3.15-bookworm /checkout/.ci/container

  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0  # v7.1.0
        id: python
        with:
          python-version: "3.15"
      - name: Install the test packages
        run: |
          python -m pip install --no-deps --require-hashes -r requirements/quick.txt
          python -m pip install --no-index --no-build-isolation -e ".[test-quick]"
      # The README's commands install only from these wheels, whose hashes are checked.
      - name: Download the wheels
        run: |
          python -m pip download --no-deps --require-hashes -r requirements/users.txt -d wheels
          python -m pip download --no-deps --require-hashes -r requirements/quick.txt -d wheels
      - name: Try the demo
        env:
          PIP_NO_INDEX: "1"
          PIP_FIND_LINKS: ${{ github.workspace }}/wheels
        run: |
          python3 -m venv .venv && .venv/bin/pip install -q --prefer-binary . && .venv/bin/fw --store vault demo
      - name: Install the command
        env:
          UV_OFFLINE: "1"
          UV_FIND_LINKS: ${{ github.workspace }}/wheels
          UV_PYTHON: ${{ steps.python.outputs.python-path }}
        run: |
          python -m pip install --no-deps --require-hashes -r requirements/uv.txt
          uv tool install --compile-bytecode ".[cli]"
          uv tool dir --bin >>"$GITHUB_PATH"
      # A default keychain that is unlocked and stays so, and not the runner's own.
      - name: Create a keychain
        run: |
          security create-keychain -p made-up factorywager.keychain
          security set-keychain-settings factorywager.keychain
          security unlock-keychain -p made-up factorywager.keychain
          security list-keychains -d user -s factorywager.keychain
          security default-keychain -d user -s factorywager.keychain
      - name: Check the store
        run: python -m factorywager doctor --store keychain
      - name: Follow the README
        timeout-minutes: 10
        run: |
          python .github/journey.py zsh keychain
          python .github/journey.py bash keychain
      - name: Run the conformance suite
        run: python -m pytest tests/stores/conformance/test_stores.py -k keychain
      - name: Run the quick tests
        env:
          CI: ""  # they skip what this system lacks
          PIP_NO_INDEX: "1"
          PIP_FIND_LINKS: ${{ github.workspace }}/wheels
        run: |
          python3 -m venv .venv && .venv/bin/pip install -q --prefer-binary -e '.[test-quick]' && .venv/bin/python -m pytest
      # Homebrew's, because setup-python's builds share a signature, and so the Keychain takes them for one application.
      - name: Install a second Python
        run: .ci/install "$(brew --prefix)/bin/python3" "$RUNNER_TEMP/second" requirements/quick.txt test-quick
      # The Keychain would ask before it reads, and nobody can answer here.  Status 8 says that a prompt is required.
      # With prompts allowed, a runner that has a desktop shows the dialog, and the command times out with status 11.
      - name: Read with the second Python
        timeout-minutes: 2
        run: |
          cp -R .github/project ~/upgraded
          cd ~/upgraded
          cp example.env .env
          fw import
          status=0
          FACTORYWAGER_INTERACTIVE=0 "$RUNNER_TEMP/second/bin/fw" run -- npm start || status=$?
          test "$status" = 8
          fw store init --mode sealed --move-projects --yes
          fw run -- npm start
          status=0
          "$RUNNER_TEMP/second/bin/fw" run --timeout 5 -- npm start || status=$?
          test "$status" = 8 || test "$status" = 11

  windows:
    runs-on: windows-2022
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0  # v7.1.0
        id: python
        with:
          python-version: "3.15"
      - name: Install the test packages
        run: |
          python -m pip install --no-deps --require-hashes -r requirements/quick.txt
          python -m pip install --no-index --no-build-isolation -e ".[test-quick]"
      - name: Download the wheels
        run: |
          python -m pip download --no-deps --require-hashes -r requirements/users.txt -d wheels
          python -m pip download --no-deps --require-hashes -r requirements/quick.txt -d wheels
      - name: Try the demo
        shell: pwsh
        env:
          PIP_NO_INDEX: "1"
          PIP_FIND_LINKS: ${{ github.workspace }}/wheels
        run: |
          $PSNativeCommandUseErrorActionPreference = $true
          python -m venv .venv
          .venv\Scripts\pip install -q --prefer-binary .
          .venv\Scripts\factorywager --store vault demo
      - name: Install the command
        env:
          UV_OFFLINE: "1"
          UV_FIND_LINKS: ${{ github.workspace }}/wheels
          UV_PYTHON: ${{ steps.python.outputs.python-path }}
        run: |
          python -m pip install --no-deps --require-hashes -r requirements/uv.txt
          uv tool install --compile-bytecode ".[cli]"
          uv tool dir --bin >>"$GITHUB_PATH"
      - name: Install python-keyring, which the tests compare with
        run: python -m pip install --no-deps --require-hashes -r requirements/keyring.txt
      - name: Check the store
        run: python -m factorywager doctor --store credential-manager
      - name: Follow the README
        shell: pwsh
        timeout-minutes: 10
        run: python .github/journey.py pwsh credential-manager
      - name: Follow the README in Windows PowerShell 5.1
        shell: powershell
        timeout-minutes: 10
        run: python .github/journey.py powershell credential-manager
      - name: Run the conformance suite
        run: python -m pytest tests/stores/conformance/test_stores.py -k credential
      - name: Test Credential Manager
        run: python -m pytest tests/stores/credential_manager -k "not fork"
      - name: Run the quick tests
        shell: pwsh
        env:
          CI: ""  # they skip what this system lacks
          PIP_NO_INDEX: "1"
          PIP_FIND_LINKS: ${{ github.workspace }}/wheels
        run: |
          $PSNativeCommandUseErrorActionPreference = $true
          python -m venv .venv
          .venv\Scripts\pip install -q --prefer-binary -e ".[test-quick]"
          .venv\Scripts\python -m pytest
