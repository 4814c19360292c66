# Publishes a tagged version.  This workflow has never run: the project has no public host yet.  What it builds was built
# with the same script on a machine (`.ci/release`); publishing and attesting were not.  pip-audit ran only against a mock.
#
# Before its first run: PyPI needs a trusted publisher with this repository, this file's name and the environment `pypi`,
# and that environment needs a reviewer.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0  # v7.1.0
        with:
          python-version: "3.15"
      - run: .ci/release python dist "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: test "v$(python -c 'import sys; sys.path.insert(0, "src"); import factorywager; print(factorywager.__version__)')" = "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9  # v7.0.2
        with:
          name: dist
          path: |
            dist
            dist.cdx.json
          if-no-files-found: error

  # A job of its own, so that pip-audit's packages can neither change nor publish the release.
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0  # v7.1.0
        with:
          python-version: "3.15"
      - run: python -m pip install --require-hashes -r requirements/audit.txt
      # Without --strict, a package that the advisory service does not know would pass.
      - run: python -m pip_audit --strict --disable-pip --require-hashes -r requirements/users.txt

  publish:
    needs: [build, audit]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: pypi
    permissions:
      contents: read
      id-token: write  # trusted publishing, and the identity that signs the attestations
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0  # v7.1.0
        with:
          python-version: "3.15"
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333  # v8.0.2
        with:
          name: dist
      - run: python -m pip install --require-hashes -r requirements/release.txt
      # The provenance of the files and of the bill of materials, for `gh attestation verify`.
      - uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8  # v4.2.2
        with:
          subject-path: |
            dist/*
            dist.cdx.json
      # PyPI's own attestations (PEP 740), which lie beside the files; uv uploads both, with the token of this run.
      - run: python -m pypi_attestations sign dist/*.whl dist/*.tar.gz
      - run: uv publish --trusted-publishing always
