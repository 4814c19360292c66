"""Findings as SARIF 2.1.0 (OASIS), which code hosts and editors display."""

from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from .document import describe_entry, describe_reason

_SCHEMA: Final = "https://json.schemastore.org/sarif-2.1.0.json"


def build_sarif(version: str, home: str, scanned: Mapping[str, Any], status: int, result: str) -> dict[str, Any]:
    """The document of ``scan --sarif``.

    Args:
        version: of this program.
        home: an absolute URI for information about this program (3.19.4, informationUri).
        scanned: the document of ``scan --json``.
        status: the exit status.
        result: its meaning, with everything that was left out.
    """
    findings: Sequence[Mapping[str, Any]] = scanned["found"]
    rules = {_rule_id(finding): _rule(finding) for finding in findings}
    return {
        "$schema": _SCHEMA,
        "version": "2.1.0",
        "runs": [
            {
                "tool": {
                    "driver": {
                        "name": "factorywager",
                        "version": version,
                        "informationUri": home,
                        "rules": [rules[name] for name in sorted(rules)],
                    }
                },
                "results": [_result(finding) for finding in findings],
                "invocations": [
                    {
                        "executionSuccessful": True,
                        "exitCode": status,
                        "exitCodeDescription": result,
                        "toolExecutionNotifications": [
                            *(
                                {
                                    "level": "warning",
                                    "message": {"text": f"not searched for: {_describe_skipped(entry)}"},
                                }
                                for entry in scanned["left_out"]
                            ),
                            *(
                                {
                                    "level": "note",
                                    "message": {"text": f"skipped: {describe_reason(skipped['why'])}"},
                                    "locations": [_location(skipped["path"], None)],
                                }
                                for skipped in scanned["passed_over"]
                            ),
                        ],
                    }
                ],
            }
        ],
    }


def _rule_id(finding: Mapping[str, Any]) -> str:
    return f"{'stored' if finding['entries'] else 'unknown'}/{finding['kind']}"


def _rule(finding: Mapping[str, Any]) -> dict[str, Any]:
    name = _rule_id(finding)
    rule: dict[str, Any] = {"id": name, "shortDescription": {"text": f"Plaintext or encoded secret: {name}"}}
    if not finding["entries"] and finding["revoke"] is not None:
        rule["help"] = {"text": finding["revoke"]}  # the kind of an unknown secret decides how it is revoked
    return rule


def _describe_skipped(entry: Mapping[str, Any]) -> str:
    what = "a previous version of " if entry["replaced"] else ""
    return f"{what}{describe_entry(entry)} ({describe_reason(entry['why'])})"


def _result(finding: Mapping[str, Any]) -> dict[str, Any]:
    entries = ", ".join(map(describe_entry, finding["entries"]))
    which = "a previous version" if finding["replaced"] else "the value"
    what = f"This is {which} of {entries}" if entries else "This looks like a secret"
    revoke = f" To revoke it: {finding['revoke']}" if finding["revoke"] is not None else ""
    return {
        "ruleId": _rule_id(finding),
        "level": "error" if entries else "warning",
        "message": {"text": f"{what} ({finding['kind']}, {finding['fingerprint']}).{revoke}"},
        "locations": [_location(finding["path"], finding["line"])],
        "partialFingerprints": {"factorywager/v1": finding["id"]},
    }


def _location(path: str, line: int | None) -> dict[str, Any]:
    where: dict[str, Any] = {"artifactLocation": {"uri": quote(path.encode("utf-8", "surrogateescape"), safe="/:")}}
    if line is not None:
        where["region"] = {"startLine": line}
    return {"physicalLocation": where}
