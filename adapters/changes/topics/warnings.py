"""Pure functions that build the warnings shown before a topic is created or deleted."""

from collections.abc import Collection, Iterable, Iterator, Mapping

from ktui.adapters.changes.admin import ClusterInfo, TopicDefaults
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.config_warnings import format_risks, new_topic_risks
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import MIN_ISR, Mode
from ktui.adapters.common.formats import counted

_SAFE_REPLICAS = 3
_MANY_REPLICAS_PER_BROKER = 4_000


def create_warnings(
    spec: CreateTopic,
    defaults: TopicDefaults,
    live_brokers: Collection[int],
    *,
    is_min_isr_strict: bool | None = False,
    fenced: Collection[int] | None = (),
    cordoned: Collection[int] = (),
    harmful: Collection[str] = (),
) -> tuple[str, ...]:
    """Return the warnings for a topic that is about to be created.

    `live_brokers` are the IDs of the active brokers. `is_min_isr_strict` is the result of `min_isr_strictness`.
    `fenced` are the inactive brokers that can still get replicas, or None if they are unknown.
    `harmful` are the configs that the caller reports as harms, which a warning would only repeat.
    """
    warnings: list[str] = []
    if factor := effective_replication_factor(spec, defaults):
        usable = set(live_brokers).difference(cordoned)
        warnings += _availability_warnings(spec, factor, live_brokers, fenced, cordoned)
        # Only a broker that is down can come back. For any other shortage, Kafka rejects the topic.
        is_placeable = fenced is None or factor <= len(usable) + len(fenced)
        in_sync = _initial_isr_size(spec, factor, live_brokers if spec.assignment else usable)
        min_isr = None if MIN_ISR in harmful else effective_new_min_isr(spec, defaults)
        warnings += _durability_warnings(
            factor, min_isr, in_sync if is_placeable else factor, len(live_brokers), is_min_isr_strict
        )
        if fenced and min_isr and not spec.assignment and factor <= len(usable):
            warnings += _fenced_placement_warnings(factor, min_isr, fenced)
    partitions = len(spec.assignment or ()) or spec.partitions or defaults.partitions or 1
    brokers = replica_brokers(spec.assignment or ()) or {*live_brokers, *(fenced or ())}.difference(cordoned)
    warnings += _partition_count_warnings(partitions * (factor or 1), len(brokers))
    warnings += format_risks([risk for risk in new_topic_risks(spec.configs) if risk.key not in harmful])
    warnings += _ignored_retention_warnings(spec.configs)
    if "." in spec.name and "_" in spec.name:
        warnings.append("The name contains both '.' and '_', which can collide in Kafka's metric names.")
    return tuple(warnings)


def effective_replication_factor(spec: CreateTopic, defaults: TopicDefaults) -> int | None:
    """Return the replication factor that a new topic will have, or None if it is unknown."""
    if spec.assignment:
        return len(spec.assignment[0])
    return spec.replication_factor if spec.replication_factor is not None else defaults.replication_factor


def effective_new_min_isr(spec: CreateTopic, defaults: TopicDefaults) -> int | None:
    """Return the `min.insync.replicas` that a new topic will have, or None if it is unknown."""
    text = spec.configs.get("min.insync.replicas")
    if text is None:
        return defaults.min_isr
    return int(text) if text.isascii() and text.isdigit() else None


def _availability_warnings(
    spec: CreateTopic,
    factor: int,
    live: Collection[int],
    fenced: Collection[int] | None,
    cordoned: Collection[int],
) -> Iterator[str]:
    """Yield warnings about brokers that cannot take the topic's replicas, or cannot keep them in sync."""
    assigned = replica_brokers(spec.assignment or ())
    usable = len(set(live).difference(cordoned))
    if closed := sorted(assigned.intersection(cordoned)):
        yield f"Kafka will reject the replica assignment: {brokers_with_verb(closed)} cordoned."
    if down := sorted(assigned.difference(live)):
        yield f"The replica assignment uses unavailable brokers: {brokers_with_verb(down)} not up."
    if assigned or factor <= usable:
        return
    shortage = f"the cluster has only {counted(len(live), 'broker')} up"
    if closed := sorted(set(live).intersection(cordoned)):
        shortage += f", and {brokers_with_verb(closed)} cordoned"
    if fenced is None:
        yield (
            f"Replication factor {factor} may be too high: {shortage}. If enough other brokers are registered, "
            "their replicas start out of sync."
        )
    elif factor > usable + len(fenced):
        yield f"Replication factor {factor} is too high: {shortage}."
    else:
        subject = brokers_with_verb(sorted(fenced)).capitalize()
        yield f"{subject} down, so each partition starts with only {usable} of {factor} replicas in sync."


def _fenced_placement_warnings(factor: int, min_isr: int, fenced: Collection[int]) -> Iterator[str]:
    """Warn if replicas on fenced brokers would block writes. KRaft uses them to spread a partition over racks."""
    if max(1, factor - len(fenced)) < min(min_isr, factor):
        yield (
            f"{brokers_with_verb(sorted(fenced)).capitalize()} down but may still get replicas, so partitions may "
            "start under min ISR and reject acks=all writes."
        )


def _initial_isr_size(spec: CreateTopic, factor: int, usable: Collection[int]) -> int:
    """Return the size of the smallest ISR that a partition of the new topic starts with."""
    if spec.assignment:
        return min(sum(broker in usable for broker in row) for row in spec.assignment)
    return min(factor, len(usable))


