"""Kerberos authentication on a real broker with a real KDC, if one is installed."""

import os
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox import launch
from ktui.adapters.sandbox.listeners import ADMIN
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration import kdc
from tests.integration.connection_checks import check_main_features
from tests.integration.kdc import REALM, Kdc
from tests.integration.rotation import (
    is_retry_suspended,
    wait_for_output,
    wait_until_blind,
    wait_until_up,
    watch_profiles,
)
from tests.integration.secured import Secured
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import discard
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [
    pytest.mark.integration,
    pytest.mark.kraft,
    pytest.mark.extended,
    pytest.mark.skipif(not kdc.is_installed(), reason="MIT Kerberos's KDC is not on this machine"),
]
MODULE: Final = "com.sun.security.auth.module.Krb5LoginModule required"
SERVICE: Final = f"kafka/{HOST}"
TICKET_S: Final = 15
FAILED: Final = "PREAUTH_FAILED"


@pytest.fixture(scope="module")
def running_kdc(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kdc]:
    pytest.importorskip("gssapi", reason="the extra kerberos is not installed")
    with Kdc(tmp_path_factory.mktemp("kdc")) as running:
        yield running


@pytest.fixture(scope="module")
def kerberized(running_kdc: Kdc, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    """Start a broker that accepts GSSAPI as well as PLAIN."""
    login = (
        f'{MODULE} useKeyTab=true storeKey=true keyTab="{running_kdc.keytab_of(SERVICE)}" '
        f'principal="{SERVICE}@{REALM}";'
    )
    own = "listener.name.sasl"
    properties = {
        "sasl.enabled.mechanisms": "PLAIN,GSSAPI",
        "sasl.kerberos.service.name": "kafka",
        f"{own}.sasl.enabled.mechanisms": "PLAIN,GSSAPI",
        f"{own}.gssapi.sasl.jaas.config": login,
        f"{own}.gssapi.connections.max.reauth.ms": "5000",
        "allow.everyone.if.no.acl.found": "true",
    }
    names = ("KRB5_CONFIG", "KRB5CCNAME")
    env = {name: running_kdc.env[name] for name in names}
    made = Secured(
        SandboxMode.KRAFT,
        tmp_path_factory.mktemp("secured"),
        tmp_path_factory.mktemp("state"),
        env,
        properties,
    )
    with pytest.MonkeyPatch.context() as patch:
        realm = f"-Djava.security.krb5.conf={running_kdc.config}"
        patch.setattr(launch, "SMALL_JVM", (*launch.SMALL_JVM, realm))
        for name, value in env.items():
            patch.setenv(name, value)
        try:
            made.sandbox.up()
            yield made
        finally:
            discard(made.sandbox)


def config(secured: Secured, options: str, name: str) -> Path:
    """Write a client properties file in the format of Kafka's own tools."""
    path = secured.state / f"{name}.properties"
    path.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n"
        f"ssl.truststore.type=PEM\nssl.truststore.location={secured.file('authority.pem')}\n"
        f"sasl.jaas.config={MODULE} {options};\n"
    )
    return path


def test_kerberos_authentication_succeeds_with_either_a_keytab_or_a_ticket_cache(
    running_kdc: Kdc, kerberized: Secured
) -> None:
    keytab = running_kdc.keytab_of(ADMIN)
    by_tickets = config(kerberized, "useTicketCache=true", "tickets")
    refusal = kerberized.refused(2, "SASL", by_tickets, "status")
    assert "cannot get a Kerberos ticket" in refusal
    assert refusal.endswith("run kinit")
    options = f'useKeyTab=true keyTab="{keytab}" principal="{ADMIN}@{REALM}"'
    check_main_features(kerberized, "SASL", config(kerberized, options, "table"), "by-key-table")
    running_kdc.get_ticket(ADMIN, keytab)
    check_main_features(kerberized, "SASL", by_tickets, "by-tickets")


def keytab_config(secured: Secured, keytab: Path, principal: str, flag: str = "true") -> Path:
    return config(secured, f'useKeyTab={flag} keyTab="{keytab}" principal="{principal}@{REALM}"', principal)


def test_kerberos_authentication_succeeds_with_a_librdkafka_style_config_file(
    running_kdc: Kdc, kerberized: Secured, tmp_path: Path
) -> None:
    client = tmp_path / "kcat.conf"
    client.write_text(
        f"security.protocol=sasl_ssl\nssl.ca.location={kerberized.file('authority.pem')}\n"
        f"sasl.kerberos.keytab={running_kdc.keytab_of('kcat')}\nsasl.kerberos.principal=kcat@{REALM}\n"
    )
    kerberized.done("SASL", client, "topic", "list")
    assert running_kdc.logins("kcat", "ISSUE")


