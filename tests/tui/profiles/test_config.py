"""The configuration file: valid settings, and errors with line numbers for invalid ones."""

import os
import sys
from pathlib import Path

import pytest

from ktui.adapters.changes.guard import ChangeGuard
from ktui.adapters.client.authentication.security import Mechanism, PasswordLogin, SecurityProtocol
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.secret import Secret
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.actions.commands import BY_NAME, how_to_run
from ktui.tui.profiles.config import Config, normalize_key_name, read_config
from ktui.tui.profiles.connection import profile_connection_config
from ktui.tui.profiles.older_command_names import OLDER_NAMES
from ktui.tui.profiles.profile import Profile


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "config.toml"


def read(file: Path, text: str) -> Config:
    file.write_text(text)
    return read_config(file)


def profile(file: Path, text: str) -> Profile:
    return read(file, f"[profiles.p]\nbootstrap_servers = 'h:1'\n{text}").profile("p")


def test_a_missing_config_file_is_an_empty_configuration(file: Path) -> None:
    assert read_config(file) == Config(file=str(file))


def test_backfill_of_past_message_rates_is_enabled_unless_the_profile_disables_it(file: Path) -> None:
    assert profile_connection_config(profile(file, "")).backfills
    assert not profile_connection_config(profile(file, "backfill = false")).backfills


