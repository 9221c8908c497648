"""The examples in the help pages and the man page. A test parses each of them with the real parser."""

from collections.abc import Iterator, Mapping
from typing import Final

EXAMPLES: Final[Mapping[str, tuple[str, ...]]] = {
    "": (
        "ktui -b broker1:9092",
        "ktui group list 'billing-*' --lag -p prod",
        "ktui topic list 'finance.*' --sort size -p prod",
        "ktui topic list --under-replicated-partitions -p prod",
        "ktui tail orders --key c42 --from -1h -p prod",
    ),
    "status": (
        "ktui status -b broker1:9092",
        "# Also check consumer groups",
        "ktui status --groups -p prod",
        "# Check every cluster in config.toml",
        "ktui status --all-profiles",
    ),
    "events": (
        "ktui events -b broker1:9092",
        "ktui events --json -p prod > events.jsonl",
        "# Print what happened in the last hour, and exit",
        "ktui events --since 1h --live-log -p prod",
    ),
    "watch": (
        "# Serve metrics for all profiles at http://127.0.0.1:9308/metrics",
        "ktui watch",
        "ktui watch -p prod --alert http://alertmanager:9093/api/v2/alerts",
        "ktui watch -p prod --record /var/lib/ktui --record-keep 30d",
    ),
    "record": (
        "ktui record incident.ktui --for 2h -p prod",
        "# Record continuously, and keep the last 7 days",
        "ktui record recordings/ --keep 7d -p prod",
    ),
    "replay": (
        "ktui replay incident.ktui --from 14:02 --speed 8",
        "ktui replay --metadata-log /var/lib/kafka/__cluster_metadata-0",
    ),
    "serve": ("ktui serve -p prod --port 8080",),
    "topic list": (
        "ktui topic list -b broker1:9092",
        "ktui topic list --under-replicated-partitions -p prod",
        "ktui topic list --by-prefix --sort size -p prod",
        "# Measure throughput for 10 seconds",
        "ktui topic list --rates 10 -p prod",
    ),
    "topic describe": (
        "ktui topic describe orders -p prod",
        "ktui topic describe orders payments --json -p prod",
    ),
    "topic producers": ("ktui topic producers orders -p prod",),
    "topic traffic": (
        "ktui topic traffic orders --since 1d -p prod",
        "ktui topic traffic orders payments --step 10s --csv -p prod",
    ),
    "topic keys": (
        "ktui topic keys orders -p prod",
        "ktui topic keys orders --top 50 --sample 200000 --json -p prod",
    ),
    "topic review": (
        "ktui topic review -p prod",
        "ktui topic review 'staging.*' --idle 7d --json -p prod",
    ),
    "topic diff": (
        "ktui topic diff --source staging --target prod",
        "ktui topic diff 'orders*' --source staging --target prod --json",
        "# Find drift from the KafkaTopic files in a directory",
        "ktui topic diff --source-file topics/ --target prod",
    ),
    "topic export": ("ktui topic export 'orders*' -p prod > orders.yaml",),
    "mirror status": (
        "ktui mirror status --source prod --target standby",
        "# What the standby cluster alone knows",
        "ktui mirror status --target standby --json",
    ),
    "topic backup": ("ktui topic backup orders orders.jsonl.gz -p prod",),
    "topic restore": (
        "# Verify the file and show the plan",
        "ktui topic restore orders.jsonl.gz --as orders-v2 -p dev",
        "ktui topic restore orders.jsonl.gz --all-groups --execute -p dev",
    ),
    "topic create": (
        "ktui topic create orders --partitions 12 --replication-factor 3 -p dev",
        "ktui topic create customers --config cleanup.policy=compact -p dev",
    ),
    "topic delete": (
        "ktui topic delete old-orders -p dev",
        "ktui topic delete old-orders --backup backups -p dev",
        "ktui topic delete --match 'tmp.loadtest.*' -p dev",
        "# In a script, confirm with an option instead of at the prompt",
        "ktui topic delete old-orders --confirm old-orders -p dev",
    ),
    "topic alter": ("ktui topic alter orders --partitions 24 -p dev",),
    "topic delete-records": (
        "# Delete records older than 7 days",
        "ktui topic delete-records orders --before 7d -p dev",
        "ktui topic delete-records orders --partition 3 --before-offset 5000 -p dev",
        "ktui topic delete-records --offset-json-file offsets.json --dry-run -p dev",
    ),
    "group list": (
        "ktui group list --lag -p prod",
        "ktui group list --lag --csv -p prod > lag.csv",
    ),
    "group describe": (
        "ktui group describe billing -p prod",
        "# Observe for 30 seconds to see if the group is catching up",
        "ktui group describe billing --rates 30 -p prod",
    ),
    "group why": ("ktui group why billing -p prod",),
    "group history": ("ktui group history billing --since 12h -p prod",),
    "group reset": (
        "# Preview a reset to two hours ago, then apply it",
        "ktui group reset billing --to-time 2h -p dev",
        "ktui group reset billing --to-time 2h --execute -p dev",
        "# Preview skipping the next record of partition 3",
        "ktui group reset billing --skip-record --topic orders:3 -p dev",
        "# Back up the committed offsets",
        "ktui group reset billing --export -p dev > offsets.csv",
    ),
    "group delete": (
        "ktui group delete old-billing -p dev",
        "ktui group delete test-1 test-2 --confirm test-1 --confirm test-2 -p dev",
    ),
    "group delete-offsets": ("ktui group delete-offsets billing --topic old-orders -p dev",),
    "partition list": (
        "ktui partition list orders -p prod",
        "ktui partition list --state under-replicated --broker 2 -p prod",
        "ktui partition list --broker 2 --sort size -p prod",
        "ktui partition list --leader 2 --csv -p prod",
    ),
    "partition elect": (
        "ktui partition elect --all-topic-partitions -p dev",
        "ktui partition elect orders:0,3 -p dev",
        "# Preview what an unclean election would lose, then run it",
        "ktui partition elect --unclean orders:0 -p dev",
        "ktui partition elect --unclean orders:0 --execute --confirm orders -p dev",
    ),
    "partition reassign": (
        "# Preview raising the replication factor to 3",
        "ktui partition reassign --topic orders --replication-factor 3 -p dev",
        "# Move all replicas off broker 4 before decommissioning it",
        "ktui partition reassign --from-broker 4 --throttle 20M --execute -p dev",
        "# Preview assigning partition 0 to brokers 1, 2 and 3",
        "ktui partition reassign --assignment orders:0=1:2:3 -p dev",
    ),
    "partition balance": (
        "# Preview evening out the disks, for example after adding a broker",
        "ktui partition balance -p prod",
        "# Move as little as possible until no disk is more than 75% full",
        "ktui partition balance --below 75 --throttle 20M --execute -p dev",
        "# Continue after ktui was stopped",
        "ktui partition balance --resume -p dev",
    ),
    "partition reassignments": (
        "ktui partition reassignments -p prod",
        "ktui partition reassignments --clear-throttle -p dev",
    ),
    "partition cancel": (
        "ktui partition cancel orders:0,3 -p dev",
        "ktui partition cancel --all -p dev",
    ),
    "transaction list": (
        "ktui transaction list -p prod",
        "ktui transaction list --hanging --topic orders -p prod",
    ),
    "transaction abort": ("ktui transaction abort orders --partition 3 --start-offset 5001 -p dev",),
    "transaction fence": ("ktui transaction fence payments-1 -p dev",),
    "broker list": ("ktui broker list -p prod", "ktui broker list --json -b broker1:9092"),
    "broker describe": ("ktui broker describe 2 -p prod",),
    "broker safe-to-stop": (
        "ktui broker safe-to-stop 2 -p prod",
        "# In a rolling restart, wait until the next broker is safe to stop",
        "ktui broker safe-to-stop 3 --wait 30m -p prod",
        "ktui broker safe-to-stop 3 --accept-outage 'test-*' -p prod",
        "ktui broker safe-to-stop --rack eu-west-1a -p prod",
    ),
    "broker why": (
        "ktui broker why -p prod",
        "ktui broker why 2 -p prod --broker-metrics 'http://{host}:9404/metrics'",
    ),
    "broker log-level": (
        "ktui broker log-level 1 replica -p prod",
        "ktui broker log-level 1 kafka.server.ReplicaManager DEBUG --for 10m -p dev",
    ),
    "broker unregister": ("ktui broker unregister 4 -p dev",),
    "quorum describe": ("ktui quorum describe -p prod",),
    "quorum add": (
        "ktui quorum add 4 -p dev",
        "# If ktui cannot connect to the controllers to look up the listener",
        "ktui quorum add 4 --listener CONTROLLER://kraft4:9093 --execute -p dev",
    ),
    "quorum remove": ("ktui quorum remove 4 -p dev", "ktui quorum remove 4 --execute -p dev"),
    "upgrade check": (
        "ktui upgrade check -p prod",
        "# Before and during a migration from ZooKeeper",
        "ktui upgrade check --to 3.9 -b broker1:9092 -z zk1:2181",
    ),
    "upgrade features": ("ktui upgrade features -p prod",),
    "upgrade finalize": (
        "# Show the plan, and whether it can be undone",
        "ktui upgrade finalize --release-version 4.4 -p dev",
        "ktui upgrade finalize --release-version 4.4 --execute -p dev",
    ),
    "config get": (
        "ktui config get orders -p prod",
        "ktui config get unclean.leader.election.enable --topic '*' -p prod",
        "ktui config get --broker all -p prod",
        "ktui config get log.retention.hours --broker 1 -p prod",
    ),
    "config set": (
        "ktui config set retention.ms=7d --topic orders -p dev",
        "ktui config set retention.ms=30d --match 'finance.*' -p dev",
        "ktui config set log.cleaner.threads=2 --broker-defaults -p dev",
        "ktui config set share.auto.offset.reset=earliest --group workers -p dev",
    ),
    "config delete": ("ktui config delete retention.ms --topic orders -p dev",),
    "connector list": ("ktui connector list --kafka-connect http://connect:8083",),
    "connector describe": ("ktui connector describe orders-sink -p prod",),
    "connector validate": ("ktui connector validate orders-sink orders-sink.json -p prod",),
    "connector offsets": ("ktui connector offsets orders-sink --json -p prod > offsets.json",),
    "connector restart": ("ktui connector restart orders-sink -p dev",),
    "connector pause": ("ktui connector pause orders-sink -p dev",),
    "connector resume": ("ktui connector resume orders-sink -p dev",),
    "connector stop": ("ktui connector stop orders-sink -p dev",),
    "connector delete": ("ktui connector delete orders-sink -p dev",),
    "connector create": ("ktui connector create orders-sink orders-sink.json -p dev",),
    "connector edit": (
        "ktui connector edit orders-sink tasks.max=4 -p dev",
        "ktui connector edit orders-sink --delete-config errors.tolerance -p dev",
    ),
    "connector set-offsets": (
        "ktui connector set-offsets orders-sink offsets.json -p dev",
        "ktui connector set-offsets orders-sink --offset orders:3=5001 -p dev",
    ),
    "connector reset-offsets": ("ktui connector reset-offsets orders-sink -p dev",),
    "schema list": ("ktui schema list --schema-registry http://registry:8081",),
    "schema show": (
        "ktui schema show orders-value -p prod",
        "ktui schema show orders-value 3 -p prod > order-v3.avsc",
    ),
    "schema diff": (
        "ktui schema diff orders-value -p prod",
        "ktui schema diff orders-value 1 3 -p prod",
    ),
    "schema check": ("ktui schema check orders-value order.avsc -p prod",),
    "schema register": ("ktui schema register orders-value order.avsc -p dev",),
    "schema compatibility": (
        "ktui schema compatibility orders-value -p prod",
        "ktui schema compatibility orders-value --set FULL -p dev",
    ),
    "schema delete": (
        "# Soft-delete version 3",
        "ktui schema delete orders-value 3 -p dev",
    ),
    "tail": (
        "# Follow new records",
        "ktui tail orders -f -p prod",
        "# Find records by key, starting an hour ago",
        "ktui tail orders --key c42 --from -1h -p prod",
        "# Filter on a field of the value",
        "ktui tail orders --where '.amount > 100' --max 20 -p prod",
        "# Wait up to 30 seconds for a record, and exit 1 if none arrives",
        "ktui tail orders --key c42 --from -1m -f --for 30s --max 1 -p prod",
        "# Count the last hour's records by a field",
        "ktui tail orders --from -1h --where 'time>=-1h' --count-by .status -p prod",
        "# Follow a trace ID across topics",
        "ktui tail 'order*' payments --trace 4bf92f3577b34da6 -p prod",
    ),
    "produce": (
        "echo '{\"amount\": 12}' | ktui produce orders --key c42 -p dev",
        "ktui produce orders --key-separator '\\t' -p dev < orders.tsv",
        "ktui produce orders --key c42 --single-record -p dev < order.json",
        "# Copy records to another cluster",
        "ktui tail orders --json -p prod | ktui produce orders --json -p dev",
    ),
    "dlq causes": ("ktui dlq causes orders.DLT -p prod",),
    "dlq send-back": (
        "# Preview, then send the 10 oldest dead letters back",
        "ktui dlq send-back orders.DLT --first 10 -p dev",
        "ktui dlq send-back orders.DLT --first 10 --execute -p dev",
    ),
    "acl list": (
        "ktui acl list --principal User:alice -p prod",
        "ktui acl list --topic orders -p prod",
    ),
    "acl check": ("ktui acl check User:alice --topic orders -p prod",),
    "acl create": (
        "ktui acl create --allow-principal User:alice --producer --topic orders -p dev",
        "ktui acl create --allow-principal User:bob --consumer --topic orders --group billing -p dev",
    ),
    "acl delete": ("ktui acl delete --allow-principal User:alice --operation Write --topic orders -p dev",),
    "user list": ("ktui user list -p prod",),
    "user set": (
        "# Prompt for the password",
        "ktui user set alice -p dev",
        "ktui user set alice --password-command 'pass show kafka/alice' -p dev",
    ),
    "user delete": ("ktui user delete alice -p dev",),
    "quota list": ("ktui quota list -p prod",),
    "quota set": (
        "ktui quota set --user alice --producer-rate 20M -p dev",
        "ktui quota set --client-defaults --consumer-rate 50M -p dev",
    ),
    "quota delete": ("ktui quota delete --user alice --quota producer-rate -p dev",),
    "demo": (
        "ktui demo",
        "ktui demo --speed 4",
    ),
    "sandbox": (
        "# Start a temporary cluster and open the console",
        "ktui sandbox",
        "ktui sandbox --mode zookeeper --kafka-version 3.6",
    ),
    "sandbox up": (
        "ktui sandbox up --brokers 1 --controllers 1",
        "ktui sandbox up --security all --with-connect",
    ),
    "sandbox down": (
        "ktui sandbox down",
        "# Also delete the sandbox's data",
        "ktui sandbox down --delete",
    ),
    "sandbox status": ("ktui sandbox status --json",),
    "sandbox upgrade": (
        "ktui sandbox upgrade 4.4",
        "# Roll one node back",
        "ktui sandbox upgrade 3.9 broker-2",
    ),
    "sandbox fault": (
        "ktui sandbox fault kill broker-2",
        "ktui sandbox fault restart broker-2",
    ),
    "profile list": ("ktui profile list",),
    "doctor": (
        "ktui doctor -b broker1:9093 -c client.properties",
        "ktui doctor --bundle report.zip -p prod",
    ),
    "help": ("ktui help topic create", "ktui help connection"),
    "completion": (
        "# In ~/.bashrc",
        'eval "$(ktui completion bash)"',
        "# In ~/.zshrc",
        'eval "$(ktui completion zsh)"',
        "# In ~/.config/fish/config.fish",
        "ktui completion fish | source",
    ),
}
"""The example shell lines for each command.

Examples that change a cluster use the profile `dev`, in case they are pasted as is.
"""


def example_lines(path: str) -> Iterator[str]:
    """Yield the examples of a command. A group without its own shows the first example of each subcommand."""
    if path in EXAMPLES:
        for number, line in enumerate(EXAMPLES[path]):
            if number and line.startswith("#"):
                yield ""
            yield line
        return
    for name, lines in EXAMPLES.items():
        if name.startswith(f"{path} "):
            yield next(line for line in lines if not line.startswith("#"))
