"""A rule allows the requests that it names; a request that was made is described as a rule that allows it."""

import re
import string

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.detection.tokens import ISSUER_API_PATTERNS, TOKENS
from factorywager.model.fields import InvalidValueError
from factorywager.project.kinds.encoded import parse_issuer
from factorywager.project.manifest.requests import RULE_PATTERN, describe_as_rule, parse_host, parse_request_rule

_HOST = "api.example.test"


def _allows(rule: str, request: str) -> bool:
    """Whether a rule allows a request, written as ``METHOD HOST[:PORT]PATH``."""
    method, _, url = request.partition(" ")
    server, slash, path = url.partition("/")
    host, _, port = server.partition(":")
    return parse_request_rule(rule).allows(method, host, int(port or 443), slash + path)


@pytest.mark.parametrize(
    ("rule", "allowed", "refused"),
    [
        (
            _HOST,
            [f"GET {_HOST}/", f"PURGE {_HOST}/a//../b"],
            ["GET example.test/", f"GET x.{_HOST}/", f"GET {_HOST}:444/"],
        ),
        (f"GET {_HOST}", [f"GET {_HOST}/a", f"HEAD {_HOST}/a", f"get {_HOST}/a"], [f"POST {_HOST}/a"]),
        (f"PUT,patch {_HOST}", [f"PUT {_HOST}/a", f"PATCH {_HOST}/a"], [f"GET {_HOST}/a", f"HEAD {_HOST}/a"]),
        (f"{_HOST}:8443", [f"GET {_HOST}:8443/"], [f"GET {_HOST}/"]),
        ("*.example.test", ["GET a.example.test/"], ["GET example.test/", "GET a.b.example.test/"]),
        (f"{_HOST}/a", [f"GET {_HOST}/a"], [f"GET {_HOST}/a/", f"GET {_HOST}/ab", f"GET {_HOST}/"]),
        (
            f"{_HOST}/repos/*/issues",
            [f"GET {_HOST}/repos/a/issues", f"GET {_HOST}/repos//issues".replace("//", "/x/")],
            [f"GET {_HOST}/repos/a/b/issues", f"GET {_HOST}/repos/a/issues/1", f"GET {_HOST}/repos/../issues"],
        ),
        (f"{_HOST}/v*-*/x", [f"GET {_HOST}/v1-2/x", f"GET {_HOST}/v-/x"], [f"GET {_HOST}/v1/x"]),
        (
            f"{_HOST}/acme/**",
            [f"GET {_HOST}/acme", f"GET {_HOST}/acme/", f"GET {_HOST}/acme/a/b"],
            [f"GET {_HOST}/acme2", f"GET {_HOST}/acme/../other", f"GET {_HOST}/acme/%2e%2e/other"],
        ),
        (
            f"{_HOST}/**/a/**/b*",
            [f"GET {_HOST}/a/b", f"GET {_HOST}/x/a/a/y/bc", f"GET {_HOST}/a/x/a/b"],
            [f"GET {_HOST}/b/a", f"GET {_HOST}/a/b/c", f"GET {_HOST}/xa/b"],
        ),
        # an escaped slash may be a slash for the server, so no wildcard stands for one
        (f"{_HOST}/p/*/x", [f"GET {_HOST}/p/a/x"], [f"GET {_HOST}/p/a%2Fb/x", f"GET {_HOST}/p/a%2f..%2fb/x"]),
        (f"{_HOST}/p/a%2Fb/*", [f"GET {_HOST}/p/a%2Fb/x"], [f"GET {_HOST}/p/a%2Fb/x%2Fy", f"GET {_HOST}/p/a/b/x"]),
    ],
)
def test_rule_allows_only_matching_requests(rule: str, allowed: list[str], refused: list[str]) -> None:
    assert [request for request in allowed if not _allows(rule, request)] == []
    assert [request for request in refused if _allows(rule, request)] == []


def test_rule_allows_a_secret_in_its_parameter_or_else_in_a_header() -> None:
    of_parameter, of_header = parse_request_rule(f"GET {_HOST}/geocode?key"), parse_request_rule(f"GET {_HOST}/geocode")
    made = ("GET", _HOST, 443, "/geocode")
    assert of_parameter.allows(*made, "key")
    assert not of_parameter.allows(*made, "callback")
    assert not of_parameter.allows(*made)
    assert of_header.allows(*made)
    assert not of_header.allows(*made, "key")


_URL_SIGNS = st.text(st.sampled_from(string.ascii_letters + string.digits + "/.%-_~*;:@!$&'()+,=#\\\"|"), max_size=60)
_METHODS = st.one_of(st.sampled_from(["GET", "HEAD", "POST", "M-SEARCH"]), st.text("abcXYZ-!.", min_size=1))
_HOSTS = st.from_regex(r"[a-z0-9_-]{1,9}(\.[a-z0-9-]{1,9}){0,3}", fullmatch=True)
_PARAMETERS = st.one_of(st.just(""), st.text("abc[]._$%20?-", min_size=1, max_size=9))


