from __future__ import annotations

import contextlib
import ssl
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from factorywager.addons.broker.certificates import CertificateAuthority
from factorywager.addons.broker.credential import BrokerCredential

from .running import API, Known, Running, credential
from .upstream import Upstream

OTHER = "other.example.test"


@pytest.fixture(scope="package")
def authority() -> CertificateAuthority:
    """Another one than the broker's, which has signed for the servers."""
    return CertificateAuthority()


@pytest.fixture(scope="package")
def contexts(authority: CertificateAuthority) -> dict[str, ssl.SSLContext]:
    made = {name: authority.context(name) for name in (API, OTHER)}
    for each in made.values():
        each.set_alpn_protocols(["http/1.1"])
    return made


@pytest.fixture
def upstream(contexts: dict[str, ssl.SSLContext]) -> Iterator[Upstream]:
    made = Upstream(contexts)
    yield made
    made.stop()


@pytest.fixture
def started(upstream: Upstream, authority: CertificateAuthority) -> Iterator[Callable[..., Running]]:
    """Start a broker for credentials; `API` and `OTHER` lead to the upstream, and no other host can be reached."""
    with contextlib.ExitStack() as stack:

        def start(*credentials: BrokerCredential, **options: Any) -> Running:
            places = {(name, 443): upstream.port for name in (API, OTHER)}
            usual = {"places": places, "trusted": authority.pem}
            made = Running(Known(credentials), **{**usual, **options})
            stack.callback(made.stop)
            return made

        yield start


@pytest.fixture
def running(started: Callable[..., Running]) -> Running:
    """A broker whose one credential may go into any request to `API`."""
    return started(credential(API))