def _durability_warnings(
    factor: int, min_isr: int | None, in_sync: int, brokers: int, is_min_isr_strict: bool | None
) -> Iterator[str]:
    """Yield warnings about a new topic's replication factor and min ISR. It starts with `in_sync` replicas."""
    if factor == 1:
        yield (
            "With one replica, a partition is offline whenever its broker is down, and a disk failure loses its "
            "records."
        )
    elif factor < _SAFE_REPLICAS <= brokers:
        yield f"Replication factor {factor} is below {_SAFE_REPLICAS}, the usual value for important data."
    if not min_isr:
        return
    is_satisfiable = min_isr <= factor or is_min_isr_strict is False
    if is_satisfiable and 0 < in_sync < min(min_isr, factor):
        yield (
            f"min.insync.replicas is {min_isr}, but a partition starts with only {counted(in_sync, 'replica')} in "
            "sync: acks=all writes will fail until enough brokers are back."
        )
    elif warning := min_isr_warning(factor, min_isr, is_min_isr_strict=is_min_isr_strict):
        yield warning


def _ignored_retention_warnings(configs: Mapping[str, str]) -> Iterator[str]:
    """Warn if a retention limit is set on a topic whose cleanup policy never applies it."""
    has_limit = any(configs.get(key, "-1").strip() != "-1" for key in ("retention.ms", "retention.bytes"))
    if has_limit and configs.get("cleanup.policy", "").strip() == "compact":
        yield "Retention has no effect with cleanup.policy=compact. Use compact,delete to expire old records."


def _partition_count_warnings(replicas: int, brokers: int) -> Iterator[str]:
    """Warn if a topic alone has more replicas than its brokers usually hold in all."""
    if brokers and (each := replicas // brokers) > _MANY_REPLICAS_PER_BROKER:
        yield (
            f"The topic adds about {each:,} replicas to each broker, and partitions cannot be removed. More than "
            f"{_MANY_REPLICAS_PER_BROKER:,} can exhaust a broker's open files and memory maps, and slow its restarts."
        )


def min_isr_warning(factor: int, min_isr: int, *, is_min_isr_strict: bool | None) -> str | None:
    """Return a warning if the min ISR leaves no replica to spare.

    `is_min_isr_strict` comes from `min_isr_strictness`.
    """
    if min_isr > factor and is_min_isr_strict is not False:
        outcome = "would always fail" if is_min_isr_strict else "may always fail on this server"
        return f"min.insync.replicas ({min_isr}) exceeds the replication factor ({factor}): acks=all writes {outcome}."
    if min_isr >= factor > 1:
        return (
            f"min.insync.replicas {'equals' if min_isr == factor else 'exceeds'} the replication factor "
            f"({factor}): acks=all writes will fail if one broker goes down."
        )
    return None


def delete_warnings(
    topic: TopicDescription,
    identity: ClusterInfo,
    defaults: TopicDefaults,
    *,
    were_configs_read: bool,
    is_tiered: bool = False,
) -> tuple[str, ...]:
    """Return the warnings for a topic that is about to be deleted. `were_configs_read` says whether its configs
    were read.
    """
    return tuple(_delete_warnings(topic, identity, defaults, were_configs_read, is_tiered))


def _delete_warnings(
    topic: TopicDescription,
    identity: ClusterInfo,
    defaults: TopicDefaults,
    were_configs_read: bool,
    is_tiered: bool,
) -> Iterator[str]:
    """Yield warnings about anything that could block, delay, undo or widen a topic's deletion."""
    if defaults.is_deletion_on is False:
        yield "The brokers have delete.topic.enable=false, so the deletion will probably be rejected."
    if defaults.is_auto_create_on:
        yield "auto.create.topics.enable is true, so a client that still uses the topic may recreate it."
    elif defaults.is_auto_create_on is None:
        yield (
            "auto.create.topics.enable is unknown. If it is true, a client that still uses the topic may "
            "recreate it."
        )
    if topic.id is None:
        yield (
            "The cluster has no topic IDs, so the topic is deleted by name. If it is recreated before you "
            "confirm, the new topic will be deleted."
        )
    if is_tiered:
        yield (
            "The topic uses tiered storage. Its remote data will also be deleted, and is not included in the "
            "size shown."
        )
    if not were_configs_read:
        yield (
            "The topic's configs could not be read with DescribeConfigs, so only its partitions and replicas "
            "will be saved."
        )
    down = missing_brokers(replica_brokers(p.replicas for p in topic.partitions), identity)
    if down and identity.mode is not Mode.ZOOKEEPER:
        yield (
            f"{brokers_with_verb(down).capitalize()} down. Offline replicas will be removed when their broker comes "
            "back."
        )
    elif down:
        yield f"{brokers_with_verb(down).capitalize()} down. The deletion will be queued until all replicas are online."


def replica_brokers(replicas: Iterable[Iterable[int]]) -> set[int]:
    """Return all brokers that appear in these replica lists."""
    return {broker for row in replicas for broker in row}


def missing_brokers(holders: Iterable[int], identity: ClusterInfo) -> list[int]:
    """Return the sorted IDs of the given brokers that are not active."""
    return sorted(set(holders) - identity.brokers.keys())


def brokers_with_verb(brokers: Collection[int]) -> str:
    """Return the start of a sentence about brokers, such as `broker 2 is` or `brokers 2 and 3 are`."""
    ids = [str(broker) for broker in brokers]
    return f"broker {ids[0]} is" if len(ids) == 1 else f"brokers {', '.join(ids[:-1])} and {ids[-1]} are"
