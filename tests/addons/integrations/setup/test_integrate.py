"""`factorywager integrate`: what it rejects and keeps, and that an undo always restores files byte for byte."""

import errno
import json
import os
import shutil
from base64 import b64encode
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup import npm
from factorywager.addons.integrations.setup.difference import format_diff
from factorywager.errors import AccessDeniedError
from factorywager.running.npm_files import list_missing_variables

from .conftest import Helpers
from .integrating import prepared, texts_of
from .programs import Place


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    return prepared(helpers, tmp_path)


# --- what is refused, and what is left alone ----------------------------------------------------


@pytest.mark.parametrize(
    ("tool", "file", "text", "said"),
    [
        (
            "docker",
            "docker/config.json",
            '{"credHelpers": {"ghcr.io": "pass"}}',
            "already uses the credential helper pass",
        ),
        ("docker", "docker/config.json", '{"auths": ', "does not contain a valid JSON object"),
        ("aws", "aws/config", "[profile work]\nsso_session = x\n", "gets its credentials from another source"),
        ("cargo", "cargo/config.toml", 'registry.global-credential-providers = ["x"]\n', "global-credential-providers"),
        ("cargo", "cargo/config.toml", 'registry.default = "x"\n', "not defined as"),
        ("kubectl", "kubeconfig", "users:\n- name: work\n  user:\n    username: a\n", "unsupported kind"),
        ("kubectl", "kubeconfig", "users: [{name: work, user: {token: a}}]\n", "no users found"),
        (
            "ansible",
            "ansible.cfg",
            "[defaults]\nvault_password_file = x\n",
            "another source of Ansible Vault passwords",
        ),
        ("terraform", "terraformrc", 'credentials_helper "x" {}\n', "another credentials helper"),
        ("git", "gitconfig", "[user]\n\tname = x \\", "ends with a backslash"),
        ("npm", "npmrc", "//example.com/:_authToken=${NPM_TOKEN}\n", "come from an environment variable"),
        ("google", "google.json", '{"type": "service_account"}', "does not support credential helpers for accounts"),
        ("pip", "pip.conf", "[global]\nkeyring-provider = disabled\n", "keyring-provider is already set to disabled"),
        ("uv", "uv.toml", 'keyring-provider = "disabled"\n', "keyring-provider is already set to disabled"),
    ],
)
def test_integrate_rejects_a_conflicting_configuration_without_changes(
    place: Place, tool: str, file: str, text: str, said: str
) -> None:
    path = place.write(file, text)
    targets = {"docker": ["ghcr.io"], "aws": ["work"], "kubectl": ["work"], "npm": ["example.com"]}.get(tool, [])
    done = place.fw("integrate", tool, *targets, status=14 if "valid JSON" in said else 12)
    assert said in done.err
    assert path.read_text() == text


@pytest.mark.external
def test_the_diff_of_a_one_line_docker_config_shows_no_credentials(place: Place) -> None:
    """Its members are written on lines of their own then, the logins of other registries among them."""
    moved, stays = (b64encode(f"me:made-up-{number}".encode()).decode() for number in (1, 2))
    logins = {"ghcr.io": {"auth": moved}, "example.com": {"auth": stays, "identitytoken": "made-up-3"}}
    place.write("docker/config.json", json.dumps({"auths": logins}))
    for done in (place.fw("integrate docker ghcr.io"), place.fw("integrate docker --undo")):
        assert b'"ghcr.io": "factorywager"' in done.out
        assert not [each for each in (moved, stays, "made-up") if each in done.text]


def test_format_diff_hides_the_value_of_a_config_line_that_only_moved() -> None:
    assert format_diff("a = 1\nb = 2\n", "b = 2\na = 1\nc = 3\n") == ["+ b = …", "- b = …", "+ c = 3"]


def test_a_missing_kubeconfig_is_reported_as_file_not_found(place: Place) -> None:
    done = place.fw("integrate kubectl", status=3)
    assert "file not found" in done.err


def test_a_mistyped_tool_gets_a_suggestion_and_is_not_echoed(place: Place) -> None:
    done = place.fw("integrate dokcer", status=2)
    assert done.err == "error: unknown tool\nhint: did you mean `fw integrate docker`?\n"
    assert "hint: use one of: git, docker, " in place.fw("integrate 0123456789", status=2).err


