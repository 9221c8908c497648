"""The connect form on real listeners: given an address, it asks for what that listener requires."""

import time
from pathlib import Path

import pytest
from textual.pilot import Pilot

from ktui.adapters.client.authentication.security import SecurityProtocol
from ktui.adapters.sandbox.security.secured_files import read_passwords
from ktui.tui.cli.choose_cluster import picker_entries
from ktui.tui.connect.app import ConnectApp
from ktui.tui.connect.choices import Choice, UseTarget
from ktui.tui.profiles.config import read_config
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]


@pytest.fixture
def app(tmp_path: Path) -> ConnectApp:
    config = read_config(tmp_path / "config.toml")
    return ConnectApp(list(picker_entries(config, None)), file=config.path, taken=frozenset())


def text(app: ConnectApp) -> str:
    strips = app.screen._compositor.render_strips()
    return " ".join(" ".join(strip.text.replace("│", " ") for strip in strips).split())


async def wait_for(app: ConnectApp, pilot: Pilot[Choice], part: str) -> None:
    until = time.monotonic() + SERVER_PATIENCE_S
    while part not in text(app):
        assert time.monotonic() < until, text(app)
        await pilot.pause(0.05)


async def connected(app: ConnectApp, pilot: Pilot[Choice]) -> UseTarget:
    until = time.monotonic() + SERVER_PATIENCE_S
    while app.return_value is None:
        assert time.monotonic() < until, text(app)
        await pilot.pause(0.05)
    assert isinstance(app.return_value, UseTarget)
    return app.return_value


async def typed(app: ConnectApp, pilot: Pilot[Choice], address: str) -> None:
    await pilot.press("enter")
    await wait_for(app, pilot, "Address *")
    await pilot.press(*address, "enter")


async def test_connection_form_asks_only_for_the_address_if_the_listener_is_plaintext(
    secured: Secured, app: ConnectApp
) -> None:
    """The same applies to a ZooKeeper address."""
    address = secured.sandbox.zookeeper or secured.at(PLAINTEXT)
    async with app.run_test(size=(80, 24)) as pilot:
        await typed(app, pilot, address)
        target = (await connected(app, pilot)).target
    assert address == (target.zookeeper or ",".join(map(str, target.bootstrap_servers)))


async def test_connection_form_asks_for_a_ca_and_credentials_if_the_listener_uses_sasl_ssl(
    secured: Secured, app: ConnectApp
) -> None:
    async with app.run_test(size=(80, 24)) as pilot:
        await typed(app, pilot, secured.at("SASL"))
        await wait_for(app, pilot, "CA certificate")
        assert "Password" not in text(app)
        await pilot.press(*str(secured.file("authority.pem")), "enter")
        await wait_for(app, pilot, "requires authentication")
        await pilot.press(*"admin", "enter", *"wrong", "enter", "enter")
        await wait_for(app, pilot, "invalid credentials")
        assert "admin" in text(app)
        await pilot.press("ctrl+u", *read_passwords(secured.folder, secured.saved)["admin"], "ctrl+s")
        security = (await connected(app, pilot)).target.security
    assert security is not None
    assert security.protocol is SecurityProtocol.SASL_SSL


async def test_connection_form_asks_for_a_client_certificate_if_the_listener_uses_mtls(
    secured: Secured, app: ConnectApp
) -> None:
    async with app.run_test(size=(80, 24)) as pilot:
        await typed(app, pilot, secured.at("MTLS"))
        await wait_for(app, pilot, "CA certificate")
        await pilot.press(*str(secured.file("authority.pem")), "enter")
        await wait_for(app, pilot, "Client certificate")
        await pilot.press(*str(secured.file("client.pem")), "enter")
        await connected(app, pilot)
