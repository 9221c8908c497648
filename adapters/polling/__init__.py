"""Asks brokers and controllers again and again, each question at its own pace.

| What | Pace |
|---|---|
| DescribeCluster, DescribeQuorum | 1 s |
| Metadata of all topics | 1 s; answers above 100 kB less often, every 5 s at least; at once when brokers change |
| topics on screen | 1 s, by name |
| settings of a topic | once, again after 10 min; every 15 s where something is wrong |
| log directories | 30 s, 2 min where answers are large |
| settings of missing internal topics | when brokers change, and every 10 min; 30 s while one cannot be created |
| a new connection to the advertised addresses | 5 s, only while no broker responds there |

A limit of traffic in a profile is kept as a mean: before the next question ktui waits for what it moved
beyond the limit. Only brokers and the controller are exempt.

**The controller.** KRaft brokers name a random broker as controller. `controller.py` asks for the leader of
the quorum, of controllers where they can be reached. Without an answer the controller is unknown, with the
reason, and never a guess. With ZooKeeper it is `/controller` with its epoch, or the id in Metadata. During
a migration ZooKeeper decides: a KRaft controller in `/controller` makes the mode `migrating`, whatever
brokers say. While the quorum is not well each controller is asked by itself (`each_controller.py`).

A single command asks for all topics before it loads what reads the answer (`head_start.py`).

What the metadata log holds is not asked of brokers while that log is followed (`log_coverage.py`).
"""
