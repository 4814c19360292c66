"""The configurations of `test_differential.py`. `differential.Servers` has their hosts, and the logins that work."""

import json
import shutil
from base64 import b64encode
from collections.abc import Collection, Mapping, Sequence
from importlib.metadata import version
from typing import NamedTuple

from contrib.index import PACKAGE
from factorywager.errors import ConflictError


class Case(NamedTuple):
    """A home directory, and what its user does. Commands are lines of sh.

    Attributes:
        name: starts with the tool, as `fw integrate` calls it.
        files: their texts, by their paths in the home directory.
        requests: commands that each send a login.
        new_login: a command that changes a login, the same with and without `fw`.
        prepare: a command for what is not in a file.
        arguments: those of `fw integrate TOOL`.
        status: the setup's exit status.
        says: a pattern that the setup must print.
        advice: a command to run after the setup, in which `\\1` is the first group of `says`.
        stays: the secrets that the setup leaves in the files.
        agrees: false if some version of the tool sends another login until the undo. The setup must say so.
        has_same_files: false if the undo writes other text than the plaintext copy has by then.
        is_in_ci: true for one ordinary case of each tool, and for those that guard against a lost or wrong login.
    """

    name: str
    files: Mapping[str, str]
    requests: Sequence[str]
    new_login: str = ""
    prepare: str = ""
    arguments: str = ""
    status: int = 0
    says: str = ""
    advice: str = ""
    stays: Collection[str] = ()
    agrees: bool = True
    has_same_files: bool = True
    is_in_ci: bool = False

    @property
    def tool(self) -> str:
        return self.name.partition("-")[0]


def _encode(login: str) -> str:
    return b64encode(login.encode()).decode()


def _format_docker(logins: Mapping[str, str | Mapping[str, str]], **settings: object) -> dict[str, str]:
    """Docker's file as Docker writes it. A login is `user:password`, or the fields of its entry."""
    auths = {key: {"auth": _encode(login)} if isinstance(login, str) else login for key, login in logins.items()}
    return {".docker/config.json": json.dumps({"auths": auths, **settings}, indent="\t")}


def _format_kubeconfig(**users: str) -> str:
    """A kubeconfig with a context for each user, whose fields are given."""
    contexts = "".join(f"- context:\n    cluster: lab\n    user: {user}\n  name: {user}\n" for user in users)
    entries = "".join(f"- name: {user}\n  user:\n    {fields}\n" for user, fields in users.items())
    return (
        "apiVersion: v1\nclusters:\n- cluster:\n    server: https://a.test\n  name: lab\n"
        f"contexts:\n{contexts}current-context: {next(iter(users))}\nkind: Config\nusers:\n{entries}"
    )


def _format_aws_keys(mark: str) -> str:
    return f"aws_access_key_id = AKIA{mark.upper()}\naws_secret_access_key = made-up-{mark}\n"


def _format_uv_index(name: str, url: str) -> str:
    return f'[[index]]\nname = "{name}"\nurl = "{url}"\ndefault = true\n'


REFUSED = ConflictError.exit_status
STAYS = "warning: .* stays in plaintext"

GIT_STORE = "[user]\n\tname = Ada\n[credential]\n\thelper = store\n"
GIT_A, GIT_B = "git ls-remote https://a.test/a.git", "git ls-remote https://a.test/b.git"
GIT_OTHER_HOST = "git ls-remote https://b.test/a.git"
GIT_LOGIN = "git ls-remote https://ada:made-up-new@a.test/a.git"

DOCKER = "docker manifest inspect a.test/team/app:1"
DOCKER_OTHER_HOST = "docker manifest inspect b.test/team/app:1"
SKOPEO = "skopeo inspect --raw docker://a.test/team/app:1"
DOCKER_LOGIN = "echo made-up-new | docker login a.test -u ada --password-stdin"
HUB = "https://index.docker.io/v1/"

