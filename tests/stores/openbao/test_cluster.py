"""Three servers that agree by Raft, with TLS: their leader is killed, sealed, or steps down, and no writer notices."""

import itertools
import signal
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from addons.sync.machines import Machine, fill, held
from factorywager.blocking import Secrets
from factorywager.errors import TooLongError
from factorywager.flow import blocking
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.openbao.store import OpenBaoStore
from factorywager.stores.store import PLAIN
from factorywager.testing import StoreConformance
from factorywager.testing.waiting import eventually
from harness.plugin.repeats import often, rarely
from harness.servers.openbao import Cluster

# one process starts one cluster
pytestmark = [pytest.mark.long, pytest.mark.unmeasured, pytest.mark.xdist_group("test_cluster.py")]

SERVICE = "com.example.cluster"
PATIENCE = 240.0  # seconds; an election takes five, on a machine that has nothing else to do


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cluster = Cluster(tmp_path_factory.mktemp("cluster"))
    yield cluster
    cluster.stop()


@pytest.fixture
def open_store(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Callable[..., OpenBaoStore]:
    """A store that begins with the server of that number, and knows all of them or it alone."""
    monkeypatch.setenv("BAO_TOKEN", cluster.nodes[0].token)
    monkeypatch.setenv("BAO_CACERT", str(cluster.authority))
    monkeypatch.setenv("FACTORYWAGER_HOME", "")  # so that it is put back

    def open_(first: int, *, alone: bool = False) -> OpenBaoStore:
        hosts = [address.removeprefix("https://") for address in cluster.addresses]
        return OpenBaoStore(hosts[first] if alone else ",".join(hosts[first:] + hosts[:first]))

    return open_


class TestCluster(StoreConformance):
    """The conformance suite on one server after the other: two of three hear late of what was written."""

    _turns = itertools.count()

    @pytest.fixture
    def store(self, open_store: Callable[..., OpenBaoStore]) -> Iterator[OpenBaoStore]:
        store = open_store(next(self._turns) % 3, alone=True)
        yield store
        store.close()


def test_reads_from_any_node_see_the_latest_write(open_store: Callable[..., OpenBaoStore]) -> None:
    """Two nodes learn of a write late, and refuse to create an entry until they know that it was deleted."""
    for first in range(3):
        with Secrets(open_store(first, alone=True), timeout=PATIENCE, interactive=False) as secrets:
            for number in range(often(100)):
                secrets.set(SERVICE, "alone", str(number))
                assert secrets.get(SERVICE, "alone") == str(number)
                with Secrets(open_store(number % 3, alone=True), timeout=PATIENCE, interactive=False) as another:
                    assert another.get(SERVICE, "alone") == str(number)  # as the user's next command reads it
                assert secrets.delete(SERVICE, "alone") is True
                assert secrets.get_or_create(SERVICE, "alone", lambda: "fresh") == "fresh"


def test_value_over_the_raft_size_limit_raises_too_long_error(open_store: Callable[..., OpenBaoStore]) -> None:
    with Secrets(open_store(0), timeout=PATIENCE, interactive=False) as secrets:
        with pytest.raises(TooLongError):
            secrets.set(SERVICE, "long", "x" * (2 << 20))


def test_client_fails_over_to_another_node_if_the_leader_hangs(
    cluster: Cluster, open_store: Callable[..., OpenBaoStore]
) -> None:
    leading = cluster.leader()
    assert leading is not None
    with Secrets(open_store(leading), timeout=PATIENCE, interactive=False) as secrets:
        secrets.set(SERVICE, "hung", "one")
        cluster.processes[leading].send(signal.SIGSTOP)
        try:
            assert secrets.get(SERVICE, "hung") == "one"
            secrets.set(SERVICE, "hung", "two")
            assert secrets.get(SERVICE, "hung") == "two"
        finally:
            cluster.processes[leading].send(signal.SIGCONT)
    with Secrets(open_store(leading, alone=True), timeout=PATIENCE, interactive=False) as secrets:
        secrets.set(SERVICE, "hung", "three")
        assert secrets.get(SERVICE, "hung") == "three"


class Worker(threading.Thread):
    """Does one turn after the other, until it is over, or until something is wrong.

    Args:
        open_store: see the fixture.
    """

    def __init__(self, number: int, open_store: Callable[..., OpenBaoStore], over: threading.Event) -> None:
        super().__init__(daemon=True)
        self.number, self._open, self._over = number, open_store, over
        self.turns = 0
        self.raised: BaseException | None = None

    def run(self) -> None:
        try:
            while not self._over.is_set():
                self.work(self.turns + 1)
                self.turns += 1
        except BaseException as error:
            self.raised = error

    def work(self, turn: int) -> None:
        raise NotImplementedError


class Writer(Worker):
    """Writes one entry, and reads it back at once; races the others to create further ones."""

    def __init__(self, number: int, open_store: Callable[..., OpenBaoStore], over: threading.Event) -> None:
        super().__init__(number, open_store, over)
        self.created: list[int] = []
        self._store = open_store(number)

    def work(self, turn: int) -> None:
        if turn % 10 == 0:  # another program goes on, which has heard nothing yet
            self._store.close()
            self._store = self._open(turn // 10 % 3)
            self._expect(turn - 1)
        operations = Operations(self._store, timeout=PATIENCE)
        blocking.run(operations.set(self.ref, Secret(str(turn))))
        self._expect(turn)
        value = Secret(f"of {self.number}")
        if blocking.run(self._store.create(Ref(SERVICE, f"race{turn}"), value, operations.terms(), PLAIN)):
            self.created.append(turn)

    @property
    def ref(self) -> Ref:
        return Ref(SERVICE, f"writer{self.number}")

    def _expect(self, turn: int) -> None:
        found = blocking.run(Operations(self._store, timeout=PATIENCE).require(self.ref)).reveal()
        assert found == str(turn), f"wrote {turn}, read {found}"


class Laptop(Worker):
    """Keeps a vault in step with the cluster, each time as a new program.  No other program changes these entries, so
    there is never a conflict."""

    home: Path

    def work(self, turn: int) -> None:
        machine, store = self._machine(turn)
        fill(machine.store, {"here": str(turn)})
        fill(store, {"there": str(turn)})
        store.close()
        machine, store = self._machine(turn + 1)
        outcome = machine.apply()
        assert (outcome.failure, outcome.failed) == (None, {})
        store.close()
        machine, store = self._machine(turn + 2)
        assert machine.actions() == {}
        assert machine.entries() == held(store) == {"here": str(turn), "there": str(turn)}
        store.close()

    def _machine(self, first: int) -> tuple[Machine, OpenBaoStore]:
        store = self._open(first % 3)
        return Machine(self.home, store), store


@pytest.mark.timeout(1500)  # the full counts take minutes
def test_concurrent_writers_lose_nothing_during_leader_failover(
    cluster: Cluster, open_store: Callable[..., OpenBaoStore], tmp_path: Path
) -> None:
    over = threading.Event()
    writers = [Writer(number, open_store, over) for number in range(3)]
    laptop = Laptop(3, open_store, over)
    laptop.home = tmp_path
    workers = [*writers, laptop]
    for worker in workers:
        worker.start()

    def leading() -> int:
        return eventually(lambda: [each for each in [cluster.leader()] if each is not None], "one leads", within=120)[0]

    def go_on(times: int = 2) -> None:
        """Every writer has written so often again, and the laptop is in step: what happened to the cluster is over."""
        wanted = [worker.turns + (1 if worker is laptop else times) for worker in workers]
        eventually(
            lambda: (
                any(worker.raised for worker in workers)
                or all(worker.turns >= turns for worker, turns in zip(workers, wanted, strict=True))
            ),
            "they write",
            within=PATIENCE,
        )

    def kill(count: int) -> None:
        fallen = [(leading() + each) % 3 for each in range(count)]
        for number in fallen:
            cluster.kill(number)
        if count == 1:
            go_on()  # two servers are enough
        for number in fallen:
            cluster.restart(number)

    def seal() -> None:
        number = leading()
        # It may not answer before the others have elected another one.
        cluster.nodes[number]("PUT", "sys/seal", timeout=1)
        eventually(
            lambda: cluster.nodes[number]("GET", "sys/seal-status")[1].get("sealed"), "it is sealed", within=PATIENCE
        )
        go_on()
        cluster.unseal(number)

    falls: list[Callable[[], object]] = [
        lambda: kill(1),
        lambda: cluster.nodes[leading()]("PUT", "sys/step-down"),
        seal,
        lambda: kill(2),  # no majority is left
    ]
    try:
        for fall in falls * rarely(5):
            go_on(often(170))  # ten thousand writes by hand
            fall()
            go_on()
    finally:
        over.set()
        for worker in workers:
            worker.join(PATIENCE)
    assert [worker.raised for worker in workers] == [None] * 4
    with Secrets(open_store(leading()), timeout=PATIENCE, interactive=False) as secrets:
        for writer in writers:
            assert secrets.get(SERVICE, f"writer{writer.number}") == str(writer.turns)
        for turn in range(1, min(writer.turns for writer in writers) + 1):
            (winner,) = [writer.number for writer in writers if turn in writer.created]
            assert secrets.get(SERVICE, f"race{turn}") == f"of {winner}"
