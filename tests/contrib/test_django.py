"""A real Django project whose settings are in the store."""

import os
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from factorywager.blocking import Secrets
from harness.parts import require_package

Run = Callable[..., CompletedProcess[str]]

SETTINGS = """
from factorywager.contrib.django import database, secret

SECRET_KEY = secret("DJANGO_SECRET_KEY")
DATABASES = {"default": database("DATABASE_URL", conn_max_age=600)}
EMAIL_HOST_PASSWORD = secret("password", service="com.example.mail")
INSTALLED_APPS = ["django.contrib.staticfiles", "django.contrib.contenttypes", "django.contrib.auth"]
STATIC_URL, STATIC_ROOT = "static/", "collected"
LOGGING = {"version": 1, "filters": {"redacted": {"()": "factorywager.contrib.logging.RedactingFilter"}}}
"""

# Places where Django itself insists on text.
TEXTS = """
CACHES = {"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": secret("REDIS_URL")}}
DATABASES["plain"] = {"ENGINE": "django.db.backends.sqlite3", "NAME": secret("MADE_UP")}
DATABASES["plain"] |= {"USER": secret("MADE_UP"), "PASSWORD": secret("MADE_UP")}
STATIC_URL = STATIC_ROOT = secret("FILE_NAME")
ADMINS = [("Admin", secret("MADE_UP") + "@example.com")]
EMAIL_HOST = EMAIL_HOST_USER = DEFAULT_FROM_EMAIL = EMAIL_SUBJECT_PREFIX = secret("MADE_UP")
ALLOWED_HOSTS = CSRF_TRUSTED_ORIGINS = [secret("ORIGIN")]
"""

PROJECT = """
[project]
name = "com.example.shop"
[secrets.DJANGO_SECRET_KEY]
[secrets.DATABASE_URL]
"""

MORE = "".join(f"[secrets.{name}]\nrequired = false\n" for name in ("REDIS_URL", "FILE_NAME", "MADE_UP", "ORIGIN"))

USE = """
import django
django.setup()
from django.conf import settings
from django.core import signing
from django.db import connection
assert signing.loads(signing.dumps("text")) == "text"
assert signing.loads(signing.dumps("text"), key="k" * 50 + "é") == "text"
with connection.cursor() as cursor:
    cursor.execute("select 1")
assert connection.settings_dict["CONN_MAX_AGE"] == 600
assert isinstance(settings.SECRET_KEY, str)
assert "AWS4" + settings.EMAIL_HOST_PASSWORD == "AWS4made up"
"""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    """Not where Django is started."""
    project = tmp_path / "shop"
    project.mkdir()
    (project / "shop_settings.py").write_text(SETTINGS)
    (project / "factorywager.toml").write_text(PROJECT)
    return project


@pytest.fixture
def django(run: Run, project: Path) -> Run:
    """Runs a program of that project."""
    require_package("django")

    def django(*argv: str, **env: str) -> CompletedProcess[str]:
        path = os.pathsep.join(filter(None, [str(project), os.environ.get("PYTHONPATH")]))
        return run("python", *argv, PYTHONPATH=path, DJANGO_SETTINGS_MODULE="shop_settings", **env)

    return django


@pytest.mark.long
def test_django_starts_and_migrates_with_settings_from_the_store(vault: Path, django: Run) -> None:
    secrets = Secrets()
    secrets.set("com.example.shop", "django-secret-key", "k" * 50 + "é")
    secrets.set("com.example.shop", "database-url", "sqlite:///shop.sqlite3")
    secrets.set("com.example.mail", "password", "made up")
    done = django("-c", USE)
    assert done.returncode == 0, done.stderr
    done = django("-m", "django", "migrate", "--check")
    assert done.returncode == 1, done.stderr  # it has looked into the database, and found nothing there
    done = django("-m", "django", "migrate")
    assert done.returncode == 0, done.stderr


AS_TEXT = """
import hmac, json, re
import django
django.setup()
from django.conf import settings
from django.core import mail
from django.core.cache import caches
from django.db import connections
text = settings.EMAIL_HOST
assert "".join([text]) == text == json.loads(json.dumps(text)) == re.sub("x", "", text) == f"{text:s}"
assert f"{text:>12}" == "     made-up"
assert hmac.compare_digest(text, "made-up")
assert caches["default"]._servers == ["redis://localhost:1", "redis://localhost:2"]
connections["plain"].cursor().execute("select 1")
connection = mail.get_connection("django.core.mail.backends.locmem.EmailBackend")
connection.send_messages([mail.EmailMessage("a", "b", to=["c"])])
assert mail.outbox[0].from_email == "made-up"
assert mail.outbox[0].message().as_string().startswith("Content-Type")
"""


