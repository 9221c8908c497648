"""`ktui doctor` names each step, and its bundle contains no secrets."""

import socket
import zipfile
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.security import PLAINTEXT, Security, SecurityProtocol
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, ConnectStep
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.live.diagnostics import ClusterPermissionsCheck, ConnectionCheck, check_connection
from ktui.tui.cli.doctor import command as doctor
from ktui.tui.cli.doctor.text import finding_lines, guard_lines
from ktui.tui.profiles.redaction import redact_config
from tests.support.clusters.foreign import Foreign
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.cli.ktui_runner import ktui
from tests.tui.cli.status.status_runner import status as run_with_config
from tests.tui.clusters.known_clusters import profile


@pytest.mark.slow
def test_doctor_advises_checking_the_port_and_firewall_if_the_connection_is_refused() -> None:
    address = closed_port()
    done = ktui("doctor", "-b", address)
    assert done.returncode == 2
    assert f"{address}: name ok, connect failed: " in done.stdout
    assert "check the port and the firewall" in done.stdout
    assert done.stdout.startswith("ktui ")


@pytest.mark.slow
def test_doctor_without_an_address_checks_the_installation() -> None:
    done = ktui("doctor")
    assert done.returncode == 0
    for word in ("libraries", "textual", "extras", "terminal", "\n  config ", "log"):
        assert word in done.stdout


@pytest.mark.slow
def test_doctor_asks_for_a_broker_address_if_given_only_a_controller_address() -> None:
    done = ktui("doctor", "--bootstrap-controller", closed_port())
    assert done.returncode == 2
    assert "Add -b HOST:PORT" in done.stdout


@pytest.mark.slow
def test_doctor_fails_for_an_unreachable_controller() -> None:
    controller = closed_port()
    with Foreign() as server:
        done = ktui("doctor", "-b", str(server.address), "--bootstrap-controller", str(controller))
    assert done.returncode == 2
    assert f"controller {controller}: name ok, connect failed: " in done.stdout
    assert "that the controller is running" in done.stdout


async def test_doctor_fails_at_the_dns_step_for_an_unresolvable_host() -> None:
    check = await check_connection("bootstrap", Address("nowhere.invalid", 9092), PLAINTEXT, timeout_s=5)
    assert (check.failed, check.steps) == (ConnectStep.NAME, ())


async def test_doctor_fails_at_the_tls_step_for_a_listener_without_tls() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        check = await check_connection(
            "bootstrap", Address("127.0.0.1", port), Security(SecurityProtocol.SSL), timeout_s=1
        )
    assert (check.failed, check.steps) == (ConnectStep.TLS, (ConnectStep.NAME, ConnectStep.CONNECT))


def test_doctor_lists_granted_and_missing_cluster_permissions_if_brokers_report_them() -> None:
    lines = list(
        finding_lines(
            ClusterPermissionsCheck("abc", 3, frozenset({AclOperation.DESCRIBE})), is_coloured=False
        )
    )
    assert lines == [
        "  cluster    ID abc, 3 brokers on this listener",
        "  access     cluster permissions: Describe",
        "             missing DescribeConfigs on Cluster, required for: upgrade readiness, broker configs, "
        "broker log levels, quotas",
    ]
    silent = list(finding_lines(ClusterPermissionsCheck("abc", 3, None), is_coloured=False))
    assert "do not report" in silent[1]


def test_doctor_keeps_escape_sequences_in_errors_from_reaching_the_terminal() -> None:
    check = ConnectionCheck("broker 1", Address("h", 1), (), ConnectStep.NAME, "\x1b[2Jgone")
    assert "\x1b" not in "".join(finding_lines(check, is_coloured=False))


SECRETS = """
[profiles.a.client]
"sasl.password" = "hunter2"
"sasl.jaas.config" = \"\"\"org.apache… required
  password="hunter2";
\"\"\"
"ssl.key.password" = { command = ["pass", "hunter2"] }
"ssl.keystore.password" = { env = "NAME_OF_A_VARIABLE" }
"ssl.truststore.password" = { command = [
  "pass",
  "hunter2"] }
"security.protocol" = "SASL_SSL"
schema_registry = "https://me:at@hunter2@host"
metrics = { 1 = "http://me:hunter2@host/metrics" }
[profiles.a.client."sasl.oauthbearer.client.secret"]
command = ["curl", "-H", "X-Key: hunter2"]
"sasl.pasword" = "hunter2"
[profiles.d]
client = { "security.protocol" = "SASL_SSL", "sasl.pasword" = "hunter2" }
[profiles.b]
command_config = "b.properties"
via = "carry --key hunter2 {host} {port}"
[profiles.c]
via = "socks5://me:hunter2@gate:1080"
"""


