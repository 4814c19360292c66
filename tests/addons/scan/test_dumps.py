"""Dumps that databases write themselves."""

import io
import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.dumps import iter_redis_strings
from factorywager.addons.scan.scan import ScanReport
from harness.conda import install_programs
from harness.parts import require
from harness.process import Process
from harness.servers.postgres import ADMIN, Postgres

Search = Callable[..., ScanReport]
_VALUE = "madeup_0123456789abcdefghijklmnopqrstuvwxyz"


@pytest.mark.long
def test_a_dump_of_postgresql_is_unpacked(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_VALUE)
    psql, dump = require("psql", "pg_dump")
    server = Postgres()
    try:
        url = f"postgresql://admin@127.0.0.1:{server.port}/postgres"
        env = {"PATH": os.environ["PATH"], "PGPASSWORD": ADMIN.password}
        rows = "create table t as select i, md5(i::text) from generate_series(1, 5000) i;"
        last = f"insert into t values (0, '{_VALUE}'); select lo_from_bytea(0, '{_VALUE * 3}')"
        subprocess.run([psql, url, "-qc", f"{rows} {last}"], env=env, check=True, timeout=60, stdout=-1)
        for form in ("custom", "directory", "tar"):
            subprocess.run([dump, url, f"-F{form[0]}", "-f", tmp_path / form], env=env, check=True, timeout=60)
    finally:
        server.stop()
    report = search(tmp_path)
    places = [each.target.path.removeprefix(f"{tmp_path}/custom!") for each in report.findings]
    assert {place for place in places if place.startswith("data ")} == {"data 1!", "data 2!"}
    assert {Path(place.partition("!")[0]).parts[-2] for place in places if place.startswith("/")} >= {"directory"}
    assert report.skipped == []


@pytest.mark.external
@pytest.mark.parametrize("kind", ["redis", "valkey"])
def test_a_dump_of_redis_is_unpacked(kind: str, keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_VALUE)
    server, client = require("redis-server", "redis-cli")
    if kind == "valkey":
        server = str(install_programs("valkey") / "valkey-server")
    socket = str(tmp_path / "socket")
    session = json.dumps({"user": {"id": 1, "name": "a" * 40}, "token": _VALUE, "more": [0] * 40})
    argv = [server, "--port", "0", "--unixsocket", socket, "--dir", str(tmp_path), "--save", ""]
    process = Process(argv, env={"PATH": os.environ["PATH"]})
    try:
        process.wait_for_line("eady to accept connections", within=60)
        for words in (["SET", "session", session], ["RPUSH", "queue", *[session] * 3], ["SAVE"]):
            subprocess.run([client, "-s", socket, *words], check=True, timeout=60, stdout=-1)
    finally:
        process.stop()
    assert _VALUE.encode() not in (tmp_path / "dump.rdb").read_bytes()
    report = search(tmp_path / "dump.rdb")
    assert {each.target.path.partition("!")[2] for each in report.findings} == {"string 1", "string 2"}
    assert report.skipped == []


def test_redis_dump_parser_stays_fast_on_pathological_data() -> None:
    """Each byte could begin a string of megabytes."""
    begins = b"\xc3\x80\0\x8f\xff\xff\x80\0\xff\xff\xff" + (b"\x1f" + b"\x1f" * 32) * 5
    assert list(iter_redis_strings(io.BytesIO(b"REDIS0011" + begins * 20_000))) == []
