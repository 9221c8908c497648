"""AWS IAM authentication: the token is checked against the published signing algorithm."""

import base64
import hashlib
import hmac
import re
import urllib.parse
from functools import reduce
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.client.authentication import client_properties, msk_iam
from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.security import AwsLogin
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.common.errors import ConfigError, ConnectError
from tests.adapters.client.connections.sasl_stubs import AUTHENTICATE, HANDSHAKE, handshake_response, verdict
from tests.adapters.client.connections.stub import Stub, running

AS_JAVA: Final = """
security.protocol=SASL_PLAINTEXT
sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;
sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler
"""
AS_OAUTH: Final = """
security.protocol=SASL_PLAINTEXT
sasl.mechanism=OAUTHBEARER
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler
"""
KEY: Final = "AKIDEXAMPLE"
SECRET: Final = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"


@pytest.fixture(autouse=True)
def no_aws_credentials(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Hide the AWS identity of the user who runs the tests."""
    for name in (
        "AWS_ACCESS_KEY_ID",
        "AWS_SECRET_ACCESS_KEY",
        "AWS_SESSION_TOKEN",
        "AWS_PROFILE",
        "AWS_REGION",
    ):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "credentials"))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("AWS_DEFAULT_REGION", "eu-central-1")


@pytest.fixture
def aws_credentials(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)


def stub() -> Stub:
    return Stub(
        responses={HANDSHAKE: handshake_response("OAUTHBEARER", "AWS_MSK_IAM"), AUTHENTICATE: verdict()}
    )


async def token_sent(properties: str) -> str:
    """Return the token that the broker receives, decoded to its URL."""
    node = stub()
    async with running(node):
        (
            await ConnectionOpener(parse_security(properties, "client.properties")).open(
                node.address, timeout_s=30
            )
        ).abort()
    match = re.search(rb"auth=Bearer ([\w-]+)\x01\x01", node.received[-1].tail)
    assert match is not None
    return base64.urlsafe_b64decode(match[1] + b"=" * (-len(match[1]) % 4)).decode()


def signature(url: str, secret: str) -> str:
    """AWS Signature Version 4 of a GET whose query is signed."""
    parts = urllib.parse.urlsplit(url)
    pairs = dict(urllib.parse.parse_qsl(parts.query))
    signed = {name: value for name, value in pairs.items() if name not in ("X-Amz-Signature", "User-Agent")}
    query = "&".join(
        f"{urllib.parse.quote(name, safe='-_.~')}={urllib.parse.quote(value, safe='-_.~')}"
        for name, value in sorted(signed.items())
    )
    empty = hashlib.sha256(b"").hexdigest()
    request = "\n".join(("GET", "/", query, f"host:{parts.netloc}", "", "host", empty))
    scope = pairs["X-Amz-Credential"].partition("/")[2]
    digest = hashlib.sha256(request.encode()).hexdigest()
    words = "\n".join(("AWS4-HMAC-SHA256", pairs["X-Amz-Date"], scope, digest))
    key = reduce(
        lambda held, word: hmac.digest(held, word.encode(), "sha256"),
        scope.split("/"),
        f"AWS4{secret}".encode(),
    )
    return hmac.new(key, words.encode(), "sha256").hexdigest()


@pytest.mark.slow
@pytest.mark.usefixtures("aws_credentials")
@pytest.mark.parametrize("properties", [AS_JAVA, AS_OAUTH])
async def test_the_msk_iam_token_has_a_valid_aws_signature(properties: str) -> None:
    url = await token_sent(properties)
    assert url.startswith("https://kafka.eu-central-1.amazonaws.com/?Action=kafka-cluster%3AConnect&")
    assert f"X-Amz-Credential={KEY}%2F" in url
    assert f"X-Amz-Signature={signature(url, SECRET)}" in url
    assert SECRET not in url


@pytest.mark.slow
async def test_missing_aws_credentials_are_reported() -> None:
    node = stub()
    async with running(node):
        with pytest.raises(ConnectError, match="no credentials found"):
            await ConnectionOpener(parse_security(AS_JAVA, "x")).open(node.address, timeout_s=30)


@pytest.mark.parametrize(
    ("host", "region"),
    [
        ("b-1.demo.abcdef.c2.kafka.us-east-1.amazonaws.com", "us-east-1"),
        ("boot-x1.c1.kafka-serverless.eu-west-3.amazonaws.com", "eu-west-3"),
        ("kafka.example.com", "eu-central-1"),
    ],
)
def test_the_aws_region_is_taken_from_the_broker_host(host: str, region: str) -> None:
    assert msk_iam.aws_region(host) == region


def test_msk_iam_accepts_profile_and_role_options_but_rejects_an_external_id() -> None:
    options = 'awsProfileName="dev" awsRoleArn="arn:aws:iam::1:role/r" awsRoleSessionName="me"'
    security = parse_security(AS_JAVA.replace("required;", f"required {options};"), "x")
    assert security.login == AwsLogin("dev", "arn:aws:iam::1:role/r", "me")
    with pytest.raises(ConfigError, match="not supported"):
        parse_security(AS_JAVA.replace("required;", 'required awsRoleExternalId="7";'), "x")


def test_msk_iam_error_names_the_extra_to_install_if_the_dependency_is_missing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(client_properties, "find_spec", lambda _: None)
    with pytest.raises(ConfigError, match=r"msk-iam extra"):
        parse_security(AS_JAVA, "x")
