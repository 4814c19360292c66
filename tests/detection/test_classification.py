"""What is proposed as a secret and what is left as configuration; every known token's shape, met and missed."""

import re
import string
from functools import partial

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from factorywager.detection.indirect_values import describe_indirect_value
from factorywager.detection.tokens import TOKENS, TokenKind, identify_token
from factorywager.formats.classification import find_command_passwords, find_suspicion, judge_value
from harness.growth import check_linear_time

pytestmark = pytest.mark.external

LETTERS = (string.ascii_letters + string.digits) * 12
HEX = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b"


@pytest.mark.parametrize("token", TOKENS, ids=lambda token: token.name)
@settings(max_examples=2)  # of each of some 200 kinds, others in each run: making one takes up to 0.1 s
@given(data=st.data())
@pytest.mark.external
def test_every_token_pattern_is_detected_and_contains_its_marker(token: TokenKind, data: st.DataObject) -> None:
    # A DNSSEC header must be followed by the key's next line, which is no part of the match.
    context = "\nAlgorithm: 13" if token.name == "DNSSEC private key" else ""
    pattern = token.pattern.partition("(?=")[0] if context else token.pattern
    shape = st.from_regex(re.compile(pattern, re.ASCII), fullmatch=True)
    # a value is known without the space around it, and only if it is no word with a weak mark
    value = data.draw(shape.filter(lambda text: text == text.strip() and token.is_plausible(text)))
    assert any(mark in value for mark in token.marks)
    found = re.search(token.expression.encode(), f" {value}{context} ".encode())
    assert found is not None
    assert found[0] == value.encode()
    assert identify_token(f"prefix {value}{context} suffix") is not None
    assert find_suspicion("whatever", value + context) is not None


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("ACCESS_TOKEN_DURATION", "15m"),
        ("RESET_PASSWORD_WITHIN", "6.hours"),
        ("GOOGLE_APPLICATION_CREDENTIALS", "gcp_key.json"),
    ],
)
def test_token_duration_or_credentials_file_name_is_not_flagged_as_a_secret(name: str, value: str) -> None:
    assert find_suspicion(name, value) is None


def test_token_names_are_unique_and_revoke_hints_are_sentences() -> None:
    assert len({token.name for token in TOKENS}) == len(TOKENS)
    for token in TOKENS:
        assert re.fullmatch(r"[A-Z].*\.", token.revoke_hint)
        assert "://" not in token.revoke_hint


