"""Which references in the caller's variables `prepare_environment` reads from the store."""

import pytest

from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.running.child_environment import EnvironmentRequest, prepare_environment
from factorywager.running.declared import DeclaredValues
from factorywager.stores.memory import MemoryStore


@pytest.mark.parametrize(
    ("choice", "project", "value"),
    [
        (EnvironmentRequest(), None, b"dev"),
        (EnvironmentRequest(resolvable=["KEY"]), None, b"dev"),
        (EnvironmentRequest(resolvable=[]), None, None),
        (EnvironmentRequest(excluded_names=["KEY"]), None, None),
        (EnvironmentRequest(), DeclaredValues({}, [], {}, withheld=[b"KEY"]), None),
    ],
)
def test_prepare_environment_resolves_an_fw_reference_only_if_the_program_may_receive_it(
    choice: EnvironmentRequest, project: DeclaredValues | None, value: bytes | None
) -> None:
    operations = Operations(MemoryStore())
    run(operations.set(Ref("shop", "key"), Secret("dev")))

    child = run(prepare_environment(operations, {b"KEY": b"fw://shop/key"}, choice, project))

    assert child.secret_values.get(b"KEY") == value
    assert child.environment.get(b"KEY") == value
