"""One use of `protect`, a remote store, each host of `push`, and a scan in another code page, on Windows."""

import json
from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine
from harness.servers.openbao import Development

pytestmark = pytest.mark.long  # Windows starts slowly

SECRET, PHRASE = "made-up-9f8Qz7Lk2Xw4", "made-up-words-of-a-phrase"


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    return WindowsProject(wine, tmp_path, monkeypatch)


def test_a_protected_secret_needs_its_passphrase(project: WindowsProject) -> None:
    project.declare("[secrets.API_TOKEN]\n", API_TOKEN=SECRET)
    Path("phrase").touch(0o600)
    Path("phrase").write_text(PHRASE)
    project.fw("protect API_TOKEN --passphrase-file phrase")
    assert project.fw("get API_TOKEN --no-input", status=5).out == b""
    console = project.console("get", "API_TOKEN")
    console.expect("assphrase:")
    console.type(f"{PHRASE}\r")
    console.expect(SECRET)
    assert console.end() == 0


def test_openbao_is_reached_over_tls(project: WindowsProject, tmp_path: Path) -> None:
    server = Development(tmp_path)
    try:
        project.env |= {"BAO_ADDR": server.secure_address, "BAO_TOKEN": server.api.token}
        trusted = {"BAO_CACERT": project.wine.path(server.authority.file)}
        project.fw("--store openbao set token", stdin=SECRET, env=trusted)
        assert project.fw("--store openbao get token", env=trusted).out.strip() == SECRET.encode()
        assert "certificate" in project.fw("--store openbao get token", status=17).err
    finally:
        server.stop()


@pytest.mark.parametrize(
    ("host", "program"),
    [("github", "gh"), ("vercel --environment preview", "vercel"), ("cloudflare", "wrangler"), ("fly", "fly")],
)
def test_push_calls_a_mock_of_the_host_s_cli(host: str, program: str, project: WindowsProject, tmp_path: Path) -> None:
    """The mock is a batch file, as npm installs them."""
    project.declare("[secrets.API_TOKEN]\n", API_TOKEN=SECRET)
    state, path = tmp_path / "host.json", project.wine.path
    state.write_text(json.dumps({"secrets": {}, "faults": {}, "calls": [], "time": 0}))
    mock = Path(__file__).parents[2] / "addons/push/fake_cli.py"
    (tmp_path / f"{program}.cmd").write_text(f'@"{project.python}" "{path(mock)}" "{path(state)}" {program} %*\r\n')
    Path("fly.toml").write_text('app = "shop"\n')
    Path("wrangler.toml").write_text('name = "shop"\n')
    project.fw(f"push {host} --yes --profile default", env={"WINEPATH": path(tmp_path)})
    assert json.loads(state.read_text())["secrets"]["API_TOKEN"]["value"] == SECRET


def test_a_scan_finds_a_value_in_the_console_s_code_page(project: WindowsProject) -> None:
    value = "Grüße-für-2027Kq7x"
    project.declare("[secrets.DB_PASSWORD]\n", DB_PASSWORD=value)
    Path("app.log").write_bytes(f"login with {value} failed".encode("cp437"))
    project.fw("scan app.log", status=20)


def test_status_and_doctor_suggest_factorywager_instead_of_fw(project: WindowsProject) -> None:
    project.declare("[secrets.API_TOKEN]\n", API_TOKEN=SECRET)
    for line in ("team init ada", "allow", "team push --yes"):
        project.fw(line)
    project.fw("set API_TOKEN", stdin="made-up-own-3Lm8Qx7Z")
    status, doctor = (
        project.wine.python("-m", "factorywager", *words, env=project.env).text
        for words in (["status"], ["doctor", "--all"])
    )
    assert "`factorywager " in status
    assert "`fw " not in status + doctor
