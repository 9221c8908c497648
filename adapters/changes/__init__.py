"""Plans, guards, audits and applies every change to a cluster.

Each kind of change is an `Operation` in `operations/`, listed in `registry.py`. An operation declares its
subject, the permissions it needs and the confirmation it requires. It also builds the plan, sends the request
and verifies the result. `ChangeExecutor` decides whether a change may run, so every screen and command passes
the same guards. It writes an audit line before and after each change, and sends nothing if the first line
cannot be written. Start reading in `executor.py`, then `operation.py`.

Topics are deleted by ID where the cluster supports it. A change that Kafka accepts only by name is planned with
the topic's ID, which is checked again just before sending. If the connection breaks before the response
arrives, ktui reads the actual state. If that is impossible, the outcome is "unknown".

The operation's `apply` returns `ChangeEvidence`, from which only the executor derives the outcome (`evidence.py`).

- A change counts as applied only on positive evidence, such as a `Proof` that reads the changed value back. A healthy
  cluster is not evidence.
- A read that a change can do without returns `UNKNOWN` on failure, not `None` (`optional_reads.py`).
- A plan carries its preconditions (`preconditions.py`). The executor checks them when planning and before sending,
  and audits each refusal. An advisory one is read again only if a prompt has marked the plan `as_reviewed`, and holds
  if it is unknown, unless it `guards_records`.
- A predicted loss is a harm, not a warning (`harms.py`). The executor requires a typed confirmation for it, and
  measures again before sending unless a script has only just made the plan. A new harm outdates the plan.
  A harm check reads with `read_evidence` (`harm_evidence.py`), and its result after a failed read is `Unmeasured`.
- The guards follow the ID of the responding cluster (`adapters/client/connections/guarded_profiles.py`). Until that
  is known, a connection has the masks of all enforcing profiles. A command that reads records gets them from
  `tui/cli/guarded_clusters.py`.
- Advice never names a change that its plan would refuse. `adapters/live/feasible_steps.py` replaces such a step in
  the problem list, using the plans' own conditions, such as `adapters/partitions/preconditions.py`.
"""