def test_global_settings_and_profiles_are_loaded_from_the_config_file(file: Path) -> None:
    config = read(
        file,
        """
theme = "nord"
ascii = true
utc = true
[keys]
create = "ctrl+n"
[profiles.prod-eu]
bootstrap_servers = ["b1:9092", "b2:9093"]
zookeeper = "zk:2181/kafka"
command_config = "prod.properties"
environment = "production"
color = "magenta"
read_only = true
expect_cluster_id = "abc"
protected_topics = ["payments*"]
traffic_bytes_per_s = 50_000
metrics = { 1 = "http://b1:7071/metrics" }
""",
    )
    assert (config.theme, config.uses_utc, config.keymap) == ("nord", True, {"create": "ctrl+n"})
    assert config.wants_ascii is True
    loaded = config.profile("prod-eu")
    assert loaded.bootstrap_servers == (Address("b1", 9092), Address("b2", 9093))
    assert loaded.command_config == str(file.parent / "prod.properties")
    assert (loaded.zookeeper, loaded.environment, loaded.is_read_only) == (
        "zk:2181/kafka",
        "production",
        True,
    )
    assert loaded.color == "magenta"
    assert (loaded.protected_topics, loaded.traffic_bytes_per_s) == (("payments*",), 50_000)
    assert loaded.metrics_urls == {1: "http://b1:7071/metrics"}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("theme = !", "Invalid value (at line 1, column 9)"),
        ("x = " + "[" * 5000, "lists or tables are nested too deeply"),
        ("colour = 'x'", "line 1: colour: unknown setting; valid settings: ascii, inline_secrets, keys, profiles"),
        ("[keys]\n\ncreat = 'x'", "line 3: keys.creat: unknown setting; did you mean create?"),
        ("[keys]\ncreate = 'd'", "line 2: keys.create: d is already bound to describe. Bind describe"),
        ("[keys]\ncreate = 'x'\ndescribe='x,y'", "line 2: keys.create: x is already bound to "),
        ("[keys]\nquit = '?'", "line 2: keys.quit: ? is already bound to help"),
        ("[profiles.a]\nzookeeper='h:1'\ncolor = 'pink'", "line 3: profiles.a.color: must be one of red, yellow"),
        ("[profiles.prod.eu]\nx = 1",
         'profiles.prod.eu: unknown table. If the profile name contains a dot, quote it: [profiles.'),
        ("[profiles.a]\nbootstrap_server = 'h:1'", "line 2: profiles.a.bootstrap_server: unknown setting; did"),
        ("[keys]\ncreate = 'hyperspace'", "line 2: keys.create: 'hyperspace' is not a valid key. Use"),
        ("[keys]\ncreate = 'Ctrl-E'", "line 2: keys.create: ctrl+e is already bound to "),
        ("[profiles.a]\nzookeeper='h:1'\nprotected_topics = '^pay.+$'", "line 3: profiles.a.protected_topics: '^pay"),
        ("[profiles.a]\nzookeeper='h:1'\nprotected_topics = ','", "a.protected_topics: the topic pattern is empty"),
        ("[profiles.a]\nzookeeper='h:1'\nmasks = {'(a|b)' = true}", "line 3: profiles.a.masks.(a|b): '(a|b)' "),
        ("[profiles.a]\nread_only = true", "line 1: profiles.a: no cluster address"),
        ("[profiles.a]\nbootstrap_servers = 'h'", "line 2: profiles.a.bootstrap_servers: 'h' has no port"),
        ("profiles.a.zookeeper = 1", "line 1: profiles.a.zookeeper: must be a non-empty string"),
        ("[profiles]\na = 3", "line 2: profiles.a: must be a table"),
        ("profiles = 3", "line 1: profiles: must be a table"),
        ("[[profiles]]\nzookeeper = 'h:1'", "line 1: profiles: must be a table"),
        ("[profiles.'a b']\nzookeeper = 'h:1'\nread_only = 'yes'", "line 3: profiles.a b.read_only: must be true"),
        ("[profiles.a]\nzookeeper='h:1'\ntraffic_bytes_per_s = 5", "traffic_bytes_per_s: must be at least 10000"),
        ("[profiles.a]\nzookeeper='h:1'\nmetrics = {x = 'http://h'}", "metrics.x: must be a broker ID"),
        ("[profiles.a]\nzookeeper='h:1'\nmetrics = {1 = 'ftp://h'}", "must be an http or https URL"),
        ("[profiles.a]\nzookeeper='h:1'\nmetrics = 'http://h/metrics'", "with {host} or {id}"),
        ("[profiles.a]\nzookeeper='h:1'\nmasks = {x = '.card'}", "line 3: profiles.a.masks.x: must be true, or a list"),
        ("[profiles.a]\nzookeeper='h:1'\nschema_registry = 'h:1'", "line 3: profiles.a.schema_registry: "),
        ("[profiles.a]\nzookeeper='h:1'\nschemas = {x = '#A'}",
         "line 3: profiles.a.schemas.x: the file name is missing"),
        ("[profiles.a]\nzookeeper='h:1'\nschemas = {x = true}",
         "line 3: profiles.a.schemas.x: must be a non-empty string"),
        ("[profiles.a]\nzookeeper='h:1'\nread_only=true\nallow_writes=true", "line 4: profiles.a.allow_writes: cannot"),
        ("[profiles.a]\nzookeeper='h:1'\nprotected_topics = [1]", "line 3: profiles.a.protected_topics: must be"),
    ],
)  # fmt: skip
def test_invalid_config_file_setting_is_reported_with_its_line(file: Path, text: str, message: str) -> None:
    with pytest.raises(ConfigError) as raised:
        read(file, text)
    assert message in str(raised.value)
    assert str(raised.value).startswith(str(file))


def test_an_unknown_profile_error_suggests_existing_profiles(file: Path) -> None:
    config = read(file, "[profiles.prod]\nzookeeper = 'h:1'")
    with pytest.raises(ConfigError, match=r"profile not found in .*; did you mean prod\?"):
        config.profile("prd")
    with pytest.raises(ConfigError, match=r"profile not found in .*; available profiles: prod"):
        config.profile("elsewhere")


LIBRDKAFKA = """
[profiles.p.client]
"security.protocol" = "sasl_plaintext"
"sasl.mechanisms" = "SCRAM-SHA-256"
"sasl.username" = "alice"
"sasl.password" = {source}
"""