def test_doctor_warns_that_the_dot_in_a_protected_topic_pattern_is_literal() -> None:
    rules = (MaskRule("users", ".name"), MaskRule("users", ".mail"))
    target = ConnectionConfig(
        name="a", environment="Prod", protected_topics=("audit*", "payments.*"), mask_rules=rules
    )
    assert list(guard_lines(target)) == [
        "  changes    locked until explicitly unlocked (environment Prod)",
        "  protected  audit*, payments.*",
        "             payments.* matches only names that start with 'payments.' (including the dot). "
        "Use payments* to match all names that start with 'payments'",
        "  masked     users",
    ]
    assert list(guard_lines(ConnectionConfig(name="a", environment="test"))) == [
        "  changes    not locked (environment test)"
    ]
    assert not list(guard_lines(ConnectionConfig()))


@pytest.mark.slow
def test_doctor_shows_how_many_topics_each_protected_pattern_matches(tmp_path: Path) -> None:
    with Foreign() as server:
        config = profile("a", server.address, 'protected_topics = ["orders.*", "ord*"]')
        printed = run_with_config(tmp_path, config, "doctor", "-p", "a").stdout
    assert (
        "orders.* matches 0 of 1 visible topic. Patterns are not regular expressions, so this pattern does "
        "not match orders" in printed
    )
    assert "ord* matches 1 of 1 visible topic\n" in printed


def test_config_redaction_removes_passwords_and_keeps_non_secret_settings() -> None:
    text = redact_config(SECRETS)
    assert "hunter2" not in text
    assert "NAME_OF_A_VARIABLE" in text
    assert "SASL_SSL" in text
    assert "b.properties" in text
    assert 'via = "socks5://***@gate:1080"' in text


@pytest.mark.parametrize(
    "text",
    [
        '[profiles.a.controller_client]\nsasl.pass = "hunter2"',
        '[profiles.a]\nclient.sasl.pass = "hunter2"',
        '[profiles.a]\ncontroller_client = { "sasl.pass" = "hunter2" }',
        'profiles.a.client."sasl.pass" = "hunter2"',
    ],
)
def test_password_is_redacted_even_if_its_property_name_is_misspelled(text: str) -> None:
    assert "hunter2" not in redact_config(text)
    assert (
        redact_config(text.replace("sasl.pass", "sasl.username"))
        == text.replace("sasl.pass", "sasl.username") + "\n"
    )


VALID_CONFIG = """inline_secrets = true
[profiles.a]
zookeeper = "h:1"
[profiles.a.client]
"sasl.password" = "hunter2"
"""


@pytest.mark.slow
def test_support_bundle_contains_the_doctor_output_and_redacted_settings(tmp_path: Path) -> None:
    from ktui.tui.profiles.config import config_path

    config_path().parent.mkdir(parents=True)
    config_path().write_text(VALID_CONFIG)
    config_path().chmod(0o600)
    done = ktui("doctor", "--bundle", str(tmp_path / "b.zip"), "--log-file", str(tmp_path / "own.log"))
    assert done.returncode == 0, done.stderr
    with zipfile.ZipFile(tmp_path / "b.zip") as bundle:
        assert bundle.read("doctor.txt").decode() == done.stdout
        assert bundle.read("ktui.log") == (tmp_path / "own.log").read_bytes() != b""
        assert bundle.read("config.toml").endswith(b'"sasl.password" = ***\n')


@pytest.mark.parametrize(
    ("setting", "cause", "has_config"),
    [
        ('client.sasl.password "hunter2"', "line 3", False),
        ('bootstrap_controllers = "kafka://alice:hunter2@127.0.0.1:x"', "bootstrap_controllers", False),
        ('bootstrap_controllers = "alice:hunter2,x@127.0.0.1:1"', "bootstrap_controllers", False),
        ('passwort = "hunter2"', "passwort", False),
        ('command_config = "absent.properties"', "absent.properties", True),
    ],
)
def test_support_bundle_is_written_if_the_settings_are_invalid(setting, cause, has_config, tmp_path) -> None:
    config = f'[profiles.a]\nbootstrap_servers = "{closed_port()}"\n{setting}\n'
    done = run_with_config(tmp_path, config, "doctor", "-p", "a", "--bundle", str(tmp_path / "b.zip"))
    with zipfile.ZipFile(tmp_path / "b.zip") as bundle:
        files = {name: bundle.read(name).decode() for name in bundle.namelist()}
    assert done.returncode == 2
    assert cause in done.stderr
    assert cause in files["doctor.txt"].splitlines()[-1]
    assert ("bootstrap_servers =" in files["config.toml"]) is has_config
    assert "hunter2" not in str(files)


