"""Orders the views of several brokers, and decides how well the newest one is supported.

A majority proves nothing, because several brokers can be cut off together. It only chooses among views that cannot
be ordered. ISRs are ignored because they change without a new leader epoch, and leaders because some
Kafka-compatible servers name different ones on purpose.
"""

from collections.abc import Collection, Sequence
from enum import Flag, auto
from typing import Final

from ktui.adapters.client.confirmation.model import BrokerView, name_senders
from ktui.adapters.client.doubt import Doubt, Verdict
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import name_brokers

_NO_SECOND_BROKER: Final = Doubt(Verdict.UNCONFIRMED, "no second broker confirmed it")


class Difference(Flag):
    """The ways in which one view of a topic differs from another."""

    NONE = 0
    OLDER = auto()
    NEWER = auto()
    UNORDERED = auto()
    """Only one view has the topic, or the topic IDs differ."""


def topic_difference(view: BrokerView, other: BrokerView, name: str) -> Difference:
    """Compare two views of a topic. Its leader epochs and its partition count never decrease."""
    mine = view.topics.get(name)
    theirs = other.topics.get(name)
    if mine is None or theirs is None:
        is_contradicted = (mine or theirs) is not None and (view.lacks(name) or other.lacks(name))
        return Difference.UNORDERED if is_contradicted else Difference.NONE
    if mine.id and theirs.id and mine.id != theirs.id:
        return Difference.UNORDERED
    epochs = column(mine.table, Column.LEADER_EPOCH)
    other_epochs = column(theirs.table, Column.LEADER_EPOCH)
    difference = Difference.NONE
    if epochs != other_epochs:
        for own, their in {(len(epochs), len(other_epochs)), *zip(epochs, other_epochs, strict=False)}:
            if own != their and min(own, their) >= 0:
                difference |= Difference.OLDER if own < their else Difference.NEWER
    return difference


def differing_topics(view: BrokerView, other: BrokerView) -> list[str]:
    """Return the topics on which two views differ."""
    return [name for name in {**view.topics, **other.topics} if topic_difference(view, other, name)]


def agree(view: BrokerView, other: BrokerView) -> bool:
    """Return whether two views have the same brokers, topics, partitions and leader epochs."""
    return view is other or (
        view.brokers.keys() == other.brokers.keys() and not differing_topics(view, other)
    )


