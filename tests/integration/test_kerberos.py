"""Logins by Kerberos at a real broker, with a real key distribution centre: where both can be had."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox import launch
from ktui.adapters.sandbox.listeners import ADMIN
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration import kdc
from tests.integration.kdc import REALM, Centre
from tests.integration.secured import Secured
from tests.integration.test_security_matrix import does_it_all

pytestmark = [
    pytest.mark.integration,
    pytest.mark.kraft,
    pytest.mark.matrix,
    pytest.mark.skipif(not kdc.is_installed(), reason="MIT Kerberos's KDC is not on this machine"),
]
MODULE: Final = "com.sun.security.auth.module.Krb5LoginModule required"
SERVICE: Final = f"kafka/{HOST}"


@pytest.fixture(scope="module")
def centre(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Centre]:
    pytest.importorskip("gssapi", reason="the extra kerberos is not installed")
    with Centre(tmp_path_factory.mktemp("kdc")) as running:
        yield running


@pytest.fixture(scope="module")
def kerberized(centre: Centre, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    """A broker that takes tickets besides passwords."""
    login = f'{MODULE} useKeyTab=true storeKey=true keyTab="{centre.keytab_of(SERVICE)}" principal="{SERVICE}@{REALM}";'
    own = "listener.name.sasl"
    properties = {
        "sasl.enabled.mechanisms": "PLAIN,GSSAPI",
        "sasl.kerberos.service.name": "kafka",
        f"{own}.sasl.enabled.mechanisms": "PLAIN,GSSAPI",
        f"{own}.gssapi.sasl.jaas.config": login,
    }
    names = ("KRB5_CONFIG", "KRB5CCNAME")
    env = {name: centre.env[name] for name in names}
    made = Secured(
        SandboxMode.KRAFT,
        tmp_path_factory.mktemp("secured"),
        tmp_path_factory.mktemp("state"),
        env,
        properties,
    )
    with pytest.MonkeyPatch.context() as patch:
        realm = f"-Djava.security.krb5.conf={centre.config}"
        patch.setattr(launch, "SMALL_JVM", (*launch.SMALL_JVM, realm))
        try:
            made.sandbox.up()
            yield made
        finally:
            made.sandbox.down(deletes_data=True)


def config(secured: Secured, options: str, name: str) -> Path:
    """A client's file, as Kafka's own tools take it."""
    path = secured.state / f"{name}.properties"
    path.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n"
        f"ssl.truststore.type=PEM\nssl.truststore.location={secured.file('authority.pem')}\n"
        f"sasl.jaas.config={MODULE} {options};\n"
    )
    return path


def test_with_a_key_table_and_with_tickets(centre: Centre, kerberized: Secured) -> None:
    keytab = centre.keytab_of(ADMIN)
    by_tickets = config(kerberized, "useTicketCache=true", "tickets")
    said = kerberized.refused(2, "SASL", by_tickets, "status")
    assert "cannot get a Kerberos ticket" in said
    options = f'useKeyTab=true keyTab="{keytab}" principal="{ADMIN}@{REALM}"'
    does_it_all(kerberized, "SASL", config(kerberized, options, "table"), "by-key-table")
    centre.get_ticket(ADMIN, keytab)
    does_it_all(kerberized, "SASL", by_tickets, "by-tickets")
