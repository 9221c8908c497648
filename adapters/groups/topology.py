"""The topics of a Kafka Streams application, as its coordinator knows them."""

from ktui.frozen import frozen


@frozen
class Topology:
    """The sorted topic names of an application. Coordinators do not know its output topics."""

    sources: tuple[str, ...] = ()
    repartitions: tuple[str, ...] = ()
    changelogs: tuple[str, ...] = ()

    @property
    def internal_topics(self) -> tuple[str, ...]:
        """Return the topics that the application owns. A table's source topic can also be its changelog."""
        return tuple(name for name in (*self.repartitions, *self.changelogs) if name not in self.sources)
