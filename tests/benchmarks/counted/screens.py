"""The scenarios that use the console. Each continues where the previous one in its session ended."""

from typing import Final

from tests.benchmarks.counted.brokers import BOOTSTRAP, PARTITIONS, RATE, topic_name
from tests.benchmarks.counted.process import Counts, Process, Scenario

DOWN = "\x1b[B"
PAGE_DOWN = "\x1b[6~"
ENTER = "\r"
ESCAPE = "\x1b[27u"
BACKSPACE = "\x7f"
SETTLING_S: Final = 20
IDLE_S: Final = 15
_TOP_RATES: Final = "|".join(str(PARTITIONS * RATE + error) for error in range(-15, 16))
TOPIC_WITH_RATE: Final = rf"events .* (?:{_TOP_RATES}) "
GROUP_WITH_LAG: Final = r"service-\d+ +keeping up +2s +\d\d\d "


def _with_total_traffic(ktui: Process, counts: Counts) -> Counts:
    """Count the traffic since the console settled, because a rare, large poll falls into a scenario by chance."""
    return counts | {name: total for name, total in ktui.network.totals.items() if name in counts}


def first_row(ktui: Process) -> Counts:
    with ktui.measure(round_trips=True) as counts:
        ktui.start("ktui", *BOOTSTRAP, "--screen", "topics")
        ktui.wait_for(r"(?s)prod.shop.t\d+.*q quit")
    return counts


def settle(ktui: Process) -> Counts:
    """Measure the first reads of rates, past traffic, sizes and groups."""
    with ktui.measure(memory=True) as counts:
        ktui.wait(SETTLING_S)
    ktui.expect(TOPIC_WITH_RATE)
    # One-off reads such as the backfill would hide a change in the polling of later scenarios.
    ktui.network.totals = dict.fromkeys(ktui.network.totals, 0)
    return counts


def idle(key: str, pattern: str) -> Scenario:
    """Return a scenario that opens a screen and watches it."""

    def run(ktui: Process) -> Counts:
        with ktui.measure() as counts:
            ktui.press(key)
            ktui.wait(IDLE_S)
        ktui.expect(pattern)
        ktui.expect("● live")
        return _with_total_traffic(ktui, counts)

    return run


def scroll(ktui: Process) -> Counts:
    ktui.press("4")
    ktui.wait(1)
    with ktui.measure(traffic=False) as counts:
        ktui.press(*[DOWN] * 45)
        ktui.expect(rf"▌ +{topic_name(4)} +5 ")
        ktui.press(*[PAGE_DOWN] * 10)
    ktui.expect(r"▌ +prod.shop.t000[34]\d")
    return counts


def sort(ktui: Process) -> Counts:
    ktui.press("4", "g")
    with ktui.measure(traffic=False) as counts:
        for keys, first_row in ("s", r"0 +\d"), ("s", r"\d +1"), ("S", r"\d +3"):
            ktui.press(keys, "g")
            ktui.expect(rf"▌ +\S+ +{first_row} ")
    return counts


def type_filter(ktui: Process) -> Counts:
    ktui.press("3")
    with ktui.measure(traffic=False) as counts:
        ktui.press("/")
        for key in (*"t0011", BACKSPACE, "2"):
            ktui.press(key)
            ktui.wait(0.2)
    ktui.expect(rf"(?s)Topics +10 of .*{topic_name(129)}")
    ktui.press(ESCAPE)
    ktui.wait(1)
    return counts


def sum_by_prefix(ktui: Process) -> Counts:
    """Sort and filter the totals by prefix. In a release without that tab, the same keys apply to Topics."""
    ktui.press("3", "\t")
    ktui.wait(1)
    ktui.expect(r"(?s)\[by prefix\].*prod\.shop\. |\A(?!.*by prefix)")
    with ktui.measure(traffic=False) as counts:
        for key in (DOWN, "s", "S", "/", *"t0012"):
            ktui.press(key)
            ktui.wait(0.2)
    ktui.expect(r"Topics +10 (?:in|of) ")
    return counts


def type_command(ktui: Process) -> Counts:
    with ktui.measure(traffic=False) as counts:
        ktui.press(":", *topic_name(12)[:10])
    ktui.press(topic_name(12)[10:], ENTER)
    ktui.wait(1)
    ktui.expect(rf"(?s){topic_name(12)}.*\[partitions\]")
    return counts


def follow_records(ktui: Process) -> Counts:
    with ktui.measure() as counts:
        ktui.press("t")
        ktui.wait(5)
    ktui.expect(r"(?s)order-\d+ .*paid.*[12],\d\d\d records")
    return counts


def fail_broker(ktui: Process) -> Counts:
    ktui.press("5")
    with ktui.measure(memory=True) as counts:
        ktui.network.kill(3)
        ktui.wait(10)
    ktui.expect(r"(?s)broker 3 is (?:down|missing).*under-replicated +([\d,]+) +of \1 partitions")
    return _with_total_traffic(ktui, counts)
