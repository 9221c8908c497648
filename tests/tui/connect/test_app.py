"""The start screen: its choices, and testing a connection before it is used."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from textual.app import App
from textual.events import Paste

from ktui.adapters.common.addresses import Address
from ktui.adapters.live.detected_security import DetectedSecurity
from ktui.tui.connect import form
from ktui.tui.connect.app import ConnectApp
from ktui.tui.connect.choices import ChoiceLine, KeepCluster, RunCommand, UseProfile
from tests.support.keytool_stores import STORES
from tests.support.network.non_kafka_servers import (
    LocalServer,
    black_hole,
    closed_port,
    tls_server,
    web_server,
)
from tests.tui.connect.connect_helpers import lines, make_connect_app, wait_for

pytestmark = pytest.mark.slow


def underlined(app: App[Any]) -> str:
    """Return the first underlined text on the screen."""
    segments = (segment for strip in app.screen._compositor.render_strips() for segment in strip)
    return next((each.text.strip() for each in segments if each.style and each.style.underline), "")


async def test_pressing_enter_on_the_start_screen_selects_the_first_profile(tmp_path: Path) -> None:
    app = make_connect_app(
        tmp_path, "[profiles.prod]\nbootstrap_servers = 'p:1'\nenvironment = 'production'\nread_only = true"
    )
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.pause()
        assert "production  read-only  p:1" in lines(app)
        await pilot.press("enter")
    assert app.return_value == UseProfile("prod")


async def test_start_screen_underlines_the_selected_entry_if_colours_are_disabled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NO_COLOR", "1")
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("j")
        assert underlined(app) == "Start a sandbox"


async def test_choosing_the_sandbox_on_the_start_screen_selects_the_sandbox_command(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("j", "enter")
    assert app.return_value == RunCommand("sandbox")


async def test_quitting_the_start_screen_selects_nothing(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("q")
    assert app.return_value is None


async def test_connect_form_reports_a_refused_connection_and_keeps_the_input(
    tmp_path: Path,
) -> None:
    address = closed_port()
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        await pilot.press(*address, "ctrl+s")
        await wait_for(app, pilot, "connection refused")
        assert address in lines(app)
        assert "check the port" in " ".join(lines(app).replace("│", " ").split())
    assert (tmp_path / "config.toml").read_text() == ""


async def test_connect_form_asks_for_a_ca_certificate_only_after_detecting_tls(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    with tls_server() as server:
        async with app.run_test(size=(80, 24)) as pilot:
            await pilot.press("enter")
            await wait_for(app, pilot, "Address *")
            assert not any(word in lines(app) for word in ("CA certificate", "User", "Password", "Save as"))
            await pilot.press(*server.address, "enter")
            await wait_for(app, pilot, "is signed by an unknown CA")
            assert server.address in lines(app)
            await pilot.press(*"/nowhere.pem", "enter")
            await wait_for(app, pilot, "/nowhere.pem cannot be read")
            assert server.address in lines(app)


async def test_connect_form_asks_for_the_password_of_a_pkcs12_truststore(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        app.post_message(
            Paste(f"bootstrap.servers={closed_port()}\nssl.truststore.location={STORES}/trust.p12")
        )
        await wait_for(app, pilot, "CA certificate")
        await pilot.press("ctrl+s")
        await wait_for(app, pilot, "Enter the truststore password.")
        await pilot.press("x", "enter")
        await wait_for(app, pilot, "is wrong, or the file is damaged")


async def test_ctrl_n_asks_for_a_profile_name_in_the_connect_form(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        await pilot.press("ctrl+n")
        await wait_for(app, pilot, "Save as")
        await pilot.press(*"a b")
        await wait_for(app, pilot, "use only letters, digits, - and _")


async def test_escape_on_the_start_screen_returns_to_the_previous_console(tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    back = ChoiceLine("Back", "to b:1", KeepCluster())
    for given, returned in (([back], KeepCluster()), ([], None)):
        app = ConnectApp([*given, ChoiceLine("Connect to a cluster", "", None)], file=file, taken=frozenset())
        async with app.run_test(size=(80, 24)) as pilot:
            await pilot.pause()
            assert ("esc back" in lines(app)) is bool(given)
            await pilot.press("escape")
            assert (app.return_code is None) is (not given), "without a way back it stays"
        assert app.return_value == returned


async def test_pasted_properties_file_fills_the_whole_connect_form(tmp_path: Path) -> None:
    text = (
        "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SASL_PLAINTEXT\nsasl.username=ops\nsasl.password=x"
    )
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        assert app.screen.focused is not None
        app.screen.focused.post_message(Paste(text.replace("\n", "\r")))  # as terminals send it
        await wait_for(app, pilot, "Password")
        assert "127.0.0.1:1 " in lines(app)
        assert "ops" in lines(app)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("kcat -b 127.0.0.1:1 -X sasl.password=hunter2", "> 127.0.0.1:1 "),
        ("sasl.password=hunter2", "sasl.username must also be set"),
        ("password: hunter2", "pasted text has no broker"),
        ("ops:hunter2@127.0.0.1:1", "> 127.0.0.1:1 "),
        ('sasl.jaas.config=x.PlainLoginModule required username="ops" password="hunter2";', "Password"),
    ],
)
async def test_connect_form_never_displays_a_password_from_pasted_text(
    tmp_path: Path, text: str, message: str
) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24), notifications=True) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        assert app.screen.focused is not None
        app.screen.focused.post_message(Paste(text))
        await wait_for(app, pilot, message)
        assert "hunter2" not in lines(app)


@pytest.mark.extended
async def test_connect_form_appends_a_pasted_address_to_the_addresses_already_typed(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        await pilot.press(*"b1:9092,")
        assert app.screen.focused is not None
        app.screen.focused.post_message(Paste("b2:9092"))
        await wait_for(app, pilot, "b1:9092,b2:9092")


@pytest.mark.extended
async def test_the_address_field_accepts_a_properties_file_path(tmp_path: Path) -> None:
    address = closed_port()
    file = tmp_path / "client.properties"
    file.write_text(f"bootstrap.servers = {address}")
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        await pilot.press(*str(file), "enter")
        await wait_for(app, pilot, "connection refused")
        assert f"> {address} " in lines(app)


@pytest.mark.extended(unless=["web_server-*"])
@pytest.mark.parametrize(
    ("server", "message"), [(web_server, "not Kafka"), (black_hole, "no response within")]
)
async def test_connect_form_reports_a_server_that_is_not_kafka(
    tmp_path: Path, server: Callable[[], LocalServer], message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if server is black_hole:
        monkeypatch.setattr(form, "DETECTION_TIMEOUT_S", 0.3)
    app = make_connect_app(tmp_path)
    with server() as stranger:
        async with app.run_test(size=(80, 24)) as pilot:
            await pilot.press("enter")
            await wait_for(app, pilot, "Address *")
            await pilot.press(*stranger.address, "enter")
            await wait_for(app, pilot, message)


async def test_the_start_screen_help_opens_and_closes(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("?")
        await wait_for(app, pilot, "What you can type or paste as the address")
        await pilot.press("escape")
        await wait_for(app, pilot, "Choose a cluster")


async def test_connect_form_warns_before_sending_pasted_credentials_without_encryption(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def find_entrance(*_: object, **__: object) -> DetectedSecurity:
        return DetectedSecurity((Address("127.0.0.1", 1),), has_tls=False, mechanisms=("PLAIN",))

    monkeypatch.setattr(form, "detect_security", find_entrance)
    text = "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SASL_SSL\nsasl.username=ops\nsasl.password=x"
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        assert app.screen.focused is not None
        app.screen.focused.post_message(Paste(text))
        await wait_for(app, pilot, "Password")
        await pilot.press("ctrl+s")
        await wait_for(app, pilot, "The connection is not encrypted.")


async def test_error_about_pasted_text_shows_markup_tags_literally(tmp_path: Path) -> None:
    app = make_connect_app(tmp_path)
    async with app.run_test(size=(80, 24), notifications=True) as pilot:
        await pilot.press("enter")
        await wait_for(app, pilot, "Address *")
        assert app.screen.focused is not None
        app.screen.focused.post_message(Paste("sasl.username=ops\nsasl.password=x\nsasl.mechanism=[/b]"))
        await wait_for(app, pilot, "'[/b]' is not one of")