@pytest.mark.parametrize(
    ("key", "value", "reason"),
    [
        ("GITHUB", f"ghp_{LETTERS[:36]}", "GitHub personal access token"),
        ("X", f"sk_live_{LETTERS[:24]}", "Stripe secret key"),
        ("default.aws_access_key_id", "AKIAIOSFODNN7EXAMPLE", "AWS access key id"),
        ("default.aws_secret_access_key", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "name"),
        ("DATABASE_URL", "postgres://app:made-up@db.example.com/app", "URL with a password"),
        ("KEY", "-----BEGIN RSA PRIVATE KEY-----\nmade up", "private key"),
        ("DB_PASSWORD", "hunter2", "name"),
        ("dbPassword", "hunter2", "name"),
        ("API_KEY_2", "made-up", "name"),
        ('auths."ghcr.io".password', "made-up", "name"),
        ("//registry.npmjs.org/:_authToken", "made-up", "name"),
        ("PGPASSWORD", "made-up", "name"),
        ("SSHPASS", "made-up", "name"),
        ("KEYPASS", "made-up", "name"),
        ("STOREPASS", "made-up", "name"),
        ("DEPLOY_HOOK", "https://api.example.com/deploy/made-up", "name"),
        ("WPA_PSK", "made-up", "name"),
        ("SNMP_COMMUNITY", "made-up", "name"),
        ("DB_PASSW", "made-up", "name"),
        ("DB_HASLO", "made-up", "name"),
        ("DB_PASSWORD_PROD", "made-up", "name"),
        ("PASSWORDPROD", "made-up", "name"),
        ("MYSQL_PWD", "made-up", "name"),
        ("REDIS_AUTH", "made-up", "name"),
        ("REDISPASS", "made-up", "name"),
        ("AUTHTOKEN", "made-up", "name"),
        ("ACCESSKEY", "made-up", "name"),
        ("CLIENTSECRET", "made-up", "name"),
        ("STRIPE_KEY", "made-up", "name"),
        ("SECRET_KEY_BASE", "made-up", "name"),
        ("VAULT_SECRET_ID", "made-up", "name"),
        ("JwtSettings.Key", "made-up", "name"),
        ("api_keys.openai", "made-up", "name"),
        ('bearer."repo.example.org"', "made-up", "name"),
        ('gitlab-token."gitlab.example.com"', "made-up", "name"),
        ('npmRegistries."https://r.example".npmAuthIdent', "bob:made-up", "name"),
        ("ROOT_PW", "made-up", "name"),
        ("ROOTPW", "made-up", "name"),
        ("secrets.stripe", "made-up", "name"),
        ("APP_KEY", "base64:made+up==", "name"),
        ("PASSWORD", "pa$$word", "name"),
        ("PASSWORD", "my-secret-password", "name"),
        ("PASSWORD", "!made-up", "name"),
        ("ADO", "Server=db;User Id=sa;Password=made-up", "connection string"),
        ("STORAGE", "DefaultEndpointsProtocol=https;AccountName=a;AccountKey=bWFkZS11cA==", "connection string"),
        ("LIBPQ", "host=db user=u password='made up'", "connection string"),
        ("JDBC", "jdbc:postgresql://db/app?user=u&password=made-up", "connection string"),
        ("URL", "https://made-up.example.com/b?sv=1&sig=bWFkZS11cC1tYWRlLXVw", "signed URL"),
        ("HEADER", "Authorization: Bearer made-up-0123", "header"),
        ("DATABASE", "postgres://u:made#up@db/app", "URL with a password"),
        ("DATABASE", "postgres://u:made/up@db/app", "URL with a password"),
        ("DATABASE", "redis://:made-up@db/0", "URL with a password"),
        ("DATABASE", "postgresql://u:made-up@/app?host=/run/postgresql", "URL with a password"),
        ("DATABASE", "postgresql://u:made-up@", "URL with a password"),
        ("CACHE", "unix://:made-up@/run/redis.sock", "URL with a password"),
        ("CMD", "serve --token made-up", "option of a command"),
        ("CMD", "redis-server --requirepass made-up", "option of a command"),
        ("CMD", "curl -s -u bob:made-up https://example.com", "option of a command"),
        ("CMD", "docker login -u bob -p made-up ghcr.io", "option of a command"),
        ("CMD", "sshpass -p made-up ssh example.com", "option of a command"),
        ("CMD", "mysqladmin ping -uroot -pmade-up", "option of a command"),
        ("CMD", "redis-cli -a made-up ping", "option of a command"),
        ("CMD", "curl -H 'X-Api-Key: made-up-0123' https://example.com", "header"),
        ("CMD", "export PGPASSWORD=made-up", "connection string"),
        ("http.extraheader", '"AUTHORIZATION: basic bWFkZS11cDptYWRl="', "header"),
        ("REDIS", "cache.example.com:6380,password=made-up,ssl=True", "connection string"),
        ("DOCKER_AUTH_CONFIG", '{"auths":{"ghcr.io":{"auth":"Ym9iOm1hZGUtdXA="}}}', "JSON with a login"),
        ("TEAMS", f"https://a.webhook.office.com/webhookb2/b@c/IncomingWebhook/{'0a1b2c3d' * 4}/d", "webhook"),
        ("MOT_DE_PASSE", "made-up", "name"),
        ("BLOB", '{"password": "made-up"}', "JSON with a secret"),
        ("TWITTER_COOKIES", f'[{{"key":"auth_token","value":"{HEX}"}}]', "JSON with a secret"),
        ("TWITTER_COOKIES", f'[{{\\"key\\":\\"ct0\\",\\"value\\":\\"{HEX}\\"}}]', "JSON with a secret"),
        ("SITE_COOKIES", f"[{{'name': 'session_id', 'value': '{HEX}'}}]", "JSON with a secret"),
        ("STATE", f'{{"jar":[{{"name":"user_id","value":"{HEX}","httpOnly":true}}]}}', "JSON with a secret"),
        ("SITE_COOKIES", f'["auth_token={HEX}; Path=/"]', "JSON with a secret"),
        ("TASK", '{"environment":[{"Name":"DB_PASSWORD","Value":"made-up"}]}', "JSON with a secret"),
        ("HEADERS", '{"Authorization":"Bearer made-up-0123"}', "JSON with a secret"),
        ("HEADERS", f'{{"x-honeycomb-team":"{HEX}"}}', "JSON with a secret"),
        ("MAIL", '{"host":"mail","auth":{"user":"bob","pass":"made-up"}}', "JSON with a secret"),
        ("CLIENTS", '{"tokens":["made-up"]}', "JSON with a secret"),
        ("NEXT_PUBLIC_KEY", f"sk_live_{LETTERS[:24]}", "Stripe secret key"),
        ("THING", "9f86d081884c7d659a2feaa0c55ad015", "random"),
        ("THING", "kX9v2LmQ8rTz4WbN7yPd", "random"),
    ],
)
def test_find_suspicion_flags_secret_values_with_the_expected_reason(key: str, value: str, reason: str) -> None:
    suspicion = find_suspicion(key, value)
    assert suspicion is not None
    assert suspicion.reason == reason


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("PORT", "5432"),
        ("CORS_ORIGINS", '["http://localhost:3000","https://shop.example.com"]'),
        ("FLAGS", '[{"key":"new-checkout-2024","value":"enabled"},{"name":"theme","value":"dark"}]'),
        ("OPTIONS", '{"auth":"none","cookie":"session","signature":"Shop 24, Main Street","maxTokens":"4096"}'),
        ("SITE_COOKIES", '[{"name":"lang","value":"en-US","domain":".example.com"}]'),
        ("TWITTER_COOKIES", '[{"key":"auth_token","value":"<your-token>"},{"key":"ct0","value":""}]'),
        ("ADMIN_IDS", f'["{HEX}"]'),
        ("BUILD", f'{{"commit":"{HEX}"}}'),
        ("JWKS", f'{{"keys":[{{"kty":"OKP","x":"{HEX}"}}]}}'),
        ("PATTERN", "[a-z]{8}"),
        ("foreign_keys.owner", "users"),
        ("auth.database", "shop"),
        ("DATABASE_HOST", "db.internal.example.com"),
        ("DATABASE_URL", "postgres://db.example.com/app"),
        ("LOG_LEVEL", "debug"),
        ("PASSWORD", ""),
        ("PASSWORD", "changeme"),
        ("API_KEY", "<your-key>"),
        ("API_KEY", "your-api-key-here"),
        ("API_KEY", "${OTHER}"),
        ("API_KEY", "fw://com.factorywager.cli/api-key"),
        ("DATABASE_URL", "postgres://app:${PASSWORD}@db/app"),
        ("MAX_TOKENS", "16"),
        ("NODE_OPTIONS", "--max-old-space-size=4096"),
        ("OPENAI_MODEL", "gpt-4o-mini-2024-07-18"),
        ("MODEL", "meta-llama/Llama-3.1-70B-Instruct"),
        ("GIT_BRANCH", "feature/ABC-1234-new-login-page"),
        ("GCP_PROJECT", "my-project-123456"),
        ("AMI", "ami-0a1b2c3d4e5f60718"),
        ("STRIPE_PRICE", "price_1MowQVLkdIwHu7ixeRlqHVzs"),
        ("PASSWORD_HASHER", "argon2"),
        ("SECRET_MANAGER", "aws"),
        ("FEATURES", "secret=false,token=true"),
        ("RUN_AS", "docker run -u www-data:www-data nginx"),
        ("TOKEN_URL", "https://example.com/oauth/token"),
        ("TOKEN_TTL", "3600"),
        ("PUBLICKEY", "made-up"),
        ("VAPID_PUBLIC_KEY", "made-up"),
        ("SSH_PUBLIC_KEY_PROD", "made-up"),
        ("STRIPE_PUBLISHABLE_KEY", "made-up"),
        ("STRIPE_KEY", f"pk_live_{LETTERS[:24]}"),
        ("RECAPTCHA_SITE_KEY", "made-up"),
        ("KEY", "-----BEGIN PUBLIC KEY-----\nmade up\n-----END PUBLIC KEY-----"),
        ("TLS_SECRET", "-----BEGIN CERTIFICATE-----\nmade up\n-----END CERTIFICATE-----"),
        ("DEPLOY_KEY", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI me@host"),
        ("NEXT_PUBLIC_API_KEY", f"AIza{LETTERS[:35]}"),
        ("VITE_API_KEY", "made-up-0123456789"),
        ("REACT_APP_TOKEN", "made-up"),
        ("PWD", "/home/me"),
        ("SSH_AUTH_SOCK", "agent"),
        ("SORT_KEY", "made-up"),
        ("SECRET_SANTA_DATE", "2026-12-24"),
        ("GOOGLE_APPLICATION_CREDENTIALS", "/home/me/key.json"),
        ("PASSWORD_RESET_URL", "https://example.com/reset"),
        ("services.web.secrets[0]", "db_password"),
        ("env[0].valueFrom.secretKeyRef.key", "password"),
        ("API_KEY", "your_api_key_here"),
        ("API_KEY", "[your key]"),
        ("API_KEY", "xxx"),
        ("API_KEY", "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"),
        ("API_KEY", "sk_test_xxxxxxxxxxxxxxxxxxxxxxxx"),
        ("API_KEY", f"ghp_{'x' * 36}"),
        ("API_KEY", "change_me_in_production"),
        ("API_KEY", "insert-your-token-here"),
        ("API_KEY", "REPLACE_ME"),
        ("DATABASE_URL", "postgres://app:changeme@db/app"),
        ("DATABASE_URL", "postgresql://app:!ChangeMe!@127.0.0.1:5432/app?serverVersion=16"),
        ("MERCURE_JWT_SECRET", "!ChangeThisMercureHubJWTSecretKey!"),
        ("MAILER_DSN", "null://null"),
        ("MESSENGER_TRANSPORT_DSN", "doctrine://default?auto_setup=0"),
        ("PUBLIC_KEY", "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE"),
        ("PASSWORD_FILE", "/run/secrets/db"),
        ("PASSWORD", "/run/secrets/db"),
        ("REQUEST_ID", "123e4567-e89b-12d3-a456-426614174000"),
        ("VERSION", "1.22.333.4444"),
        ("WHO", "somebody.or.other@mail.example.com"),
        ("GIT_COMMIT", "82bced052bfb2b94efdd9c9b104aae7232def2ce"),
        ("X", "sha512-yhUtP7ExLYRcsnOwYkWigvMKTKAruPMzv8BvVuj78SG5KcKQD7MScVx1sTjo/MC9sk9HsMHNEYIyoYyhfFU3jQ=="),
        ("TITLE", "a-title-of-many-words-with-dashes-in-it"),
    ],
)
def test_configuration_values_are_not_flagged_as_secrets(key: str, value: str) -> None:
    assert find_suspicion(key, value) is None


