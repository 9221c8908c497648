"""Models a cluster's brokers, topics, partitions and health, and the events that change them. It does no I/O.

Start with `model.py` for the snapshot and `events.py` for the events. ZooKeeper clusters reach about 200,000
partitions and KRaft clusters more than a million, so the model is columnar:

- A topic's partitions are stored column by column in one immutable `bytes` object (`partitions.py`). A `Partition`
  is unpacked on demand. Replica sets are interned (`replica_sets.py`).
- A `Topic` is immutable and caches its health counts. An unchanged topic is the same object in the next snapshot,
  so no other code has to compare, count or draw it again.
- Topics are stored in immutable chunks of a few hundred (`topics.py`). A change replaces one chunk. Rows are located
  by running totals, so there is no list of rows.
- A `ClusterSnapshot` is immutable and compared by identity.

Unknown, not loaded, not permitted, stale and zero are five different states. A missing value is None, never 0, and
a `ReadFailure` gives the reason.

| Term | Meaning |
|---|---|
| `up` broker | unfenced (KRaft) or registered (ZooKeeper) |
| `fenced` broker | registered and fenced, but still responding |
| `missing` broker | in a replica list or seen earlier, but not active |
| partition class | the worst that applies: offline > under min ISR > at min ISR > under-replicated > ok |
| min ISR | min.insync.replicas, capped at the replica count, as brokers apply it |

A partition is at min ISR if ISR = min ISR < replicas. Each fact about partitions has one owner. Screens, commands and
metrics only format its result.

- Leaders and ISRs without the dead brokers that Kafka still lists: `served_topics.py`. Commands get the evidence from
  `OpenCluster.snapshot`, with `Need.REACHABILITY`.
- A partition's class, and the counts per topic: `health.py`, through `Topic.class_of`, `Topic.unhealthy_partitions`
  and `Topic.health`.
- Whether a partition lacks only the replicas that are being added: `reassigning.py`.
- Whether a topic is compacted, tiered or Kafka's own: `TopicSettings` in `topics.py`, and `topic_names.py`.
- Stalled partitions: `problems/stalls.py`.
- The state shown for a partition or topic, and the cluster's totals: `partition_states.py`. The words are in
  `tui/text/partition_states.py`.
- The partitions that each broker affects, and how badly: `problems/replica_deficits.py` and `problems/impact.py`.

So does each fact about nodes. Plans and metrics use what the cluster says, and all other output formats the displayed
state.

- What the cluster says about a broker (`Broker.state`), and when its outage began: `broker_registry.py`.
  `misreported_brokers.py` names the brokers that Kafka's list gets wrong.
- What ktui's connections show: the pollers for silence (`adapters/polling/liveness.py`), stale metadata
  (`adapters/polling/cut_off.py` and `adapters/polling/stale_views.py`) and a missing listener
  (`adapters/polling/missing_listeners.py`).
- The displayed state of a broker or voter, and the number of brokers that are up: `problems/node_states.py`, from
  those two facts and the problems. The words are in `tui/text/node_states.py`.
- The cluster's mode, and whether ZooKeeper still counts: `cluster_mode.py` and `source_states.py`.
"""