def test_integrate_ansible_appends_each_new_label_to_vault_identity_list(place: Place) -> None:
    before = "[defaults]\nvault_identity_list = a@~/one,a@~/two\n# mine\n"
    file = place.write("ansible.cfg", before)
    for label in ("dev", "prod", "prod"):
        place.fw("integrate ansible", label)
    program = shutil.which("factorywager-client", path=place.helpers.env["PATH"])
    line = f"vault_identity_list = a@~/one, a@~/two, dev@{program}, prod@{program}"
    assert file.read_text() == f"[defaults]\n{line}\n# mine\n"
    assert "another source of Ansible Vault passwords" in place.fw("integrate ansible a", status=12).err
    place.fw("integrate ansible --undo")
    assert file.read_text() == before


def test_integrate_rejects_the_service_option(place: Place) -> None:
    before = texts_of(place)
    place.fw("integrate git --service com.example", status=2)
    assert texts_of(place) == before


@pytest.mark.external
def test_integrate_warns_if_the_tool_would_use_another_store(place: Place) -> None:
    assert "FACTORYWAGER_STORE" not in place.fw("integrate git --store vault").output  # it is the one in use
    place.helpers.env["FACTORYWAGER_STORE"] = "memory"
    assert "set FACTORYWAGER_STORE=vault in its environment" in place.fw("integrate ansible --store vault").output


@pytest.mark.external
def test_a_dry_run_changes_nothing(place: Place) -> None:
    place.write("gitconfig", "[user]\n")
    before = texts_of(place)
    assert "+ [credential]" in place.fw("integrate git --dry-run").output
    assert texts_of(place) == before
    place.fw("integrate git --undo", status=3)


@pytest.mark.external
def test_undo_keeps_later_changes_to_the_file(place: Place) -> None:
    file = place.write("gitconfig", "[user]\n\tname = a\n")
    place.fw("integrate git")
    file.write_text(file.read_text().replace("name = a", "name = b") + "[core]\n\tbare = true\n")
    place.fw("integrate git --undo")
    assert file.read_text() == "[user]\n\tname = b\n[core]\n\tbare = true\n"