ELSEWHERE = (
    "%env(resolve:API_TOKEN)%",
    "[[ .token ]]",
    "$[variables.token]",
    "gopass:web/token",
    "op://Private/api/token",
    "1password://Private/api/token",
    "berglas://bucket/token",
    "fnox://token",
    "os.environ/API_TOKEN",
    "%{ENV:API_TOKEN}",
    "@@API_TOKEN@@",
    "__API_TOKEN__",
    "EJ[1:WGj2t4znULHT1IRveMEdvvNXqZzNBNMsJ5iZVy6Dvxs=:kA6ekF8ViYR5ZLeSmMXWsdLfWr7wn9qS:fcHQtdt6nqcNOXa97=]",
    "vault:secret/data/app#token",
    "bao:secret/data/app#token",
    "#{ENV['DB_PASSWORD']}",
    '#{ENV.fetch("DB_PASSWORD")}',
    "vault://secret/app",
    "ref+vault://secret/app#/token",
    "ref+awsssm://app/token",
    "secretref+vault://secret/app",
    "encrypted:BDqDBibm4wsYqMpCjTQ6BsDHmMadg9K3dAt+Z9HPMfLEIRVz50hm",
    "ENC[AES256_GCM,data:p673w==,iv:YY=,tag:UQ==,type:str]",
    "ENC[PKCS7,Y22exl+OvjDe+drmik2XEeD3VQtl1uZJXFFF2NnrMXDWx0csyqLB/2NOWefv]",
    "ENC(made+up==)",
    "$(pass show api/token)",
    "`pass show api/token`",
    "${API_TOKEN}",
    "${API_TOKEN:-made-up}",
    "$API_TOKEN",
    "%API_TOKEN%",
    "${{ secrets.API_TOKEN }}",
    "{{ vault_token }}",
    "{{op://Private/api/token}}",
    "<%= ENV['TOKEN'] %>",
    "#{API_TOKEN}#",
    "file:/run/secrets/token",
    "file:///run/secrets/token",
    "keyring:service/token",
    "keychain://service/token",
    "arn:aws:secretsmanager:eu-west-1:123456789012:secret:app-a1b2c3",
    "arn:aws-cn:ssm:cn-north-1:123456789012:parameter/app/token",
    "projects/p/secrets/token/versions/latest",
    "projects/p/secrets/token",
    "akv://vault-name/token",
    "azurekv://vault-name/token",
    "azure:keyvault:vault-name/token",
    "gcp://projects/p/secrets/token",
    "gcp:secretmanager:projects/p/secrets/token/versions/1",
    "aws://app/token",
    "k8s:secret/app/token",
    "enc:v2:bWFkZS11cA==",
    "@Microsoft.KeyVault(SecretUri=https://a.vault.azure.net/secrets/token/)",
    "https://a.vault.azure.net/secrets/token/",
    "doppler://project/config/TOKEN",
    "bw://2f1c9d7e/password",
    "keepassxc://db/entry",
    "infisical://project/token",
    "chamber://app/token",
    "!op read op://Private/api/token",
    "!/usr/local/bin/token",
    "!secret api_token",
    "{{resolve:secretsmanager:app:SecretString:token}}",
    "{cipher}682bc583f4641835fa2db009355293665d2647dade3375c0ee201de2a49f7bda",
    "$ANSIBLE_VAULT;1.1;AES256\n6638643965",
    "-----BEGIN AGE ENCRYPTED FILE-----\nmade up\n-----END AGE ENCRYPTED FILE-----",
    "env:API_TOKEN",
    "process.env.API_TOKEN",
    "exec('pass show api')",
    "https://$USER:$TOKEN@example.com/",
    "Server=db;Password=$DB_PASSWORD",
)


