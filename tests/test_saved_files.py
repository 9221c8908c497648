"""Every user-written file parses the same however it was saved, or gets a clear error."""

import random
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.changes.groups.offsets_file import read_offsets
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.definition import load_definition
from ktui.adapters.changes.topics.delete_records_file import read_cutoffs
from ktui.adapters.client.authentication.client_properties import read_security
from ktui.adapters.client.authentication.oauth import TokenError
from ktui.adapters.client.authentication.security import (
    Mechanism,
    OAuthLogin,
    PasswordLogin,
    Security,
    SecurityProtocol,
)
from ktui.adapters.client.authentication.token_endpoint import fetch_oauth_token
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.adapters.connectors.config_file import read_config as read_config_of_connector
from ktui.adapters.connectors.offsets import parse_offsets
from ktui.adapters.connectors.offsets import read_offsets as read_connector_offsets
from ktui.adapters.records.decoding.protobuf import create_reader
from ktui.adapters.records.decoding.schema_files import read_schema
from ktui.adapters.schemas.difference import parse_schema_fields
from ktui.adapters.schemas.field import SchemaField
from ktui.adapters.topics.files.model import DeclaredTopic
from ktui.adapters.topics.files.reading import read_topic_files
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig, read_zk_config
from ktui.adapters.zookeeper.connection.zk_sasl import ZkSasl
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.secret_sources import read_secret
from ktui.tui.profiles.table import ConfigTable
from tests.support.file_encodings import check_saved
from tests.support.zk_config_files import read_zk_text

Chance = random.Random
SCRAM: Final = "org.apache.kafka.common.security.scram.ScramLoginModule"
DIGEST: Final = "org.apache.zookeeper.server.auth.DigestLoginModule"


def spaced(chance: Chance, lines: Iterable[str], comment: str) -> str:
    """Join the lines with random blank lines, non-ASCII comments and spaces."""
    between = ("", "\n", f"{comment} für alle\n", "  ")
    listed = [f"{chance.choice(between)}{line}{chance.choice(('', ' '))}" for line in lines]
    return "\n".join(listed) + chance.choice(("", "\n", "\n\n"))


def cased(chance: Chance, text: str) -> str:
    return chance.choice((text, text.upper(), text.title()))


def config(chance: Chance) -> str:
    settings = [
        "bootstrap_servers = " + chance.choice(("'a:1,b:2'", "['a:1', 'b:2']", "' a:1 ; b:2 '")),
        f"environment = '{cased(chance, 'production')} '",
        f"color = '{cased(chance, 'red')}'",
        "protected_topics = " + chance.choice(("'pay*, audit'", "['pay*', 'audit']", "['pay* audit']")),
    ]
    text = spaced(chance, ["[profiles.p]", *chance.sample(settings, len(settings))], "#")
    return text.replace(" = ", chance.choice(("=", " = ", "\t=  ")))


def config_as_read(file: Path) -> object:
    loaded = read_config(file).profile("p")
    return loaded.bootstrap_servers, str(loaded.environment).lower(), loaded.color, loaded.protected_topics


def properties(chance: Chance, entries: Iterable[tuple[str, str]]) -> str:
    lines = []
    for key, value in entries:
        if chance.random() < 0.2:
            lines.append(f"{key}=an older value")
        name = chance.choice(("", "\N{NO-BREAK SPACE}")) + cased(chance, key)
        lines.append(f"{name}{chance.choice(('=', ' = ', ':', ' '))}{value}")
    return spaced(chance, lines, "#")


def client(chance: Chance) -> str:
    login = chance.choice(('username="ann" password="hunter 2"', "password='hunter 2'  username=ann"))
    flag = chance.choice(("required", "REQUIRED", "required \\\n  "))
    return properties(
        chance,
        [
            ("security.protocol", cased(chance, "sasl_plaintext")),
            ("sasl.mechanism", "SCRAM-SHA-256"),
            ("sasl.jaas.config", f"{SCRAM} {flag} {login};"),
        ],
    )


def zookeeper(chance: Chance) -> str:
    return properties(
        chance, [("zookeeper.auth", "digest:ann:hunter 2"), ("zookeeper.session.timeout.ms", "9000")]
    )


def jaas(chance: Chance) -> str:
    login = f'{DIGEST} required\n username="ann"\n password="hunter 2";'
    return spaced(chance, ["Server { other required; };", f"Client {{ {login} }};"], "//")


def jaas_as_read(file: Path) -> object:
    return read_zk_text(f"java.security.auth.login.config={file}").sasl


