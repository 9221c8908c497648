"""Pytest plugin that selects tests by tier. CONTRIBUTING.md says which marker puts a test into which tier.

`slow` and `extended` can mark some cases of a test, by shell patterns for their IDs: `extended(only=["big-*"])` or
`extended(unless=["0"])`. `pytest.param(marks=...)` cannot name one combination of stacked parameters, or a case that a
fixture generates.
"""

from collections import defaultdict
from collections.abc import Generator
from enum import Enum
from fnmatch import fnmatchcase
from typing import Final

import pytest

from tests.support import sweeps


class Tier(Enum):
    QUICK = "quick"
    SLOW = "slow"
    EXTENDED = "extended"


SELECTIONS: Final = {
    "quick": (Tier.QUICK,),
    "slow": (Tier.SLOW,),
    "ci": (Tier.QUICK, Tier.SLOW),
    "all": tuple(Tier),
}
"""The values of `--tier`."""


def needs_servers(item: pytest.Item) -> bool:
    return item.get_closest_marker("integration") is not None


def tier_of(item: pytest.Item) -> Tier:
    if _is_marked(item, "extended"):
        return Tier.EXTENDED
    if _is_marked(item, "slow") or (needs_servers(item) and not item.get_closest_marker("core")):
        return Tier.SLOW
    return Tier.QUICK


def _is_marked(item: pytest.Item, name: str) -> bool:
    return any(_applies(item, **mark.kwargs) for mark in item.iter_markers(name))


def _applies(item: pytest.Item, only=("*",), unless=()) -> bool:
    return any(_matches(item, each) for each in only) and not any(_matches(item, each) for each in unless)


def _matches(item: pytest.Item, pattern: str) -> bool:
    return fnmatchcase(item.name.partition("[")[2].removesuffix("]"), pattern)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--tier",
        choices=list(SELECTIONS),
        help="the tests to run; ci is quick and slow. The default is quick, ci with a path, -k or --lf, "
        "and all for tests named as FILE::TEST",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    config.option.tier = config.option.tier or _default_selection(config)
    sweeps.has_every_case = config.option.tier == "all"


def _default_selection(config: pytest.Config) -> str:
    """Return the quick tier, unless the user asks for particular tests, and would be surprised to miss some."""
    if config.args_source is pytest.Config.ArgsSource.ARGS:
        return "all" if all("::" in argument for argument in config.args) else "ci"
    return "ci" if config.option.keyword or config.getoption("lf", False) else "quick"


def pytest_report_header(config: pytest.Config) -> str:
    """Show the selection, so that a partial run is not mistaken for a full one."""
    return f"tiers: {', '.join(tier.value for tier in SELECTIONS[config.option.tier])}"


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    """Deselect the other tiers, after the other plugins have added their markers."""
    has_every_case = not config.getoption("lf", False) and not any("::" in each for each in config.args)
    for pattern in _unmatched_patterns(items) if has_every_case else ():
        reason = f"the marker's pattern matches no case: {pattern}"
        config.hook.pytest_collectreport(report=pytest.CollectReport(pattern, "failed", reason, []))
    yield
    is_selected = {item: tier_of(item) in SELECTIONS[config.option.tier] for item in items}
    config.hook.pytest_deselected(items=[item for item in items if not is_selected[item]])
    items[:] = [item for item in items if is_selected[item]]


def _unmatched_patterns(items: list[pytest.Item]) -> list[str]:
    is_matched = defaultdict(bool)
    for item in items:
        for mark in (*item.iter_markers("slow"), *item.iter_markers("extended")):
            for pattern in (*mark.kwargs.get("only", ()), *mark.kwargs.get("unless", ())):
                is_matched[f"{item.nodeid.partition('[')[0]}[{pattern}]"] |= _matches(item, pattern)
    return [pattern for pattern, matched in is_matched.items() if not matched]
