"""Reading `KafkaTopic` files as people keep them, and writing them."""

import json
import re
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.topics.files.model import DeclaredTopic
from ktui.adapters.topics.files.reading import MAX_FILE_BYTES, read_topic_files
from ktui.adapters.topics.files.writing import format_topics, resource_name

HEAD = "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\n"
ORDERS = HEAD + "metadata:\n  name: orders\n"
MIXED = f"""\
# The finance team
---
kind: KafkaUser
spec: {{password: !vault secret, a: 1, a: 2}}
---
{HEAD}metadata: {{name: invoices}}
spec:
  topicName: Finance_Invoices
  partitions: "12"
  affinity: {{}}
  config:
    <<: &common {{retention.ms: 1, preallocate: no}}
    retention.ms: 6.048e+08  # 7 days
    segment.bytes: 1_000_000
    cleanup.policy: [compact, delete]
    message.format.version: 2.0
    leader.replication.throttled.replicas: "*"
---
kind: List
items:
  - {{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {{name: 010}}, spec: }}
  - {{apiVersion: kafka.jikkou.io/v1, kind: KafkaTopic, metadata: {{name: other}}}}
---
"""


def read(directory: Path, text: str) -> list[DeclaredTopic]:
    (file := directory / "topics.yaml").write_text(text)
    return list(read_topic_files([str(file)]).topics.values())


def test_topics_are_found_among_other_resources_with_the_values_that_kafka_would_get(tmp_path: Path) -> None:
    configs = {
        "retention.ms": "604800000",
        "preallocate": "false",
        "segment.bytes": "1000000",
        "cleanup.policy": "compact,delete",
        "message.format.version": "2",
    }
    assert read(tmp_path, MIXED) == [
        DeclaredTopic("Finance_Invoices", 12, None, configs),
        DeclaredTopic("010"),
    ]
    first, second = read_topic_files([str(tmp_path)]).notes
    assert "line 12: ignored the field affinity" in first
    assert "kafka.jikkou.io" in second


def test_directory_is_searched_without_hidden_files_and_those_of_other_tools(tmp_path: Path) -> None:
    files = {
        "a/b/orders.yml": ORDERS,
        "copy.yaml": ORDERS,
        "a/chart.yaml": "{{ if",
        ".old/x.yaml": HEAD,
        "x.md": HEAD,
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "a/loop").symlink_to(tmp_path)
    assert list(read_topic_files([str(tmp_path)]).topics) == ["orders"]
    (tmp_path / "a/wide.yaml").write_text(ORDERS, "utf-16")
    with pytest.raises(ConfigError, match=r"wide\.yaml.*save it as UTF-8"):
        read_topic_files([str(tmp_path)])


def test_kind_may_come_from_a_merge_and_other_strimzi_kinds_are_skipped(tmp_path: Path) -> None:
    others = ("Kafka", "KafkaUser", "KafkaBridge", "KafkaConnect", "KafkaNodePool", "KafkaRebalance")
    text = "- &a {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: a}}\n"
    text += "- {<<: *a, metadata: {name: b}}\n" + "".join(f"- {{<<: *a, kind: {kind}}}\n" for kind in others)
    assert read(tmp_path, text) == [DeclaredTopic("a"), DeclaredTopic("b")]


def aliases(count: int, copies: int) -> str:
    return "a0: &a0 x\n" + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n},' * copies}]\n" for n in range(count))


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("# nothing yet\n", "has no KafkaTopic"),
        (ORDERS + "spec:\n\tpartitions: 3\n", "line 6: invalid YAML: the indentation has a tab"),
        (ORDERS + "spec:\n  partition: 3\n", "line 6: unknown field partition. Did you mean partitions?"),
        (ORDERS + "spec:\n  replicationFactor: 3\n", "Did you mean replicas?"),
        (ORDERS + "spec:\npartitions: 3\n", "line 6: partitions belongs in spec"),
        (ORDERS + "spec:\n  config:\n  retention.ms: 3\n", "line 7: retention.ms belongs in spec.config"),
        (ORDERS + "spec:\n  partitions: 0\n", "line 6: partitions must be a whole number"),
        (ORDERS + "spec:\n  partitions: {{ .Values.n }}\n", "render it first"),
        (ORDERS + "spec:\n  config:\n    a: ${A}\n", "line 7: a has a placeholder"),
        (ORDERS + "spec:\n  config:\n    a:\n", "line 7: a has no value"),
        (
            ORDERS + "spec:\n  config:\n    a: !!python/name:os.getcwd x\n",
            "line 7: a has the unsupported tag",
        ),
        (ORDERS + "spec:\n  config: a=1\n", "line 6: spec.config must be a mapping"),
        (ORDERS + ORDERS, "line 5: apiVersion appears twice"),
        ("kind: Kafka\n" + ORDERS, "line 3: kind appears twice"),
        (f"{ORDERS}---\n{ORDERS}spec: {{replicas: 2}}", "line 6: orders has a different definition"),
        (HEAD, "line 1: the KafkaTopic has neither"),
        (HEAD + "metadata: {name: a b}", "line 3: 'a b' is not a valid topic name"),
        (ORDERS.replace("KafkaTopic", "Kafkatopic"), "line 2: kind must be KafkaTopic"),
        (f"{ORDERS}---\n" + ORDERS.replace("KafkaTopic", "KafkaTopc"), "line 7: kind must be KafkaTopic"),
        (f"{ORDERS}---\n" + ORDERS.replace("kind", "Kind"), "line 6: kind must be KafkaTopic"),
        ("kind: KafkaTopic", "line 1: the KafkaTopic has no apiVersion"),
        ("ü: 1\nb: \x1b", "line 2: YAML does not allow the character U+001B"),
        ("[" * 200_000, "nesting"),
        ("[" * 101 + "]" * 101, "line 1: the nesting exceeds the limit of 100"),
        (aliases(200, 1), "the nesting exceeds"),
        (aliases(9, 10), "line 7: aliases repeat more than 1,000,000"),
        (f"a: &a {'x' * 64_000}\nb: [{'*a,' * 1000}]", "line 2: aliases repeat"),
        ('{"a": 1}\n{"a": }', "line 2: invalid JSON"),
        (ORDERS + "".join(f"x{n}: 1\n" for n in range(101)), "more than 100 different unknown fields"),
        ("&a [*a]", "aliases repeat"),
    ],
    ids=lambda value: value[-24:],
)
def test_malformed_file_is_refused_with_its_name_line_and_cause(
    tmp_path: Path, text: str, cause: str
) -> None:
    with pytest.raises(ConfigError, match=rf"topics\.yaml.*{re.escape(cause)}"):
        read(tmp_path, text)


