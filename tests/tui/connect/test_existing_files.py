"""Other tools' files, config providers and a broker's own file in the connection form."""

from pathlib import Path

import pytest
from textual.events import Paste

from ktui.adapters.common.errors import ConfigError
from ktui.tui.connect.choices import UseServerConfig
from ktui.tui.connect.pasted import ConsentRequiredError, parse_connection_text
from tests.support.network.non_kafka_servers import closed_port
from tests.support.sample_files import PASSWORD, write_samples
from tests.tui.connect.connect_helpers import make_connect_app, wait_for


@pytest.fixture(autouse=True)
def address(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    address = str(closed_port())
    write_samples(tmp_path, address, address)
    return address


@pytest.mark.parametrize("name", ["kaf.yml", "kafkactl.yml", "rpk.yaml", "dot.env", "application.yml"])
def test_config_files_of_other_kafka_tools_fill_the_connect_form(name: str, address: str) -> None:
    found = parse_connection_text(Path(name).read_text() + "registry:\n  password: other\n")
    assert found == {"address": address, "user": "admin", "password": PASSWORD, "mechanism": "PLAIN"}


@pytest.mark.parametrize(
    "other",
    [
        "log.dir=/var/log/app",
        "KAFKA_SASL_USER=u\nKAFKA_SASL_PASSWORD=p\nKAFKA_SASL_MECHANISM=${MECHANISM}",
        "SMTP_SASL_USER=mail\nSMTP_SASL_PASSWORD=p",
        "KAFKA_ZOOKEEPER_SASL_USER=zk\nKAFKA_ZOOKEEPER_SASL_PASSWORD=p",
        "kafka:\n sasl:\n  user: a\n  password: b\nldap:\n sasl:\n  user: c\n  password: d",
        "config.providers=vault\nssl.key.location=${vault:kafka:key}",
    ],
)
def test_pasting_an_address_with_unrelated_or_unusable_settings_fills_only_the_address(
    other: str, address: str
) -> None:
    assert parse_connection_text(f"KAFKA_BROKERS={address}\n{other}") == {"address": address}


@pytest.mark.parametrize("text", ["server.properties", "broker.id=1\nlog.dirs=/data"])
def test_server_config_option_is_suggested_if_a_pasted_broker_config_has_no_address(text: str) -> None:
    with pytest.raises(ConfigError, match="--server-config"):
        parse_connection_text(text)


@pytest.mark.slow
async def test_pasting_a_broker_config_fills_the_form_and_suggests_the_server_config_option(
    tmp_path: Path,
) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24), notifications=True) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        app.post_message(Paste((tmp_path / "server.properties").read_text()))
        await wait_for(app, pilot, "--server-config")
        await wait_for(app, pilot, "admin")


@pytest.mark.parametrize("name", ["provider-env.properties", "placeholder.properties"])
def test_reading_an_environment_variable_named_in_pasted_settings_requires_user_consent(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(ConsentRequiredError) as request:
        parse_connection_text(Path(name).read_text())
    assert request.value.sources == ["the environment variable PW (for sasl.jaas.config)"]
    monkeypatch.setenv("PW", "set later")
    assert request.value.resolve()["password"] == "set later"


@pytest.mark.slow
@pytest.mark.parametrize("is_path", [False, True])
@pytest.mark.parametrize("agrees", [False, True])
async def test_connect_form_asks_permission_before_reading_a_password_from_a_referenced_file(
    tmp_path: Path, address: str, agrees: bool, is_path: bool
) -> None:
    text = f"bootstrap.servers={address}\n{(tmp_path / 'provider-file.properties').read_text()}"
    (tmp_path / "a.b").write_text(text)
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        form = app.screen
        if is_path:
            await pilot.press(*"a.b", "ctrl+s")
        else:
            app.post_message(Paste(text))
        await wait_for(
            app, pilot, f"{address}, these settings would use: - pw in the file secrets.properties"
        )
        await pilot.press("enter", *((*"yes", "enter") if agrees else ("escape",)))
        await wait_for(app, pilot, "admin" if agrees else "Address *")
        assert form.values().get("password") == (PASSWORD if agrees else None)


@pytest.mark.slow
async def test_start_screen_stays_open_with_an_error_if_the_chosen_server_config_is_unusable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "quorum").write_text("process.roles=controller")
    monkeypatch.setattr(
        "ktui.tui.cli.choose_cluster.find_server_configs", lambda: ["server.properties", "quorum"]
    )
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(160, 45), notifications=True) as pilot:
        await pilot.press("end", "enter")
        await wait_for(app, pilot, "failed: quorum")
        await pilot.press("up", "enter")
        await app.workers.wait_for_complete()
    assert app.return_value == UseServerConfig("server.properties")
