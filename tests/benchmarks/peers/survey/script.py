"""What a user would write with confluent-kafka: `python script.py ADDRESS TASK [TOPIC [FORMAT]]`.

Each task imports only what it needs, because start-up counts.
"""

import io
import json
import re
import sys
from collections import Counter
from functools import cache
from pathlib import Path

ADDRESS, TASK, TOPIC, FORMAT = [*sys.argv[1:], "", ""][:4]
CONFIG = {"bootstrap.servers": ADDRESS, "log_level": 0}
write = sys.stdout.buffer.write


def avro_codec():
    import fastavro

    schema = fastavro.parse_schema(json.loads(Path("order.avsc").read_text()))

    def encode(line):
        fastavro.schemaless_writer(out := io.BytesIO(), schema, json.loads(line))
        return out.getvalue()

    return encode, lambda value: fastavro.schemaless_reader(io.BytesIO(value), schema)


def registry_codec():
    """Read Confluent's framing. The schemas come from files, which is kinder to this script than a registry."""
    import fastavro

    @cache
    def schema(prefix):
        return fastavro.parse_schema(json.loads(Path(f"order-{prefix[-1]}.avsc").read_text()))

    return None, lambda value: fastavro.schemaless_reader(io.BytesIO(value[5:]), schema(value[:5]))


def protobuf_codec():
    from google.protobuf import descriptor_pb2, json_format, message_factory

    file = descriptor_pb2.FileDescriptorProto(name="order", syntax="proto3")
    fields = file.message_type.add(name="Order").field
    types = {"id": 5, "customer": 9, "status": 9, "amount": 5, "note": 9}
    for number, (name, kind) in enumerate(types.items(), 1):
        fields.add(name=name, number=number, type=kind, label=1)
    order = message_factory.GetMessages([file])["Order"]
    return (
        lambda line: json_format.Parse(line, order()).SerializeToString(),
        lambda value: json_format.MessageToDict(
            order.FromString(value), always_print_fields_with_no_presence=True
        ),
    )


CODECS = {"avro": avro_codec, "registry": registry_codec, "proto": protobuf_codec}
encode, parse = CODECS[FORMAT]() if FORMAT in CODECS else (bytes, json.loads)


def as_text(value):
    return json.dumps(parse(value)).encode() if FORMAT in CODECS else value


def records():
    from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

    options = {"enable.partition.eof": True, "fetch.queue.backoff.ms": 10, "fetch.wait.max.ms": 10}
    consumer = Consumer({**CONFIG, **options, "group.id": "none", "enable.auto.commit": False})
    left = len(consumer.list_topics(TOPIC).topics[TOPIC].partitions)
    consumer.assign([TopicPartition(TOPIC, index, OFFSET_BEGINNING) for index in range(left)])
    while left:
        for record in consumer.consume(5000, 0.02):
            if record.error():
                left -= 1
            else:
                yield record


def send(pairs):
    from confluent_kafka import Producer

    producer = Producer({**CONFIG, "enable.idempotence": True, "partitioner": "murmur2_random"})
    for value, key in pairs:
        while True:
            try:
                producer.produce(TOPIC, value, key)
                break
            except BufferError:
                producer.poll(0.05)
    sys.exit(producer.flush())


def produce():
    send((encode(line[:-1]), None) for line in sys.stdin.buffer)


def produce_json():
    send((record["value"], record["key"]) for record in map(json.loads, sys.stdin.buffer))


def digest():
    """Print a checksum of the values in any order, with their keys and partitions if they have keys."""
    from zlib import crc32

    print(sum(crc32(one.value(), crc32(one.key(), one.partition()) if one.key() else 0) for one in records()))


def tail():
    for record in records():
        write(as_text(record.value()) + b"\n")


def tail_csv():
    import csv

    csv.writer(sys.stdout).writerows(
        (
            one.topic(),
            one.partition(),
            one.offset(),
            one.timestamp()[1],
            one.key().decode(),
            one.value().decode(),
        )
        for one in records()
    )


def fields():
    for record in records():
        value = json.loads(record.value())
        write(f"{value['status']}\t{value['amount']}\n".encode())


def mask():
    for record in records():
        write(json.dumps(json.loads(record.value()) | {"status": "***"}).encode() + b"\n")


def where():
    for record in records():
        if parse(record.value())["amount"] > 990:
            write(as_text(record.value()) + b"\n")


def count_by():
    for status, count in Counter(json.loads(record.value())["status"] for record in records()).items():
        print(status, count)


def latest():
    for value in {record.key(): record.value() for record in records()}.values():
        write(value + b"\n")


@cache
def admin():
    from confluent_kafka.admin import AdminClient

    return AdminClient(CONFIG)


def results(futures):
    return {name: future.result() for name, future in futures.items()}


def matching_topics():
    return [name for name in admin().list_topics().topics if re.match(TOPIC, name)]


