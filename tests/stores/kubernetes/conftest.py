"""The tests share a real kube-apiserver, and each has a namespace of its own."""

import pytest

from factorywager.stores.kubernetes.store import KubernetesStore
from harness.servers.kube_apiserver import Namespace, api_server, cluster
from harness.servers.kube_gateway import gateway

__all__ = ["api_server", "cluster", "gateway"]


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Both facades end in the same flows, and each call starts kubectl: the public suite runs with one of them."""
    left_out = [
        item for item in items if "test_conformance.py::TestKubernetes" in item.nodeid and "asyncio" in item.nodeid
    ]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


@pytest.fixture
def store(cluster: Namespace) -> KubernetesStore:
    return KubernetesStore()