@pytest.mark.long
def test_secret_settings_work_wherever_django_expects_a_string(vault: Path, django: Run, project: Path) -> None:
    with (project / "shop_settings.py").open("a") as file:
        file.write(TEXTS)
    with (project / "factorywager.toml").open("a") as file:
        file.write(MORE)
    values = {"django-secret-key": "k" * 50, "database-url": "sqlite:///shop.sqlite3", "made-up": "made-up"}
    values |= {"redis-url": "redis://localhost:1,redis://localhost:2", "file-name": "files/", "origin": "https://a.b"}
    Secrets().set_many("com.example.shop", values)
    Secrets().set("com.example.mail", "password", "made up")
    (project.parent / "files").mkdir()
    for argv in (["check"], ["check", "--deploy"], ["collectstatic", "--noinput"]):
        done = django("-m", "django", *argv)
        assert done.returncode == 0, done.stderr
    done = django("-c", AS_TEXT)
    assert done.returncode == 0, done.stderr
    Secrets().delete("com.example.shop", "redis-url")
    done = django("-m", "django", "check")
    assert "ImproperlyConfigured: the optional variable REDIS_URL has no value" in done.stderr


@pytest.mark.long
@pytest.mark.smoke
def test_collectstatic_succeeds_without_any_stored_secret(vault: Path, django: Run) -> None:
    done = django("-m", "django", "collectstatic", "--noinput")
    assert done.returncode == 0, done.stderr


QUERY = "import django; django.setup(); from django.contrib.auth.models import User; User.objects.count()"
REPLACED_ENGINE = 'DATABASES["default"]["ENGINE"] = "django.db.backends.sqlite3"'


@pytest.mark.long
@pytest.mark.parametrize(
    ("argv", "more"),
    [
        (["-m", "django", "migrate"], ""),
        (["-m", "django", "dbshell"], ""),
        (["-m", "django", "check", "--database", "default"], ""),
        (["-c", QUERY], ""),
        (["-c", QUERY], REPLACED_ENGINE),
    ],
)
def test_using_a_database_without_its_url_names_the_variable(vault: Path, django: Run, project: Path, argv, more):
    (project / "shop_settings.py").write_text(SETTINGS + more)
    done = django(*argv, DJANGO_SECRET_KEY="k" * 50)
    assert done.returncode == 1
    assert "ImproperlyConfigured: DATABASE_URL is missing" in done.stderr.splitlines()[-1]


@pytest.mark.long
def test_a_database_url_that_comes_later_in_the_settings_is_used_and_can_be_edited(vault, django: Run, project: Path):
    late = "import os; os.environ['DATABASE_URL'] = 'sqlite:///a'; DATABASES['default']['NAME'] = 'edited'"
    (project / "shop_settings.py").write_text(SETTINGS + late)
    Secrets().set("com.example.mail", "password", "made up")
    done = django("-c", USE + "assert connection.settings_dict['NAME'] == 'edited'", DJANGO_SECRET_KEY="k" * 50 + "é")
    assert done.returncode == 0, done.stderr


@pytest.mark.long
def test_missing_secret_raises_improperly_configured(vault: Path, django: Run) -> None:
    done = django("-c", "from django.conf import settings; str(settings.SECRET_KEY)")
    assert "ImproperlyConfigured: " in done.stderr
    assert "DJANGO_SECRET_KEY" in done.stderr.splitlines()[-1]
    done = django("-c", "from django.conf import settings; str(settings.EMAIL_HOST_PASSWORD)")
    assert "com.example.mail/password not found" in done.stderr


@pytest.mark.external
def test_invalid_database_url_is_not_shown_in_the_error(vault: Path, django: Run) -> None:
    Secrets().set("com.example.shop", "database-url", "made-up://user:hidden@host:port/x")
    done = django("-c", "from django.db import connection; connection.ensure_connection()")
    assert "DATABASE_URL is not a valid database URL" in done.stderr
    assert "hidden" not in done.stderr


@pytest.mark.external
def test_lazy_secret_with_a_service_raises_improperly_configured_until_it_is_stored(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    from django.core.exceptions import ImproperlyConfigured

    from factorywager.contrib.django import secret

    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    password = secret("password", service="com.example.late")
    with pytest.raises(ImproperlyConfigured, match="password not found"):
        str(password)
    with Secrets("vault") as secrets:
        secrets.set("com.example.late", "password", "made-up")
    assert str(password) == "made-up"
