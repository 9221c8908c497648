"""What is typed into the form becomes a target and a profile without secrets."""

from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.client.authentication.security import PasswordLogin, SecurityProtocol
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.live.detected_security import DetectedSecurity
from ktui.tui.connect.form_values import (
    PASSWORD_MECHANISMS,
    build_entered_cluster,
    credential_fields,
    form_tls_settings,
    prefilled_fields,
    validate_connection_form,
)
from ktui.tui.connect.pasted import parse_connection_text
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.writing import add_profile
from tests.support.keytool_stores import VARIANTS

CERTIFICATES: Final = Path(__file__).parents[2] / "support" / "certificates"
BROKERS: Final = (Address("a", 1), Address("b", 2))
LOGIN: Final = {"user": "ops", "password": 'hun"ter2', "mechanism": "PLAIN"}


def test_connect_form_builds_a_connection_config_and_a_profile_from_an_address_alone() -> None:
    result = build_entered_cluster({"address": "a:1, b:2", "name": "mine"}, DetectedSecurity(BROKERS))
    assert (result.target.bootstrap_servers, result.target.name) == (BROKERS, "mine")
    assert result.settings == {"bootstrap_servers": ["a:1", "b:2"]}


def test_connect_form_saves_the_zookeeper_address_rather_than_the_discovered_brokers() -> None:
    result = build_entered_cluster({"address": "z:3/kafka"}, DetectedSecurity(BROKERS, zookeeper="z:3/kafka"))
    assert (result.target.bootstrap_servers, result.target.zookeeper) == ((), "z:3/kafka")
    assert result.settings == {"zookeeper": "z:3/kafka"}


def test_connect_form_uses_the_password_to_connect_but_never_saves_it(tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    result = build_entered_cluster(
        {"address": "a:1", "name": "p", **LOGIN}, DetectedSecurity(BROKERS, mechanisms=("PLAIN",))
    )
    security = result.target.security
    assert security is not None
    assert security.protocol is SecurityProtocol.SASL_PLAINTEXT
    assert isinstance(security.login, PasswordLogin)
    assert security.login.password.reveal() == 'hun"ter2'
    add_profile(file, "p", result.settings)
    assert "hun" not in file.read_text()
    assert '."sasl.password"]\nprompt = true' in file.read_text()
    assert read_config(file).profile("p").bootstrap_servers == BROKERS


def test_connect_form_omits_credentials_that_the_cluster_does_not_require() -> None:
    result = build_entered_cluster(
        {"address": "a:1", "ca": "/nowhere.pem", **LOGIN}, DetectedSecurity(BROKERS)
    )
    assert result.settings == {"bootstrap_servers": ["a:1", "b:2"]}
    assert result.target.security is not None
    assert result.target.security.login is None


def test_saved_profile_finds_certificates_that_were_entered_as_relative_paths(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    here = tmp_path / "here"
    file = tmp_path / "elsewhere" / "config.toml"
    here.mkdir()
    monkeypatch.chdir(here)
    for name in ("authority.pem", "client.pem"):
        (here / name).write_text((CERTIFICATES / name).read_text())
    files = {"ca": "authority.pem", "certificate": "client.pem"}
    result = build_entered_cluster(
        {"address": "a:1", "name": "p", **files}, DetectedSecurity(BROKERS, has_tls=True)
    )
    add_profile(file, "p", result.settings)
    security = read_config(file).profile("p").security()
    assert security is not None
    assert result.target.security is not None
    assert security.tls.trusted == result.target.security.tls.trusted == form_tls_settings(files).trusted
    assert security.tls.identity is not None


@pytest.mark.slow
def test_connect_form_uses_pasted_keystore_passwords_to_connect_but_never_saves_them(tmp_path: Path) -> None:
    values = parse_connection_text(f"bootstrap.servers=a:1\n{VARIANTS['pkcs12-key-password'].properties()}")
    assert {spec.key for spec in prefilled_fields(values)} == set(values)
    entered = build_entered_cluster({**values, "name": "p"}, DetectedSecurity(BROKERS, has_tls=True))
    assert entered.target.security is not None
    assert entered.target.security.tls.identity is not None
    add_profile(file := tmp_path / "config.toml", "p", entered.settings)
    assert "secret" not in file.read_text()
    assert file.read_text().count('.password"]\nprompt = true') == 3


def test_pasted_keystore_alias_is_kept_in_the_profile_settings() -> None:
    values = parse_connection_text(f"bootstrap.servers=a:1\n{VARIANTS['pkcs12-alias'].properties()}")
    assert {spec.key for spec in prefilled_fields(values)} == set(values)
    assert form_tls_settings(values).key_choice == ""
    entered = build_entered_cluster(values, DetectedSecurity(BROKERS, has_tls=True))
    assert entered.settings["client"]["ssl.keystore.alias"] == "EC"


def test_every_sasl_mechanism_offered_by_the_connect_form_can_be_used() -> None:
    (mechanism,) = (spec for spec in credential_fields(PASSWORD_MECHANISMS) if spec.key == "mechanism")
    for each in mechanism.choices:
        entrance = DetectedSecurity(BROKERS, has_tls=True, mechanisms=mechanism.choices)
        assert (
            build_entered_cluster({"address": "a:1", **LOGIN, "mechanism": each}, entrance).target.security
            is not None
        )


def test_connect_form_has_no_credential_fields_for_gssapi_or_oauthbearer() -> None:
    assert credential_fields(("GSSAPI", "OAUTHBEARER")) == ()


@pytest.mark.parametrize(
    ("given", "field", "message"),
    [
        ({"address": "a"}, "address", "has no port"),
        ({"address": "a:1", "name": "taken"}, "name", "is already in use"),
        ({"address": "a:1", "name": "a b"}, "name", "letters"),
    ],
)
def test_invalid_connect_form_value_is_reported_at_its_field(
    given: dict[str, str], field: str, message: str
) -> None:
    assert message in validate_connection_form(given, frozenset({"taken"}))[field]


def test_connect_form_does_not_read_a_file_while_its_name_is_being_typed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "client.properties"
    file.write_text("bootstrap.servers=b1:9092")
    monkeypatch.setattr("ktui.tui.connect.pasted.read_text", lambda *_, **__: pytest.fail("was read"))
    assert validate_connection_form({"address": str(file)}, frozenset()) == {}


def test_connect_form_rejects_a_ca_file_that_does_not_exist() -> None:
    with pytest.raises(
        ConfigError, match=r"connection form: ssl\.ca\.location: /nowhere\.pem cannot be read"
    ):
        form_tls_settings({"ca": "/nowhere.pem"})
