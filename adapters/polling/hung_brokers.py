"""Finds the inactive brokers that accept connections but never respond, and so must not be started again."""

from collections.abc import Collection, Iterator

from ktui.adapters.cluster.model import HUNG, broker_location
from ktui.adapters.common.addresses import Address
from ktui.adapters.polling.poller import PollState


def report_hung_brokers(state: PollState, suspects: Collection[int], listed: Collection[Address]) -> None:
    """Set a fault for each suspect that hung at ktui's last attempt to connect. `listed` are the active addresses."""
    hung = {broker_location(broker): addresses for broker, addresses in _find_hung(state, suspects, listed)}
    state.clear_faults_except(HUNG, hung)
    for where, addresses in hung.items():
        named = " or ".join(sorted(map(str, addresses)))
        state.set_fault(HUNG, where, f"{named} accepts connections but does not respond, so it may be hung")


def _find_hung(
    state: PollState, suspects: Collection[int], listed: Collection[Address]
) -> Iterator[tuple[int, Collection[Address]]]:
    """Yield each hung broker with the addresses that may be its own."""
    network = state.pool.network
    known = {broker: address for broker in suspects if (address := state.pool.address_of(broker))}
    yield from ((broker, (at,)) for broker, at in known.items() if network.node(at).is_hung)
    # Except for fenced brokers since Kafka 4.0, the cluster gives no address for an inactive broker.
    unknown = set(suspects).difference(known)
    spare = set(state.target.bootstrap_servers).difference(listed, known.values())
    hung = [address for address in spare if network.node(address).is_hung]
    if len(hung) >= len(unknown):
        yield from ((broker, hung) for broker in unknown)