def secret_as_read(file: Path) -> object:
    file.chmod(0o600)
    table = ConfigTable({"password": {"file": str(file)}}, (), "config.toml", "")
    return read_secret(table, "password")


def token_as_read(file: Path) -> object:
    try:
        return fetch_oauth_token(OAuthLogin(file.as_uri()), via=None, trust=None)
    except TokenError as error:
        raise ConfigError(str(error)) from None


def moves(chance: Chance) -> str:
    rows = [
        '{"topic": "a", "partition": 0, "replicas": [1, 2]}',
        '{"topic": "b", "partition": "7", "replicas": [ 3 ]}',
    ]
    text = f'{{"partitions": [{", ".join(chance.sample(rows, 2))}], "version": 1}}'
    return text.replace(", ", chance.choice((",", ", ", "\n,\t"))) + chance.choice(("", "\n"))


def schema(chance: Chance) -> str:
    field = '{"name": "shop", "type": "string", "default": "Zürich"}'
    text = f'{{"type": "record", "name": "Order", "fields": [{field}]}}'
    return text.replace(", ", chance.choice((",", ", ", "\n,\t"))) + chance.choice(("", "\n"))


def proto(chance: Chance) -> str:
    lines = ['syntax = "proto3";', "message Order {", "  string shop = 1;", "  bytes raw = 2;", "}"]
    return spaced(chance, lines, "//")


def proto_as_read(file: Path) -> object:
    schema = read_schema(SchemaFile("orders", str(file)))
    return create_reader(schema)("\0\n\7Zürich".encode())


def definition(chance: Chance) -> str:
    fields = [
        '"name": "a"',
        '"partitions": 2',
        '"replication_factor": 3',
        '"configs": {"x": "ü"}',
    ]
    return "{" + ",\n".join(chance.sample(fields, len(fields))) + "}"


def offsets(chance: Chance) -> str:
    separator = chance.choice((",", ";", "\t", ", "))
    end = chance.choice(("", separator.strip(" ")))
    rows = [("a", "0", "5"), ('"a"', "1", "7"), ("b", "0", "0")]
    lines = [f"{separator.join(row)}{end}" for row in chance.sample(rows, 3)]
    heading = chance.choice(([], [separator.join(("Topic", "Partition", "Offset"))], [f"sep={separator}"]))
    return "\n".join([*heading, *lines]) + chance.choice(("", "\n", "\n\n"))


def connector(chance: Chance) -> str:
    settings = ['"connector.class": "S3Sink"', '"tasks.max": 2', '"title": "Zürich"', '"name": "any"']
    inner = "{" + ", ".join(chance.sample(settings, len(settings))) + "}"
    text = chance.choice((inner, f'{{"name": "any", "config": {inner}}}'))
    return text.replace(", ", chance.choice((",", ", ", "\n,\t"))) + chance.choice(("", "\n"))


def connector_properties(chance: Chance) -> str:
    settings = [("connector.class", "S3Sink"), ("tasks.max", "2"), ("title", "Zürich"), ("name", "any")]
    lines = [f"{name}{chance.choice(('=', ' = ', ':'))}{value}" for name, value in settings]
    return "\n".join(["# für alle", *chance.sample(lines, len(lines))]) + chance.choice(("", "\n"))


def cutoffs(chance: Chance) -> str:
    rows = ['{"topic": "a", "partition": 0, "offset": 5}', '{"topic": "b", "partition": 7, "offset": -1}']
    return f'{{"partitions": [{", ".join(chance.sample(rows, 2))}],\n"version": 1}}'


def connector_offsets(chance: Chance) -> str:
    rows = [
        f'{{"partition": {{"kafka_topic": "u", "kafka_partition": {part}}}, "offset": {{"kafka_offset": {offset}}}}}'
        for part, offset in ((0, 5), (1, 7))
    ]
    return f'{{"offsets": [{", ".join(rows)}]}}'.replace(", ", chance.choice((",", ", ", "\n,\t")))


