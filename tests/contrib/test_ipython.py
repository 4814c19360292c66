"""Real notebooks in a real kernel, and what is saved in them."""

from pathlib import Path

import nbformat
import pytest
from nbclient import NotebookClient
from nbclient.exceptions import CellExecutionError

from factorywager.blocking import Secrets

pytestmark = pytest.mark.external

VALUE = "made-up & long\n密码 of two lines"


@pytest.fixture
def directory(vault: Path, tmp_path: Path) -> Path:
    """A project with a secret, and with a value that is none."""
    (tmp_path / "factorywager.toml").write_text(
        '[project]\nname = "com.example.shop"\n[secrets.API_KEY]\n'
        '[secrets.REGION]\nsecret = false\ndefault = "eu-central"\n'
    )
    Secrets().set("com.example.shop", "api-key", VALUE)
    return tmp_path


def _run(directory: Path, *cells: str) -> str:
    """Run a notebook; the notebook as its file would be."""
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(cell) for cell in cells])
    client = NotebookClient(
        notebook, timeout=60, kernel_name="python3", resources={"metadata": {"path": str(directory)}}
    )
    client.execute()
    return nbformat.writes(notebook)


@pytest.mark.long
def test_notebook_can_use_secrets_but_saves_them_masked(directory: Path) -> None:
    saved = _run(
        directory,
        "%load_ext factorywager",
        "%secrets",
        "assert API_KEY.endswith('two lines') and len(API_KEY) == 30\nREGION",
        "API_KEY",
        "print('printed', API_KEY)\nprint('to stderr', API_KEY, file=__import__('sys').stderr)",
        '%secrets API_KEY --env\n!echo "$API_KEY"',
        "from IPython.display import HTML, display\ndisplay(HTML(f'<b>{API_KEY}</b>'), {'key': [API_KEY]})",
        "%secrets api-key --service com.example.shop\napi_key",
        "try:\n    raise ValueError(API_KEY)\nexcept ValueError:\n    get_ipython().showtraceback()",
    )
    assert "eu-central" in saved
    assert "made-up" not in saved
    assert "two lines" not in saved.replace("endswith('two lines')", "")
    assert saved.count("[masked:API_KEY]") >= 9


@pytest.mark.long
def test_secrets_magic_reports_a_missing_secret(directory: Path) -> None:
    with pytest.raises(CellExecutionError) as failure:
        _run(directory, "%load_ext factorywager", "%secrets absent --service com.example.shop")
    assert "secret not found" in str(failure.value)
