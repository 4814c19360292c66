"""The limits of a `requests` rule, its text, and the rule that a rejection suggests."""

import pytest

from factorywager.model.fields import InvalidValueError
from factorywager.project.manifest.requests import describe_as_rule, is_ambiguous_path, parse_host, parse_request_rule


@pytest.mark.parametrize(
    ("host", "port", "expected"),
    [
        ("a.example.test", 8443, True),
        ("a.example.test", 443, False),
        ("a.example.test", 8444, False),
        ("a.other.test", 8443, False),
        ("aexample.test", 8443, False),
    ],
)
def test_wildcard_host_rule_matches_only_subdomains_of_its_domain_on_its_port(
    host: str, port: int, expected: bool
) -> None:
    assert parse_request_rule("*.example.test:8443").matches_server(host, port) is expected


@pytest.mark.parametrize(
    ("allowed", "sent", "expected"),
    [("HEAD", "HEAD", True), ("HEAD", "GET", False), ("GET", "head", True), ("POST", "HEAD", False)],
)
def test_rule_for_get_also_allows_head_requests_but_not_the_reverse(allowed: str, sent: str, expected: bool) -> None:
    assert parse_request_rule(f"{allowed} a.test").allows(sent, "a.test", 443, "/") is expected


@pytest.mark.parametrize(
    "text",
    [
        "a.test",
        "a.test:1",
        "a.test:442",
        "a.test:444",
        "a.test:65535",
        "GET,POST *.a.test:8443/repos/*/**?key",
        "a.test/bot{secret}/*",
        pytest.param("a.test/".ljust(500, "x"), id="500 characters"),
    ],
)
def test_str_of_a_parsed_request_rule_equals_its_original_text(text: str) -> None:
    assert str(parse_request_rule(text)) == text


def test_methods_and_hosts_ignore_case_but_paths_do_not() -> None:
    assert str(parse_request_rule("get,Post A.Test:443/Repos?Key")) == "GET,POST a.test/Repos?Key"


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("HTTP://a.test", "must not be a URL"),
        ("a.test/\x1b[2J", "must be a request pattern"),
        ("a.test/**x", "whole path segment"),
        pytest.param("a.test/".ljust(501, "x"), "at most 500", id="501 characters"),
    ],
)
def test_an_invalid_rule_is_rejected(text: str, problem: str) -> None:
    with pytest.raises(InvalidValueError, match=problem):
        parse_request_rule(text)


@pytest.mark.parametrize("text", ["GET a.test", "a.test/", "a.test?key", "[::1]x", "[::2]"])
def test_parse_host_rejects_anything_but_a_host_name_and_port(text: str) -> None:
    with pytest.raises(InvalidValueError):
        parse_host(text)


@pytest.mark.parametrize("path", ["/a/%2E", "/a%5cb", "/a%25", "/a%00", "/a\\b", "/a//b", "/./a", "/a/..", "/..;/a"])
def test_url_path_with_dot_segments_or_odd_escapes_matches_only_a_rule_without_a_path(path: str) -> None:
    assert not parse_request_rule("a.test/**").allows("GET", "a.test", 443, path)
    assert parse_request_rule("a.test").allows("GET", "a.test", 443, path)


@pytest.mark.parametrize("path", ["/.well-known/a", "/a..b", "/.../a", "/a%20b", "/a%2Fb", "/a/"])
def test_is_ambiguous_path_is_false_for_ordinary_dots_and_percent_escapes(path: str) -> None:
    assert not is_ambiguous_path(path)


@pytest.mark.parametrize(
    ("method", "port", "path", "parameter", "rule"),
    [
        ("post", 443, "/a/b", "", "POST a.test/a/b"),
        ("GET", 8443, "/", "key", "GET a.test:8443/?key"),
        ("G3T", 443, "/a", "", "a.test/a"),  # a rule cannot list this method
        ("OPTIONS", 443, "*", "", "OPTIONS a.test"),
        ("GET", 443, "/a/../b", "", "GET a.test"),
        ("GET", 443, "/a**b/c#d/é f", "", "GET a.test/a*b/c*d/*f"),
    ],
)
def test_describe_as_rule_returns_the_narrowest_rule_that_allows_the_request(
    method: str, port: int, path: str, parameter: str, rule: str
) -> None:
    assert describe_as_rule(method, "a.test", port, path, parameter) == rule
    assert parse_request_rule(rule).allows(method, "a.test", port, path, parameter)


def test_describe_as_rule_shortens_a_path_by_whole_segments_to_fit_500_characters() -> None:
    fits = "/a/".ljust(500 - len("GET a.test/**"), "x")
    assert describe_as_rule("GET", "a.test", 443, fits) == f"GET a.test{fits}"
    assert describe_as_rule("GET", "a.test", 443, f"{fits}/more") == f"GET a.test{fits}/**"
    assert describe_as_rule("GET", "a.test", 443, f"{fits}x/more") == "GET a.test/a/**"
    assert describe_as_rule("GET", "a.test", 443, "/" + "x" * 500) == "GET a.test/**"


def test_describe_as_rule_uses_a_wildcard_path_if_the_query_parameter_has_500_characters() -> None:
    parameter = "k" * 500
    assert describe_as_rule("GET", "a.test", 443, "/a/b", parameter) == f"GET a.test/**?{parameter}"
