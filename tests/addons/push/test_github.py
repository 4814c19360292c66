"""The arguments that `fw push github` rejects, and gh's warnings."""

import json

import pytest

pytestmark = pytest.mark.external

PUSH = "push github --profile production --yes"


@pytest.mark.parametrize(
    "arguments",
    ["--body x", "-bx", "--env-file=.env", "-f .env", "--no-store", "--jq .", "--template x", "-v all", "-e a b", "-e"],
)
def test_arguments_that_change_the_write_are_rejected(shop, arguments):
    shop.fw(f"{PUSH} -- {arguments}", status=2)
    assert not any("secret" in call["argv"] for call in shop.calls)


def test_organization_target_recorded_by_version_1_5_is_updated(shop):
    shop.fw(f"{PUSH} --only MAIL_PASSWORD")
    document = json.loads(shop.record.read_text())
    (target,) = document["targets"]
    del target["destination"]
    target["arguments"] = ["--org", "acme"]
    shop.record.write_text(json.dumps(document))
    shop.fw("set MAIL_PASSWORD --profile production", stdin="example-new")
    assert "GitHub organization acme" in shop.fw("push --yes").output
    assert shop.values == {"MAIL_PASSWORD": "example-new"}


def test_warnings_are_passed_on_once_and_update_notices_are_not(shop):
    program = shop.bin / "gh"
    lines = "printf '! First problem\\nwarning: second problem\\nA new release of gh is available\\n' >&2\nexec "
    program.write_text(program.read_text().replace("exec ", lines))
    output = shop.fw(PUSH).output
    assert [output.count(text) for text in ("First problem", "second problem", "new release")] == [1, 1, 0]
