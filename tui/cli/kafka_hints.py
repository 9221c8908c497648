"""Names ktui's equivalent for the flags of other tools that cannot be translated one to one."""

from collections.abc import Mapping, Sequence
from typing import Final

import click

_PARTITION_FILTERS: Final = (
    "--under-replicated-partitions", "--unavailable-partitions", "--under-min-isr-partitions",
    "--at-min-isr-partitions",
)  # fmt: skip
_PARTITION_STATES: Final = ("under-replicated", "under-min-isr", "at-min-isr", "offline")
_CLIENT_PROPERTIES: Final = "Put TLS and SASL properties in a file, and pass it to --command-config."
_PARTITION_LIST: Final = "List the partitions as arguments, e.g. orders:0,3."
_RELATIVE_TIME: Final = "Use --to-time with a duration, e.g. --to-time 2h."
_REASSIGNMENT_PLAN: Final = (
    "Use --from-broker, or --topic with --replication-factor, to generate a plan. Use --assignment to choose the "
    "brokers, or 'ktui partition balance' to even out their disks."
)
_SHOW_REASSIGNMENTS: Final = "Use 'ktui partition reassignments' to see the running reassignments."

HINTS: Final[Mapping[str, Mapping[str, str]]] = {
    "tail": {
        "--group": "ktui tail does not join a group or commit offsets. To see a group's offsets, use 'ktui group "
        "describe GROUP'.",
        **dict.fromkeys(
            ("--include", "--whitelist"), "Pass a pattern with * and ? as the topic, e.g. 'order*'."
        ),
        **dict.fromkeys(
            ("--property", "--formatter", "--formatter-property"),
            "The timestamp, partition, offset, key and headers are always printed. Use --json for other formats.",
        ),
        "--key-deserializer": "Use --key-format, or --schema-registry for keys with a schema.",
        "--value-deserializer": "Use --schema-registry for values with a schema, or --json for the exact bytes.",
        **dict.fromkeys(
            ("-n", "--tail", "--last", "--lines"),
            "Use --max N for the first N records, or --from -N for the last N of each partition.",
        ),
        **dict.fromkeys(
            ("--grep", "--search", "--filter", "--regex", "--value", "--header"),
            "Use --where, e.g. --where 'value*=error' or --where header.trace=abc.",
        ),
        **dict.fromkeys(("--until", "--to", "--end"), "Use --where, e.g. --where 'time<12:00'."),
        "--timeout-ms": "ktui tail stops at the end of the topic unless you add --follow. Limit that with --for.",
        **dict.fromkeys(("--consumer-property", "--command-property"), _CLIENT_PROPERTIES),
    },
    "produce": {
        **dict.fromkeys(
            ("--property", "--reader-property"),
            "Use --key-separator for parse.key and key.separator, --null-marker for null.marker, and --header "
            "for headers.",
        ),
        **dict.fromkeys(
            ("--value", "-m", "--file", "-l", "-f"),
            "Records come from standard input: echo VALUE | ktui produce TOPIC.",
        ),
        **dict.fromkeys(
            ("--request-required-acks", "--acks", "--sync"), "ktui always waits for all in-sync replicas."
        ),
        **dict.fromkeys(("--producer-property", "--command-property"), _CLIENT_PROPERTIES),
    },
    "status": {"-w": "Use --watch with an interval, e.g. --watch 10s."},
    "topic list": {
        "--topic": "Use 'ktui topic describe TOPIC'.",
        **dict.fromkeys(("--partitions", "--broker-id", "--leader"), "Use 'ktui partition list'."),
        **dict.fromkeys(
            ("--filter", "--regex", "--search", "--pattern"), "Use a pattern, e.g. ktui topic list 'orders*'."
        ),
        "--topics-with-overrides": "Use 'ktui config get --topic PATTERN', with a quoted * for all topics.",
    },
    "partition list": {
        **{f"--{state}": f"Use --state {state}." for state in _PARTITION_STATES},
        **{f"--{state}-partitions": f"Use --state {state}." for state in _PARTITION_STATES},
        **dict.fromkeys(("--unavailable-partitions", "--unavailable"), "Use --state offline."),
        "--urp": "Use --state under-replicated.",
    },
    "topic create": dict.fromkeys(
        ("--retention", "--retention-ms", "--compact", "--cleanup-policy"),
        "Use --config, e.g. --config retention.ms=7d or --config cleanup.policy=compact.",
    ),
    "topic describe": {
        **{flag: f"Use 'ktui topic list {flag}'." for flag in _PARTITION_FILTERS},
        "--topics-with-overrides": "Use 'ktui config get --topic PATTERN', with a quoted * for all topics.",
    },
    "topic alter": {
        "--config": "Use 'ktui config set --topic TOPIC KEY=VALUE'.",
        "--delete-config": "Use 'ktui config delete --topic TOPIC KEY'.",
        "--replication-factor": "Use 'ktui partition reassign --topic TOPIC --replication-factor N'.",
    },
    "config set": {"--add-config-file": "Pass each line of the file as a KEY=VALUE argument."},
    "group list": {
        "--state": "The state of each group is always shown.",
        "--topic": "Use 'ktui topic describe TOPIC', which lists the groups that read it.",
    },
    "group describe": {
        **dict.fromkeys(("--all-groups", "--all"), "Use 'ktui group list --lag'."),
        "--topic": "Use 'ktui topic describe TOPIC' to list the groups that read a topic, and 'ktui group describe "
        "GROUP' for a group's lag on each partition.",
    },
    "group reset": {
        "--all-groups": "Name each group as an argument. 'ktui group list' shows the names.",
        "--by-duration": _RELATIVE_TIME,
        "--to-current": "Use --export to print the current offsets.",
    },
    "partition elect": dict.fromkeys(("--partition", "--path-to-json-file"), _PARTITION_LIST),
    "partition reassign": {
        # In kafka-reassign-partitions, --broker-list holds broker IDs instead of addresses.
        **dict.fromkeys(
            ("--generate", "--broker-list", "--brokers", "--topics-to-move-json-file"), _REASSIGNMENT_PLAN
        ),
        **dict.fromkeys(("--verify", "--list"), _SHOW_REASSIGNMENTS),
        "--cancel": "Use 'ktui partition cancel'.",
    },
    "quota set": {
        "--add-config": "Each quota has its own option, such as --producer-rate or --consumer-rate."
    },
    "quota delete": {"--delete-config": "Use --quota, e.g. --quota producer-rate."},
    "user set": {
        "--add-config": "Use --mechanism and --iterations. The password comes from a prompt, --password-file or "
        "--password-command.",
        **dict.fromkeys(("--entity-type", "--entity-name"), "Pass the user name as an argument."),
    },
    "user delete": {
        "--delete-config": "Use --mechanism.",
        **dict.fromkeys(("--entity-type", "--entity-name"), "Pass the user name as an argument."),
    },
}
"""The hint for each flag, by command. No hint may name an option that lifts a safeguard."""
_ACTION_COMMANDS: Final = {
    "--reset-offsets": "reset", "--add": "create", "--remove": "delete", "--describe": "get", "--add-config": "set",
    "--delete-config": "delete",
}  # fmt: skip
"""The subcommands for the action flags that have a different name in ktui."""


def equivalent_hint(command: click.Command, path: str, flag: str, args: Sequence[str]) -> str | None:
    """Return a sentence that names the equivalent of an unknown flag, or None. `args` are all of the arguments."""
    if not path or not isinstance(command, click.Group):
        return HINTS.get(path, {}).get(flag)
    actions = (
        name
        for word in args
        if word.startswith("--")
        for name in (word.removeprefix("--"), _ACTION_COMMANDS.get(word))
        if name in command.commands
    )
    action = next(actions, None)
    return action and f"Name the action first: 'ktui {path} {action}'."
