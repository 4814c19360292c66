"""Hosts and paths, without a server."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.errors import ArgumentValueError, DeadlineError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.model.dangerous_variables import is_dangerous
from factorywager.model.settings import Settings
from factorywager.stores.openbao.access import build_access
from factorywager.stores.openbao.location import OpenBaoLocation, parse_location
from factorywager.stores.openbao.paths import decode_ref, encode_path
from factorywager.stores.openbao.responses import make_future_index
from factorywager.stores.openbao.session import OpenBaoSession
from factorywager.stores.registry import PROVIDERS, open_store
from factorywager.stores.store import Terms


@pytest.mark.parametrize(
    ("text", "address", "expected"),
    [
        ("bao.example", None, OpenBaoLocation(("https://bao.example:8200",), "secret")),
        ("bao.example:443/team/kv/", "https://other", OpenBaoLocation(("https://bao.example:443",), "team/kv")),
        ("a,b:1,a:8200", None, OpenBaoLocation(("https://a:8200", "https://b:1"), "secret")),
        ("[::1]:5/x", None, OpenBaoLocation(("https://[::1]:5",), "x")),
        ("", "https://a:1,https://b/", OpenBaoLocation(("https://a:1", "https://b:443"), "secret")),
        (
            "",
            "http://localhost,http://0.0.0.0:1",
            OpenBaoLocation(("http://localhost:80", "http://0.0.0.0:1"), "secret"),
        ),
        ("", "https://vault_1:/a/", OpenBaoLocation(("https://vault_1:443/a",), "secret")),
        ("/kv", "http://127.0.0.1:8200/", OpenBaoLocation(("http://127.0.0.1:8200",), "kv")),
    ],
)
def test_parse_location_returns_addresses_and_mount(text: str, address: str | None, expected: OpenBaoLocation) -> None:
    assert parse_location(text, address) == expected


@pytest.mark.parametrize(
    "text",
    [
        "",
        "a b",
        "user:made-up@host",
        "a,,b",
        "host/../x",
        "host/a//b",
        "host:99999",
        "host?x",
        "h#x",
        ",".join("abcdefgh" * 5),
    ],
)
def test_parse_location_rejects_invalid_locations(text: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        parse_location(text, None)
    assert caught.value.hint
    assert "made-up" not in str(caught.value)


@pytest.mark.parametrize(
    ("environment", "message"),
    [
        ({"VAULT_ADDR": "http://vault.example"}, "VAULT_ADDR does not use TLS"),
        ({"VAULT_ADDR": "https://a", "BAO_AGENT_ADDR": "http://127.0.0.256"}, "BAO_AGENT_ADDR does not use TLS"),
        ({"VAULT_ADDR": "http://localhost", "VAULT_PROXY_ADDR": "http://proxy.example"}, "proxy in VAULT_PROXY_ADDR"),
        ({"VAULT_ADDR": "https://a", "VAULT_HTTP_PROXY": "socks5://b"}, "unsupported proxy URL in VAULT_HTTP_PROXY"),
        ({"VAULT_ADDR": "https://a", "VAULT_SRV_LOOKUP": "true"}, "VAULT_SRV_LOOKUP is not supported"),
        ({"VAULT_ADDR": "https://[::1::2]"}, "VAULT_ADDR is invalid"),
        ({"VAULT_ADDR": "https://a/b?c"}, "VAULT_ADDR is invalid"),
        ({"BAO_ADDR": "unix://"}, "BAO_ADDR is invalid"),
    ],
)
def test_build_access_error_names_the_environment_variable_with_an_unsupported_value(
    environment: dict[str, str], message: str
) -> None:
    with pytest.raises(ArgumentValueError, match=message):
        build_access("", environment)


@pytest.mark.parametrize("name", ["CONFIG_PATH", "TOKEN_PATH", "HEADERS", "SRV_LOOKUP"])
def test_vault_and_bao_variables_that_could_redirect_credentials_are_classified_as_dangerous(name: str) -> None:
    assert is_dangerous(f"VAULT_{name}")
    assert is_dangerous(f"BAO_{name}")


def test_timeout_hint_names_the_redirect_target_that_was_not_followed() -> None:
    session = OpenBaoSession("", {"VAULT_ADDR": "https://standby.example"})
    session.switch_node(location="https://active.example:8200/v1/secret/data/a")
    with pytest.raises(DeadlineError) as caught:
        run(session.pause(1, Terms(Deadline(0), False)))
    assert "redirects to https://active.example:8200" in caught.value.hint


def test_store_url_with_a_host_is_accepted_for_openbao_and_rejected_for_the_local_vault() -> None:
    assert open_store(Settings.current(store="openbao://bao.example/kv")).chosen.name == "openbao"
    with pytest.raises(ArgumentValueError, match="does not accept an address"):
        open_store(Settings.current(store="vault://bao.example"))
    assert PROVIDERS.provider("openbao").summary


_TEXTS = st.text(st.sampled_from("ab/%.\n 2F\N{BYTE ORDER MARK}é"), min_size=1, max_size=6)


@given(_TEXTS, _TEXTS, _TEXTS, _TEXTS)
def test_encode_path_gives_each_ref_a_unique_valid_path_that_round_trips(
    service: str, name: str, other: str, another: str
) -> None:
    ref = Ref(service, name)
    path = encode_path(ref)
    assert decode_ref(path) == ref
    assert path.isprintable()
    assert not {"", ".", ".."} & set(path.split("/"))
    assert (encode_path(Ref(other, another)) == path) == (Ref(other, another) == ref)


@pytest.mark.parametrize("path", ["a%2Fb/c", "100%/x", "a/%ff", "a/%00", "a//b"])
def test_decode_ref_returns_none_for_invalid_paths(path: str) -> None:
    assert decode_ref(path) is None


def test_make_future_index_raises_a_valid_index_and_keeps_other_text() -> None:
    import base64
    import json

    def index(**said: object) -> str:
        return base64.b64encode(json.dumps(said).encode()).decode()

    asked = json.loads(base64.b64decode(make_future_index(index(cluster="a", value="99"))))
    assert asked["cluster"] == "a"
    assert int(asked["value"]) > 1 << 60
    assert make_future_index(make_future_index(index(cluster="a", value="99"))) == make_future_index(
        index(cluster="a", value="100")
    )
    for unknown in ("", "not Base64", index(), index(cluster="a", value=3), index(cluster=None, value="3")):
        assert make_future_index(unknown) == unknown
