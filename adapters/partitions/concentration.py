"""Reports how a plan leaves topics spread over the brokers, and partitions over the racks."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain

from ktui.adapters.partitions.model import Concentration, Replicas, TopicShare
from ktui.adapters.partitions.notes import count_partitions, name_brokers, name_some
from ktui.adapters.partitions.placement import Placement
from ktui.adapters.partitions.spread import MAX_SHARE, broker_weights, round_up


def measure_concentration(placement: Placement, topics: Iterable[str]) -> Concentration | None:
    """Return the most concentrated of these topics before and after the plan, or None if there are none."""
    spread = placement.spread
    ordered = sorted(sorted(topics), key=lambda topic: -len(spread.partitions[topic]))
    before = _most_concentrated(placement, ordered, placement.origin, broker_weights(placement.layout))
    after = _most_concentrated(placement, ordered, placement.replicas, spread.weights)
    return None if before is None or after is None else Concentration(before, after)


def _most_concentrated(
    placement: Placement, topics: Sequence[str], replicas: Sequence[Replicas], weights: Mapping[int, float]
) -> TopicShare | None:
    """Find the most replicas above a fair share. Of equal topics, the one with the most partitions counts."""
    found = None
    most = -1
    for topic in topics:
        indexes = placement.spread.partitions[topic]
        if len(indexes) - 1 <= most:
            break
        counts = Counter(chain.from_iterable(map(replicas.__getitem__, indexes)))
        total = counts.total()
        for broker, count in counts.items():
            if count - 1 > most and broker in weights:
                fair = round_up(total * weights[broker])
                if count - fair > most:
                    found = TopicShare(topic, broker, count, total, fair)
                    most = count - fair
    return found


def spread_notes(placement: Placement) -> Iterator[str]:
    """Yield a note if new replicas take a broker well above its fair share of a topic."""
    spread = placement.spread
    crowded = [
        (topic, broker)
        for (topic, broker), received in spread.received.items()
        if received and spread.counts(topic)[broker] > round_up(MAX_SHARE * spread.fair_share(topic, broker))
    ]
    if crowded:
        topics = sorted(
            {topic for topic, _ in crowded}, key=lambda name: (-len(spread.partitions[name]), name)
        )
        is_racks = all(
            spread.counts(topic)[broker] <= spread.caps(topic)[broker] for topic, broker in crowded
        )
        racks = "racks, " if len({*map(placement.racks.of, spread.weights)}) > 1 else ""
        cause = "The racks" if is_racks else f"The {racks}disk space and existing replicas"
        yield (
            f"{cause} force an uneven topic spread: {name_brokers(sorted({broker for _, broker in crowded}))} will "
            f"hold more than {MAX_SHARE:g} times the fair share of {name_some(topics)}."
        )


def removal_notes(placement: Placement) -> Iterator[str]:
    """Yield a note if removing replicas leaves a broker with a larger part of a topic, well above its fair share."""
    spread = placement.spread
    crowded: list[tuple[int, str]] = []
    for topic, indexes in spread.partitions.items():
        if all(len(placement.replicas[index]) >= len(placement.origin[index]) for index in indexes):
            continue
        before = Counter(chain.from_iterable(placement.origin[index] for index in indexes))
        after = Counter(chain.from_iterable(placement.replicas[index] for index in indexes))
        old_total = before.total()
        total = after.total()
        for broker, count in after.items():
            excess = count - round_up(MAX_SHARE * spread.fair_share(topic, broker))
            if broker in spread.weights and excess > 0 and count * old_total > before[broker] * total:
                share = (
                    f"{count:,} of {total:,} replicas of {topic} (now {before[broker]:,} of {old_total:,})"
                )
                crowded.append((-excess, f"broker {broker} will hold {share}"))
    if crowded:
        yield (
            f"The topic spread gets worse: {name_some([text for _, text in sorted(crowded)])}. The plan favors "
            "in-sync replicas, racks and preferred leaders. To choose the brokers, use ktui partition reassign "
            "--assignment."
        )


def rack_notes(placement: Placement, topics: Iterable[str]) -> Iterator[str]:
    """Yield a note about the partitions that span fewer racks than they could, both before and after the plan."""
    racks = {broker.id: broker.rack for broker in placement.layout.brokers if broker.rack is not None}
    available = len({racks[broker] for broker in placement.spread.weights if broker in racks})
    if available < 2:
        return

    def is_narrow(replicas: Replicas) -> bool:
        used = set(map(racks.get, replicas))
        return None not in used and len(used) < min(len(replicas), available)

    narrow = set(filter(is_narrow, set(placement.origin)))
    names = [
        "{}-{}".format(*placement.layout.partitions[index].partition)
        for topic in (sorted(topics) if narrow else ())
        for index in placement.spread.partitions[topic]
        if placement.origin[index] in narrow and is_narrow(placement.replicas[index])
    ]
    if names:
        yield (
            f"Replicas already share a rack in {count_partitions(len(names))}, although another rack is available: "
            f"{name_some(names)}. The plan does not fix that. Use ktui partition reassign --assignment."
        )
