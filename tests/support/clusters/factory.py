"""Creates the clusters of all tests, with timeouts that a busy machine does not run into.

`ktui sandbox` takes a pause of two seconds for a failure. Here, a cluster for faults has Kafka's default timeouts, so
that tests see what users see, and any other cluster has long ones. A spec may shorten a timeout that is not the
subject of its test. Benchmarks may create a plain `Sandbox` instead.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from ktui.adapters.sandbox.artifacts.class_archives import is_recording
from ktui.adapters.sandbox.cluster import Progress, Sandbox
from ktui.adapters.sandbox.layout import node_temp_dir
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import load_state

DEFAULT_TIMEOUTS: Final = {
    "broker.heartbeat.interval.ms": "2000",
    "broker.session.timeout.ms": "9000",
    "controller.quorum.election.backoff.max.ms": "1000",
    "controller.quorum.election.timeout.ms": "1000",
    "controller.quorum.fetch.timeout.ms": "2000",
    "controller.quorum.request.timeout.ms": "2000",
    "initial.broker.registration.timeout.ms": "60000",
    "replica.lag.time.max.ms": "30000",
    "zookeeper.session.timeout.ms": "18000",
}
LONG_TIMEOUTS: Final = DEFAULT_TIMEOUTS | {
    "broker.heartbeat.interval.ms": "1000",  # A starting broker waits for its next heartbeat to be unfenced.
    "broker.session.timeout.ms": "40000",
    "controller.quorum.fetch.timeout.ms": "10000",
    "controller.quorum.request.timeout.ms": "10000",
    "zookeeper.session.timeout.ms": "40000",
}


def new_sandbox(
    spec: SandboxSpec, *, has_faults: bool = False, progress: Progress = lambda _: None
) -> Sandbox:
    """Return a sandbox whose servers end with this process. Stopping or restarting a Kafka node counts as a fault."""
    timeouts = dict(DEFAULT_TIMEOUTS if has_faults else LONG_TIMEOUTS)
    if spec.mode is SandboxMode.KRAFT:
        del timeouts["zookeeper.session.timeout.ms"]
    return Sandbox(replace(spec, properties={**timeouts, **spec.properties}), progress, is_guarded=True)


@contextmanager
def running_sandbox(
    spec: SandboxSpec, *, has_faults: bool = False, progress: Progress = lambda _: None
) -> Iterator[Sandbox]:
    """Run a `new_sandbox` during the block."""
    sandbox = new_sandbox(spec, has_faults=has_faults, progress=progress)
    try:
        sandbox.up()
        yield sandbox
    finally:
        discard(sandbox)


def discard(sandbox: Sandbox) -> None:
    """Kill the servers and delete their data. Stop them cleanly only if that caches their classes for later starts."""
    status = sandbox.status()
    caches_classes = status.is_fully_running and any(
        is_recording(node_temp_dir(status.data_dir, node)) for node in load_state(status.data_dir).nodes
    )
    sandbox.down(deletes_data=True, at_once=not caches_classes)
