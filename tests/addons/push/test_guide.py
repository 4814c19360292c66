"""`fw push` at a terminal, as docs/guides/deploy.md shows it, and the format of its record."""

import json
import re
from pathlib import Path

import pytest

from harness.pages.journey import parts
from harness.terminal import at_terminal

from .project import NEW, PRODUCTION

pytestmark = pytest.mark.external


def test_the_guide_shows_the_real_output(shop):
    page = parts("../guides/deploy.md")
    del page["Your own server"]  # tests/stores/team/test_page.py follows it
    blocks = re.findall(r"^```console\n(.*?)^```", "".join(page.values()), re.M | re.S)
    for line, *expected in (step.splitlines() for step in re.split(r"^\$ fw ", "".join(blocks), flags=re.M)[1:]):
        if line.startswith("set"):
            assert expected[0] in shop.fw(line, stdin=NEW).output.splitlines()  # the result differs without a terminal
            continue
        if "--check" in line:
            assert sorted(shop.fw(line).output.splitlines()) == sorted(expected)
            continue
        if "--force" in line:
            shop.set_on_host("MAIL_PASSWORD", "theirs")
        terminal = at_terminal(shop, *line.split())
        terminal.expect("[y/N]")
        terminal.type("y\r")
        terminal.end()
        assert [each for each in expected if each not in terminal.screen] == [], terminal.screen
        assert "pushing to Vercel project shop, production (profile production): 0 of " in terminal.screen
    assert shop.values == PRODUCTION | {"STRIPE_SECRET_KEY": NEW}


@pytest.mark.parametrize(("answer", "message"), [("", "nothing was pushed"), ("y", "MAIL_PASSWORD just changed")])
def test_push_keeps_a_secret_that_is_set_on_the_host_during_the_confirmation_prompt(shop, answer, message):
    terminal = at_terminal(shop, "push", "vercel", "--profile", "production")
    terminal.expect("[y/N]")
    shop.set_on_host("MAIL_PASSWORD", "theirs")
    terminal.type(f"{answer}\r")
    assert terminal.end() not in (0, 22)
    assert message in terminal.screen, terminal.screen
    assert shop.values == {"MAIL_PASSWORD": "theirs"}, terminal.screen


def test_the_example_record_can_be_read(pushed):
    example = Path(__file__).with_name("record.json").read_text("utf-8")
    real, expected = (json.loads(text)["targets"][0] for text in (pushed.record.read_text(), example))
    varying = dict.fromkeys(("root", "repository", "secrets", "entries"))
    assert expected | varying == real | varying
    assert expected["repository"].keys() == real["repository"].keys()
    own = expected | {"repository": real["repository"]}
    pushed.record.write_text(json.dumps(json.loads(example) | {"targets": [own]}))
    assert pushed.plan("--check", status=20)["MAIL_PASSWORD"] == "changed"
