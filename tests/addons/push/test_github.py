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
    shop.fw(f"{PUSH} -- {arguments}", 2)
    assert not any("secret" in call["argv"] for call in shop.calls)


@pytest.mark.parametrize(
    "arguments", ["--org acme", "--org=acme", "-o acme", "-oacme", "--user", "-u", "-ua codespaces"]
)
def test_secrets_of_organizations_and_users_are_rejected(shop, arguments):
    shop.fw(f"{PUSH} --force -- {arguments}", 2)
    assert shop.calls == []


def test_an_organization_that_1_5_recorded_can_be_replaced(shop):
    shop.fw(f"{PUSH} --only MAIL_PASSWORD")
    document = json.loads(shop.record.read_text())
    (target,) = document["targets"]
    del target["destination"]
    target["arguments"] = ["--org", "acme"]
    shop.record.write_text(json.dumps(document))
    output = shop.fw("push --yes", 2)
    assert "fw push command --only MAIL_PASSWORD --profile production -- gh secret set" in output
    shop.fw(output.split("then run `fw ")[1].partition("`")[0])
    assert "has not been pushed" in shop.fw("push --check", 3)


def test_warnings_are_passed_on_once_and_update_notices_are_not(shop):
    program = shop.bin / "gh"
    lines = "printf '! First problem\\nwarning: second problem\\nA new release of gh is available\\n' >&2\nexec "
    program.write_text(program.read_text().replace("exec ", lines))
    output = shop.fw(PUSH)
    assert [output.count(text) for text in ("First problem", "second problem", "new release")] == [1, 1, 0]
