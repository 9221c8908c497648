from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.zookeeper.connection import zk_sasl
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkTls, read_zk_config
from ktui.adapters.zookeeper.connection.zk_sasl import ZkSasl
from tests.support.zk_config_files import read_zk_text

PKCS12 = Path(__file__).parents[3] / "support" / "certificates" / "client.p12"


def test_zookeeper_config_parser_ignores_properties_that_do_not_apply() -> None:
    assert read_zk_text("# a comment\nzookeeper.connect=zk1:2181\n") == NO_ZK_CONFIG
    assert (
        read_zk_text("zookeeper.ssl.client.enable=false\nzookeeper.ssl.keystore.location=/k.jks").tls is None
    )


def test_zookeeper_digest_credentials_and_session_timeout_are_parsed() -> None:
    config = read_zk_text("zookeeper.auth=digest:ann:s3:cret\nzookeeper.session.timeout.ms=18000")
    assert config.digest == Secret("ann:s3:cret")
    assert config.session_timeout_s == 18
    assert "s3" not in repr(config)


@pytest.mark.slow
def test_zookeeper_tls_can_be_configured_with_kafka_style_or_native_property_names() -> None:
    kafka = "zookeeper.ssl.client.enable=true\nzookeeper.ssl.endpoint.identification.algorithm=\n"
    own = "client.secure=true\nssl.hostnameVerification=false\n"
    assert read_zk_text(kafka).tls == read_zk_text(own).tls == ZkTls(checks_host_name=False)
    assert read_zk_text("zookeeper.ssl.client.enable=true").tls == ZkTls()


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("zookeeper.auth=ip:1", "digest:USER:PASSWORD"),
        ("zookeeper.auth=digest:only", "digest:USER:PASSWORD"),
        (
            "\nzookeeper.auth=“digest:a:b”",
            "zk.properties: line 2: zookeeper.auth: “ is a typographic quote",
        ),
        ("zookeeper.sasl.client=true", "authentication requires zookeeper.sasl.jaas.config"),
        ("zookeeper.sasl.jaas.config=x", "a login module"),
        (
            "zookeeper.sasl.jaas.config=org.apache.Krb5LoginModule required;",
            "Krb5LoginModule is not supported",
        ),
        (
            'zookeeper.sasl.jaas.config=DigestLoginModule required username="a";',
            "requires a username and a password",
        ),
        ("java.security.auth.login.config=/none.conf", "/none.conf cannot be read"),
        (
            f"zookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location={PKCS12}",
            "cannot be opened: set zookeeper.ssl.truststore.password",
        ),
        ("zookeeper.ssl.client.enable=true\nzookeeper.ssl.keystore.location=/none.pem", "/none.pem"),
        ("zookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location=/none.pem", "/none.pem"),
        (
            "zookeeper.ssl.client.enable=true\nzookeeper.ssl.keystore.passwordPath=/none",
            "/none cannot be read",
        ),
        ("zookeeper.ssl.crl.enable=true", "revocation"),
        ("zookeeper.session.timeout.ms=soon", "1000 to 300000"),
    ],
)
def test_invalid_zookeeper_config_is_rejected_with_a_one_line_explanation(text: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message) as caught:
        read_zk_text(text)
    assert "\n" not in str(caught.value)


def test_zookeeper_keystore_password_keeps_trailing_spaces_when_read_from_a_file(tmp_path: Path) -> None:
    (tmp_path / "pw").write_bytes("hunter2 \r\n".encode("utf-8-sig"))
    tls = read_zk_text(f"zookeeper.ssl.client.enable=true\nssl.keyStore.passwordPath={tmp_path / 'pw'}").tls
    assert tls is not None
    assert tls.key_password == Secret("hunter2 ")


JAAS = 'org.apache.zookeeper.server.auth.DigestLoginModule required username="ops" password="p}w;";'


@pytest.mark.slow
def test_zookeeper_sasl_is_configured_inline_or_from_a_jaas_file_section(tmp_path: Path) -> None:
    file = tmp_path / "jaas.conf"
    file.write_text(f"Server {{ other required; }};\nClient {{\n  {JAAS}\n}};\nMine {{ {JAAS} }};\n")
    inline = read_zk_text(f"zookeeper.sasl.jaas.config={JAAS}").sasl
    by_file = read_zk_text(f"java.security.auth.login.config={file}").sasl
    assert inline == by_file == ZkSasl("ops", Secret("p}w;"))
    named = f"java.security.auth.login.config={file}\nzookeeper.sasl.clientconfig="
    assert read_zk_text(f"{named}Mine").sasl == inline
    with pytest.raises(ConfigError, match="has no section Nobody"):
        read_zk_text(f"{named}Nobody")
    assert read_zk_text(f"zookeeper.sasl.client=false\nzookeeper.sasl.jaas.config={JAAS}").sasl is None
    assert "p}w" not in repr(inline)


def test_zookeeper_config_error_says_what_to_install_if_the_sasl_library_is_missing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(zk_sasl, "find_spec", lambda name: None)
    with pytest.raises(ConfigError, match=r"zookeeper-sasl extra"):
        read_zk_text(f"zookeeper.sasl.jaas.config={JAAS}")


def test_reading_the_zookeeper_config_file_raises_a_config_error_if_the_file_is_missing(
    tmp_path: Path,
) -> None:
    with pytest.raises(ConfigError, match=r"zk\.properties"):
        read_zk_config(tmp_path / "zk.properties")
    (tmp_path / "zk.properties").write_text("zookeeper.auth=digest:ann:secret")
    assert read_zk_config(tmp_path / "zk.properties").digest == Secret("ann:secret")
