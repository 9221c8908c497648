"""The Kafka client: everything between a feature and a broker's socket.

`client.py` (`KafkaClient`) is the entry point. It routes a request to the partition leaders, a coordinator, the
controller or any broker, selects the lane (`lanes.py`) and decides what may be retried (`retries.py`, `leaders.py`).
`reader.py` (`PartitionReader`) reads records on top of it, and `time_lookup/` finds records by time. `types.py` has
the values that they take and return.

Below them, `requests/` encodes and decodes single requests, `batches/` handles record batches, `connections/` has
the pool, and `protocol/` has the wire types and error codes. `authentication/` and `tunnels/` also serve ZooKeeper and
`http/`, the client for all other servers. This module imports nothing, to keep start-up fast.

`KafkaClient` is a stateless view of the connection pool, so create one where you need it. Operations get theirs from
`BrokerAdmin.client`. The client routes and retries. A request function only encodes, sends over a `Link`, and
decodes. Choose the call by what you need to do:

- Describe topics or their configs: `describe_topics`, `describe_topic`, `configs_of_topics`, `topic_configs`.
- Read offsets or timestamps: `list_offsets`, `search_offsets` (for a whole cluster), `offset_ranges`,
  `max_timestamps`, `replica_end_offsets`.
- Find the first record at or after a time: `TimeLookup` (`time_lookup/`). Nothing else may send ListOffsets for a
  timestamp, because its -1 proves nothing.
- Send any other request: `on_leaders`, `on_coordinator`, `on_controller`, `on_broker` or `on_any_broker`, with a
  function from `requests/`.
- Read records: `PartitionReader` (`reader.py`).
- Write records: `producer.py`, the only producer. It is idempotent or transactional, and reports whether each batch
  was acknowledged, rejected, not sent or possibly stored.

These rules hold for every request:

- A link's timeout limits the node's silence, plus an allowance for the measured round-trip time
  (`connections/timeouts.py`). Around Kafka requests, use its `network_timeout` instead of `asyncio.timeout`.
- One-shot commands share connections and pipeline quick reads (`connections/pipeline.py`).
- The request's API key selects the lane. A request that `lanes.py` does not list as a read counts as a change.
- A call for many partitions returns a value or an error for each. Each leader's share is sent and retried on its own,
  so an unresponsive broker fails only its own partitions.
- A change is resent only if it was never sent, or if the response proves that it was not applied (NOT_CONTROLLER). A
  lost response goes to the operation, which checks the outcome. `retries.py` has the rules.

These context variables affect requests without appearing in a signature, and tasks inherit them. Add no more.

- `PURPOSE` (`connections/blocking/policy.py`): why a request is sent, which decides whether it may block a broker.
- `_CURRENT` (`connections/gate/activity.py`): the background activity whose traffic limit applies.
- `_BUDGETS` (`connections/timeouts.py`): the enclosing `network_timeout` blocks.
- `LONGEST_MUTED_WAIT_S` (`connections/muting.py`): how long to wait for a connection that a quota has muted.
- `_IS_IN_BURST` (`connections/bursts.py`): whether reads are pipelined.
- `EARLY_REQUEST` (`connections/connection.py`): the request to send together with ApiVersions.
- `CURRENT_DIAL` (`connections/dial.py`): where a connection attempt reports its progress.
- `_CURRENT_TIMING` (`connections/response_times.py`): where a request reports its response time.
- `_IS_BYPASSED` (`requests/config_reader.py`): whether topic configs skip the ZooKeeper reader.

Streaming and sampling code schedules each broker itself, so it uses links directly. The import contracts name each
such exception.

`PartitionReader` fetches all records, except for the tail's `BrokerReader` and the metadata log, which stream. Its
responses stay compressed until `RecordStream` decodes them, a bounded amount at a time.

Only `batches/verified.py` acts on raw batch headers. Each offset in the resulting `RecordSet` (`fetching/`) is in a
verified batch, is in `damage`, or was compacted. A reader that cannot report a gap calls `require_intact`.
"""