@pytest.mark.parametrize("value", ELSEWHERE)
def test_value_that_only_points_to_a_secret_is_not_imported(value: str) -> None:
    for secret in (None, True):
        judgement = judge_value("API_TOKEN", value, secret=secret)
        assert judgement.must_stay
        assert judgement.suspicion is None
        assert judgement.exclusion_reason
        assert value not in judgement.exclusion_reason


@pytest.mark.parametrize(
    "value",
    [
        "pa$$word",
        "$ecret-value",
        "!made-up",
        "pass:word",
        "secret:made-up",
        "file",
        "base64:made+up==",
        "otpauth://totp/a?secret=MADEUP",
        "made%up%",
        "made`up",
        "-----BEGIN PRIVATE KEY-----\nmade up\n-----END PRIVATE KEY-----",
    ],
)
def test_secret_resembling_a_reference_is_still_flagged(value: str) -> None:
    assert describe_indirect_value(value) is None
    assert judge_value("API_TOKEN", value).suspicion is not None


@pytest.mark.parametrize(
    "value",
    [
        'mysqladmin ping --password="$$(cat /run/secrets/db-password)" --silent',
        "mysqladmin ping -h localhost -u root -p$$MYSQL_ROOT_PASSWORD",
        'redis-cli -a "$$REDIS_PASSWORD" ping',
        'mysqldump --password="`cat /run/secrets/db`" app',
        "curl -u bob:$(pass show example) https://a.example",
        'psql "postgres://app:$DB_PASSWORD@db/app"',
        "mysql --defaults-extra-file=<(printf '[client]\npassword=%s' \"$DB_PASSWORD\")",
    ],
)
def test_shell_command_that_reads_a_password_from_a_variable_or_file_is_not_flagged(value: str) -> None:
    judgement = judge_value("healthcheck.test[1]", value)
    assert judgement.suspicion is None
    assert judgement.must_stay == ("defaults-extra" not in value)
    assert not list(find_command_passwords(value))
    assert judge_value("healthcheck.test[1]", "mysql -p'hunter-21' -e \"$QUERY\"").suspicion is not None


