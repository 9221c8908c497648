"""The tabs of a topic's page, with one module per tab.

Start with the base class in `tab.py`. `TABS` lists the tabs in the order in which the `tab` key cycles through
them.
"""

from typing import Final

from ktui.tui.views.topics.page.tabs.access import AccessTab
from ktui.tui.views.topics.page.tabs.configuration import ConfigurationTab
from ktui.tui.views.topics.page.tabs.groups import GroupsTab
from ktui.tui.views.topics.page.tabs.history import HistoryTab
from ktui.tui.views.topics.page.tabs.keys import KeysTab
from ktui.tui.views.topics.page.tabs.partitions import PartitionsTab
from ktui.tui.views.topics.page.tabs.producers import ProducersTab
from ktui.tui.views.topics.page.tabs.tab import TabContext, TopicTab

TABS: Final[tuple[type[TopicTab], ...]] = (
    PartitionsTab,
    ConfigurationTab,
    GroupsTab,
    ProducersTab,
    AccessTab,
    HistoryTab,
    KeysTab,
)

__all__ = ["TABS", "TabContext", "TopicTab"]
