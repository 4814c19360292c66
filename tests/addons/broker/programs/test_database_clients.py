"""Database clients that insist on TLS, with real servers.  They add rows to the table in docs/reference/agents.md."""

import sys
from collections.abc import Iterator, Sequence
from typing import Final

import pytest

from harness.brokered import BrokerProject
from harness.pages.client_table import SDKS, ClientTable
from harness.parts import require
from harness.servers.postgres import ADMIN, Postgres

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("sdks")]

# Each line of a script must succeed.
_POSTGRESQL: Final = {
    "PostgreSQL: psql, with `PGSSLMODE`": """\
PGSSLMODE=require psql "$DATABASE_URL" -Xwc 'select 1'
PGSSLMODE=verify-full PGSSLROOTCERT=$SSL_CERT_FILE psql "$DATABASE_URL" -Xwc 'select 1'
""",
    "PostgreSQL: Node's `pg`, with `ssl`": """\
for ssl in true '{rejectUnauthorized: false}'; do node -e "
const client = new (require('pg').Client)({connectionString: process.env.DATABASE_URL, ssl: $ssl})
client.connect().then(() => client.query('select 1')).then(() => client.end())"; done
""",
    "PostgreSQL: `psycopg`, with `sslmode`": """\
python -c "import os, psycopg; psycopg.connect(os.environ['DATABASE_URL'], sslmode='require').execute('select 1')"
""",
    "PostgreSQL: `asyncpg`, with `ssl`": """\
python -c "
import asyncio, asyncpg, os
async def ask(ssl):
    assert await (await asyncpg.connect(os.environ['DATABASE_URL'], ssl=ssl)).fetchval('select 1') == 1
for ssl in (True, 'require'):
    asyncio.run(ask(ssl))"
""",
}
_REDIS: Final = {
    "Redis: redis-cli, with `rediss://`": 'redis-cli -u "$DATABASE_URL" ping | grep PONG',
    "Redis: `ioredis`, with `tls`": """\
node -e "
const client = new (require('ioredis'))(process.env.DATABASE_URL, {tls: {}, retryStrategy: null, connectTimeout: 9000})
client.ping().then(() => client.quit())"
""",
    "Redis: `node-redis`, with `tls`": """\
node -e "
const socket = {tls: true, reconnectStrategy: false}
const client = require('@redis/client').createClient({url: process.env.DATABASE_URL, socket})
client.connect().then(() => client.ping()).then(() => client.close())"
""",
    "Redis: `redis-py`, with `ssl_cert_reqs`": """\
python -c "import os, redis; assert redis.from_url(os.environ['DATABASE_URL'], ssl_cert_reqs='required').ping()"
""",
}


@pytest.fixture(scope="module")
def postgres() -> Iterator[Postgres]:
    server = Postgres()
    yield server
    server.stop()


def allow_database(shop: BrokerProject, url: str) -> None:
    place = url.partition("@")[2].partition("/")[0]
    shop.places[place] = int(place.partition(":")[2])
    (shop.directory / "node_modules").symlink_to(SDKS)
    shown = [f"{each}:ro" for each in (SDKS, sys.prefix, sys.base_prefix) if each != "/usr"]
    manifest = f"[project]\nname = 'shop'\n[agents]\nfiles = {shown}\n[secrets.DATABASE_URL]\nrequests = ['{place}']\n"
    (shop.directory / "factorywager.toml").write_text(manifest)
    shop.fw("set DATABASE_URL --yes", stdin=url)
    shop.fw("allow")


@pytest.mark.parametrize("name", [*_POSTGRESQL, *_REDIS])
def test_database_client_works_through_the_broker_as_the_documented_client_table_states(
    name: str, shop: BrokerProject, client_table: ClientTable, request: pytest.FixtureRequest
) -> None:
    require("psql", "redis-cli", "bwrap")
    if name in _REDIS:
        allow_database(shop, request.getfixturevalue("redis")[1])
    else:
        allow_database(shop, request.getfixturevalue("postgres").url(ADMIN) + "?sslmode=require")

    def attempt(options: Sequence[str], is_set: bool) -> str:
        setting = "DATABASE_URL=rediss:${DATABASE_URL#redis:}\n" if is_set else ""
        script = setting + {**_POSTGRESQL, **_REDIS}[name]
        done = shop.behind("sh", "-ec", script, options=options, status=None)  # the table says which attempts fail
        return "" if done.status == 0 else f"{done.status}: {done.err[-900:]}"

    client_table.check_client(name, attempt, "`redis://` changed to `rediss://` in the URL" if name in _REDIS else "")


def test_psycopg_with_verify_full_connects_through_the_broker_if_pgsslrootcert_is_set(
    shop: BrokerProject, postgres: Postgres
) -> None:
    allow_database(shop, postgres.url(ADMIN))
    source = "import os, psycopg; psycopg.connect(os.environ['DATABASE_URL'], sslmode='verify-full')"
    shop.behind(sys.executable, "-c", source, env={"PGSSLROOTCERT": str(postgres.authority.file)})
