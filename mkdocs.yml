# The documentation's site: `mkdocs build --strict`, with mkdocs-material.  tests/docs/test_site.py builds it.
site_name: FactoryWager
site_description: Credentials for developers, in the operating system's own store
docs_dir: docs
exclude_docs: |
  /man/
  /site.py
hooks: [docs/site.py]
extra_css: [site.css]
use_directory_urls: false  # links also work in a folder; the search needs a server: `mkdocs serve`
theme:
  name: material
  font: false  # nothing is loaded from elsewhere
  features: [navigation.indexes, navigation.tabs, navigation.top, search.suggest, content.code.copy]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: teal
      toggle: { icon: material/weather-night, name: Dark }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: teal
      toggle: { icon: material/weather-sunny, name: Light }
markdown_extensions:
  - admonition
  - tables
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }  # anchors as GitHub has them
  - pymdownx.details
  - pymdownx.highlight
  - pymdownx.superfences
plugins: [search]
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
nav:  # docs/site.py adds the pages that are not named here
  - Start:
      - index.md
      - Installation: installation.md
      - Move a project out of .env: start/project.md
      - Use it in CI: start/ci.md
      - From Bun.secrets to Python: bun.md
      - Concepts: concepts.md
      - Get help:
          - Troubleshooting: troubleshooting.md
          - Stop using FactoryWager: start/leave.md
      - Evaluate it:
          - Comparison: comparison.md
          - Performance: performance.md
  - Guides:
      - Set up a project:
          - Import a project: guides/import.md
          - The manifest: guides/projects.md
          - Monorepos: guides/monorepos.md
      - Run your app:
          - Run a command with secrets: guides/run.md
          - Start your app without fw run: guides/same-commands.md
          - Editors and debuggers: guides/editors.md
          - Docker and containers: guides/containers.md
          - Servers and services: guides/servers.md
          - Short-lived credentials: guides/leases.md
      - Share and deploy:
          - Share with a team: guides/teams.md
          - Deploy: guides/deploy.md
          - Sync two stores: guides/sync.md
      - Manage secrets:
          - Personal passwords: guides/personal-passwords.md
          - Move secrets out of other files: guides/migrate.md
          - git, Docker and npm: guides/integrate.md
          - Back up and restore: guides/backup.md
      - Run code that you do not trust:
          - Coding agents: guides/agents.md
          - Install packages in a sandbox: guides/sandbox.md
      - Prevent and fix leaks:
          - Protect secrets: guides/protect.md
          - Scan for leaked secrets: guides/scan.md
          - Rotate and revoke: guides/rotate.md
          - Audit log: guides/audit.md
      - Use it from Python:
          - Python library: guides/library.md
          - Frameworks: guides/frameworks.md
          - Write a store or driver plugin: guides/providers.md
      - Work on other systems:
          - PowerShell: guides/powershell.md
  - Reference:
      - Command line: reference/cli.md
      - Environment variables: reference/environment.md
      - Errors: reference/errors.md
      - Projects:
          - factorywager.toml: reference/manifest.md
          - How secrets are resolved: rules.md
          - Import: reference/import.md
          - Run: reference/run.md
          - Lease issuers: reference/leases.md
      - Sharing and deployment:
          - Team files: reference/team.md
      - Secrets and tools:
          - File formats: reference/formats.md
      - Agents and sandboxes:
          - Coding agents: reference/agents.md
      - Security:
          - Security model: SECURITY.md
          - Scanning: reference/scanning.md
          - Rotation: reference/rotation.md
          - Database TLS: reference/database-tls.md
      - Python:
          - API: reference/library.md
      - Stores:
          - stores/index.md
          - Vault: stores/vault.md
          - OpenBao: stores/openbao.md
          - AWS Secrets Manager: stores/aws.md
          - Command: stores/command.md
      - Platforms and versions:
          - Supported platforms: reference/platforms.md
          - Compatibility: reference/compatibility.md
          - Changelog and upgrade steps: CHANGELOG.md
  - Development:
      - Contributing: CONTRIBUTING.md
      - Architecture: ARCHITECTURE.md
      - Stored formats: STORED-FORMATS.md
