"""The rows that read and change topics, groups, ACLs and the cluster."""

import time
from collections.abc import Callable
from functools import partial
from typing import Final

from confluent_kafka.admin import ConfigResource

from tests.benchmarks.peers.survey.lab import TIMEOUT_S, Lab, app_groups, app_topics, wait_for_all
from tests.benchmarks.peers.survey.row import Check, Row, Size, has
from tests.support.clients.independent import wait_until

UNTIMED: Final = {
    "connector": "a Connect worker does the work",
    "mirror": "it needs MirrorMaker and a second cluster",
    "sandbox": "the servers do the work",
    **dict.fromkeys(("watch", "serve", "record", "demo"), "it runs until it is stopped"),
    **dict.fromkeys(("help", "completion", "profile"), "it does not depend on the cluster"),
    **dict.fromkeys(
        (
            "broker unregister", "partition cancel", "quorum add", "quorum remove", "transaction abort",
            "transaction fence", "upgrade finalize", "dlq send-back", "user delete", "quota delete", "schema check",
            "schema compatibility", "schema delete", "schema register",
        ),
        "it needs a fault or state of its own, and then sends a few requests",
    ),
}  # fmt: skip
"""The commands that have no row, by their first words, with the reason."""
_WOULD: Final = "(?i)would send|nothing was changed|already"


def _every_topic(size: Size) -> Check:
    return has(r"app-\d+", size.topics)


def _every_group(size: Size) -> Check:
    return has(r"g-\d+", size.groups)