def test_kerberos_error_explains_what_is_wrong_with_the_keytab_or_the_broker_principal(
    running_kdc: Kdc, kerberized: Secured, tmp_path: Path
) -> None:
    def error(client: Path) -> str:
        return kerberized.refused(2, "SASL", client, "topic", "list")

    keytab = running_kdc.keytab_of("advised")
    missing = tmp_path / "missing.keytab"
    assert f"{missing}: No such file" in error(keytab_config(kerberized, missing, "advised"))
    assert f"{keytab} has no key for other@" in error(keytab_config(kerberized, keytab, "other"))
    client = keytab_config(kerberized, keytab, "advised", "True")
    kerberized.done("SASL", client, "topic", "list")
    client.write_text(client.read_text().replace("service.name=kafka", "service.name=unknown"))
    assert "host name in the broker's principal" in error(client)


def test_watch_command_renews_the_kerberos_tickets_of_two_profiles_with_different_principals(
    running_kdc: Kdc, kerberized: Secured, tmp_path: Path
) -> None:
    profiles = {
        name: keytab_config(kerberized, running_kdc.keytab_of(name, TICKET_S), name) for name in ("eu", "us")
    }
    with watch_profiles(tmp_path, kerberized.at("SASL"), profiles) as watch:
        wait_until(
            lambda: all(running_kdc.logins(name, "ISSUE") > 1 for name in profiles),
            SERVER_PATIENCE_S,
            "renewals",
        )
        wait_until_up(watch, *profiles)


def test_watch_command_tries_an_outdated_keytab_only_once_and_reconnects_when_it_is_replaced(
    running_kdc: Kdc, kerberized: Secured, tmp_path: Path
) -> None:
    keytab = running_kdc.keytab_of("ops", TICKET_S)
    profiles = dict.fromkeys(("eu", "us"), keytab_config(kerberized, keytab, "ops"))
    with watch_profiles(tmp_path, kerberized.at("SASL"), profiles) as watch:
        wait_until_up(watch, *profiles)
        rotated = running_kdc.rotate_key("ops", tmp_path / "new.keytab")
        wait_until_blind(watch, *profiles)
        assert running_kdc.logins("ops", FAILED) == 1
        wait_for_output(watch, f"Preauthentication failed (keytab {keytab})")
        rotated.replace(keytab)
        wait_until_up(watch, *profiles)
    assert running_kdc.logins("ops", FAILED) == 1


def test_watch_command_retries_a_rejected_keytab_on_sigusr1_but_not_on_restart(
    running_kdc: Kdc, kerberized: Secured, tmp_path: Path
) -> None:
    keytab = running_kdc.keytab_of("stale")
    rotated = running_kdc.rotate_key("stale", tmp_path / "new.keytab")
    with watch_profiles(
        tmp_path, kerberized.at("SASL"), {"eu": keytab_config(kerberized, keytab, "stale")}
    ) as watch:
        wait_until(lambda: is_retry_suspended(watch), SERVER_PATIENCE_S, "the rejection")
        assert running_kdc.logins("stale", FAILED) == 1
        os.kill(watch.pid, signal.SIGUSR1)
        wait_until(lambda: running_kdc.logins("stale", FAILED) > 1, SERVER_PATIENCE_S, "the retry")
        watch.end(signal.SIGKILL)
        (tmp_path / "printed").unlink()
        watch.start()
        wait_for_output(watch, f"(keytab {keytab}); ktui will retry when the credentials change")
        rotated.replace(keytab)
        wait_until_up(watch, "eu")
    assert running_kdc.logins("stale", FAILED) == 2


def test_the_console_asks_for_kinit_when_the_ticket_expires(
    running_kdc: Kdc, kerberized: Secured, tmp_path: Path
) -> None:
    keytab = running_kdc.keytab_of("alice")
    cache = f"FILE:{tmp_path / 'tickets'}"
    client = config(kerberized, f'useTicketCache=true ticketCache="{cache}"', "alice")

    def kinit(lifetime: str) -> None:
        running_kdc.run("kinit", "-k", "-t", str(keytab), "-c", cache, "-l", lifetime, "alice")

    kinit("1h")
    kerberized.done(
        "SASL", client, "topic", "create", "orders", "--partitions", "2", "--replication-factor", "1"
    )
    with Terminal(ktui(*kerberized.words("SASL", client)), env=kerberized.env) as console:
        console.wait_for("1/1 brokers")
        console.wait_for("2 partitions, all in sync")
        kinit("5s")
        console.wait_for("Next: run kinit")
        console.wait_for("Controller  unknown")
        console.wait_gone("No records are being produced")
        console.wait_gone("E elect")  # The footer follows one frame later.
        screen = console.screen()
        assert [
            word for word in ("offline", " down", "elect", "no quorum", "start ") if word in screen
        ] == [], screen
        kinit("1h")
        console.wait_for("1/1 brokers")
        console.wait_gone("kinit")