CARGO_FILES = {
    ".cargo/config.toml": '[registries.co]\nindex = "sparse+https://a.test/open/"\n',
    ".cargo/credentials.toml": '[registries.co]\ntoken = "made-up-1"\n',
}
CARGO = "cargo owner --list --registry co app"
CARGO_LOGIN = "echo made-up-new | cargo login --registry co"

KUBECTL = "kubectl get --raw /version"

NPMRC = "registry=https://a.test/\n//a.test/:_authToken=made-up-1\n"

PIP_CONF, UV_TOML = ".config/pip/pip.conf", ".config/uv/uv.toml"
PIP = f"pip index versions --no-input --no-cache-dir --retries 0 {PACKAGE}"
UV = f"uv pip install --dry-run --no-cache --python python3 --target got {PACKAGE}"
# Debian 12's Python comes with pip 23.0, which the setup rejects.
HAS_NEW_PIP = [int(number) for number in version("pip").split(".")[:2]] >= [23, 1]


def _replace_password(file: str, user: str = "ada") -> str:
    """A command that types a new password into a URL, which may have none."""
    return f"sed -i -E 's|//{user}(:[^/]*)?@a.test/simple|//{user}:made-up-new@a.test/simple|' {file}"


CASES = [
    # --- git ------------------------------------------------------------------------------------
    Case(
        "git-ordinary",
        {".gitconfig": GIT_STORE, ".git-credentials": "https://ada:made-up-1%3a%40@a.test\n"},
        [GIT_A],
        GIT_LOGIN,
        is_in_ci=True,
    ),
    Case(
        "git-one-of-two-hosts",
        {".gitconfig": GIT_STORE, ".git-credentials": "https://bob:made-up-2@b.test\nhttps://ada:made-up-1@a.test\n"},
        [GIT_A, GIT_OTHER_HOST],
        arguments="a.test",
        stays=["made-up-2"],
        is_in_ci=True,
    ),
    Case(
        "git-two-accounts-on-a-host",
        {
            ".gitconfig": GIT_STORE,
            ".git-credentials": "https://ada%40work:made-up-1@a.test\nhttps://bob:made-up-2@a.test\n",
        },
        [GIT_A],
    ),
    Case(
        "git-port-and-path-in-the-xdg-file",
        {".gitconfig": f"{GIT_STORE}\tuseHttpPath = true\n", ".config/git/credentials": ""},
        ["git ls-remote https://a.test:8443/team/a.git"],
        prepare="git ls-remote https://ada:made-up-1@a.test:8443/team/a.git",
        is_in_ci=True,
    ),
    Case(
        "git-account-by-path-in-a-host-section",
        {
            ".gitconfig": f'{GIT_STORE}[credential "https://a.test"]\n\tuseHttpPath = true\n',
            ".git-credentials": "https://work:made-up-2@a.test/b.git\nhttps://ada:made-up-1@a.test/a.git\n",
        },
        [GIT_A, GIT_B],
        is_in_ci=True,
    ),
    Case(
        "git-cache-beside-a-revoked-login",
        {".gitconfig": "[credential]\n\thelper = cache\n", ".git-credentials": "https://ada:made-up-revoked@a.test\n"},
        [GIT_A],
        prepare="git ls-remote https://ada:made-up-1@a.test/a.git",
        says=r"`(git -c .*?) push`",
        advice=r"\1 ls-remote https://a.test/a.git",
        has_same_files=False,  # the working login has replaced the revoked one
        is_in_ci=True,
    ),
    Case(
        "git-account-by-username-for-a-path",
        {
            ".gitconfig": f'{GIT_STORE}[credential "https://a.test/b.git"]\n\tusername = work\n'
            '[credential "https://a.test/a.git"]\n\tusername = ada\n',
            ".git-credentials": "https://work:made-up-2@a.test\nhttps://ada:made-up-1@a.test\n",
        },
        [GIT_A, GIT_B],
        GIT_LOGIN,
    ),
    Case(
        "git-account-in-the-url",
        {".gitconfig": GIT_STORE, ".git-credentials": "https://work:made-up-2@a.test\nhttps://ada:made-up-1@a.test\n"},
        ["git ls-remote https://ada@a.test/a.git", "git ls-remote https://work@a.test/b.git"],
        GIT_LOGIN,
    ),
    Case(
        "git-second-account-logs-in",
        {".gitconfig": GIT_STORE, ".git-credentials": "https://bob:made-up-1@a.test\n"},
        [GIT_A],
        GIT_LOGIN,
    ),
    Case(
        "git-store-for-one-host",
        {
            ".gitconfig": '[credential "https://a.test"]\n\thelper = store\n',
            ".git-credentials": "https://ada:made-up-1@a.test\n",
        },
        [GIT_A],
        GIT_LOGIN,
    ),
    Case(
        "git-account-by-path-in-a-wildcard-section",
        {
            ".gitconfig": f'{GIT_STORE}[credential "https://*.test"]\n\tuseHttpPath = true\n',
            ".git-credentials": "https://work:made-up-2@a.test/b.git\nhttps://ada:made-up-1@a.test/a.git\n",
        },
        [GIT_A, GIT_B],
    ),
    Case(
        "git-account-by-path-in-a-path-section",
        {
            ".gitconfig": f'{GIT_STORE}[credential "https://a.test/work"]\n\tuseHttpPath = true\n',
            ".git-credentials": "https://ada:made-up-1@a.test\nhttps://work:made-up-2@a.test/work/b.git\n",
        },
        ["git ls-remote https://a.test/work/b.git"],
    ),
    Case(
        "git-token-by-path-for-one-user",
        {
            ".gitconfig": f"{GIT_STORE}\tuseHttpPath = true\n",
            ".git-credentials": "https://ada:made-up-2@a.test/b.git\nhttps://ada:made-up-1@a.test/a.git\n",
        },
        [GIT_A, GIT_B],
        GIT_LOGIN,
    ),
    Case(
        "git-stale-line-with-a-path",
        {
            ".gitconfig": GIT_STORE,
            ".git-credentials": "https://ada:made-up-1@a.test\nhttps://ada:made-up-2@a.test/a.git\n",
        },
        [GIT_A],
        GIT_LOGIN,
    ),
    Case(
        "git-both-files",
        {
            ".gitconfig": GIT_STORE,
            ".git-credentials": "https://ada:made-up-1@a.test\n",
            ".config/git/credentials": "https://bob:made-up-2@b.test\nhttps://bob:made-up-3@a.test\n",
        },
        [GIT_A, GIT_OTHER_HOST],
        GIT_LOGIN,
        has_same_files=False,  # all logins return to the first file
    ),
    # --- Docker ---------------------------------------------------------------------------------
    Case(
        "docker-ordinary",
        _format_docker({"a.test": "ada:made-up-1"}, detachKeys="ctrl-e,e"),
        [DOCKER, SKOPEO],
        DOCKER_LOGIN,
        is_in_ci=True,
    ),
    Case(
        "docker-url-host-and-plain-fields",
        _format_docker(
            {
                "a.test": "ada:made-up-1",
                "https://a.test/v1/": "ada:made-up-2",
                "https://b.test/v2/": {"username": "bob", "password": "made-up-3"},
            }
        ),
        [DOCKER, DOCKER_OTHER_HOST],
        has_same_files=False,  # the unused login goes to the history
        is_in_ci=True,
    ),
    Case(
        # Docker sends the session's tokens only to the real Docker Hub, so the files show where they end up.
        "docker-hub-browser-login",
        _format_docker(
            {
                "a.test": "ada:made-up-1",
                HUB: "ada:made-up-2",
                f"{HUB}access-token": "ada:made-up-access",
                f"{HUB}refresh-token": "ada:made-up-refresh",
            }
        ),
        [DOCKER],
        is_in_ci=True,
    ),
    Case(
        "docker-new-account",
        _format_docker({"a.test": "bob:made-up-1", "a.test:8443": "bob:made-up-2"}),
        [DOCKER, "docker manifest inspect a.test:8443/team/app:1"],
        DOCKER_LOGIN,
    ),
    Case(
        "docker-login-for-a-path",
        _format_docker({"a.test": "ada:made-up-1", "a.test/team": "team:made-up-2"}),
        [SKOPEO],
        status=REFUSED,
        says="only whole registries",
        stays=["made-up-1", "made-up-2"],
        is_in_ci=True,
    ),
    Case(
        "docker-only-login-for-a-path",
        _format_docker({"a.test/team": "team:made-up-1"}),
        [SKOPEO],
        status=REFUSED,
        says="only whole registries",
        stays=["made-up-1"],
        is_in_ci=True,
    ),
    Case(
        "docker-new-login-by-url",
        _format_docker({"b.test": "ada:made-up-1"}),
        [DOCKER_OTHER_HOST],
        DOCKER_LOGIN.replace("a.test", "https://b.test/v2/"),
    ),
    Case(
        "docker-colon-and-email",
        _format_docker({"a.test": {"auth": _encode("ada@corp.test:made-up-1:{\n}"), "email": "a@b"}}),
        [DOCKER, SKOPEO],
        DOCKER_LOGIN,
    ),
    # --- cargo ----------------------------------------------------------------------------------
    Case("cargo-ordinary", CARGO_FILES, [CARGO], CARGO_LOGIN, is_in_ci=True),
    Case("cargo-token-in-a-variable", CARGO_FILES, [f"CARGO_REGISTRIES_CO_TOKEN=made-up-2 {CARGO}"], is_in_ci=True),
    Case(
        "cargo-two-registries",
        {
            ".cargo/config.toml": '[registries]\nco.index = "sparse+https://a.test/open/"\n'
            'my-bot.index = "sparse+https://b.test/open/"\n',
            ".cargo/credentials.toml": '[registries.co]\ntoken = "made-up-1"\n\n'
            '[registries.my-bot]\ntoken = "Bearer made-up-2"\n',
        },
        [CARGO, CARGO.replace(" co ", " my-bot ")],
        CARGO_LOGIN,
        has_same_files=False,  # `cargo login` writes the tables in random order
    ),
    Case("cargo-token-as-an-option", CARGO_FILES, [f"{CARGO} --token made-up-2"]),
    # --- AWS ------------------------------------------------------------------------------------
    Case(
        "aws-ordinary",
        {".aws/credentials": f"[default]\n{_format_aws_keys('one')}", ".aws/config": "[default]\nregion = eu-west-1\n"},
        ["botocore https://a.test"],
        f"printf '[default]\n{_format_aws_keys('new')}' > .aws/credentials",
        is_in_ci=True,
    ),
    Case(
        "aws-one-of-two-profiles",
        {
            ".aws/credentials": f"[other]\n{_format_aws_keys('one')}[work]\n{_format_aws_keys('two')}# kept\n",
            ".aws/config": "[profile work]\nregion = eu-west-1\n",
        },
        ["AWS_PROFILE=work botocore https://a.test", "AWS_PROFILE=other botocore https://a.test"],
        arguments="work",
        stays=["made-up-one"],
    ),
    Case(
        "aws-session-and-keys-in-the-config",
        {
            ".aws/credentials": f"[Company/Dev]\n{_format_aws_keys('one')}aws_session_token = made-up-session/+==\n",
            ".aws/config": f"[profile work]\n{_format_aws_keys('two')}s3 =\n  addressing_style = path\n",
        },
        ["AWS_PROFILE=Company/Dev botocore https://a.test", "AWS_PROFILE=work botocore https://a.test"],
        f"printf '[Company/Dev]\n{_format_aws_keys('new')}' > .aws/credentials",
        has_same_files=False,  # all keys return to `credentials`
    ),
    Case(
        "aws-both-files",
        {
            ".aws/credentials": f"[default]\n{_format_aws_keys('one')}",
            ".aws/config": f"[default]\n{_format_aws_keys('two')}",
        },
        ["botocore https://a.test"],
        stays=["made-up-two"],
    ),
    Case(
        "aws-comma-in-the-secret-key",
        {".aws/credentials": "[default]\naws_access_key_id = AKIAONE\naws_secret_access_key = made-up-1,made-up-2\n"},
        ["botocore https://a.test"],
    ),
    # --- kubectl --------------------------------------------------------------------------------
    Case(
        "kubectl-ordinary",
        {".kube/config": _format_kubeconfig(ada="token: made-up-1")},
        [KUBECTL],
        "kubectl config set-credentials ada --token=made-up-new",
        is_in_ci=True,
    ),
    Case(
        "kubectl-token-beside-a-password",
        {".kube/config": _format_kubeconfig(ada="token: made-up-1", bob="password: made-up-2\n    username: bob")},
        [KUBECTL, f"{KUBECTL} --context bob"],
        stays=["made-up-2"],
    ),
    Case(
        "kubectl-token-as-an-option",
        {".kube/config": _format_kubeconfig(ada="token: made-up-1")},
        [f"{KUBECTL} --token made-up-2"],
    ),
    Case(
        "kubectl-token-file",
        {".kube/config": _format_kubeconfig(ada="token: made-up-1\n    tokenFile: ../token"), "token": "made-up-2"},
        [KUBECTL],
        status=REFUSED,
        stays=["made-up-1", "made-up-2"],
    ),
    Case(
        "kubectl-spare-token-in-a-comment",
        {".kube/config": _format_kubeconfig(ada="# token: made-up-spare\n    token: made-up-1")},
        [KUBECTL],
        stays=["made-up-spare"],
    ),
    # --- npm and pnpm ---------------------------------------------------------------------------
    Case(
        "npm-ordinary",
        {".npmrc": NPMRC},
        ["npm whoami"],
        "npm config set //a.test/:_authToken=made-up-new",
        is_in_ci=True,
    ),
    Case(
        "npm-scopes-on-one-host",
        {
            ".npmrc": "@co:registry=https://a.test/co/\n//a.test/co/:_authToken=made-up-1\n"
            f"@lab:registry=https://a.test/lab/\n//a.test/lab/:_auth={_encode('ada:made-up-2')}\n"
        },
        ["npm ping --registry https://a.test/co/", "npm ping --registry https://a.test/lab/"],
    ),
    Case(
        "npm-project-with-its-own-token",
        {".npmrc": NPMRC, "app/package.json": "{}", "app/.npmrc": "//a.test/:_authToken=made-up-2\n"},
        ["npm whoami --prefix app"],
        stays=["made-up-2"],
    ),
    Case(
        "npm-user-and-password",
        {
            ".npmrc": f'registry=https://a.test:8443/\n//a.test:8443/:username=ada\n//a.test:8443/:_password="{_encode("made-up-1")}"\n'
        },
        ["npm ping"],
    ),
    Case(
        "npm-other-userconfig",
        {".npmrc": NPMRC, "bot.npmrc": f"registry=https://a.test/\n//a.test/:_auth={_encode('bot:made-up-2')}\n"},
        ["npm ping --userconfig bot.npmrc"],
        stays=["made-up-2"],
    ),
    Case(
        "pnpm-project-with-its-own-token",
        {".npmrc": NPMRC, "app/package.json": "{}", "app/.npmrc": "//a.test/:_authToken=made-up-2\n"},
        ["cd app; pnpm whoami"],
        says="project",
        stays=["made-up-2"],
        agrees=False,
    ),
    Case(
        "pnpm-ordinary",
        {".npmrc": "registry=https://a.test/\n", ".config/pnpm/auth.ini": "//a.test/:_authToken=made-up-1\n"},
        ["pnpm whoami"],
        "pnpm config set //a.test/:_authToken made-up-new",
        is_in_ci=True,
    ),
    Case("pnpm-token-of-npm", {".npmrc": NPMRC}, ["pnpm whoami"]),
    # --- pip and uv, which share most of their setup. CI tries that part with uv, which is faster. ---
    Case(
        "pip-ordinary",
        {PIP_CONF: "[global]\ntimeout = 9\nindex-url = https://ada:made-up-1%3A@a.test/simple\n"},
        [PIP],
        _replace_password(PIP_CONF),
        is_in_ci=HAS_NEW_PIP,
    ),
    Case(
        "pip-proxy",
        {
            PIP_CONF: "[global]\nproxy = http://ada:made-up-1@proxy.test:3128\nindex-url = http://a.test/simple\n"
            "trusted-host = a.test\n"
        },
        [PIP],
        says=STAYS,
        stays=["made-up-1"],
    ),
    Case("pip-at-sign", {PIP_CONF: "[global]\nindex-url = https://ada:made-up-1@made-up-2@a.test/simple\n"}, [PIP]),
    Case(
        "pip-two-passwords-on-a-host",
        {
            PIP_CONF: "[global]\nindex-url = https://ada:made-up-1@a.test/simple\n"
            "extra-index-url = https://ada:made-up-2@a.test/other\n# https://ada:made-up-0@a.test/simple\n"
        },
        [PIP],
        says="another index",
        stays=["made-up-0"],
        agrees=False,
    ),
    Case(
        "pip-server-that-answers-403",
        {PIP_CONF: "[global]\nindex-url = https://ada:made-up-1@a.test/strict\n"},
        [PIP],
        says="403",
        agrees=False,
        is_in_ci=HAS_NEW_PIP,
    ),
    Case(
        "pip-netrc",
        {
            PIP_CONF: "[global]\nindex-url = https://ada:made-up-1@a.test/simple\n",
            ".netrc": "machine a.test login ada password made-up-2\n",
        },
        [PIP],
        says="netrc",
        stays=["made-up-2"],
        agrees=False,
    ),
    Case(
        "pip-two-users-on-a-host",
        {
            PIP_CONF: "[global]\nindex-url = https://ada:made-up-1@a.test/simple\n"
            "extra-index-url =\n    https://bob:made-up-2@a.test/other\n    https://bob:made-up-3@a.test:8443/other\n"
        },
        [PIP],
    ),
    Case(
        "pip-find-links",
        {PIP_CONF: "[global]\nno-index = true\nfind-links = https://ada:made-up-1@a.test/wheels/\n"},
        [PIP],
        says=STAYS,
        stays=["made-up-1"],
    ),
    Case(
        "uv-host-in-capitals",
        {UV_TOML: _format_uv_index("co", "https://ada:made-up-1@A.test/simple")},
        [UV],
        says=STAYS,
        stays=["made-up-1"],
    ),
    Case(
        "uv-default-port",
        {UV_TOML: _format_uv_index("co", "https://ada:made-up-1@a.test:443/simple")},
        [UV],
        says=STAYS,
        stays=["made-up-1"],
    ),
    Case(
        "uv-encoded-user",
        {UV_TOML: _format_uv_index("co", "https://ada%40corp.test:made-up-1@a.test:8443/simple")},
        [UV],
    ),
    Case(
        "uv-server-that-answers-403",
        {UV_TOML: _format_uv_index("co", "https://ada:made-up-1@a.test/strict/simple")},
        [UV],
    ),
    Case(
        "uv-two-passwords-on-a-host",
        {
            UV_TOML: _format_uv_index("co", "https://ada:made-up-1@a.test/a/simple/")
            + '[[index]]\nname = "lab"\nurl = "https://ada:made-up-2@a.test/b/simple/"\n'
        },
        [f"{UV} --index-strategy unsafe-best-match"],
    ),
    Case(
        "uv-two-passwords-in-the-pip-table",
        {
            UV_TOML: '[pip]\nindex-url = "https://ada:made-up-1@a.test/a/simple"\nextra-index-url = ["https://ada:made-up-2@a.test/b/simple"]\n'
        },
        [f"{UV} --index-strategy unsafe-best-match"],
    ),
    Case(
        "uv-ordinary",
        {UV_TOML: _format_uv_index("co", "https://ada:made-up-1%3A@a.test/simple")},
        [UV],
        _replace_password(UV_TOML),
        is_in_ci=True,
    ),
    Case(
        "uv-proxy",
        {UV_TOML: 'http-proxy = "http://ada:made-up-1@proxy.test:3128"\nindex-url = "http://a.test/simple"\n'},
        [UV],
        says=STAYS,
        stays=["made-up-1"],
        is_in_ci=True,
    ),
    Case(
        "uv-at-sign",
        {UV_TOML: _format_uv_index("co", "https://ada:made-up-1@made-up-2@a.test/simple")},
        [UV],
        is_in_ci=True,
    ),
    Case(
        "uv-second-index-added-later",
        {UV_TOML: _format_uv_index("co", "https://__token__:made-up-1@a.test/a")},
        [f"{UV} --index-strategy unsafe-best-match"],
        f"""printf '[[index]]\nname = "lab"\nurl = "https://__token__:made-up-2@a.test/b"\n' >> {UV_TOML}""",
        is_in_ci=True,
    ),
    Case(
        "uv-one-of-two-indexes-renewed",
        {
            UV_TOML: _format_uv_index("co", "https://ada:made-up-1@a.test/simple")
            + '[[index]]\nname = "lab"\nurl = "https://ada:made-up-1@a.test/lab/simple"\n'
        },
        [f"{UV} --index-strategy unsafe-best-match"],
        _replace_password(UV_TOML),
    ),
    Case(
        "uv-index-replaced",
        {UV_TOML: _format_uv_index("co", "https://ada:made-up-1@a.test/simple")},
        [UV],
        f"sed -i -E 's|https://.*/simple|https://ada:made-up-new@a.test/new/simple|' {UV_TOML}",
    ),
    Case(
        "uv-token-as-the-user",
        {UV_TOML: _format_uv_index("co", "https://made-up-7Kq9x3Lm2Zt80vRw16C7e42F@a.test/simple")},
        [UV],
        stays=["made-up-7Kq9x3Lm2Zt80vRw16C7e42F"],
        is_in_ci=True,
    ),
    Case(
        "uv-email-as-the-user",
        {UV_TOML: _format_uv_index("co", "https://ada@corp.test:made-up-1@a.test/simple")},
        [UV],
        says=STAYS,
        stays=["made-up-1"],
        is_in_ci=True,
    ),
    Case(
        "uv-netrc",
        {
            UV_TOML: _format_uv_index("co", "https://ada:made-up-1@a.test/simple"),
            ".netrc": "machine a.test login ada password made-up-2\n",
        },
        [UV],
        says="netrc",
        stays=["made-up-2"],
        agrees=False,
    ),
]

# `.ci/prepare` cannot install Terraform, and a skip would fail.
if shutil.which("terraform"):
    CASES.append(
        Case(
            "terraform-ordinary",
            {
                ".terraform.d/credentials.tfrc.json": '{"credentials": {"a.test": {"token": "made-up-1"}}}',
                "main.tf": 'module "app" {\n  source = "a.test/co/app/any"\n}\n',
            },
            ["terraform get -update"],
            """printf '{"credentials": {"a.test": {"token": "made-up-new"}}}' > .terraform.d/credentials.tfrc.json""",
            has_same_files=False,  # the undo indents the file
        )
    )
