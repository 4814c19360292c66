"""`Moto`: a double of AWS on loopback, which boto3, AWS's own client, accepts.  It checks signatures and policies."""

import os
import re
import sys
from pathlib import Path
from typing import Any

import boto3
import botocore.session
from botocore.config import Config

from ..process import Process, eventually

REGION = "eu-central-1"

# It ignores AWS_PROFILE, which a test may have set for the program.
_SESSION = boto3.Session(botocore_session=botocore.session.Session({"profile": (None, None, None, None)}))


class Moto:
    """The server, with an empty account.

    Args:
        certificate: the files for TLS under a name, and that name.

    Attributes:
        environment: what a program has that uses it.
        behind: while this file is there, lists of secrets lack what has changed since.
    """

    def __init__(self, home: Path, certificate: tuple[str, str, str] | None = None) -> None:
        self.behind = home / "behind"
        plain = {"PATH": os.environ["PATH"], "HOME": str(home), "LANG": "C.UTF-8"}
        words = [sys.executable, str(Path(__file__).with_name("moto_server.py")), "-p", "0"]
        if certificate is not None:
            words += ["-c", certificate[0], "-k", certificate[1]]
            plain["MOTO_S3_CUSTOM_ENDPOINTS"] = f"https://{certificate[2]}"
        self.process = Process(words, env=plain)
        eventually(lambda: self._url or not self.process.running, "moto listens")
        assert self._url, "\n".join(self.process.errors)
        self.url = self._url
        self.environment = {
            **plain,
            "AWS_ACCESS_KEY_ID": "made-up",
            "AWS_SECRET_ACCESS_KEY": "made-up-too",
            "AWS_REGION": REGION,
            "AWS_DEFAULT_REGION": REGION,
            "AWS_ENDPOINT_URL": self.url,
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    @property
    def _url(self) -> str:
        found = re.search(r"Running on (https?://127\.0\.0\.1:\d+)", "\n".join(self.process.errors))
        return "" if found is None else found[1]

    def client(self, service: str, key: str = "made-up", secret: str = "made-up-too") -> Any:
        """Boto3's, for one of AWS's services."""
        return _SESSION.client(
            service,
            endpoint_url=self.url,
            region_name=REGION,
            aws_access_key_id=key,
            aws_secret_access_key=secret,
            config=Config(retries={"max_attempts": 0}),
        )

    def log_in(self, account: str) -> dict[str, str]:
        """Return the variables of a new session in an account."""
        role = f"arn:aws:iam::{account}:role/developer"
        session = self.client("sts").assume_role(RoleArn=role, RoleSessionName="test")["Credentials"]
        return {
            "AWS_ACCESS_KEY_ID": session["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": session["SecretAccessKey"],
            "AWS_SESSION_TOKEN": session["SessionToken"],
        }

    def stop(self) -> None:
        self.process.stop()
