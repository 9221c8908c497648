"""Plans, guards, audits and applies every change to a cluster.

Each kind of change is an `Operation` in `operations/`, listed in `registry.py`. An operation declares its
subject, the permissions it needs and the confirmation it requires. It also builds the plan, sends the request
and verifies the result. `ChangeExecutor` decides whether a change may run, so every screen and command passes
the same guards. It writes an audit line before and after each change, and sends nothing if the first line
cannot be written. Start reading in `executor.py`, then `operation.py`.

Topics are deleted by ID where the cluster supports it. A change that Kafka accepts only by name is planned with
the topic's ID, which is checked again just before sending. If the connection breaks before the response
arrives, ktui reads the actual state. If that is impossible, the outcome is "unknown".
"""