class Comparison:
    """The responses of several brokers to the same request, divided into current views and those that are behind."""

    def __init__(self, views: Sequence[BrokerView], known_stale: Collection[Address] = ()) -> None:
        self.views = views
        self._known_stale = known_stale
        groups = _group(views)
        newest = [one for one in groups if not any(self._is_behind(one, other) for other in groups)] or groups
        self.current = [view for group in newest for view in group]
        self.behind = [view for view in views if view not in self.current]
        self.agreeing = max(newest, key=lambda group: (len(_senders(group)), len(group[0].topics)))
        """The largest set of current views that are equal."""
        self.best = self.agreeing[0]
        self.dissenting = [view for view in self.current if differing_topics(view, self.best)]

    @property
    def is_decisive(self) -> bool:
        """Whether more brokers hold the best view than any other current view."""
        return 2 * len(_senders(self.agreeing)) > len(_senders(self.current))

    def doubts(
        self, silent: Collection[Address], required: Collection[Address] = ()
    ) -> dict[str | None, Doubt]:
        """Return the doubts about the best view, given the brokers that did not respond and those that had to."""
        names = {name for view in self.current for name in view.topics}
        doubts: dict[str | None, Doubt | None] = {
            None: self._general_doubt(silent, required),
            **{name: self._topic_doubt(name, required) for name in names},
        }
        return {key: doubt for key, doubt in doubts.items() if doubt is not None}

    def _topic_doubt(self, name: str, required: Collection[Address]) -> Doubt | None:
        topic = self.best.topics.get(name)
        objectors = self.dissenting
        if topic is not None and topic.id is None:  # A replica that looks stale may have a recreated topic.
            objectors = [*objectors, *(view for view in self.behind if view.address in required)]
        if others := [view for view in objectors if topic_difference(view, self.best, name)]:
            return self._disagreement(name, others)
        if topic is None or len(_senders([view for view in self.views if name in view.topics])) > 1:
            return None
        # The other replicas may have returned after the only listed broker was cut off.
        is_alone = len(self.best.brokers) == 1 and not self.best.replicas([name]) <= self.best.brokers.keys()
        is_withheld = any(name not in view.topics for view in self.current)
        return _NO_SECOND_BROKER if (is_alone and not self.behind) or is_withheld else None

    def _disagreement(self, name: str, others: Sequence[BrokerView]) -> Doubt:
        if all(view.lacks(name) for view in others):
            return Doubt(Verdict.UNCONFIRMED, f"{name} is unknown to {name_senders(others)}")
        if self.best.lacks(name):
            return Doubt(Verdict.DISPUTED, f"{name} is known only to {name_senders(others)}")
        sides = f"{name_senders(self.agreeing)} and {name_senders(others)}"
        return Doubt(Verdict.DISPUTED, f"{sides} disagree about {name}")

    def _general_doubt(self, silent: Collection[Address], required: Collection[Address]) -> Doubt | None:
        live = self.best.brokers
        addresses = set(live.values())
        senders = _senders(self.current)
        if not live:
            return Doubt(Verdict.UNCONFIRMED, f"{name_senders(self.agreeing)} may still be starting")
        if len(addresses) == 1 or addresses <= senders:
            return None
        if self._were_stale(self.current):
            return Doubt(Verdict.DISPUTED, f"{name_senders(self.current)} fell behind the other brokers")
        if absent := sorted(
            broker for broker, address in live.items() if address in silent and address in required
        ):
            return Doubt(Verdict.UNCONFIRMED, f"{name_brokers(absent)} did not respond", frozenset(absent))
        if len(senders) > 1 or addresses <= _senders(self.views):
            return None
        return Doubt(Verdict.UNCONFIRMED, f"{_NO_SECOND_BROKER.reason} in time")

    def _is_behind(self, group: Sequence[BrokerView], others: Sequence[BrokerView]) -> bool:
        """Return whether one set of equal views is older than another. The first evidence that orders them decides."""
        view = group[0]
        other = others[0]
        with_ids = without_ids = Difference.NONE
        for name, topic in view.topics.items():
            if topic.id:
                with_ids |= topic_difference(view, other, name)
            else:
                without_ids |= topic_difference(view, other, name)
        lead = len(_senders(group)) - len(_senders(others))
        evidence = (
            (not view.brokers, not other.brokers),
            (Difference.OLDER in with_ids, Difference.NEWER in with_ids),
            (self._was_dropped(view, other), self._was_dropped(other, view)),
            # Without topic IDs, lower epochs can also belong to a recreated topic, so they must be outnumbered.
            (Difference.OLDER in without_ids and lead < 0, Difference.NEWER in without_ids and lead > 0),
            (self._were_stale(group), self._were_stale(others)),
        )
        return next((is_older for is_older, is_newer in evidence if is_older != is_newer), False)

    def _was_dropped(self, view: BrokerView, other: BrokerView) -> bool:
        """Return whether `other` omits everyone who shares the view's broker list, but is not omitted in return.

        A broker that is cut off never learns that the controller has dropped it.
        """
        own = self._brokers_with_list_of(view)
        their = self._brokers_with_list_of(other)
        is_recognized = not their.isdisjoint(view.brokers) if their else bool(own)
        return is_recognized and own.isdisjoint(other.brokers)

    def _brokers_with_list_of(self, view: BrokerView) -> set[int]:
        same = (each for each in self.views if each.brokers.keys() == view.brokers.keys())
        return {each.broker for each in same if each.broker is not None}

    def _were_stale(self, views: Sequence[BrokerView]) -> bool:
        addresses = _senders(views) or {view.address for view in views}
        return all(address in self._known_stale for address in addresses)


def _senders(views: Sequence[BrokerView]) -> set[Address | None]:
    """Return the addresses that are certain to be different brokers. An alias may lead to any of them."""
    return {view.address for view in views if view.broker is not None}


def _group(views: Sequence[BrokerView]) -> list[list[BrokerView]]:
    """Group equal views, keeping their order."""
    groups: list[list[BrokerView]] = []
    for view in views:
        if (group := next((each for each in groups if agree(each[0], view)), None)) is None:
            groups.append([view])
        else:
            group.append(view)
    return groups
