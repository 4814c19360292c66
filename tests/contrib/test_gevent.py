"""The blocking facade in a program whose threads are greenlets, as with ``gunicorn -k gevent`` and Locust."""

import os
from collections.abc import Mapping
from pathlib import Path

import pytest

from harness.child import run_python
from harness.parts import require_package
from harness.servers.openbao import TOKEN, Development
from harness.stores import enter_bus

pytestmark = pytest.mark.long

# Twenty greenlets read at once, for the first time and from the cache, while one writes; then they make one value.
PROGRAM = """
from gevent import monkey, pool; monkey.patch_all()
from uuid import uuid4
from factorywager.blocking import Secrets
with Secrets(service="com.example.greenlets", interactive=False, cache={cache}) as secrets:
    secrets.set("token", "made up")
    greenlets = pool.Pool(20)
    def use(number):
        if number % 20 == 7:
            secrets.set("other", str(number))
        return secrets.get("token")
    assert set(greenlets.map(use, range(100))) == {{"made up"}}
    assert len(set(greenlets.map(lambda _: secrets.get_or_create("key", lambda: uuid4().hex), range(20)))) == 1
"""


def _greenlets(cache: int | None, **env: str) -> None:
    require_package("gevent")
    run_python(PROGRAM.format(cache=cache), {**os.environ, **env})


@pytest.mark.parametrize("cache", [None, 60])
@pytest.mark.parametrize("store", ["vault", "secret-service", "memory"])
def test_concurrent_greenlets_can_use_the_same_local_store(
    store: str, cache: int | None, request: pytest.FixtureRequest, vault: Path
) -> None:
    if store == "secret-service":
        enter_bus(request.getfixturevalue)
    _greenlets(cache, FACTORYWAGER_STORE=store)


def test_concurrent_greenlets_can_use_the_same_openbao_store_over_http_and_tls(tmp_path: Path) -> None:
    server = Development(tmp_path)
    try:
        at: Mapping[str, str] = {"FACTORYWAGER_STORE": "openbao", "BAO_TOKEN": TOKEN}
        _greenlets(None, **at, BAO_ADDR=server.address)
        _greenlets(None, **at, BAO_ADDR=server.secure_address, BAO_CACERT=str(server.authority.file))
    finally:
        server.stop()
