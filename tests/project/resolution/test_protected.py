"""A caller that passes ``unlock=False`` never brings up the prompt for protected secrets."""

import os
from collections.abc import Sequence
from contextlib import closing

import pytest

from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.project import Project
from factorywager.project.resolver import Resolver
from factorywager.stores.vault.store import VaultStore
from harness.protection import make_unlocker, protect

from .projects import manifest


@pytest.mark.parametrize("name", ["TOKEN", "ALIAS"], ids=["directly", "through a reference"])
def test_a_protected_secret_is_unlocked_only_on_request(name: str) -> None:
    store = VaultStore(os.environ["FACTORYWAGER_HOME"])
    protect(store, "shop", "token", "made-up-token")
    project = Project("/nowhere", manifest("[secrets.TOKEN]\n[secrets.ALIAS]\n"), "0", ())
    prompts: list[Sequence[Ref]] = []
    with closing(Operations(store, unlocker=make_unlocker(prompts))) as operations:
        run(operations.set(Ref("shop", "alias"), Secret("fw://shop/token")))
        resolver = Resolver(project, operations, environment={})

        locked = run(resolver.resolve_all([name], unlock=False))[name]
        assert prompts == []
        assert locked.is_protected
        assert locked.value is None

        unlocked = run(resolver.resolve_all([name]))[name]
        assert prompts == [[Ref("shop", "token")]]
        assert unlocked.value.reveal() == "made-up-token"