def test_profile_accepts_librdkafka_property_names(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KAFKA_PASSWORD", 'pa"ss\\word')
    security = profile(file, LIBRDKAFKA.format(source="{ env = 'KAFKA_PASSWORD' }")).security()
    assert security is not None
    assert security.protocol is SecurityProtocol.SASL_PLAINTEXT
    assert security.login == PasswordLogin(Mechanism.SCRAM_SHA_256, "alice", Secret('pa"ss\\word'))


def password(file: Path, source: str, extra: str = "") -> str:
    file.write_text(f"{extra}\n[profiles.p]\nzookeeper = 'h:1'\n{LIBRDKAFKA.format(source=source)}")
    file.chmod(0o600)
    security = read_config(file).profile("p").security()
    assert security is not None
    assert isinstance(security.login, PasswordLogin)
    return security.login.password.reveal()


@pytest.mark.slow
def test_profile_password_can_be_read_from_a_file_or_a_command(file: Path, tmp_path: Path) -> None:
    (tmp_path / "password").write_text("from the file\n")
    (tmp_path / "password").chmod(0o600)
    assert password(file, "{ file = 'password' }") == "from the file"
    command = [sys.executable, "-c", "print('from the command')"]
    assert password(file, f"{{ command = {command!r} }}") == "from the command"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_secret_file_is_read_the_same_regardless_of_encoding_and_line_endings(
    file: Path, tmp_path: Path, encoding: str
) -> None:
    (tmp_path / "password").write_bytes("Schlüssel 42 \r\n".encode(encoding))
    (tmp_path / "password").chmod(0o600)
    assert password(file, "{ file = 'password' }") == "Schlüssel 42 "
    (tmp_path / "password").write_bytes("Schlüssel".encode("latin-1"))
    with pytest.raises(
        ConfigError, match=r"sasl.password: \S+password: line 1: invalid UTF-8; save it as UTF-8"
    ):
        password(file, "{ file = 'password' }")


def test_a_bom_and_carriage_return_are_stripped_from_an_environment_password(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KAFKA_PASSWORD", "\ufeffhunter 2 \r")
    assert password(file, "{ env = 'KAFKA_PASSWORD' }") == "hunter 2 "


def test_traffic_bytes_per_s_setting_accepts_a_size_with_a_unit(file: Path) -> None:
    assert profile(file, "traffic_bytes_per_s = '1.5 MB'").traffic_bytes_per_s == 1_500_000


def test_password_in_the_config_file_requires_an_opt_in_and_owner_only_file_permissions(file: Path) -> None:
    with pytest.raises(ConfigError, match=r"line 9: .*sasl.password: secrets cannot be stored in this file"):
        password(file, "'hunter2'")
    assert password(file, "'hunter2'", extra="inline_secrets = true") == "hunter2"
    file.chmod(0o644)
    with pytest.raises(ConfigError, match=r"is accessible to other users.*chmod 600"):
        read_config(file)


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("{ env = 'NOT_SET_ANYWHERE' }", "the environment variable NOT_SET_ANYWHERE is not set"),
        ("{ file = 'nowhere' }", "cannot be read: no such file"),
        ("{ file = '~no-such-user/secret' }", "cannot be read: no such file"),
        ("""{ command = "pass 'kafka" }""", "the command has an unclosed quote"),
        ("{ command = ['/nowhere/at-all'] }", "/nowhere/at-all: No such file"),
        (f"{{ command = ['{sys.executable}', '-c', 'raise SystemExit(3)'] }}", "exited with code 3"),
        ("{ command = 7 }", "command must be a string or a list of strings"),
        ("{ prompt = true }", "cannot prompt for the secret"),
        ("{ environ = 'X' }", "sasl.password.environ: unknown setting"),
        ("{}", "must have exactly one of env, file, command, prompt"),
    ],
)
def test_an_unavailable_secret_is_reported_with_the_reason(file: Path, source: str, message: str) -> None:
    with pytest.raises(ConfigError) as raised:
        password(file, source)
    assert message in str(raised.value)


def test_password_file_is_rejected_if_other_users_can_read_it(file: Path, tmp_path: Path) -> None:
    (tmp_path / "password").write_text("x")
    (tmp_path / "password").chmod(0o640)
    with pytest.raises(ConfigError, match=r"is accessible to other users.*chmod 600"):
        password(file, "{ file = 'password' }")