@pytest.mark.long
@given(_METHODS, _HOSTS, st.integers(1, 65535), _URL_SIGNS, st.integers(1, 40), _PARAMETERS)
def test_describe_as_rule_returns_a_rule_that_allows_the_request(
    method: str, host: str, port: int, path: str, repeats: int, parameter: str
) -> None:
    path = f"/{path}" * repeats
    text = describe_as_rule(method, host, port, path, parameter)
    rule = parse_request_rule(text)
    assert rule.allows(method, host, port, path, parameter)
    assert str(rule) == text
    assert not rule.allows(method, f"x{host}", port, path, parameter)


_SEGMENTS = st.lists(
    st.one_of(st.just("**"), st.from_regex(r"[a-z%2f~]{0,3}\*?[a-z]{0,3}", fullmatch=True)), max_size=5
)


@pytest.mark.long
@given(
    st.lists(st.sampled_from(["get", "POST", "M-SEARCH"]), max_size=3),
    st.from_regex(r"(\*\.)?[A-Za-z0-9-]{1,9}(\.[a-z]{1,9}){0,2}", fullmatch=True),
    st.one_of(st.none(), st.integers(1, 65535)),
    _SEGMENTS,
    _PARAMETERS,
)
def test_rule_round_trips_through_its_text(
    methods: list[str], host: str, port: int | None, segments: list[str], parameter: str
) -> None:
    text = f"{','.join(methods)}{' ' if methods else ''}{host}{'' if port is None else f':{port}'}"
    text += "".join(f"/{segment}" for segment in segments) + (f"?{parameter}" if parameter else "")
    rule = parse_request_rule(text)
    assert parse_request_rule(str(rule)) == rule
    assert re.fullmatch(RULE_PATTERN.pattern, str(rule))


def _plainly(rule: list[str], path: list[str]) -> bool:
    """Whether segments match, by trying everything."""
    if not rule:
        return not path
    if rule[0] == "**":
        return any(_plainly(rule[1:], path[at:]) for at in range(len(path) + 1))
    one = re.escape(rule[0]).replace(r"\*", ".*")
    return bool(path) and re.fullmatch(one, path[0]) is not None and _plainly(rule[1:], path[1:])


_FEW = st.lists(st.sampled_from(["a", "b", "ab", "ba", "aab"]), min_size=1, max_size=6)
_PATTERNS = st.lists(st.sampled_from(["a", "b", "ab", "*", "a*", "*b", "*a*b", "a*a*", "**"]), min_size=1, max_size=6)


@given(_PATTERNS, _FEW)
def test_wildcard_matching_agrees_with_a_brute_force_matcher(rule: list[str], path: list[str]) -> None:
    found = parse_request_rule(f"h/{'/'.join(rule)}").allows("GET", "h", 443, f"/{'/'.join(path)}")
    assert found == _plainly(rule, path)


@pytest.mark.parametrize(
    ("rule", "path"),
    [
        ("/**/a" * 90 + "/b", "/a" * 4000),
        ("/" + "*a" * 240 + "b", "/" + "a" * 8000),
        ("/**/" + "*a" * 200 + "b/**", ("/" + "a" * 400) * 20),
        ("/**" * 150 + "/b", "/a" * 4000),
    ],
)
def test_wildcard_matching_has_no_catastrophic_backtracking(rule: str, path: str) -> None:
    """A backtracking regular expression would never finish on these inputs."""
    assert not parse_request_rule(f"h{rule}").allows("GET", "h", 443, path)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("", "must be a request pattern"),
        ("https://api.example.test", "remove https://"),
        ("api.example.test/a b", "must be a request pattern"),
        ("api.example.test/ö", "must be a request pattern"),
        ("GET", None),  # a host may have one word
        ("GET /a", "must be a request pattern"),
        ("api..test", "must be a request pattern"),
        ("a.*.test", "must be a request pattern"),
        ("h:0", "port"),
        ("h:65536", "port"),
        ("h/a**", r"must use \*\*"),
        ("h?key=made-up", "must be a request pattern"),
        ("h/" + "a" * 500, "at most 500 characters"),
    ],
)
def test_invalid_rule_is_rejected_without_echoing_the_input(text: str, why: str | None) -> None:
    if why is None:
        assert parse_request_rule(text).host == text.lower()
        return
    with pytest.raises(InvalidValueError, match=why) as caught:
        parse_request_rule(text)
    assert "made-up" not in str(caught.value)


def test_parse_host_accepts_a_port_but_rejects_a_path() -> None:
    assert parse_host("docs.example.test:8443").matches_server("docs.example.test", 8443)
    with pytest.raises(InvalidValueError, match="must be a host without a method or path"):
        parse_host("docs.example.test/a")


def test_issuer_api_patterns_are_valid_rules_for_known_issuers() -> None:
    assert ISSUER_API_PATTERNS.keys() <= {parse_issuer(token.name) for token in TOKENS}
    assert {str(parse_request_rule(text)) for text in ISSUER_API_PATTERNS.values()} == set(ISSUER_API_PATTERNS.values())