S3: Final = {"connector.class": Secret("S3Sink"), "tasks.max": Secret("2"), "title": Secret("Zürich")}
ANN: Final = Security(
    SecurityProtocol.SASL_PLAINTEXT, PasswordLogin(Mechanism.SCRAM_SHA_256, "ann", Secret("hunter 2"))
)
READERS: Final[dict[str, tuple[Callable[[Path], object], object, Callable[[Chance], str]]]] = {
    "config.toml": (
        config_as_read, ((Address("a", 1), Address("b", 2)), "production", "red", ("pay*", "audit")), config
    ),
    "client.properties": (read_security, ANN, client),
    "zookeeper-client.properties": (
        read_zk_config, ZkConfig(digest=Secret("ann:hunter 2"), session_timeout_s=9.0), zookeeper
    ),
    "topics.yaml": (
        lambda file: read_topic_files([str(file)]).topics,
        {"a": DeclaredTopic("a", 3)},
        lambda chance: "\n".join(("# für alle", "apiVersion: kafka.strimzi.io/v1", "kind: KafkaTopic", "metadata:",
                                  "  name: a", "spec:", "  partitions: " + chance.choice(("3", "'3' ", "3\n")))),
    ),
    "jaas.conf": (jaas_as_read, ZkSasl("ann", Secret("hunter 2")), jaas),
    "password": (
        secret_as_read, Secret("Schlüssel 42"), lambda chance: "Schlüssel 42" + chance.choice(("", "\n"))
    ),
    "token": (
        token_as_read, (Secret("ey.J0"), 0.0), lambda chance: chance.choice(("ey.J0", "\ney.J0 \n"))
    ),
    "moves.json": (read_reassignment_file, {("a", 0): (1, 2), ("b", 7): (3,)}, moves),
    "offsets.csv": (
        lambda file: read_offsets(file, ["g"]), {"g": {("a", 0): 5, ("a", 1): 7, ("b", 0): 0}}, offsets
    ),
    "order.avsc": (
        lambda file: parse_schema_fields("AVRO", read_text(file)), {"shop": SchemaField("string", "Zürich")}, schema
    ),
    "order.proto": (proto_as_read, '{"shop":"Zürich","raw":""}', proto),
    "connector.json": (read_config_of_connector, S3, connector),
    "connector.properties": (read_config_of_connector, S3, connector_properties),
    "connector-offsets.json": (
        read_connector_offsets, tuple(parse_offsets(["u:0=5", "u:1=7"])), connector_offsets
    ),
    "cutoffs.json": (lambda file: read_cutoffs(str(file)), {"a": {0: 5}, "b": {7: -1}}, cutoffs),
    "definition.json": (load_definition, CreateTopic("a", 2, 3, configs={"x": "ü"}), definition),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", READERS)
def test_config_and_secret_files_parse_the_same_in_any_encoding_and_with_any_line_endings(
    tmp_path: Path, name: str
) -> None:
    read, expected, texts = READERS[name]
    check_saved(read, expected, texts, tmp_path / name)


@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("connector-offsets.json", '{"offsets": [{"partition": {"kafka_topic": null, "kafka_partition": 0}, '
         '"offset": null}]}', "entry 1 .*kafka_topic must be a topic name"),
        ("connector-offsets.json", '{"offsets": [{"partition": {"kafka_topic": "a", "kafka_partition": null}, '
         '"offset": null}]}', "kafka_partition must be a whole number"),
        ("cutoffs.json", '{"partitions": [{"topic": "a", "partition": 0}]}', "entry 1 .*offset must be a whole"),
        ("cutoffs.json", '{"partitions": [{"topic": "a", "partition": 0, "offset": -2}]}', "at least -1"),
        ("connector.json", '{"a": "' + "x" * (1 << 20) + '"}', "size limit of 1 MiB"),
        ("connector.properties", 'connector.class="S3Sink"', "line 1 looks like TOML with a quoted value"),
        ("moves.json", '// mine\n{"partitions": []}', "Remove the comment"),
        ("moves.json", '{"partitions": [],}', "trailing comma"),
        ("definition.json", '{"name": "a", "partitions": Infinity, "replication_factor": 1}', "not a saved topic"),
        ("zookeeper-client.properties", "zookeeper:\n  auth: digest:a:b", "line 1 looks like YAML"),
    ],
    ids=lambda value: value[:20],
)  # fmt: skip
def test_a_file_that_would_be_misread_is_refused_with_the_cause(
    tmp_path: Path, name: str, text: str, cause: str
) -> None:
    (tmp_path / name).write_text(text)
    with pytest.raises(ConfigError, match=cause):
        READERS[name][0](tmp_path / name)


def test_saved_output_of_a_reassignment_gives_its_rollback(tmp_path: Path) -> None:
    (file := tmp_path / "execute.txt").write_text(
        "Current partition replica assignment\n\n"
        '{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,2],"log_dirs":["any","any"]}]}\n\n'
        "Save this to use as the --reassignment-json-file option during rollback\n"
        "Successfully started partition reassignment for a-0\n"
    )
    notes: list[str] = []
    assert read_reassignment_file(file, notes.append) == {("a", 0): (1, 2)}
    assert "rolls back" in notes[0]