def lag():
    from confluent_kafka import ConsumerGroupTopicPartitions
    from confluent_kafka.admin import OffsetSpec

    groups = [group.group_id for group in admin().list_consumer_groups().result().valid]
    described = admin().describe_consumer_groups(groups)
    offsets = results(
        {
            group: admin().list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group]
            for group in groups
        }
    )
    wanted = {one: OffsetSpec.latest() for each in offsets.values() for one in each.topic_partitions}
    ends = {
        (one.topic, one.partition): end.offset for one, end in results(admin().list_offsets(wanted)).items()
    }
    for group, each in offsets.items():
        total = sum(ends[one.topic, one.partition] - one.offset for one in each.topic_partitions)
        print(group, described[group].result().state, total)


def acls():
    from confluent_kafka import admin as api

    everything = api.AclBindingFilter(
        api.ResourceType.ANY, None, api.ResourcePatternType.ANY, None, None, api.AclOperation.ANY,
        api.AclPermissionType.ANY,
    )  # fmt: skip
    for acl in admin().describe_acls(everything).result():
        print(acl.principal, acl.name, acl.operation.name, acl.permission_type.name)


def topic_list():
    """Print the partitions, replicas and min ISR. confluent-kafka cannot read the sizes."""
    from confluent_kafka.admin import ConfigResource

    topics = {name: topic for name, topic in admin().list_topics().topics.items() if re.match(TOPIC, name)}
    resources = [ConfigResource("topic", name) for name in sorted(topics)]
    for resource, configs in results(admin().describe_configs(resources)).items():
        partitions = topics[resource.name].partitions
        print(
            resource.name, len(partitions), len(partitions[0].replicas), configs["min.insync.replicas"].value
        )


def topic_configs():
    """Group the topics by the value and source of one config or, without one, of each override."""
    from confluent_kafka.admin import ConfigResource, ConfigSource

    groups = {}
    resources = [ConfigResource("topic", name) for name in matching_topics()]
    for resource, configs in results(admin().describe_configs(resources)).items():
        for entry in [configs[FORMAT]] if FORMAT else configs.values():
            if FORMAT or entry.source == ConfigSource.DYNAMIC_TOPIC_CONFIG.value:
                groups.setdefault((entry.name, entry.value, entry.source), []).append(resource.name)
    for key, names in groups.items():
        print(*key, *sorted(names))


def broker_configs():
    from confluent_kafka.admin import ConfigResource

    futures = {}
    for broker in sorted(admin().list_topics().brokers):
        futures |= admin().describe_configs([ConfigResource("broker", str(broker))])
    brokers = results(futures).values()
    for name in sorted(next(iter(brokers))):
        if len({*(values := [configs[name].value for configs in brokers])}) > 1:
            print(name, *values)


def set_retention():
    from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

    entries = [ConfigEntry("retention.ms", FORMAT, incremental_operation=AlterConfigOpType.SET)]
    resources = [ConfigResource("topic", name, incremental_configs=entries) for name in matching_topics()]
    results(admin().incremental_alter_configs(resources))


def create():
    from confluent_kafka.admin import NewTopic

    results(admin().create_topics([NewTopic(f"{TOPIC}{number}", 1, 1) for number in range(int(FORMAT))]))


def delete():
    results(admin().delete_topics(matching_topics()))


def totals_by_prefix():
    """Sum topics and partitions. librdkafka cannot read sizes, so this does less than ktui."""
    topics = Counter()
    partitions = Counter()
    offline = Counter()
    for name, topic in admin().list_topics().topics.items():
        prefix = re.match(r"[._-]*[^._-]*.?", name)[0]
        topics[prefix] += 1
        partitions[prefix] += len(topic.partitions)
        offline[prefix] += sum(one.leader < 0 for one in topic.partitions.values())
    for prefix, count in sorted(topics.items()):
        print(prefix, count, partitions[prefix], offline[prefix])


def topic_specs():
    from confluent_kafka.admin import ConfigResource, ConfigSource

    topics = {name: each for name, each in admin().list_topics().topics.items() if re.match(TOPIC, name)}
    described = results(admin().describe_configs([ConfigResource("topic", name) for name in sorted(topics)]))
    own = ConfigSource.DYNAMIC_TOPIC_CONFIG.value
    for resource, configs in described.items():
        partitions = topics[resource.name].partitions
        spec = {"partitions": len(partitions), "replicas": len(partitions[0].replicas)}
        overrides = {key: entry.value for key, entry in configs.items() if entry.source == own}
        yield resource.name, spec | ({"config": overrides} if overrides else {})


def export_topics():
    import yaml

    head = {"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaTopic"}
    resources = (head | {"metadata": {"name": name}, "spec": spec} for name, spec in topic_specs())
    yaml.dump_all(resources, sys.stdout, yaml.CSafeDumper)


def diff_file():
    import yaml

    declared = list(yaml.load_all(Path(FORMAT).read_text(), yaml.CSafeLoader))
    actual = dict(topic_specs())
    different = [each for each in declared if each["spec"] != actual.get(each["metadata"]["name"])]
    print(different or f"No differences in {len(declared):,} topics.")


globals()[TASK]()
