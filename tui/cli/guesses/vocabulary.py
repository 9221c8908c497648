"""The words of gh, kubectl, rpk, kaf, confluent and Kafka's scripts, and what they mean in ktui."""

from collections.abc import Mapping
from typing import Final


def _by_word(words: Mapping[str, str]) -> dict[str, str]:
    """Invert a table whose values are comma-separated words."""
    return {word: meant for meant, listed in words.items() for word in listed.split(", ")}


NOUNS: Final = _by_word({
    "group": "consumer-group, consumergroup, consumer, cg",
    "broker": "node",
    "profile": "context, ctx",
    "schema": "subject, schema-registry, registry, sr",
    "connector": "connect",
    "transaction": "txn",
    "config": "configuration, setting",
    "quorum": "metadata-quorum, controller, kraft",
    "quota": "client-quota",
    "dlq": "dead-letter",
    "status": "health, healthcheck, cluster-info, overview, problem",
    "tail": "consume, console-consumer, cat",
    "produce": "console-producer",
})  # fmt: skip
"""Other names for top-level commands. Plurals, and the `kafka-` and `.sh` of a script, need no entry."""

NAMESPACES: Final = {
    **dict.fromkeys(("cluster", "kafka", "admin", "security")),
    "consumer": "group",
    "registry": "schema",
    "schema-registry": "schema",
    "connect": "connector",
}
"""Words that other tools put before a noun, as in `rpk security acl list`, each with its only noun, if it has one."""

LIST_VERBS: Final = frozenset({"list", "ls"})
READ_VERBS: Final = LIST_VERBS | {
    "describe",
    "desc",
    "get",
    "show",
    "view",
    "info",
    "inspect",
    "status",
    "details",
}

SAME_COMMANDS: Final = _by_word({
    "status": "cluster, cluster health, cluster status, cluster info, cluster describe, cluster metadata, metadata, "
              "info, describe cluster, get cluster, get all, get problems, broker health",
    "tail": "topic consume, topic tail, topic read, topic cat, consume topic",
    "produce": "topic produce",
    "group list --lag": "lag, get lag, consumer-lag, group lag",
    "partition list": "topic partitions",
    "partition reassignments": "reassignments, get reassignments, list reassignments",
    "events": "get events",
    "config get": "topic config, topic configs",
    "config get --broker": "broker config, broker configs",
    "profile list": "config get-contexts, config get-clusters, config current-context, profile current, clusters, "
                    "config view, cluster list, get clusters",
})  # fmt: skip
"""Phrases that run a command with the same meaning."""

_PROFILE_CHOICE: Final = (
    "Select a profile with 'ktui -p NAME', or set KTUI_PROFILE. 'ktui profile list' shows them."
)
_NEW_PROFILE: Final = (
    "Run 'ktui' to connect to a cluster and save a profile, or edit config.toml. For a single command, use "
    "-b HOST:PORT, and -c FILE for TLS and SASL."
)
POINTERS: Final = _by_word({
    "Did you mean 'ktui tail TOPIC'? Add -f to follow, or --key or --where to search.":
        "log, logs, read, search, grep, find, peek, message, messages, records, topic messages, topic search, "
        "topic logs, get messages, get records",
    "Did you mean 'ktui tail TOPIC --count'?": "count, topic count",
    "Did you mean 'ktui produce TOPIC'? It reads the records from standard input.":
        "send, publish, write, producer, topic send, topic write, topic publish",
    "Did you mean 'ktui topic describe TOPIC' or 'ktui group describe GROUP'?":
        "offset, offsets, get-offsets, get offsets, topic offsets, topic offset, topic lag, topic consumers, "
        "topic groups, topic size, group offsets, group members",
    "Did you mean 'ktui topic alter TOPIC --partitions N'?":
        "topic add-partitions, topic resize, topic scale, scale, partition add, partition create",
    "Did you mean 'ktui config set --topic TOPIC KEY=VALUE'? To add partitions, use 'ktui topic alter'.":
        "topic alter-config, topic set-config, topic set, topic edit, topic update, topic patch, "
        "topic config set, topic config delete",
    "Did you mean 'ktui config set --broker ID KEY=VALUE'?":
        "broker alter-config, broker set, broker edit, broker alter, broker config set, broker config delete",
    "Did you mean 'ktui topic delete-records TOPIC --before TIME'?":
        "topic trim, topic trim-prefix, topic truncate, topic purge, topic empty, topic clear, purge, truncate",
    "Did you mean 'ktui group reset GROUP --to-earliest'? Its help lists the other positions.":
        "group seek, group rewind, group commit, group set-offsets, offsets reset, offset reset, reset offsets, "
        "reset-offsets, seek",
    "Did you mean 'ktui group list'? It and the other group commands apply to groups of every type.":
        "share-group, share-groups, kafka-share-groups, kafka-share-groups.sh",
    "Did you mean 'ktui group delete-offsets'?": "group offset-delete",
    "Did you mean 'ktui partition reassign'?":
        "reassign-partitions, partition move, topic move, move",
    "Did you mean 'ktui partition reassign --from-broker ID'?": "broker drain, broker decommission, drain",
    "Did you mean 'ktui broker unregister ID'?":
        "cluster unregister, kafka-cluster unregister, kafka-cluster.sh unregister",
    "Did you mean 'ktui partition balance'?": "rebalance, cluster rebalance, partition rebalance",
    "Did you mean 'ktui partition elect'?":
        "leader-election, elect-leaders, election, leader, partition elect-leaders, partition leader-election",
    "Did you mean 'ktui broker describe ID'?": "log-dirs, logdirs, cluster logdirs, broker log-dirs, broker disk, disk",
    "ktui does not stop brokers. To check first, use 'ktui broker safe-to-stop ID'.":
        "broker stop, broker restart, broker shutdown, rollout, rolling-restart",
    "Did you mean 'ktui topic backup TOPIC FILE'? 'ktui topic restore FILE --as TOPIC' makes a copy from it.":
        "dump, export, topic dump, topic copy, topic clone, topic rename",
    "Did you mean 'ktui partition list --state under-replicated'?": "under-replicated, isr",
    "Did you mean 'ktui help'?": "explain, api-resources, man",
    "Did you mean 'ktui broker list'?": "broker-api-versions, api-versions",
    "Did you mean 'ktui topic list --rates 10s', or 'ktui' for the console?": "top, stats",
    "Did you mean 'ktui watch'?": "metrics, exporter, monitor",
    "Did you mean 'ktui doctor'?": "ping, test, debug, diagnose, auth status, whoami",
    "Did you mean 'ktui acl check'?": "auth can-i, can-i",
    "Run 'ktui -b HOST:PORT' without a command to open the console.": "console, ui, tui, open, dashboard, browse",
    _PROFILE_CHOICE: "use, switch, config use-context, config use-cluster, config use, profile use, profile switch, "
                     "profile select, cluster use",
    _NEW_PROFILE: "login, auth, init, setup, configure, config set-context, config add-cluster, profile create, "
                  "profile add, profile new, profile set, profile edit, profile delete, cluster add",
})  # fmt: skip
"""Phrases that ktui does not run, because the arguments or the meaning differ, and what to use instead."""

ACTION_FLAGS: Final = {"--list": "list", "--describe": "describe"}
"""The flags that select a read in Kafka's scripts."""
