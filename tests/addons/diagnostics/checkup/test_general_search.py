"""`fw checkup` finds credentials at paths that it does not know, and not those of other people."""

import os
import random
import re
import string
from base64 import b64encode
from collections.abc import Mapping
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from factorywager.addons.diagnostics.checkup import reading
from factorywager.addons.diagnostics.checkup.findings import Exposure
from factorywager.addons.diagnostics.checkup.search import search_files
from factorywager.flow.progress import ignore_progress
from harness.runner import git


def _make_key(encryption: serialization.KeySerializationEncryption) -> str:
    key = ec.derive_private_key(7**80, ec.SECP256R1())
    return key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption).decode()


KEY = _make_key(serialization.NoEncryption())
LOCKED = _make_key(serialization.BestAvailableEncryption(b"made-up"))
ONE_LINE_KEY = KEY.replace("\n", "\\n")
BASIC = b64encode(b"ada:r8Tk2mQz7Lw4Xv9B").decode()

# «a32» stands for 32 random letters and digits, «h32» for hexadecimal digits and «u32» for capitals.
EXPOSED = {
    ".bash_history": "ls\nexport GITHUB_TOKEN=ghp_«a36»\ncd",
    ".zsh_history": ": 1766000000:0;curl -H 'Authorization: Bearer «a40»' https://api.internal/",
    ".local/share/fish/fish_history": "- cmd: mysql -u root -p«a14» shop\n  when: 1766000000",
    ".psql_history": "ALTER USER shop WITH PASSWORD '«a14»';",
    ".python_history": "client = OpenAI(api_key='sk-proj-«a60»')",
    ".mysql_history": "CREATE\\040USER\\040a\\040IDENTIFIED\\040BY\\040'«a14»';",
    ".curlrc": 'user = "ada:«a16»"',
    ".openai": "«a40»",
    ".config/restic/password": "four words made up",
    ".config/nvim/init.lua": 'api_key = "sk-proj-«a60»"',
    ".config/io.datasette.llm/keys.json": '{"mistral": "«a32»"}',
    ".exports": "export NPM_TOKEN=npm_«a36»",
    ".zsh/work.zsh": "export JIRA_API_TOKEN=«a24»",
    ".local/bin/backup": "#!/bin/sh\ncurl -u admin:«a20» https://nas.internal/",
    ".sentryclirc": "[auth]\ntoken=«h64»",
    ".s3cfg": "[default]\nsecret_key = «a40»",
    ".yarnrc.yml": "npmAuthToken: «a36»",
    ".bunfig.toml": '[install.scopes]\nacme = { token = "«a36»", url = "https://npm.internal/" }',
    ".databrickscfg": "[DEFAULT]\ntoken = dapi«h32»",
    ".wakatime.cfg": "[settings]\napi_key = «h8»-«h4»-«h4»-«h4»-«h12»",
    ".msmtprc": "account work\nuser ada\npassword «a16»",
    ".muttrc": 'set imap_pass = "«a16»"',
    ".authinfo": "machine smtp.internal login ada password «a16»",
    ".smbcredentials": "username=ada\npassword=«a12»",
    ".passwd-s3fs": "AKIA«u16»:«a40»",
    ".vault_pass": "«a20»",
    ".ansible/vault_password.txt": "«a20»",
    ".kaggle/kaggle.json": '{"username":"ada","key":"«h32»"}',
    ".claude/settings.json": '{"env": {"ANTHROPIC_AUTH_TOKEN": "«a40»"}}',
    ".claude/.credentials.json": '{"claudeAiOauth":{"accessToken":"sk-ant-oat01-«a93»AA"}}',
    ".codex/auth.json": '{"OPENAI_API_KEY": "sk-proj-«a60»"}',
    ".gemini/oauth_creds.json": '{"refresh_token": "1//0«a60»"}',
    ".local/share/opencode/auth.json": '{"mistral": {"type": "api", "key": "«a32»"}}',
    ".local/share/python_keyring/keyring_pass.cfg": f"[shop]\nada = \n\t{BASIC}",
    ".config/github-copilot/apps.json": '{"github.com:Iv1.1":{"user":"ada","oauth_token":"ghu_«a36»"}}',
    ".config/netlify/config.json": '{"users": {"u1": {"auth": {"token": "«a43»"}}}}',
    ".config/.wrangler/config/default.toml": 'oauth_token = "«a43».«a43»"',
    ".config/configstore/firebase-tools.json": '{"tokens": {"refresh_token": "1//0«a60»"}}',
    ".config/hcloud/cli.toml": '[[contexts]]\nname = "a"\ntoken = "«a64»"',
    ".config/doctl/config.yaml": "auth-contexts:\n  work: dop_v1_«h64»",
    ".config/ngrok/ngrok.yml": "agent:\n  authtoken: «a27»_«a21»",
    ".config/sops/age/keys.txt": "# created: 2026\nAGE-SECRET-KEY-1«u58»",
    ".config/mise/config.toml": '[env]\nSHOP_API_KEY = "«a32»"',
    ".config/rclone/rclone.conf": "[box]\ntype = sftp\npass = «a38»",
    ".config/containers/auth.json": f'{{"auths": {{"r.internal": {{"auth": "{BASIC}"}}}}}}',
    ".config/helm/registry/config.json": f'{{"auths": {{"r.internal": {{"auth": "{BASIC}"}}}}}}',
    ".config/helm/repositories.yaml": "repositories:\n- name: a\n  password: «a16»",
    ".config/pnpm/rc": "//npm.internal/:_authToken=«a36»",
    ".config/pypoetry/auth.toml": '[pypi-token]\ninternal = "«a40»"',
    ".config/composer/auth.json": '{"bearer": {"repo.internal": "«a40»"}}',
    ".config/Code/User/settings.json": '{"sonar.token": "«h40»"}',
    ".config/filezilla/sitemanager.xml": f'<Server><Pass encoding="base64">{BASIC}</Pass></Server>',
    ".config/wireguard/wg0.conf": "[Interface]\nPrivateKey = «a43»=",
    ".railway/config.json": '{"user": {"token": "rw_Fe26.2**«h64»*«a22»"}}',
    ".fly/config.yml": "access_token: fo1_«a43»",
    ".pulumi/credentials.json": '{"accessTokens": {"https://api.pulumi.com": "pul-«h40»"}}',
    ".bundle/config": '---\nBUNDLE_GEMS__INTERNAL: "ada:«a16»"',
    ".nuget/NuGet/NuGet.Config": '<add key="ClearTextPassword" value="«a32»" />',
    ".azure/msal_token_cache.json": '{"RefreshToken": {"a": {"secret": "1.«a200»"}}}',
    ".kube/staging.yaml": "kind: Config\nusers:\n- name: a\n  user:\n    token: «a40»",
    ".aws/credentials.bak": "[default]\naws_secret_access_key = «a40»",
    ".oci/oci_api_key.pem": KEY,
    ".cache/huggingface/stored_tokens": "[work]\nhf_token = hf_«a34»",
    "snap/doctl/2/.config/doctl/config.yaml": "access-token: dop_v1_«h64»",
    "Library/Application Support/doctl/config.yaml": "access-token: dop_v1_«h64»",
    "AppData/Roaming/netlify/Config/config.json": '{"auth": {"token": "«a43»"}}',
    "Downloads/shop-4f2a91c07b3e.json": f'{{"type": "service_account", "private_key": "{ONE_LINE_KEY}"}}',
    "Downloads/bastion.pem": KEY,
    "Downloads/ada_accessKeys.csv": "\ufeffAccess key ID,Secret access key\r\nAKIA«u16»,«a40»\r",
    "Downloads/Chrome Passwords.csv": "name,url,username,password,note\na,https://a.internal/,ada,«a12»,",
    "Downloads/github-recovery-codes.txt": "«h5»-«h5»\n«h5»-«h5»\n«h5»-«h5»\n«h5»-«h5»",
    "Documents/notes.md": "The staging password is «a16»",
    "Desktop/token.txt": "«a40»",
    "infra/terraform.tfvars": 'github_token = "ghp_«a36»"',
    "infra/terraform.tfstate": '{"resources": [{"instances": [{"attributes": {"password": "«a20»"}}]}]}',
    "shop/package.json": '{"scripts": {"deploy": "vercel --token «a24»"}}',
    "shop/auth.json": '{"http-basic": {"repo.internal": {"username": "ada", "password": "«a20»"}}}',
    "shop/config/master.key": "«h32»",
    "shop/.claude/settings.local.json": '{"permissions": {"allow": ["Bash(GH_TOKEN=ghp_«a36» gh pr list)"]}}',
    "shop/.streamlit/secrets.toml": 'db_password = "«a16»"',
    "shop/compose.override.yml": "services:\n  a:\n    environment:\n      - STRIPE_KEY=sk_live_«a24»",
    "shop/shop/local_settings.py": 'SECRET_KEY = "«a50»"',
    "shop/src/main/resources/application-local.properties": "spring.datasource.password=«a16»",
    "shop/.env.keys": "DOTENV_PRIVATE_KEY=«h64»",
}
HARMLESS = {
    ".bash_history": 'export GITHUB_TOKEN="$(gh auth token)"\ngit checkout «h40»\nssh-keygen -t ed25519',
    ".zsh_history": ": 1:0;kubectl get secret db-creds-7f9c8d5b6 -o yaml\n: 1:0;gpg --recv-keys «h40»",
    ".config/app/installation": "«h32»",
    ".m2/settings.xml": "<password>{«a43»=}</password>",
    ".config/sops/age/keys.txt": "AGE-PLUGIN-YUBIKEY-1«u30»",
    "shop/config/credentials.yml.enc": "«a200»--«a16»--«a22»==",
    ".config/git/work": "[user]\n\tsigningkey = 3AA5C34371567BD2",
    ".config/app/config.json": '{"clientId": "«h32»", "machineId": "«h64»", "publicKey": "«a43»="}',
    ".config/google-chrome/First Run": "",
    ".config/google-chrome/Default/state.json": '{"token": "«a40»"}',
    ".config/Slack/Local State": '{"os_crypt": {"key_token": "«a60»"}}',
    ".vscode/extensions/a/config.json": '{"apiKey": "«a32»"}',
    ".cargo/registry/src/a/key.pem": KEY,
    ".pyenv/versions/3.12/keycert.pem": KEY,
    ".cache/pip/a/b/token": "«a40»",
    "go/pkg/mod/a.internal/b@v1.2.3/server.key": KEY,
    "vault/vault.header": "",
    "vault/vault-1.key": "«a44»",
    "Downloads/locked.pem": LOCKED,
    "Downloads/host.key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5«a48»",
    "shop/package.json": "{}",
    "shop/.env": "VITE_SENTRY_DSN=https://«h32»@o1.ingest.sentry.io/2\nPOSTGRES_PASSWORD=postgres",
    "shop/netlify.toml": 'NEXT_PUBLIC_MAPS_KEY = "AIza«a35»"',
    "shop/android/google-services.json": '{"mobilesdk_app_id": "1", "api_key": [{"current_key": "AIza«a35»"}]}',
    "shop/terraform.tfvars.example": 'github_token = "ghp_«a36»"',
    "shop/tests/server.key": KEY,
    "shop/vendor/a/.env": "API_TOKEN=«a32»",
    "shop/env/pyvenv.cfg": "",
    "shop/env/share/key.pem": KEY,
}


