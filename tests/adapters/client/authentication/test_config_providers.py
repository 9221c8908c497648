"""Kafka's file, directory and environment config providers in client properties."""

from pathlib import Path

import pytest

from ktui.adapters.client.authentication.client_properties import read_security
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.common.errors import ConfigError

DECLARED = (
    "config.providers=file, Mount,env\n"
    "config.providers.Mount.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
)


@pytest.fixture(autouse=True)
def secrets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PW", 'a"b\\1')
    Path("secrets").write_text("pw=from file\n")
    Path("password").write_text("from directory\n")


def security(password: str, more: str = DECLARED) -> Security:
    Path("client").write_text(
        f"security.protocol=SASL_SSL\nsasl.username=u\nsasl.password={password}\n{more}"
    )
    return read_security("client")


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("${file:secrets:pw}", "from file"),
        ("${Mount:.:password}", "from directory"),
        ("${env:PW}", 'a"b\\1'),
        ("<${env::PW}|${file:secrets:pw}>", '<a"b\\1|from file>'),
        ("${plain}", "${plain}"),
    ],
)
def test_file_directory_and_env_placeholders_are_resolved(written: str, expected: str) -> None:
    assert security(written, DECLARED + "group.id=${env:UNSET}").login.password.reveal() == expected


def test_placeholders_are_kept_as_literal_text_without_config_providers() -> None:
    assert security("${env:PW}", "").login.password.reveal() == "${env:PW}"


def test_rereading_the_config_picks_up_a_rotated_password_from_the_file_provider() -> None:
    before = security("${file:secrets:pw}")
    Path("secrets").write_text("pw=rotated")
    assert before.reread().login.password.reveal() == "rotated"


@pytest.mark.parametrize(
    ("written", "setting", "cause"),
    [
        ("${env:UNSET}", "", "UNSET is not set"),
        ("${file:gone:pw}", "", "gone cannot be read"),
        ("${file:secrets:other}", "", "no property other"),
        ("${file:secrets}", "", "PATH:NAME"),
        ("${Mount:.:../password}", "", "PATH:NAME"),
        ("${vault:a:b}", "", "vault is not listed"),
        ("${file:a:b}", "file.class=com.example.Vault", "Vault is not supported"),
        ("${env:PW}", "env.param.allowlist.pattern=KAFKA_.*", "does not match"),
        ("${file:allowed/../secrets:pw}", "file.param.allowed.paths=allowed", "is outside"),
    ],
)
def test_unresolvable_password_placeholder_is_a_config_error_that_gives_the_cause(
    written: str, setting: str, cause: str
) -> None:
    with pytest.raises(ConfigError, match=f"line 3: sasl.password: .*{cause}"):
        security(written, f"{DECLARED}config.providers.{setting}")


def test_a_mistyped_key_is_named_if_the_secrets_look_like_an_environment_file() -> None:
    Path("secrets").write_text("DB_PASSWORD=x\n")
    assert security("${file:secrets:DB_PASSWORD}").login.password.reveal() == "x"
    with pytest.raises(ConfigError, match="no property DB_PASWORD"):
        security("${file:secrets:DB_PASWORD}")
