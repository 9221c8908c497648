"""Every configuration in the connection pages loads, and means what its page says. Nothing here opens a connection."""

import re
import shlex
from pathlib import Path
from typing import Final

import click
import pytest

from ktui.adapters.client.authentication import client_properties
from ktui.adapters.client.authentication.client_properties import read_security
from ktui.adapters.client.authentication.msk_iam import aws_region
from ktui.adapters.client.authentication.security import (
    AwsLogin,
    KerberosLogin,
    OAuthLogin,
    PasswordLogin,
    Security,
)
from ktui.adapters.client.authentication.tls import create_ssl_context
from ktui.adapters.client.connections.socket_opener import apply_address_overrides
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.zookeeper.connection.zk_config import read_zk_config
from ktui.tui.cli.root import command_line
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.connection import profile_connection_config
from tests.support.code_blocks import PAGES, blocks
from tests.support.keytool_stores import STORES

FILES: Final = {
    **dict.fromkeys(("ca.pem", "ca.crt"), STORES / "ca.pem"),
    **dict.fromkeys(
        ("client.pem", "client.crt", "client.key", "service.cert", "service.key"),
        STORES.parent / "client.pem",
    ),
    "truststore.jks": STORES / "trust.jks",
    **dict.fromkeys(("keystore.p12", "user.p12"), STORES / "rsa.p12"),
    "keystore.jks": STORES / "ec.jks",
}
"""A real file for each file name in the pages."""
PROPERTIES: Final = {
    "authentication": [
        "SSL ca",
        "SSL ca key",
        "SSL ca key",
        "SSL ca key",
        "SASL_SSL ca SCRAM-SHA-512 ops secret",
        "SASL_SSL PLAIN ops secret",
        "SASL_SSL OAUTHBEARER idp.example.com ktui secret kafka",
        "SASL_SSL GSSAPI kafka",
        "SASL_SSL GSSAPI kafka /etc/ops.keytab ops@EXAMPLE.COM",
        # Amazon MSK
        "SASL_SSL OAUTHBEARER IAM",
        "SASL_SSL SCRAM-SHA-512 ops secret",
        # Confluent Cloud
        "SASL_SSL PLAIN API_KEY API_SECRET",
        "SASL_SSL OAUTHBEARER idp.example.com CLIENT_ID CLIENT_SECRET kafka "
        "logicalCluster=lkc-abc123 identityPoolId=pool-abcd",
        # Aiven
        "SSL ca key",
        "SASL_SSL ca SCRAM-SHA-256 avnadmin secret",
        # Redpanda
        "SASL_SSL SCRAM-SHA-256 ops secret",
        # Azure Event Hubs
        "SASL_SSL PLAIN $ConnectionString "
        "Endpoint=sb://my-namespace.servicebus.windows.net/;SharedAccessKeyName=ktui;SharedAccessKey=KEY=",
        "SASL_SSL OAUTHBEARER login.microsoftonline.com CLIENT_ID CLIENT_SECRET "
        "https://my-namespace.servicebus.windows.net/.default",
        # Strimzi
        "SSL ca key",
        "SASL_SSL ca SCRAM-SHA-512 my-user secret",
    ],
    "zookeeper": ["ZooKeeper with TLS, digest and SASL"],
}
"""The meaning of each properties block, in page order."""
PROFILES: Final = {
    "connect": [
        "b1:9093 SSL",
        "localhost:19093 PLAINTEXT",
        "localhost:9092 PLAINTEXT",
        "localhost:19090 SSL",
    ],
    "authentication": [
        "boot-abc123.c1.kafka-serverless.eu-west-1.amazonaws.com:9098 SSL",
        "pkc-abc12.eu-west-1.aws.confluent.cloud:9092 SASL_SSL PLAIN API_KEY from-environment",
    ],
}
"""The first address that each profile would connect to, and its security settings."""


def summary(security: Security) -> str:
    """Build the SSL context, and return the protocol, the stores and the credentials as words."""
    tls = security.tls
    login = security.login
    if tls.trusted:
        create_ssl_context(tls)
    words = [security.protocol, tls.trusted and "ca", tls.identity and "key", login and login.mechanism]
    match login:
        case PasswordLogin():
            words += [login.username, login.password.reveal()]
        case OAuthLogin():
            words += [
                login.token_url.split("/")[2],
                login.client_id,
                login.client_secret.reveal(),
                login.scope,
            ]
            words += map("=".join, login.extensions)
        case KerberosLogin():
            words += [login.service, login.keytab, login.principal]
        case AwsLogin():
            words += ["IAM"]
    return " ".join(str(word) for word in words if word)


@pytest.mark.parametrize("page", PAGES)
def test_documented_properties_load_with_the_expected_security_settings(
    page: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(client_properties, "find_spec", lambda _: True)  # The kerberos extra is not locked.
    file = tmp_path / "client.properties"
    found = []
    for block in blocks(page, "properties"):
        file.write_text(re.sub(r"(?<=location=)\S*/(\S+)", lambda path: str(FILES[path[1]]), block))
        if "zookeeper." in block:
            config = read_zk_config(file)
            assert all((config.tls and config.tls.identity, config.digest, config.sasl))
            found.append("ZooKeeper with TLS, digest and SASL")
        else:
            found.append(summary(read_security(file)))
    assert found == PROPERTIES.get(page, [])


@pytest.mark.parametrize("page", PAGES)
def test_documented_profiles_load_with_the_expected_address_and_security(
    page: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KAFKA_PASSWORD", "from-environment")
    for name in ("client.properties", "prod-eu.properties"):
        (tmp_path / name).write_text("security.protocol=SSL")
    file = tmp_path / "config.toml"
    found = []
    for block in blocks(page, "toml"):
        file.write_text(block)
        (profile,) = read_config(file).profiles.values()
        security = profile_connection_config(profile).security_for_brokers()
        found.append(
            f"{apply_address_overrides(profile.bootstrap_servers[0], security.places)} {summary(security)}"
        )
    assert found == PROFILES.get(page, [])


@pytest.mark.parametrize("page", PAGES)
def test_ktui_commands_in_the_connection_docs_have_valid_options(page: str) -> None:
    lines = re.findall(r"^    ktui (.*)", PAGES[page], re.MULTILINE)
    assert lines
    for line in lines:
        words = shlex.split(line, comments=True)
        command = command_line()
        if not words[0].startswith("-"):
            command = command.get_command(click.Context(command), words.pop(0))
        options, rest, _ = command.make_parser(click.Context(command)).parse_args(words)
        assert rest == [], line
        for name, parse in (
            ("via", parse_via),
            ("bootstrap_server", lambda text: parse_addresses(text, "-b")),
        ):
            value = options.get(name, [])
            for text in [value] if isinstance(value, str) else value:
                parse(text)


def test_aws_region_is_derived_from_each_documented_msk_host_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_REGION", "elsewhere")
    hosts = re.findall(r"[\w.-]+\.amazonaws\.com", PAGES["authentication"])
    assert set(map(aws_region, hosts)) == {"eu-west-1"}


def test_connection_docs_contain_only_code_block_languages_that_tests_cover() -> None:
    """`tests/integration/test_docker_page.py` runs the one YAML block."""
    fences = [
        (page, name)
        for page, text in PAGES.items()
        for name in re.findall(r"^```(.*)", text, re.MULTILINE)[::2]
    ]
    assert [fence for fence in fences if fence[1] not in ("properties", "toml")] == [("connect", "yaml")]