def test_secret_flag_from_the_file_format_overrides_the_key_name() -> None:
    assert judge_value("https://me@git.example.com", "changeme", secret=True).suspicion is not None
    assert judge_value("users.me.user.client-certificate-data", "bWFkZQ==", secret=False).suspicion is None


@pytest.mark.parametrize("value", ["password", "secret", "postgres://app:password@db/app", "1234"])
def test_weak_value_is_a_placeholder_only_in_an_example_file(value: str) -> None:
    assert judge_value("PASSWORD", value, example=True).exclusion_reason == "a placeholder"
    assert judge_value("PASSWORD", value).suspicion is not None


@given(st.text(), st.text(max_size=2000))
def test_find_suspicion_accepts_arbitrary_keys_and_values(key: str, value: str) -> None:
    suspicion = find_suspicion(key, value)
    assert suspicion is None or (suspicion.reason and len(suspicion.reason) < 40)


@pytest.mark.long
@pytest.mark.parametrize(
    "piece",
    ["a://", "eyJ", "eyJaaaaaaaaaa.", "-----BEGIN ", "a:b@", "://:", "xox", "A", "${", "0.", "sk-proj-", "gldt-a-"],
)
def test_a_long_value_takes_linear_time(piece: str) -> None:
    """1 MB, the longest file there may be: quadratic time would be minutes."""
    check_linear_time(lambda count: partial(find_suspicion, "X", piece * count), 1_000_000 // len(piece))


@pytest.mark.parametrize(
    "url",
    [
        "https://hooks.example.com/trigger/door/with/key/Zk3vQ9xLm2Rt7YwB4nHc12",
        "https://maker.ifttt.com/trigger/door/json/with/key/dKqvZxLmRtYwBnHcJsPfGu?value1=open",
        "https://hooks.example.com/services/T0001/B0001/Zk3vQ9xLm2Rt7YwB4nHc12aB",
        "http://homeassistant.local:8123/api/webhook/-Zk3vQ9xLm2Rt7YwB4nHc12",
        "http://10.0.0.5:5678/webhook/7c1e4b9a-52d8-4f36-a0b7-e93d61c8f245/orders",
        "https://chat.internal/hooks/8kq3zx7ybw5r1m9dn4tfc6hj2e",
        "https://hc-ping.com/7c1e4b9a-52d8-4f36-a0b7-e93d61c8f245/start",
        "https://status.shop.dev/api/push/Zk3vQ9xLm2Rt7YwB4nHc12?status=up&msg=OK",
        "https://api.cloudflare.com/client/v4/pages/webhooks/deploy_hooks/7c1e4b9a-52d8-4f36-a0b7-e93d61c8f245",
        "https://ci.example.org/api/key/Zk3vQ9xLm2Rt7YwB4nHc12/build.json",
    ],
)
def test_a_webhook_with_its_key_in_the_path_is_a_secret(url: str) -> None:
    assert find_suspicion("TARGET_URL", url) is not None


@pytest.mark.parametrize(
    "url",
    [
        "https://hooks.example.com/trigger/door/with/key/YOUR_KEY_GOES_HERE_PLEASE",
        "http://localhost:3000/api/webhooks/stripe-checkout-completed",
        "http://localhost:5678/webhook/00000000-0000-0000-0000-000000000000",
        "https://example.com/hooks/useSyncExternalStore",
        "https://example.com/orders/7c1e4b9a-52d8-4f36-a0b7-e93d61c8f245/webhook",
        "https://login.example.com/7c1e4b9a-52d8-4f36-a0b7-e93d61c8f245/oauth2/v2.0/token",
        "https://github.com/shop/hooks/commit/9f2c47e1b08d35a6c4e7f1092b8d3a5c6e4f7a10",
    ],
)
def test_webhook_url_without_a_real_key_is_not_flagged_as_a_secret(url: str) -> None:
    assert find_suspicion("TARGET_URL", url) is None