def test_doctor_fails_for_an_unusable_client_file_even_without_an_address(tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text("security.protocol=TLS\n")
    done = ktui("doctor", "-c", str(tmp_path / "client.properties"))
    assert done.returncode == 2
    assert "security.protocol" in done.stderr


def test_support_bundle_omits_a_utf_16_config(tmp_path: Path) -> None:
    from ktui.tui.cli.doctor.command import _write_bundle
    from ktui.tui.profiles.config import config_path

    config_path().parent.mkdir(parents=True)
    for encoding in ("utf-16", "utf-16-le"):
        config_path().write_bytes(VALID_CONFIG.encode(encoding))
        config_path().chmod(0o600)
        _write_bundle(tmp_path / "b.zip", [])
        with zipfile.ZipFile(tmp_path / "b.zip") as bundle:
            assert "hunter2" not in bundle.read("config.toml").decode().replace("\0", "")


def test_doctor_reports_an_unwritable_support_bundle_path() -> None:
    done = ktui("doctor", "--bundle", "/nowhere/at/all.zip")
    assert done.returncode == 2
    assert "--bundle /nowhere/at/all.zip: No such file or directory" in done.stderr


def test_inline_webhook_url_is_redacted() -> None:
    for value in ('"https://hooks.example/hunter2"', '[\n  "https://hooks.example/hunter2",\n]'):
        assert redact_config(f"alerts = {value}\nutc = true") == "alerts = ***\nutc = true\n"
    assert "HOOK" in redact_config('alerts = { env = "HOOK" }')


@pytest.mark.slow
def test_secret_redaction_is_not_quadratic_in_the_length_of_a_word() -> None:
    word = "token" * 40_000
    assert redact_config(f"{word}\n{word} = 1") == f"{word}\n{word} = ***\n"


@pytest.mark.parametrize("scheme", ["", "https://"])
@pytest.mark.parametrize("symbol", [*"-@/:,'=# \t", " /", "@ ", '@"', '\\" '])
def test_no_file_of_the_support_bundle_contains_a_login(scheme, symbol, tmp_path, monkeypatch) -> None:
    from ktui.tui.profiles.config import config_path

    line = '# "{}@host:1", http://other:2 for kafka/host@REALM\n'.format
    secret = line(f"{scheme}alice:hun{symbol}ter2")
    config_path().parent.mkdir(parents=True)
    config_path().write_text(secret)
    config_path().chmod(0o600)
    (tmp_path / "log").write_text(secret * 2)
    monkeypatch.setattr(doctor, "_log_path", lambda: tmp_path / "log")
    monkeypatch.setattr(doctor, "MAX_BUNDLE_LOG_BYTES", 2 * len(secret) - secret.index("hun"))
    doctor._write_bundle(tmp_path / "b.zip", [secret.strip()])
    with zipfile.ZipFile(tmp_path / "b.zip") as bundle:
        assert [bundle.read(name).decode() for name in bundle.namelist()] == [line(f"{scheme}***")] * 3


@pytest.mark.parametrize("setting", ["zookeeper", "schema_registry"])
def test_support_bundle_has_no_part_of_a_password_with_a_slash(setting: str, tmp_path: Path) -> None:
    config = f'[profiles.a]\nbootstrap_servers = "{closed_port()}"\n'
    config += f'{setting} = "localhost:hunter2/x@{closed_port()}"\n'
    run_with_config(tmp_path, config, "doctor", "-p", "a", "--bundle", str(tmp_path / "b.zip"))
    with zipfile.ZipFile(tmp_path / "b.zip") as bundle:
        assert b"hunter2" not in b"".join(map(bundle.read, bundle.namelist()))


@pytest.mark.parametrize("login", ["alice:hun ter2", "alice:123 456", "al ice:hunter2", "alice:h@un ter2"])
def test_login_with_a_space_is_redacted_in_an_unquoted_url(login: str) -> None:
    line = "cannot reach http://{0}@host:1 or https://{0}@host:2: refused\n".format
    assert redact_config(line(login)) == line("***")


@pytest.mark.parametrize(
    "text",
    [
        'schema_registry = "http://registry:8081"  # ask ops@example.com\n',
        "http://[::1]:8081/subjects refused alice@REALM\n",
        "http://registry:8081\nalice@REALM\n",
    ],
)
def test_url_without_a_login_is_kept_if_an_at_sign_follows_it(text: str) -> None:
    assert redact_config(text) == text


@pytest.mark.parametrize(
    "line", ['url = "https://ann:12/hunter 2@registry"', "# https://ann:12/hunter 2@registry:8081"]
)
def test_password_that_looks_like_a_port_and_a_path_is_redacted(line: str) -> None:
    assert "hunter" not in redact_config(line)


def test_password_with_a_slash_gets_advice_without_being_quoted() -> None:
    with pytest.raises(ConfigError, match="%2F") as raised:
        parse_web_address("http://ann:hunter/2@127.0.0.1:1", "invalid URL")
    assert "hunter" not in str(raised.value)