@pytest.mark.skipif(os.name != "posix", reason="what a file is called differs")
def test_relative_ca_path_is_resolved_from_the_directory_of_the_config_file(
    file: Path, tmp_path: Path
) -> None:
    loaded = profile(file, '[profiles.p.client]\n"security.protocol" = "SSL"\n"ssl.ca.location" = "ca.pem"')
    with pytest.raises(ConfigError, match=r"ca\.pem cannot be read"):
        loaded.security()
    (tmp_path / "ca.pem").write_text("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
    security = loaded.security()
    assert security is not None
    assert security.tls.trusted is not None


def test_an_invalid_client_property_is_reported_with_its_line(file: Path) -> None:
    loaded = profile(file, '[profiles.p.client]\n"security.protocol" = "SASL"')
    with pytest.raises(ConfigError, match=r"config\.toml: line 4: security\.protocol: 'SASL' is not one of"):
        loaded.security()


def test_relative_schema_paths_are_resolved_from_the_directory_of_the_config_file(file: Path) -> None:
    loaded = profile(
        file, 'schemas = { "a, b*" = "a.avsc", c = "/x/c.proto#shop.C" }\nkey_schemas = { a = "k.avsc" }'
    )
    assert loaded.schema_files == (
        SchemaFile("a", str(file.parent / "a.avsc")),
        SchemaFile("b*", str(file.parent / "a.avsc")),
        SchemaFile("c", "/x/c.proto", "shop.C"),
        SchemaFile("a", str(file.parent / "k.avsc"), part=RecordPart.KEY),
    )


def test_configured_field_masks_apply_to_values_and_keys(file: Path) -> None:
    loaded = profile(file, 'masks = { "pay*" = [".card"], users = true }\nkey_masks = { users = true }')
    decoder = Decoder(masks=Masks(loaded.mask_rules))

    def shown(topic: str, key: bytes, value: bytes) -> tuple[str, str]:
        return decoder.read(key, topic, RecordPart.KEY).text, decoder.read(
            value, topic, RecordPart.VALUE
        ).text

    assert shown("payments", b"k", b'{"card":"4711","sum":1}') == ("k", '{"card":"***","sum":1}')
    assert shown("users", b"ann", b"\xff\x00") == ("***", "***")
    assert shown("orders", b"k", b"v") == ("k", "v")


@pytest.mark.parametrize(
    "written",
    [
        "'payments*, audit*'",
        "['payments*', 'audit*']",
        "'payments* audit*'",
        "[' payments* ', 'audit*;']",
        "['Payments*', 'AUDIT*']",
    ],
)
def test_protected_topics_can_be_a_string_or_a_list(file: Path, written: str) -> None:
    guard = ChangeGuard(protected_topics=profile(file, f"protected_topics = {written}").protected_topics)
    assert str(guard.protecting_pattern("payments-in")).lower() == "payments*"
    assert str(guard.protecting_pattern("audit-1")).lower() == "audit*"
    assert guard.protecting_pattern("orders") is None


@pytest.mark.parametrize(
    "written",
    ["'pay*, orders*' = ['.card.number']", "' pay*' = [' .card.number']", "'pay*' = ['.card . number ']",
     "'pay*' = ['.sum, .card.number']", "'pay*' = ['$.card.number']", "'pay*' = ['.']"],
)  # fmt: skip
def test_field_is_masked_even_if_the_masking_rule_contains_spaces_or_commas(file: Path, written: str) -> None:
    decoder = Decoder(masks=Masks(profile(file, f"masks = {{ {written} }}").mask_rules))
    assert "4711" not in decoder.read(b'{"card":{"number":"4711"}}', "payments", RecordPart.VALUE).text


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("sasl.username = 'ann'", "line 5: profiles.p.client.sasl.username: sasl.password must also be set"),
        ("sasl.password = { command = 'echo x' }",
         "line 5: profiles.p.client.sasl.password: sasl.username must also be set"),
    ],
)  # fmt: skip
def test_incomplete_or_unsupported_client_property_is_rejected_with_its_line(
    file: Path, setting: str, message: str
) -> None:
    with pytest.raises(ConfigError) as raised:
        profile(file, f"[profiles.p.client]\nsecurity.protocol = 'SASL_SSL'\n{setting}").security()
    assert message in str(raised.value)


