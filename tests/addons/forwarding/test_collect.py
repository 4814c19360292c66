"""Which entries are collected for another machine."""

from contextlib import closing

from factorywager.addons.forwarding.collect import add_variables
from factorywager.addons.forwarding.snapshot import ForwardedSecrets
from factorywager.flow.blocking import run
from factorywager.migration.checkout import load_project, open_resolver
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.stores.memory import MemoryStore
from harness.command_line import CommandLine


def test_shadowed_dotenv_value_is_not_forwarded_if_the_project_has_no_dotenv_files(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets]\nAPI_KEY = {}\n')
    command.fw("allow")
    snapshot = ForwardedSecrets()
    operations = Operations(MemoryStore())
    with closing(open_resolver(operations, load_project(str(command.directory)))) as resolver:
        service = resolver.manifest.find_home_service("API_KEY")
        run(operations.set(Ref(service, "api-key"), Secret("made-up")))
        run(operations.set(Ref(service, get_shadowed_entry_name("api-key")), Secret("made-up-overridden")))
        run(add_variables(snapshot, resolver, ["API_KEY"]))
    assert {value.reveal() for value in snapshot.values.values()} == {"made-up"}
