# The documentation's site: `mkdocs build --strict`, with mkdocs-material.  tests/docs/test_site.py builds it.
site_name: FactoryWager
site_description: Credentials for developers, in the operating system's own store
docs_dir: docs
exclude_docs: |
  /man/
  /site.py
  /library_page.py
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
      - Installation and upgrade: installation.md
      - Upgrading to 1.4.0: upgrading.md
      - A project with a .env file: start/project.md
      - A Python tool: start/tool.md
      - A team: start/team.md
      - My token leaked: start/leaked.md
      - CI: start/ci.md
      - Move to a new laptop: start/laptop.md
      - Security review: start/security.md
      - Troubleshooting: troubleshooting.md
      - Stop using FactoryWager: start/leave.md
  - Guides:
      - Which secret is meant: rules.md
      - Import a project: guides/import.md
      - Move secrets out of other files: guides/migrate.md
      - The manifest: guides/projects.md
      - Profiles: guides/profiles.md
      - Monorepos: guides/monorepos.md
      - Everyday commands: guides/daily.md
      - Terminal UI: guides/ui.md
      - Run a command with secrets: guides/run.md
      - Editors and debuggers: guides/editors.md
      - Docker and containers: guides/containers.md
      - GitHub Actions: guides/github-actions.md
      - PowerShell: guides/powershell.md
      - git, Docker and npm: guides/integrate.md
      - Coding agents: guides/agents.md
      - Install packages in a sandbox: guides/sandbox.md
      - Python library: guides/library.md
      - Python frameworks: guides/frameworks.md
      - Check your computer: guides/checkup.md
      - Protect secrets: guides/protect.md
      - Scan for leaked secrets: guides/scan.md
      - Rotate and revoke: guides/rotate.md
      - Share with a team: guides/teams.md
      - Sync two stores: guides/sync.md
      - Short-lived credentials: guides/leases.md
      - Offline cache: guides/offline.md
      - Back up and restore: guides/backup.md
      - Audit log: guides/audit.md
      - Forward secrets over SSH: guides/ssh.md
      - SSH, WSL and headless machines: guides/places.md
      - Test your program: guides/testing.md
      - Write a store or driver plugin: guides/providers.md
  - Reference:
      - Command line: reference/cli.md
      - Library: reference/library.md
      - Credential helpers: reference/tools.md
      - factorywager.toml: reference/manifest.md
      - Environment: reference/environment.md
      - Coding agents: reference/agents.md
      - Broker clients: reference/clients.md
      - The agent sandbox: reference/contain.md
      - The install sandbox: reference/install-sandbox.md
      - Forwarding: reference/forwarding.md
      - Sync: reference/sync.md
      - Lease issuers: reference/leases.md
      - Offline cache: reference/offline.md
      - Database TLS: reference/database-tls.md
      - Errors: reference/errors.md
      - File formats: reference/formats.md
      - Encodings that scan finds: reference/forms.md
      - Limits: reference/limits.md
      - Platforms: reference/platforms.md
      - Compatibility: reference/compatibility.md
      - Concepts: concepts.md
      - Glossary: glossary.md
      - Security: SECURITY.md
      - Security tests: reference/security-tests.md
      - Bun and other keyring clients: interop.md
      - Performance: performance.md
      - Comparison: comparison.md
      - Stores:
          - stores/index.md
          - Secret Service: stores/secret-service.md
          - KWallet: stores/kwallet.md
          - KeePassXC: stores/keepassxc.md
          - Keychain: stores/keychain.md
          - Credential Manager: stores/credential-manager.md
          - Vault: stores/vault.md
          - OpenBao: stores/openbao.md
          - AWS Secrets Manager: stores/aws.md
          - Google Cloud: stores/google.md
          - Azure: stores/azure.md
          - 1Password Connect: stores/onepassword.md
          - Conjur: stores/conjur.md
          - Kubernetes: stores/kubernetes.md
          - Doppler: stores/doppler.md
          - Infisical: stores/infisical.md
          - Command: stores/command.md
  - Development:
      - Contributing: CONTRIBUTING.md
      - Architecture: ARCHITECTURE.md
      - Changelog: CHANGELOG.md