def test_dotted_java_property_names_need_no_quotes(file: Path) -> None:
    text = """
[profiles.p.client]
security.protocol = "SASL_PLAINTEXT"
sasl.mechanism = "PLAIN"
sasl.username = "ann"
sasl.password = { command = "echo hunter2" }
client.rack = "eu-1a"
"""
    loaded = profile(file, text)
    security = loaded.security()
    assert security is not None
    assert security.login == PasswordLogin(Mechanism.PLAIN, "ann", Secret("hunter2"))
    assert loaded.rack == "eu-1a"
    with pytest.raises(ConfigError, match=r"line 8: .*sasl\.password: secrets cannot be stored in this file"):
        profile(file, text.replace('{ command = "echo hunter2" }', '"hunter2"')).security()


@pytest.mark.parametrize(
    ("typed", "key"),
    [("Ctrl+N", "ctrl+n"), ("ctrl-n", "ctrl+n"), ("^n", "ctrl+n"), ("C-n", "ctrl+n"), ("%", "%"), ("F5", "f5"),
     ("shift+n", "N"), ("N, %", "N,%"), ("Esc", "escape"), ("percent_sign", "percent_sign"), (",", "comma")],
)  # fmt: skip
def test_different_spellings_of_a_keyboard_shortcut_are_normalized(typed: str, key: str) -> None:
    assert (
        ",".join(str(normalize_key_name(one)) for one in ([typed] if typed == "," else typed.split(",")))
        == key
    )


@pytest.mark.parametrize(("older", "current"), OLDER_NAMES.items())
def test_key_can_be_bound_under_either_the_old_or_the_new_command_name_but_not_both(
    file: Path, older: str, current: str
) -> None:
    assert current in BY_NAME
    assert older not in BY_NAME
    for name in (current, older):
        assert read(file, f"[keys]\n{name} = 'f20'").keymap == {current: "f20"}
    with pytest.raises(ConfigError, match=f"line 3: keys.{older}: is the same command as {current}"):
        read(file, f"[keys]\n{current} = 'f20'\n{older} = 'f21'")


@pytest.mark.parametrize("key", [*"gjkGHIJOVYZ*#-", "asterisk", "ctrl+k", "ctrl+r", "shift+tab", "backspace"])
def test_keys_that_were_unbound_in_the_first_release_remain_available_for_custom_shortcuts(
    file: Path, key: str
) -> None:
    keymap = read(file, f"[keys]\ncopy = '{key}'").keymap
    owners = [name for name, command in BY_NAME.items() if key in keymap.get(name, command.keys).split(",")]
    assert owners == ["copy"]


def test_user_key_binding_overrides_a_default_binding_added_in_a_later_release(file: Path) -> None:
    keymap = read(file, "[keys]\nhistory = 'H'").keymap
    assert keymap == {"history": "H", "abort-transaction": ""}
    assert how_to_run(BY_NAME["abort-transaction"], keymap) == ":abort-transaction"


def test_home_of_another_user_names_the_variable_that_avoids_it(monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(*_, **__):
        raise PermissionError

    with monkeypatch.context() as patch:
        patch.setattr(Path, "stat", deny)
        with pytest.raises(ConfigError, match="XDG_CONFIG_HOME"):
            read_config()


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("theme = " + "1" * 5000, "a number has too many digits"),
        ("\n" + "a." * 30_000 + "a = 1", "line 2: a key has more than 100 parts"),
        ("x = {" + "'a' . " * 30_000 + "a = 1}", "line 1: a key has more than 100 parts"),
    ],
    ids=["number", "key", "inline key"],
)
def test_config_beyond_a_limit_is_refused(tmp_path: Path, text: str, cause: str) -> None:
    (tmp_path / "config.toml").write_text(text)
    with pytest.raises(ConfigError, match=cause):
        read_config(tmp_path / "config.toml")
