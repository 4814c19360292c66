# Zensical's settings. Build the site with `python docs/site.py`, as tests/docs/test_site.py does.
site_name: FactoryWager
site_description: Credentials for developers, in the operating system's own store
docs_dir: pages  # the temporary copy that docs/site.py makes
extra_css: [site.css]
use_directory_urls: false  # links also work in a folder; the search needs a server
theme:
  font: false  # nothing is loaded from elsewhere
  features: [navigation.indexes, navigation.sections, navigation.tabs, navigation.top, content.code.copy]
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
  - tables
  - toc:
      permalink: true
      slugify: { object: pymdownx.slugs.slugify, kwds: { case: lower } }  # anchors as GitHub has them
  - pymdownx.highlight
  - pymdownx.superfences
plugins: [search]
nav:  # docs/site.py adds the pages that are not named here
  - Start:
      - index.md
      - Installation: installation.md
      - Move a project out of .env: guides/import.md
      - Which value does my app get?: rules.md
      - Concepts: concepts.md
      - From Bun.secrets to Python: bun.md
      - Troubleshooting: troubleshooting.md
      - Upgrade: upgrading.md
      - Changelog: CHANGELOG.md
      - Stop using FactoryWager: start/leave.md
  - Guides:
      - Everyday:
          - Run a command with secrets: guides/run.md
          - Start your app without fw run: guides/same-commands.md
          - Projects, profiles and worktrees: guides/projects.md
          - Monorepos: guides/monorepos.md
          - Docker and containers: guides/containers.md
          - Servers, services and SSH: guides/servers.md
          - Share with a team: guides/teams.md
          - CI: start/ci.md
          - Deploy: guides/deploy.md
          - Personal passwords: guides/personal-passwords.md
          - Back up and restore: guides/backup.md
      - Prevent and fix leaks:
          - Coding agents: guides/agents.md
          - Install packages in a sandbox: guides/sandbox.md
          - Protect secrets: guides/protect.md
          - Find plaintext secrets: guides/scan.md
          - Rotate and revoke: guides/rotate.md
          - Short-lived credentials: guides/leases.md
          - Audit log: guides/audit.md
      - Other tools and systems:
          - Move secrets out of other files: guides/migrate.md
          - git, Docker and npm: guides/integrate.md
          - Sync two stores: guides/sync.md
          - Windows and WSL: guides/powershell.md
      - Python:
          - Library: guides/library.md
          - Frameworks: guides/frameworks.md
          - Write a store or driver plugin: guides/providers.md
  - Reference:
      - Command line: reference/cli.md
      - Python API: reference/library.md
      - factorywager.toml: reference/manifest.md
      - Environment variables: reference/environment.md
      - Errors: reference/errors.md
      - Features:
          - Import: reference/import.md
          - Run: reference/run.md
          - Containers: reference/containers.md
          - Team files: reference/team.md
          - Deploy and CI: reference/deploy.md
          - Backups: reference/backup.md
          - Coding agents: reference/agents.md
          - Install sandbox: reference/sandbox.md
          - Protected secrets: reference/protect.md
          - Scanning: reference/scanning.md
          - Rotation: reference/rotation.md
          - Lease issuers: reference/leases.md
          - Credential helpers: reference/integrate.md
          - Sync: reference/sync.md
          - File formats: reference/formats.md
      - Stores:
          - stores/index.md
          - System keyrings: stores/keyrings.md
          - Vault: stores/vault.md
          - OpenBao: stores/openbao.md
          - AWS Secrets Manager: stores/aws.md
          - Other remote stores: stores/others.md
          - Command: stores/command.md
      - Evaluate it:
          - Security: SECURITY.md
          - Platforms and limits: reference/platforms.md
          - Compatibility: reference/compatibility.md
          - Comparison: comparison.md
          - Performance: performance.md
  - Development:
      - Contributing: CONTRIBUTING.md
      - Maintaining: MAINTAINING.md
      - Architecture: ARCHITECTURE.md
      - Stored formats: STORED-FORMATS.md
      - Security review: SECURITY-REVIEW.md
