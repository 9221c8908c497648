"""Polls brokers and controllers, with a separate interval for each kind of request.

Start with `poller.py`, which has the `Poller` base class and the state that all pollers share.

| Request | Interval |
|---|---|
| DescribeCluster, DescribeQuorum | 1 s |
| Metadata for all topics | 1 s; up to 5 s above 100 kB, longer above 5 MB; at once when brokers change |
| visible topics | 1 s, by name |
| topic configs | 10 min; 15 s for topics with a problem |
| log directories | 30 s; up to 2 min if the responses are large |
| settings of missing internal topics | 10 min, and when brokers change; 30 s while one cannot be created |
| a liveness probe | 3 s, one broker in turn; at once when a connection is refused or closed |
| a new connection to the advertised addresses | 5 s, only while no broker responds there |

Every poll passes the gate (`client/connections/gate/`), which enforces the traffic limit and remembers denials.
Only the liveness polls (`is_vital`) never wait: those of the broker list, the controllers and ZooKeeper, and the
checks for silent, cut-off, stale and wrongly advertised brokers.

**The controller.** KRaft brokers report a random broker as the controller, so `controller.py` queries the
quorum's leader instead, directly from the controllers if they are reachable. Without a response, the controller
is reported as unknown with a reason, and is never guessed. In ZooKeeper mode, it comes from `/controller` with
its epoch, or from Metadata. During a migration ZooKeeper takes precedence: a KRaft controller in `/controller`
makes the mode `migrating`, whatever the brokers report. Without access to ZooKeeper, the mode is `migrating` and the
controller unknown once all brokers have the migration enabled. While the quorum is unhealthy,
each controller is queried separately (`each_controller.py`).

A one-off command requests all topics before it imports the code that decodes the response (`head_start.py`).
While the metadata log is followed, brokers are not polled for the data that it holds (`log_coverage.py`).

**Rest.** After 30 s without a key press, a change or a failed request, the console rests (`rest.py`). `ktui watch` and
`ktui record` never do. Brokers, controllers and visible topics are still polled every second, and so is at least one
topic per leader.

| At rest | Interval |
|---|---|
| Metadata for all topics | 2 s |
| end offsets of off-screen topics below 1 msg/s | 2 s, and whenever the log directories are read |
| reassignments | 30 s, and at once when a topic changes |
| DescribeCluster | 10 s, as long as each second's Metadata lists the same brokers |

A console also skips the routine probe of a broker that has just responded.

If Metadata responses exceed 100 kB, ktui slows down to 100 kB/s, but polls at least every 5 s.
"""
