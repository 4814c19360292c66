"""``ansible-vault`` asks for the password of a label."""

import sys
from importlib.metadata import version
from pathlib import Path

import pytest

from harness.pages.helper_matrix import Matrix

from .conftest import Helpers
from .programs import Place

pytestmark = pytest.mark.external

pytest.importorskip("ansible", reason="ansible-core is not installed")


class Ansible:
    """A file that is encrypted with the password of the label ``dev``, and the call that shows it."""

    def __init__(self, helpers: Helpers, home: Path) -> None:
        self.helpers = helpers
        self._place = Place(helpers, home)
        self._client = helpers.install("factorywager-client", "ansible")
        self._file = self._place.write("vars.yml", "hello: world\n")
        helpers.set("ansible:dev", "made-up")
        self("encrypt")
        assert b"world" not in self._file.read_bytes()

    def __call__(self, verb: str = "view") -> str:
        program = str(Path(sys.executable).with_name("ansible-vault"))
        argv = [program, verb, "--vault-id", f"dev@{self._client}", str(self._file)]
        return " ".join(self._place.run(argv, PYTHONWARNINGS="ignore").split())


@pytest.fixture
def ansible(helpers: Helpers, tmp_path: Path) -> Ansible:
    return Ansible(helpers, tmp_path / "work")


def _saw(matrix: Matrix, **cells: str) -> None:
    matrix.saw("ansible-vault", version("ansible-core"), **cells)


@pytest.mark.long
def test_the_stored_password_decrypts_an_ansible_vault_file(ansible: Ansible) -> None:
    assert "hello: world" in ansible()


@pytest.mark.long
@pytest.mark.parametrize(
    ("column", "said"),
    [
        ("store_locked", "the vault is locked"),
        ("secret_missing", "did not find a secret for vault-id=dev"),
        ("multiline_value", "the value contains a newline"),
    ],
)
def test_ansible_vault_shows_the_reason_if_the_password_is_locked_missing_or_multiline(
    ansible: Ansible, matrix: Matrix, column: str, said: str
) -> None:
    if column == "store_locked":
        ansible.helpers.lock()
    elif column == "secret_missing":
        ansible.helpers.command.fw("delete --service com.factorywager.helpers ansible:dev")
    else:
        ansible.helpers.set("ansible:dev", "made-up\nmore")
    answer = ansible()
    assert said in answer
    assert "hello" not in answer
    assert "more" not in answer
    _saw(matrix, **{column: f"`{said}`"})
