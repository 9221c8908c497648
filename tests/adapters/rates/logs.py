"""A scripted cluster whose logs have sizes, which each broker reports every 30 s at its own time."""

from collections.abc import Mapping, Sequence

from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.rates.samples import Cluster, topic


class Logs(Cluster):
    def __init__(self, **leaders: Sequence[int]) -> None:
        super().__init__(*(topic(name, led) for name, led in leaders.items()))
        self.ends = {name: [0] * len(led) for name, led in leaders.items()}
        self.sizes = {name: [10**6] * len(led) for name, led in leaders.items()}
        self.silent: set[int] = set()
        """The brokers that do not report their sizes."""

    def run(self, seconds: int, **traffic: tuple[int, int]) -> RatesSnapshot:
        """Write (records, bytes per record) to each partition of the named topics every second."""
        for _ in range(seconds):
            for name, (records, size) in traffic.items():
                self.ends[name] = [end + records for end in self.ends[name]]
                self.sizes[name] = [total + records * size for total in self.sizes[name]]
            self.tick(self.ends)
            broker = {1: 1, 11: 2, 21: 3}.get(self.number % 30)
            if broker and broker not in self.silent:
                self.read_sizes(broker, self.replica_sizes(broker))
        return self.view

    def replica_sizes(self, broker: int) -> Mapping[str, Mapping[int, int]]:
        """Return sizes that differ between brokers, as they do once replicas have deleted different segments."""
        return {
            name: {index: size + broker * 10**8 for index, size in enumerate(sizes)}
            for name, sizes in self.sizes.items()
        }

    def history(self, key: RateKey) -> list[float]:
        """Return the known byte rates of the last hour, rounded."""
        points = self.view.in_bytes.history(key, 3_600)
        return [round(value) for _, value in points if value is not None]
