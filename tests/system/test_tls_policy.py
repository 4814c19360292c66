"""How TLS options combine.

The tests with real servers and clients are in tests/addons/broker and tests/addons/rotation.
"""

from urllib.parse import urlsplit

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.matching.logins import find_logins
from factorywager.system.database_tls.options import read_tls_policy
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy


def read_policy(url: str, **environment: str) -> TlsPolicy:
    engine = next((name for name in ("postgresql", "redis", "amqp") if url.startswith(name)), "mysql")
    return read_tls_policy(engine, urlsplit(url), environment)


@pytest.mark.parametrize(
    ("url", "mode", "ca"),
    [
        ("postgresql://db/x?schema=public&pgbouncer=true", TlsMode.PREFER, None),
        ("postgresql://db/x?sslrootcert=a+b.pem", TlsMode.VERIFY_CA, "a+b.pem"),
        ("postgresql://db/x?sslmode=verify-full&sslmode=disable&sslrootcert=ca.pem", TlsMode.VERIFY_FULL, "ca.pem"),
        ("postgresql://db/x?application_name=a#b&sslmode=require", TlsMode.REQUIRE, None),
        ("postgresql://db/x?ssl=true&sslmode=disable", TlsMode.REQUIRE, None),
        ("postgresql://db/x?sslmode=no-verify", TlsMode.REQUIRE, None),
        ("mysql://db/x?useSSL=false&verifyServerCertificate=false", TlsMode.PREFER, None),
        ("postgresql://db/x?sslmode=verify-full&sslrootcert=system", TlsMode.VERIFY_FULL, None),
        ("mysql://db/x?ssl-mode=VERIFY_IDENTITY&ssl-ca=system", TlsMode.VERIFY_FULL, None),
        ("mysql://db/x?ssl-mode=DISABLED", TlsMode.DISABLE, None),
        ("mysql://db/x?ssl-mode=REQUIRED&ssl-ca=ca.pem", TlsMode.REQUIRE, "ca.pem"),
        ('mysql://db/x?ssl={"rejectUnauthorized":false}', TlsMode.REQUIRE, None),
        ("mysql://db/x?ssl-mode=REQUIRED&ssl-ca=ca.pem&ssl_verify_cert=false", TlsMode.REQUIRE, None),
        ("mysql://db/x?ssl-mode=VERIFY_CA&ssl-ca=ca.pem&ssl_verify_cert=false", TlsMode.VERIFY_CA, "ca.pem"),
        ("postgresql://db/x?sslmode=require&sslrootcert=a&sslaccept=accept_invalid_certs", TlsMode.REQUIRE, "a"),
        ("mysql://db/x?tls=skip-verify", TlsMode.REQUIRE, None),
        ("mysql://db/x?sslMode=trust&enabledTLSProtocols=TLSv1.2", TlsMode.REQUIRE, None),
        ("mariadb+jdbc://db/x?useSsl=true&serverSslCert=ca.pem", TlsMode.VERIFY_FULL, "ca.pem"),
        ("mariadb+jdbc://db/x?useSsl=true&trustServerCertificate=true", TlsMode.REQUIRE, None),
        ("postgresql+jdbc://db/x?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory", TlsMode.REQUIRE, None),
        ("postgresql://db/x?sslaccept=strict&sslcert=ca.pem", TlsMode.VERIFY_FULL, "ca.pem"),
        ("rediss://cache/0?ssl_cert_reqs=none", TlsMode.VERIFY_FULL, None),
        ("rediss://cache/0?ssl_check_hostname=false", TlsMode.VERIFY_FULL, None),
        ("redis://cache/0", TlsMode.DISABLE, None),
        ("redis://cache/0?ssl=true", TlsMode.VERIFY_FULL, None),
        ("rediss://cache/0?ssl=false&sslmode=disable", TlsMode.VERIFY_FULL, None),
        ("rediss://cache/0?ssl_check_hostname=false&ssl_ca_certs=ca.pem", TlsMode.VERIFY_CA, "ca.pem"),
        ("amqps://queue/?cacertfile=ca.pem&verify=verify_peer&heartbeat=30", TlsMode.VERIFY_FULL, "ca.pem"),
    ],
)
def test_tls_mode_and_ca_are_read_from_the_url(url: str, mode: TlsMode, ca: str | None) -> None:
    assert read_policy(url)[:2] == (mode, ca)


def test_pgsslmode_disable_does_not_override_ssl_true_in_the_url() -> None:
    assert read_policy("postgresql://db/x?ssl=true", PGSSLMODE="disable").mode == TlsMode.VERIFY_FULL


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://db/x?sslmode=made-up-secret",
        "postgresql://db/x?sslfactory=made-up-secret",
        "postgresql://db/x?ssl_made-up-secret1",
        "postgresql://db/x?service=made-up-secret",
        "postgresql://db/x?require_auth=md5,!password",
        "postgresql://db/x?sslmode=verify-ca",
        "postgresql://db/x?sslmode=require&sslrootcert=system",
        "mysql://db/x?ssl={made-up-secret",
        "mysql://db/x?ssl-ca=made-up-secret&ssl_ca=other",
        "mysql://db/x?trustCertificateKeyStorePassword=made-up-secret",
        "mysql://db/x?channel_binding=require",
        "mysql://db/x?ssl-mode=VERIFY_IDENTITY",
        "redis://cache/0?sslmode=prefer",
    ],
)
def test_unenforceable_tls_option_is_rejected_without_echoing_its_value(url: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        read_policy(url)
    assert "made-up-secret" not in f"{caught.value} {caught.value.hint}"


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("postgresql://a:b@db/x?sslrootcert=C:/certs/ca.pem&schema=x", {"sslrootcert": "C:/certs/ca.pem"}),
        ('{"user": "a", "password": "b", "service": "billing", "ssl": {"ca": "ca.pem"}}', {"ssl.ca": "ca.pem"}),
        ("PGUSER=a\nPGPASSWORD=b\nPGSSLMODE=require\nREDIS_TLS=1\nSSL_CERT_FILE=x", {"sslmode": "require"}),
    ],
)
def test_find_logins_extracts_the_tls_options(text: str, options: dict[str, str]) -> None:
    (access,) = find_logins(text)
    assert dict(access.tls_options) == options
