"""A running watcher follows new client certificates and CAs, on a real broker that requires mTLS."""

import shutil
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.listeners import ADMIN
from ktui.adapters.sandbox.security.authority import CertificateAuthority, CertificateSpec
from ktui.adapters.sandbox.spec import HOST, FaultAction, SandboxMode
from tests.integration.rotation import wait_for_output, wait_until_blind, wait_until_up, watch_profiles
from tests.integration.secured import Secured
from tests.support.clusters.factory import discard

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]
CLIENT: Final = CertificateSpec("rotated", ADMIN)


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Secured]:
    secured = Secured(SandboxMode.KRAFT, tmp_path / "cluster", tmp_path, has_faults=True)
    try:
        secured.sandbox.up()
        yield secured
    finally:
        discard(secured.sandbox)


def install(identity: Path, directory: Path) -> None:
    """Write a key and chain both as a keystore and as the two files that cert-manager writes."""
    key, begin, chain = identity.read_text().partition("-----BEGIN CERTIFICATE")
    shutil.copy(identity, directory / "keystore.pem")
    (directory / "tls.key").write_text(key)
    (directory / "tls.crt").write_text(begin + chain)


def client_settings(directory: Path) -> dict[str, Path | str]:
    """Return each way to configure the files of `install`, by profile name."""
    common = {"security.protocol": "SSL", "ssl.truststore.location": directory / "ca.pem"}
    keystore = common | {"ssl.keystore.location": directory / "keystore.pem"}
    files = common | {
        "ssl.certificate.location": directory / "tls.crt",
        "ssl.key.location": directory / "tls.key",
    }
    for name, settings in (("keystore", keystore), ("files", files)):
        (directory / name).write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    table = "".join(f'"{key}" = "{value}"\n' for key, value in files.items())
    return {"keystore": directory / "keystore", "files": directory / "files", "table": table}


def test_watch_command_reconnects_after_the_client_certificate_or_ca_file_is_replaced(
    broker: Secured, tmp_path: Path
) -> None:
    old_ca = CertificateAuthority(broker.file(""))
    new_ca = CertificateAuthority(tmp_path / "new-ca")
    new_ca.create()
    truststore = tmp_path / "ca.pem"
    profiles = client_settings(tmp_path)
    shutil.copy(old_ca.certificate, truststore)
    install(old_ca.issue(replace(CLIENT, first_day=-3, last_day=-1)), tmp_path)

    with watch_profiles(tmp_path, broker.at("MTLS"), profiles) as watch:
        wait_for_output(watch, "expired on")
        wait_until_blind(watch, *profiles)
        install(old_ca.issue(CLIENT), tmp_path)
        wait_until_up(watch, *profiles)

        # The broker drops the old CA long before the client certificate expires.
        shutil.copy(new_ca.certificate, broker.file("authority.pem"))
        broker.sandbox.inject_fault(FaultAction.RESTART, "broker-1")
        wait_until_blind(watch, *profiles)
        install(new_ca.issue(CLIENT), tmp_path)
        wait_until_up(watch, *profiles)

        shutil.copy(
            new_ca.issue(CertificateSpec("server", "broker", (f"IP:{HOST}",))), broker.file("server.pem")
        )
        broker.sandbox.inject_fault(FaultAction.RESTART, "broker-1")
        wait_until_blind(watch, *profiles)
        truststore.write_text(truststore.read_text() + new_ca.certificate.read_text())
        wait_until_up(watch, *profiles)
