"""The project's goals: bounds for ratios rather than times, and for the figures of one run on one machine.

A goal must be reachable: benchmarks/README.md lists the costs that we cannot avoid.
"""

import scaling
import teams
from judge import Goal
from questions import QUESTIONS

_READY = (
    Goal("fw get, with the daemon", "secret-tool lookup", "library.ready_command", "secret_tool.command", 1.0),
    Goal("fw get, with the daemon", "fnox get", "library.ready_command", "fnox.command", 1.0),
    Goal("fw run with 50 secrets, with the daemon", "fnox exec", "library.ready_run_50", "fnox.process", 1.0),
    Goal("fw run with 50 secrets, with the daemon", "dotenvx run", "library.ready_run_50", "dotenvx.process", 0.7),
    Goal("fw run with 50 secrets, with the daemon", "fw get", "library.ready_run_50", "library.ready_command", 1.5),
    Goal("fw run with 50 secrets, with the daemon", "mise x", "library.ready_run_50", "mise.process", 2.0),
    Goal("fw run with 200 secrets, with the daemon", "with 50", "library.ready_run_200", "library.ready_run_50", 2.0),
    Goal(
        "fw run, imported, with the daemon", "not imported", "library.ready_imported_run", "library.ready_run_50", 1.2
    ),
    Goal("fw helper git, with the daemon", "fw get", "library.ready_git", "library.ready_command", 1.2),
    Goal("a prompt, nothing has changed", "", "library.ready_prompt_same", None, 2e6, "ns"),
    Goal("a prompt, in a project with 50 secrets", "direnv", "library.ready_prompt_enter", "direnv_enter", 1.0),
    Goal("a prompt, out of the project again", "", "library.ready_prompt_leave", None, 20e6, "ns"),
)

_COMMANDS = (
    Goal("fw get", "keyring get", "library.command", "keyring.command", 0.25),
    Goal("fw get", "Python with only the imports", "library.command", "imports.command", 1.5),
    Goal("TAB for a variable", "fw get", "library.tab", "library.imported_get", 2.0),
    Goal("fw get, peak memory", "keyring get", "library.memory", "keyring.memory", 0.7),
    *(Goal(f"fw helper {tool}", "fw get", f"library.{tool}_question", "library.command", 1.3) for tool in QUESTIONS),
    Goal("fw run with 50 secrets", "fw get", "library.run_50.process", "library.command", 1.5),
    Goal("fw run with 50 secrets", "fnox exec", "library.run_50.process", "fnox.process", 1.3),
    Goal("fw run with 50 secrets", "dotenvx from npm", "library.run_50.process", "dotenvx_npm.process", 1.0),
    Goal("fw run with 50 secrets", "varlock run", "library.run_50.process", "varlock.process", 0.33),
    Goal("fw run with 50 secrets, peak memory", "dotenvx from npm", "library.run_50.memory", "dotenvx_npm.memory", 0.5),
    Goal("fw run with 50 secrets, peak memory", "varlock run", "library.run_50.memory", "varlock.memory", 0.33),
    Goal("fw run --mask through a pipe", "cat", "library.pipe_masked", "pipe.copied", 1.3),
    Goal("fw run --mask on a terminal", "a relay that copies", "library.terminal_masked", "terminal.copied", 1.1),
)

_LIBRARY = (
    Goal("one warm get, blocking", "Bun.secrets", "library.get", "bun.get", 0.35),
    Goal("one warm get, asyncio", "Bun.secrets", "library.async_get", "bun.get", 0.45),
    Goal("50 secrets, get_many", "the daemon's GetSecrets", "library.get_many_50", "daemon.get_secrets_50", 1.3),
    Goal("50 gets in asyncio.gather", "Bun's Promise.all", "library.gather_50", "bun.all_50", 0.12),
    Goal("500 secrets, each", "each of 50", "library.get_many_500", "library.get_many_50_of_1000", 1.0, "each"),
    Goal("1,000 at once, throughput", "Bun's", "bun.all_1000", "library.gather_1000", 10.0, at_least=True),
    Goal("cached get, blocking", "", "library.cached_get", None, 1200.0, "ns"),
    Goal("cached 50, get_many", "", "library.cached_get_many_50", None, 80_000.0, "ns"),
    Goal("one warm get, recorded", "one that is not", "library.audited_get", "library.get", 1.1),
    Goal("cached get, recorded", "one that is not", "library.audited_cached_get", "library.cached_get", 1.3),
    Goal("fw status, a million audit records", "", "library.status_million", None, 1e9, "ns"),
    Goal("the data of fw ui, a million audit records", "", "library.ui_data_million", None, 1e9, "ns"),
    Goal("import factorywager", "an empty interpreter", "library.import", "python.import_nothing", 30e6, "over"),
)

_OTHER_STORES = (
    Goal("OpenBao: one warm get", "hvac", "library.remote_get", "hvac.get", 0.5),
    Goal("OpenBao: 50 secrets", "hvac", "library.remote_get_many_50", "hvac.get_50", 0.4),
    Goal("OpenBao: fw get", "hvac", "library.remote.process", "hvac.process", 0.5),
    Goal("OpenBao: fw get", "bao kv get", "library.remote.process", "bao.process", 1.0),
    Goal("OpenBao: its peak memory", "hvac", "library.remote.memory", "hvac.memory", 0.5),
    Goal("vault: new process, key file", "EncryptedKeyring", "library.vault_process", "encrypted.process", 1.0),
    Goal("vault: new process, key file", "pykeepass", "library.vault_process", "pykeepass.process", 1.0),
    Goal("vault: new process, passphrase", "pykeepass", "library.vault_phrase", "pykeepass.process", 1.0),
    Goal("vault: one warm get", "EncryptedKeyring", "library.vault_get", "encrypted.get", 1.0),
    Goal("vault: one warm get", "pass (a process)", "library.vault_get", "pass.process", 1.0),
    Goal("vault: one warm get", "pykeepass", "library.vault_get", "pykeepass.get", 1.0),
    Goal("vault: 1,000 secrets", "EncryptedKeyring", "library.vault_get_many_1000", "encrypted.get_1000", 1.0),
    Goal("vault: 1,000 secrets", "pass", "library.vault_get_many_1000", "pass.get_1000", 1.0),
    Goal("vault: 1,000 secrets", "pykeepass", "library.vault_get_many_1000", "pykeepass.get_1000", 1.0),
)

_BROKER = (
    Goal(
        "fw agent run, until the program starts",
        "fw run",
        "library.brokered_start",
        "library.unbrokered_start",
        150e6,
        "over",
    ),
    Goal(
        "fw agent run, a request",
        "without a broker",
        "library.brokered_request",
        "none.brokered_request",
        0.6e6,
        "over",
    ),
    Goal("fw run --sandbox, npm install", "npm install", "library.sandboxed_install", "none.install", 500e6, "over"),
    Goal("fw agent run, 64 MB sent", "90 MB a second", "library.brokered_sent", None, 64 / 90 * 1e9, "ns"),
    Goal("fw agent run, 64 MB received", "90 MB a second", "library.brokered_received", None, 64 / 90 * 1e9, "ns"),
    Goal("fw agent run, the broker's peak memory", "", "library.brokered_memory", None, 40 * 2**20, "ns"),
)

GOALS = (*_READY, *_COMMANDS, *_LIBRARY, *_BROKER, *_OTHER_STORES, *scaling.GOALS, *teams.GOALS)