def _every_user(size: Size) -> Check:
    return has(r"User:u\d-\d+", size.acls // 10)


def command(
    words: str, check: str | Callable[[Size], Check], *, kcat: str | None = None, script: str | None = None
) -> Callable[[Lab, Size], Row]:
    """Return the row of a command that leaves the cluster as it is."""

    def row(lab: Lab, size: Size) -> Row:
        lab.populate(size)
        filled = words.format(
            topics=" ".join(app_topics(size)),
            topic_options=" ".join(f"--topic {name}" for name in app_topics(size)),
            groups=" ".join(app_groups(size)),
            registry=lab.registry.url,
        )
        commands = {"ktui": lab.ktui(filled)}
        if kcat is not None:
            commands["kcat"] = f"{lab.kcat} {kcat}"
        if script is not None:
            commands["script"] = f"{lab.script} {script}"
        return Row(commands, has(check) if isinstance(check, str) else check(size))

    return row


def reset_groups(lab: Lab, size: Size) -> Row:
    lab.populate(size)
    words = f"group reset {' '.join(app_groups(size))} --to-offset $(cat offset) --execute"
    offsets = iter([2, 3] * 50)
    return Row(
        {"ktui": lab.ktui(words)},
        has(r"Reset the offsets of g-\d+", size.groups),
        lambda: (lab.directory / "offset").write_text(str(next(offsets))),
    )


def set_configs(lab: Lab, size: Size) -> Row:
    lab.populate(size)
    topics = app_topics(size)[: size.changed_topics]
    file = lab.directory / "retention"

    def is_set() -> bool:
        configs = wait_for_all(lab.admin.describe_configs([ConfigResource("topic", name) for name in topics]))
        return {each["retention.ms"].value for each in configs} == {file.read_text()}

    commands = {
        "ktui": lab.ktui(
            "config set retention.ms=$(cat retention) " + " ".join(f"--topic {name}" for name in topics)
        ),
        "script": f"{lab.script} set_retention '{'|'.join(topics)}' $(cat retention)",
    }
    return Row(commands, partial(_eventually, is_set), lambda: file.write_text(str(time.time_ns() // 10**6)))


def _eventually(condition: Callable[[], bool], _: bytes) -> bool:
    wait_until(condition, TIMEOUT_S, "the brokers report the change")
    return True


def _temporary_topics(size: Size) -> list[str]:
    return [f"tmp-{number}" for number in range(size.changed_topics)]


def create_topics(lab: Lab, size: Size) -> Row:
    names = _temporary_topics(size)
    commands = {
        "ktui": lab.ktui(f"topic create {' '.join(names)} --partitions 1 --replication-factor 1"),
        "script": f"{lab.script} create tmp- {len(names)}",
    }
    return Row(
        commands,
        partial(_eventually, lambda: len(lab.topics("tmp-")) == len(names)),
        partial(lab.delete, "tmp-"),
    )


def delete_topics(lab: Lab, size: Size, *, matches: bool = False) -> Row:
    lab.populate(size)
    names = _temporary_topics(size)
    named = " ".join(f"{name} --confirm {name}" for name in names)
    matched = f"--match 'tmp-*' --confirm 'delete {len(names)} topics'"
    commands = {
        "ktui": lab.ktui(f"topic delete {matched if matches else named}"),
        "script": f"{lab.script} delete tmp-",
    }
    return Row(commands, partial(_eventually, lambda: not lab.topics("tmp-")), partial(lab.create, names, 1))


def diff_file(lab: Lab, size: Size) -> Row:
    lab.populate(size)
    lab.shell(lab.ktui("topic export 'app-*'") + " > topics.yaml")
    commands = {
        "ktui": lab.ktui("topic diff --source-file topics.yaml"),
        "script": f"{lab.script} diff_file app- topics.yaml",
    }
    return Row(commands, has("No differences"))


def replay(lab: Lab, size: Size) -> Row:
    lab.populate(size)
    file = f"recorded-{size.recorded_s}.ktui"
    lab.shell(lab.ktui(f"record {file} --for {size.recorded_s}s") + " 2>&1")
    return Row({"ktui": f"{lab.program} replay {file}"}, has("(?i)brokers"))


_REGISTRY: Final = "--schema-registry {registry}"
_ACL: Final = "--allow-principal User:u1-0 --operation Read --topic app-0001"
ROWS: Final[dict[str, Callable[[Lab, Size], Row]]] = {
    "status": command("status", "(?i)brokers", kcat="-L"),
    "doctor": command("doctor", "(?i)broker"),
    "events --since": command("events --since 1h", "(?i)leader epochs"),
    "events --since --live-log": command("events --since 1h --live-log --json", '"source": "metadata-log"'),
    "topic list": command("topic list", _every_topic, kcat="-L"),
    "topic list, pattern": command(
        "topic list 'app-*' --sort partitions", _every_topic, script="topic_list app-"
    ),
    "partition list --sort size": command("partition list 'app-*' --sort size", _every_topic),
    "topic describe": command("topic describe app-0001", "app-0001", kcat="-L -t app-0001"),
    "topic describe, all": command("topic describe {topics}", _every_topic),
    "topic traffic": command("topic traffic {topics} --since 1h --json", _every_topic),
    "topic review": command("topic review", r"\d topics reviewed"),
    "topic producers": command("topic producers app-0001", r"(?i)producer"),
    "topic diff --source-file": diff_file,
    "topic export": command("topic export 'app-*'", _every_topic, script="export_topics app-"),
    "topic list --by-prefix": command("topic list --by-prefix", r"app- +\d+ ", script="totals_by_prefix"),
    "topic alter": command("topic alter app-0001 --partitions 5 --dry-run", _WOULD),
    "topic delete-records": command("topic delete-records app-0001 --before now --dry-run", _WOULD),
    "topic create": create_topics,
    "topic delete": delete_topics,
    "topic delete --match": partial(delete_topics, matches=True),
    "partition list": command("partition list", _every_topic, kcat="-L"),
    "partition elect": command("partition elect --all-topic-partitions --dry-run", "(?i)preferred"),
    "partition reassign": command("partition reassign --from-broker 2 {topic_options} --json", _every_topic),
    "partition reassignments": command("partition reassignments --json", "reassignments"),
    "partition balance": command("partition balance --json", lambda _: has(r'"broker": (\d), "rack"', 3)),
    "group list --lag": command("group list --lag", _every_group, script="lag"),
    "group list --lag --json": command("group list --lag --json", _every_group, script="lag"),
    "group describe": command("group describe wide", _every_topic),
    "group describe, all": command("group describe {groups}", _every_group, script="lag"),
    "group history": command("group history g-0001", "(?i)lag"),
    "group why": command("group why g-0001", "g-0001"),
    "group reset --export, all": command(
        "group reset {groups} --to-earliest --export",
        lambda size: has(r"g-\d+,app-\d+,\d,0\b", size.groups * 12),
    ),
    "group reset --execute, all": reset_groups,
    "group delete": command("group delete wide --dry-run", _WOULD),
    "group delete-offsets": command("group delete-offsets wide {topic_options} --dry-run", _WOULD),
    "config get": command("config get app-0001 --all", "retention.ms"),
    "config get, pattern": command(
        "config get --topic 'app-*' retention.ms --json",
        _every_topic,
        script="topic_configs app- retention.ms",
    ),
    "config get --broker all": command("config get --broker all", r"log\.dirs", script="broker_configs"),
    "config set": set_configs,
    "config delete": command("config delete retention.ms --topic app-0001 --dry-run", _WOULD),
    "acl list": command("acl list", _every_user, script="acls"),
    "acl list --json": command("acl list --json", _every_user, script="acls"),
    "acl check": command("acl check User:u1-0 --topic app-0001", "(?i)allow"),
    "acl create": command(f"acl create {_ACL} --dry-run", _WOULD),
    "acl delete": command(f"acl delete {_ACL} --dry-run", _WOULD),
    "user list": command("user list", "SCRAM"),
    "user set": command("user set someone --password-command 'echo secret' --dry-run", _WOULD),
    "quota list": command("quota list --json", "quotas"),
    "quota set": command("quota set --user someone --producer-rate 1M --dry-run", _WOULD),
    "broker list": command("broker list", r"127\.0\.0\.1", kcat="-L"),
    "broker describe": command("broker describe 2", r"127\.0\.0\.1"),
    "broker log-level": command("broker log-level 2", "root"),
    "broker safe-to-stop": command("broker safe-to-stop 3 --accept-outage '*'", "broker 3: yes"),
    "broker why": command("broker why 2", "(?i)broker"),
    "quorum describe": command("quorum describe", "(?i)leader"),
    "upgrade check": command("upgrade check", r"4\.\d"),
    "upgrade features": command("upgrade features", "metadata.version"),
    "transaction list": command("transaction list --json", "transactions"),
    "dlq causes": command("dlq causes app-0001", "40"),
    "schema list": command(f"schema list {_REGISTRY}", "orders-value"),
    "schema show": command(f"schema show orders-value {_REGISTRY}", "customer"),
    "schema diff": command(f"schema diff orders-value {_REGISTRY}", "extra2"),
    "replay": replay,
}