def write_files(home: Path, files: Mapping[str, str]) -> None:
    draw = random.Random(60)
    letters = {
        "a": string.ascii_letters + string.digits,
        "h": "0123456789abcdef",
        "u": string.ascii_uppercase + "234567",
    }
    for name, text in files.items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        filled = re.sub(r"«(.)(\d+)»", lambda each: "".join(draw.choices(letters[each[1]], k=int(each[2]))), text)
        (home / name).write_bytes(f"{filled}\n".encode())


def find_rows(home: Path, **environment: str) -> dict[str, Exposure]:
    found = search_files([str(home)], environment, 300, ignore_progress)
    assert found.gaps == []
    return {os.path.relpath(file, home).replace(os.sep, "/"): each for each in found.exposures for file in each.files}


@pytest.fixture
def laptop() -> Path:
    return Path(os.environ["HOME"])


@pytest.mark.parametrize("has_engine", [True, False])
def test_credentials_are_found_at_any_path(has_engine: bool, laptop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if not has_engine:
        monkeypatch.setattr(reading, "_start_detector", lambda: None)
    write_files(laptop, EXPOSED)
    assert find_rows(laptop).keys() == EXPOSED.keys()


def test_public_values_and_other_peoples_files_are_no_findings(laptop: Path) -> None:
    write_files(laptop, HARMLESS)
    assert sorted(find_rows(laptop)) == []


def test_checkup_finds_config_files_that_variables_locate_outside_the_home_directory(
    laptop: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    away = tmp_path_factory.mktemp("away")
    write_files(away, {"config/doctl/config.yaml": "access-token: «a40»", "account.json": '{"client_secret": "«a24»"}'})
    variables = {"XDG_CONFIG_HOME": str(away / "config"), "GOOGLE_APPLICATION_CREDENTIALS": str(away / "account.json")}
    assert sorted(str(each.tool) for each in find_rows(laptop, **variables).values()) == ["doctl", "other"]


@pytest.mark.external  # git
def test_checkup_ignores_secrets_that_other_authors_committed_to_a_cloned_repository(laptop: Path) -> None:
    write_files(laptop, {".gitconfig": "[user]\n\tname = Ada\n\temail = ada@shop.test"})
    committed = {".env": "API_TOKEN=«a32»", "deploy/key.pem": KEY, "tests/.env": "API_TOKEN=«a32»", "app.yml": "a: 1"}
    for name, author in (("theirs", "Bob <bob@shop.test>"), ("mine", "A. L. <Ada@shop.test>")):
        write_files(laptop / name, committed)
        for line in ("init -q", "add .", "remote add origin https://git.test/shop"):
            git(laptop / name, line)
        git(laptop / name, "commit -qm first --author", author)
    write_files(laptop / "theirs", {".env.local": "API_TOKEN=«a32»", "app.yml": "api_token: «a32»"})
    (laptop / "theirs/deploy/key.pem").write_bytes(f"{KEY}\n".replace("\n", "\r\n").encode())  # as on Windows
    assert {name: each.is_committed for name, each in find_rows(laptop).items()} == {
        "theirs/.env.local": False,
        "theirs/app.yml": False,
        "mine/.env": True,
        "mine/deploy/key.pem": True,
    }
    assert find_rows(laptop / "theirs/deploy") == {}