@pytest.mark.slow
def test_file_beyond_the_size_limit_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="size limit of 16 MiB"):
        read(tmp_path, "#" * (MAX_FILE_BYTES + 1))


@pytest.mark.slow
@pytest.mark.parametrize("start", ["[", "a: ["], ids=["json", "yaml"])
def test_file_with_too_many_values_is_refused(tmp_path: Path, start: str) -> None:
    with pytest.raises(ConfigError, match="limit of 1,000,000 keys and values"):
        read(tmp_path, start + "1," * 1_000_000 + "1]")


@pytest.mark.parametrize(
    ("written", "stored"),
    [
        ("0x40000000", "1073741824"), ("010", "8"), ("0o17", "15"), ("-0b11", "-3"), ("08", "8"), ("+5", "5"),
        ("n", "false"), ("Y", "true"), ("yEs", "yEs"), ("86400000.0", "86400000"), (".5", "0.5"), ("1e3", "1000"),
        ("9.223372036854776e+18", "9223372036854776000"), ("9223372036854775807", "9223372036854775807"),
        ("1:30", "1:30"), ("3.0-IV1", "3.0-IV1"), ("'010'", "010"), ("!!str n", "n"), ('"1e3"', "1e3"),
        ("1e999", "1e999"),
    ],
)  # fmt: skip
def test_scalars_are_read_as_kubernetes_stores_them(tmp_path: Path, written: str, stored: str) -> None:
    (topic,) = read(tmp_path, f"{ORDERS}spec:\n  partitions: 010\n  config:\n    a: {written}\n")
    assert (topic.partitions, topic.configs, topic.config_lines) == (8, {"a": stored}, {"a": 8})


@pytest.mark.parametrize(("indent", "line"), [(None, 2), ("\t", 21)])
def test_json_may_have_surrogate_pairs_tabs_and_several_documents(tmp_path: Path, indent, line: int) -> None:
    resources = (
        {
            "apiVersion": "kafka.strimzi.io/v1",
            "kind": "KafkaTopic",
            "metadata": {"name": name, "annotations": {"note": '🚀 "{[,:\\'}},
            "spec": {"replicas": None, "config": {"a": 6.048e8, "b": ["010", True]}},
        }
        for name in "ab"
    )
    topics = read(tmp_path, "\n".join(json.dumps(each, indent=indent) for each in resources))
    assert topics == [DeclaredTopic(name, configs={"a": "604800000", "b": "010,true"}) for name in "ab"]
    assert topics[1].line == line


def test_written_topics_read_back_equal_and_have_distinct_kubernetes_names(tmp_path: Path) -> None:
    configs = {
        "retention.bytes": "9223372036854775807",
        "cleanup.policy": "",
        "preallocate": "true",
        "a": "x: #y\n",
    }
    names = ("orders.v1", "a_b", "A-b", "a-b", "_", "y", "1e3", "null", "-x", "X" * 249)
    topics = [DeclaredTopic(name, 3, 2, configs) for name in names]
    text = format_topics(topics, "main")
    assert read(tmp_path, text) == topics
    assert all(part in text for part in ('name: "y"', 'name: "1e3"', "strimzi.io/cluster: main"))
    resources = set(map(resource_name, names))
    assert len(resources) == len(names)
    assert all(re.fullmatch(r"[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?", name) for name in resources)


@pytest.mark.parametrize(
    "line", ["kind: KafkaTopc", 'kind: "Kafka Topic"', "kind: Topic", "knd: KafkaTopc", ""]
)
def test_misspelled_or_missing_kind_is_refused_in_a_directory(tmp_path: Path, line: str) -> None:
    (tmp_path / "orders.yaml").write_text(ORDERS)
    (tmp_path / "typo.yaml").write_text(ORDERS.replace("kind: KafkaTopic", line))
    with pytest.raises(ConfigError, match=r"typo\.yaml: line \d: kind must be KafkaTopic"):
        read_topic_files([str(tmp_path)])


def test_other_resources_in_a_directory_need_not_be_valid(tmp_path: Path) -> None:
    (tmp_path / "orders.yaml").write_text(ORDERS)
    (tmp_path / "user.yaml").write_text(HEAD.replace("KafkaTopic", "KafkaUser") + "{{ if")
    (tmp_path / "queue.yaml").write_text("apiVersion: sns.aws.upbound.io/v1\nkind: Topic\n{{ if")
    assert list(read_topic_files([str(tmp_path)]).topics) == ["orders"]
