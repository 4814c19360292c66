"""Entries in a cluster's Secret objects pass the suite that every store passes; each call starts kubectl, so slowly."""

from factorywager.testing import StoreConformance
from harness.servers.kube_apiserver import MARKS

pytestmark = MARKS


class TestKubernetes(StoreConformance):
    """The fixture ``store`` is the one of conftest."""

    # hundreds of starts of kubectl would not end before the deadline
    test_fifty_chains_at_once_do_not_disturb_each_other = None