@pytest.mark.external
def test_undo_can_be_repeated_after_it_failed_to_remove_a_file(place: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    place.fw("integrate git")
    file, unlink = place.home / "gitconfig", os.unlink

    def refuse(path: str) -> None:
        if path == str(file):
            raise OSError(errno.EROFS, os.strerror(errno.EROFS), path)
        unlink(path)

    with monkeypatch.context() as disk:
        disk.setattr(os, "unlink", refuse)
        done = place.fw("integrate git --undo", status=AccessDeniedError.exit_status)
    assert "read-only file system" in done.err
    place.fw("integrate git --undo")
    assert not file.exists()


@pytest.mark.external
def test_integrate_undo_fails_if_the_user_edited_the_config_lines_that_fw_added(place: Place) -> None:
    file = place.write("gitconfig", "")
    place.fw("integrate git")
    file.write_text("[credential]\n\thelper = factorywager --timeout 5\n")
    done = place.fw("integrate git --undo", status=12)
    assert "has been edited since" in done.err
    assert "--timeout 5" in file.read_text()


@pytest.mark.long
def test_doctor_reports_helpers_and_plaintext_added_after_integrate(place: Place) -> None:
    config = place.write("gitconfig", "")
    place.fw("integrate git")
    place.fw("integrate docker ghcr.io")
    assert len(said := _doctor(place)) == 2, said
    config.write_text(config.read_text() + "\thelper = store\n")
    login = {"example.com": {"auth": "YWxpY2U6bWFkZS11cA=="}}
    place.write("docker/config.json", json.dumps({"credHelpers": {"ghcr.io": "factorywager"}, "auths": login}))
    git, docker = _doctor(place)
    assert "git also uses store" in git
    assert "config.json still contains 1 plaintext secret" in docker
    assert "made-up" not in docker


@pytest.mark.external
def test_doctor_reports_a_helper_program_that_no_longer_exists(place: Place) -> None:
    file = place.write("gitconfig", "")
    place.fw("integrate git")
    file.write_text(file.read_text().replace("/git-credential", "/old/git-credential"))
    assert "old/git-credential-factorywager, which no longer exists" in _doctor(place)[0]


def _doctor(place: Place) -> list[str]:
    """What it says of git and docker, each on a line."""
    done = place.helpers.command.fw("doctor --json", env=place.helpers.env)
    found = done.json()["sections"]["helpers"]
    return [each["detail"] for each in found if each["what"] in ("git", "docker")]


def test_integrate_reports_a_helper_that_is_not_in_path(place: Place) -> None:
    (place.helpers.path / "git-credential-factorywager").unlink()
    done = place.fw("integrate git", status=17)
    assert "git-credential-factorywager is not in PATH" in done.err
    place.write("gitconfig", "[credential]\n\thelper = factorywager\n")
    assert "yes, but it does not work; run `fw doctor`" in place.fw("integrate --list").output


def test_an_npmrc_from_an_earlier_version_works_and_is_updated() -> None:
    """Its variable stopped Yarn 1, and pnpm before 11 ignored the whole file."""
    paths = ["list", ".npmrc"]
    earlier = "//example.com/:_authToken=${fw://com.factorywager.helpers/npm%3Aexample.com?}\n"
    reference = "fw://com.factorywager.helpers/npm%3Aexample.com"
    assert list_missing_variables("", earlier) == {reference: reference}
    listed, renewed = npm.change(paths, [None, earlier], [], "factorywager").texts
    assert listed is not None
    assert renewed is not None
    assert "${" not in renewed
    assert list_missing_variables(listed, renewed) == {"npm_config_//example.com/:_authToken": reference}
    assert npm.change(paths, [listed, renewed], [], "factorywager").texts == (listed, renewed)


def test_stored_npm_token_is_not_supplied_if_npmrc_has_a_newer_token_for_the_registry() -> None:
    listed, _ = npm.change(["list", ".npmrc"], [None, "//a.example/:_authToken=old\n"], [], "factorywager").texts
    assert list_missing_variables(listed or "", "//a.example/:_authToken=new\n") == {}


@pytest.mark.external
def test_integrate_updates_a_kubectl_plugin_entry_from_an_earlier_version(place: Place) -> None:
    """kubectl before 1.22, such as Debian 12's, does not know `v1`."""
    place.helpers.set("kubectl:work", "made-up")
    file = place.write("kubeconfig", "users:\n- name: work\n  user: {}\n")
    place.fw("integrate kubectl work")
    now = file.read_text()
    file.write_text(now.replace("k8s.io/v1beta1", "k8s.io/v1"))
    place.fw("integrate kubectl")
    assert file.read_text() == now


@pytest.mark.external
def test_the_keyring_script_works_after_fw_is_reinstalled_elsewhere(place: Place) -> None:
    """As with another version of Python, or by pipx in place of pip."""
    place.fw("integrate pip")
    (script,) = place.helpers.path.glob("keyring")
    now = script.read_text()
    script.write_text(now.replace(str(place.helpers.path), "/gone"))
    assert "usage: factorywager-keyring" in place.run([str(script), "--help"])
    script.write_text('#!/bin/sh\n# made by `factorywager integrate`\nexec /gone/factorywager-keyring "$@"\n')
    done = place.helpers.command.fw("doctor --json", env=place.helpers.env)
    assert "runs /gone/factorywager-keyring, which no longer exists" in done.text
    place.fw("integrate pip")
    assert script.read_text() == now


@pytest.mark.parametrize("others", [{}, {"other": {"args": ["made-up"]}}])
def test_added_json_is_shown_with_its_commas_and_brackets(others: dict[str, object]) -> None:
    added = {"new": {"command": "fw", "args": ["mcp", "--quiet"]}}
    before, after = (json.dumps({"servers": each}) for each in (others, others | added))
    shown = "".join(line[1:] for line in format_diff(before, after, punctuate=True) if line[0] == "+")
    assert json.loads(f"{{{shown}}}") == (added if others else {"servers": added})
