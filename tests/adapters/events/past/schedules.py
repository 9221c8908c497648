"""Seeded schedules of faults, drains, balancing and cancellations, written as a KRaft controller writes them."""

from dataclasses import dataclass, replace
from random import Random
from typing import Any

from tests.adapters.events.past.controller import Controller, Fact, topic_id
from tests.adapters.kraft import record_builders as build
from tests.adapters.kraft.reference_log import Record

BROKERS = (1, 2, 3, 4, 5)
Key = tuple[int, int]
Ids = tuple[int, ...]


@dataclass(frozen=True)
class Row:
    """One partition."""

    leader: int
    replicas: Ids
    isr: Ids
    adding: Ids = ()
    removing: Ids = ()

    @property
    def is_moving(self) -> bool:
        return bool(self.adding or self.removing)


class Schedule:
    """Five brokers and two topics. `endings` has each reassignment's true end."""

    def __init__(self, controller: Controller, seed: int) -> None:
        self.endings: list[Fact] = []
        self._controller = controller
        self._dice = Random(seed)
        self._down: set[int] = set()
        self._rows: dict[Key, Row] = {}
        controller.write([build.broker(4), build.broker(5)])
        for number in range(2):
            records = [build.topic(f"t{number}", topic_id(number))]
            for index in range(6):
                ids = tuple(self._dice.sample(BROKERS, 3))
                self._rows[number, index] = Row(ids[0], ids, ids)
                records.append(build.partition(index, topic_id(number), replicas=ids, isr=ids, leader=ids[0]))
            controller.write(records)

    @property
    def copying(self) -> set[int]:
        """Return the brokers that some reassignment is adding."""
        return {broker for row in self._rows.values() for broker in row.adding}

    def step(self) -> None:
        """Wait, and then let one thing happen."""
        self._controller.wait(self._dice.randrange(15, 90))
        steps = (self._fail, self._recover, self._drain, self._balance, self._cancel, self._copy, self._copy)
        self._dice.choice(steps)()

    def _fail(self) -> None:
        spare = [each for each in self._up() if all(row.isr != (each,) for row in self._rows.values())]
        if len(self._down) == 2 or not spare:
            return
        broker = self._dice.choice(spare)
        self._down.add(broker)
        changes = [
            self._change(key, replace(row, isr=_without(row.isr, (broker,))))
            for key, row in self._rows.items()
            if broker in row.isr
        ]
        if self._dice.random() < 0.3:
            self._controller.write([_state(broker, shutting_down=1), *changes])
            changes = []
        self._controller.write([*changes, _state(broker, fenced=1)])

    def _recover(self) -> None:
        if self._down:
            broker = self._dice.choice(sorted(self._down))
            self._down.remove(broker)
            epoch = 1_000 + self._controller.quorum.end
            self._controller.write(
                [build.broker(broker, fenced=True, epoch=epoch, incarnation=epoch.to_bytes(16))]
            )
            self._controller.write([_state(broker, fenced=-1)])
            self._controller.wait(2)
            self._controller.write(
                [
                    self._change(key, replace(row, isr=(*row.isr, broker)))
                    for key, row in self._rows.items()
                    if broker in row.replicas and broker not in (*row.isr, *row.adding)
                ]
            )

    def _drain(self) -> None:
        """Empty a broker, preferably a failed one. Some partitions get no replacement."""
        broker = self._dice.choice(sorted(self._down) or BROKERS)
        targets = {}
        for key, row in self._rows.items():
            if broker in row.replicas and not row.is_moving:
                free = _without(self._up(), row.replicas)
                shrinks = not free or (len(row.replicas) > 2 and self._dice.random() < 0.3)
                targets[key] = (*_without(row.replicas, (broker,)), *(() if shrinks else free[:1]))
        self._reassign(targets)

    def _balance(self) -> None:
        settled = [key for key, row in self._rows.items() if not row.is_moving]
        chosen = self._dice.sample(settled, min(3, len(settled)))
        self._reassign(
            {key: tuple(self._dice.sample(self._up(), self._dice.choice((2, 3, 3)))) for key in chosen}
        )

    def _reassign(self, targets: dict[Key, Ids]) -> None:
        records = []
        for key, target in targets.items():
            row = self._rows[key]
            if target and target != row.replicas:
                removing = _without(row.replicas, target)
                adding = _without(target, row.replicas)
                moved = replace(row, replicas=(*target, *removing), adding=adding, removing=removing)
                records.append(self._change(key, moved))
        self._controller.write(records)

    def _cancel(self) -> None:
        records = []
        for key, row in self._rows.items():
            if row.is_moving and self._dice.random() < 0.5 and (isr := _without(row.isr, row.adding)):
                reverted = Row(row.leader, _without(row.replicas, row.adding), isr)
                records.append(self._change(key, reverted, ending="reassignment-canceled"))
        self._controller.write(records)

    def _copy(self) -> None:
        """Let one new replica of most reassigned partitions catch up."""
        records = []
        for key, row in self._rows.items():
            if (behind := _without(row.adding, (*row.isr, *self._down))) and self._dice.random() < 0.7:
                records.append(self._change(key, replace(row, isr=(*row.isr, behind[0]))))
        self._controller.write(records)

    def _up(self) -> Ids:
        return _without(BROKERS, tuple(self._down))

    def _change(self, key: Key, new: Row, ending: str = "reassignment-finished") -> Record:
        """Return the record that Kafka's PartitionChangeBuilder builds for this target."""
        old = self._rows[key]
        new = _completed(new)
        if new.leader not in new.isr:
            new = replace(new, leader=next(each for each in new.replicas if each in new.isr))
        self._rows[key] = new
        fields: dict[str, Any] = {
            name: value for name, value in vars(new).items() if value != vars(old)[name]
        }
        if _without(old.replicas, new.replicas):
            fields["leader"] = new.leader
        if not new.is_moving and (old.is_moving or old.replicas != new.replicas):
            self.endings.append(Fact(self._controller.now, ending, (f"t{key[0]}", key[1]), new.replicas))
        return build.change(key[1], topic_id(key[0]), **fields)


def _completed(row: Row) -> Row:
    isr = _without(row.isr, row.removing)
    replicas = _without(row.replicas, row.removing)
    awaited = replicas if len(row.adding) < len(row.removing) else row.adding
    return Row(row.leader, replicas, isr) if isr and not _without(awaited, isr) else row


def _state(broker: int, **fields: int) -> Record:
    return Record(17, {"broker": broker, "epoch": 1, **fields}, 1)


def _without(brokers: Ids, others: Ids) -> Ids:
    return tuple(each for each in brokers if each not in others)
