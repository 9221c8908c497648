"""The screen that shows one consumer group's offsets, members and configs, and exports its offsets."""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.changes.groups.offsets_file import format_offsets_csv
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.formats import counted
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupPartition, Member
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection, group_by_topic
from ktui.tui.cells.offline_lag import (
    offline_in,
)
from ktui.tui.console.state import ConsoleState
from ktui.tui.exports.new_files import write_new_files
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.subject import NO_SUBJECT, Kind, Ref, Subject, partition_subject
from ktui.tui.text import setting_rows
from ktui.tui.text.chart_data import file_stem
from ktui.tui.text.internal_topics import no_groups_hint, no_groups_reason
from ktui.tui.text.sanitise import safe
from ktui.tui.text.unsupported import GROUPS_UNSUPPORTED
from ktui.tui.views.choices import unread_records
from ktui.tui.views.groups import group_rows
from ktui.tui.views.groups.configs import GroupConfigs
from ktui.tui.views.groups.notes import retention_lookup
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.object_keys import IRREVERSIBLE
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.tabbed_view import TabbedView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import EMPTY_MODEL, RowModel, TupleModel
from ktui.widgets.text.cells import Line


class GroupTab(StrEnum):
    """The tabs of a group's page that `GroupView` shows."""

    PARTITIONS = "partitions"
    MEMBERS = "members"
    CONFIGS = "configs"


_ROW_KINDS: Final[Mapping[str, Kind]] = {GroupTab.PARTITIONS: Kind.PARTITION, GroupTab.MEMBERS: Kind.MEMBER}


class GroupView(PageTabView, TabbedView):
    """A tabbed view of one consumer group's offsets and lag per partition, its members and its configs."""

    ABOUT = HelpPage(
        "A consumer group's offsets and lag per partition, its members and its configs.",
        (
            ("COMMITTED", "the next offset to consume; - means no committed offset"),
            ("END", "the end offset: the next offset to be written"),
            ("CLIENT", "the member that the partition is assigned to"),
            ("SUBSCRIBED", "a member's topics, or its /regular expression/"),
        ),
        (
            ("next-tab", "switch to members, configs, lag causes or history"),
            ("diagnose", "find out why the group is lagging"),
            ("show-records", "show records, starting at the committed offset"),
            ("reset-offsets", "reset the group's offsets"),
            ("edit-config", "edit a config of the group"),
            ("export", "save the offsets to a CSV file"),
        ),
    )

    KEYS: ClassVar[Mapping[str, str]] = {
        "diagnose": "diagnose",
        "history": "history",
        "show-records": "next records",
        "reset-offsets": "reset offsets",
        "next-tab": "next tab",
        "related": "connector",
        "open": "topic",
        "filter": "filter",
        "export": "save offsets",
    }

    def __init__(self, state: ConsoleState) -> None:
        columns = {
            GroupTab.PARTITIONS: group_rows.PARTITION_COLUMNS,
            GroupTab.MEMBERS: group_rows.MEMBER_COLUMNS,
            GroupTab.CONFIGS: setting_rows.COLUMNS,
        }
        super().__init__(state, {tab: BigTable(shown) for tab, shown in columns.items()})
        self.tables[GroupTab.PARTITIONS].can_mark = True
        self._members: Mapping[Hashable, Member] = {}
        self._configs = GroupConfigs(self, self._handle_configs)

    def content(self) -> Sequence[Widget]:
        return (self._facts, *self.tables.values())

    def show_location(self, place: Location) -> None:
        if place.aspect is None:
            self.tab = GroupTab.PARTITIONS
        super().show_location(place)

    def _handle_configs(self) -> None:
        """Refresh the view after a config request has finished, if the view is visible."""
        if self.is_shown:
            self.update_view()

    @property
    def _group(self) -> GroupListing | None:
        """Return the group's entry in the group list, or None if it is not listed."""
        return self.state.groups.by_name.get(self.subject)

    @property
    def _detail(self) -> GroupDetail | None:
        """Return the group's members and offsets, or None if they have not been loaded."""
        return self.state.groups.details.get(self.subject)

    def update_view(self) -> None:
        """Refresh the group's summary and the active tab's table."""
        group = self._group
        detail = self._detail
        retention = retention_lookup(self.state.snapshot.topics, self.state.snapshot.sizes)
        is_stale = group is not None and self.state.groups.is_stale(group)
        offline = offline_in(detail, self.state.snapshot.topics)
        lines = (
            group_rows.summary_lines(group, detail, retention, is_stale=is_stale, offline=offline)
            if group is not None
            else ()
        )
        self.show_facts(lines)
        self._display_active_table()
        if self.tab == GroupTab.CONFIGS:
            self._configs.draw()
        else:
            self.table.empty_text = self._empty_text(group, detail)
            self.table.show(self._active_tab_rows(detail))
        super().update_view()

    def _active_tab_rows(self, detail: GroupDetail | None) -> RowModel:
        """Return the row model for the active tab: the members, or the partitions with lagging ones first."""
        matches = self._matches_name
        if detail is None:
            return EMPTY_MODEL
        if self.tab == GroupTab.MEMBERS:
            members = detail.description.members if detail.description is not None else ()
            self._members = {member.id: member for member in members}
            return TupleModel(group_rows.member_rows(members, matches))
        parts = group_rows.sort_lagging_first(detail.partitions or ())
        group = self.state.groups.by_name.get(detail.name)
        is_stale = group is not None and self.state.groups.is_stale(group)
        return group_rows.GroupPartitionRows(
            parts,
            matches,
            is_empty=not has_members(detail),
            is_stale=is_stale,
            offline=offline_in(detail, self.state.snapshot.topics),
        )

    def _empty_text(self, group: GroupListing | None, detail: GroupDetail | None) -> str:
        """Return the message to show when the active tab has no rows."""
        if group is None:
            if not self.state.groups.is_listed:
                return "Loading consumer groups…"
            if self.state.groups.is_unsupported:
                return GROUPS_UNSUPPORTED
            if no_groups_reason(self.state.snapshot) is not None:
                return no_groups_hint(self.state.key("problems"))
            name = safe(self.subject)
            is_part = any(self.subject in each for each in self.state.groups.by_name)
            hint = (
                f"\nTo list the groups with that text in their name, type :groups {name}" if is_part else ""
            )
            return f"Group {name} does not exist, or you are not authorized to describe it.{hint}"
        is_replay = self.state.player is not None
        if detail is None or (detail.description is None and detail.partitions is None and not detail.reason):
            return "The recording has no data for this group yet." if is_replay else "Loading…"
        if is_replay and self.tab == GroupTab.MEMBERS and detail.description is None and not detail.reason:
            return "The recording has no members for this group at this point."
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        if self.tab == GroupTab.MEMBERS:
            return (
                "The group has no members."
                if detail.description is not None
                else "The members could not be read."
            )
        return "No committed offsets." if detail.partitions is not None else "The offsets could not be read."

    def wanted_groups(self) -> GroupInterest:
        """Return a request to poll the group list and this group."""
        return GroupInterest(has_list=True, groups=frozenset({self.subject}))

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus failures to read consumer groups."""
        groups = self.state.groups
        configs = self._configs.faults() if self.tab == GroupTab.CONFIGS else ()
        return (*super().faults(), *(() if groups.is_unsupported else groups.faults), *configs)

    def title(self) -> Line:
        return group_rows.title(self.subject, self._group)

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands() | {"copy", "filter"}
        if self.tab != GroupTab.MEMBERS and self.table.cursor_key is not None:
            offered |= {"open", "delete-offsets"} if self.tab == GroupTab.PARTITIONS else {"open"}
        if self._group is None:  # Its configs and its history can outlive it.
            offered -= {"diagnose", *IRREVERSIBLE}
        return offered | {"export"} if self._detail is not None and self._detail.partitions else offered

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels for the active tab."""
        if self.tab == GroupTab.CONFIGS:
            return {"edit-config": "edit", "open": "details", "next-tab": "next tab", "filter": "filter"}
        return super().priority_keys()

    def _row_subject(self, key: Hashable) -> Subject:
        subject = NO_SUBJECT
        if isinstance(key, tuple):
            subject = partition_subject(key).searched_by(key[0])
        elif self.tab == GroupTab.MEMBERS and key in self._members:
            subject = _member_subject(self._members[key])
        return subject.within(Kind.GROUP, self.subject)

    def current_selection(self) -> Selection:
        """Return the group as the selection, with the marked partitions or else the one under the cursor."""
        marks = self.effective_marks
        partitions = group_by_topic(key for key in marks or {self.table.cursor_key} if isinstance(key, tuple))
        return Selection(
            tuple(partitions), partitions, resource=SelectedGroup(self.subject), is_marked=bool(marks)
        )

    def selection_for_command(self, command: str) -> Selection:
        """Return the group without its topics for `edit-config`, with the config under the cursor."""
        if command != "edit-config":
            return super().selection_for_command(command)
        key = self.table.cursor_key if self.tab == GroupTab.CONFIGS else None
        return Selection(resource=SelectedGroup(self.subject), setting=key if isinstance(key, str) else None)

    def run_command(self, name: str) -> None:
        """Handle tab switching, and export the group's offsets to a CSV file for `export`."""
        super().run_command(name)
        if name == "export" and self._detail is not None:
            message = export_offsets(self.subject, self._detail.partitions or (), self.state.now())
            if self._detail.is_partial:
                message += ". Offsets on topics that you cannot describe are omitted."
            self.post_message(ShowNotification(message))

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the topic of the selected partition, or show the details of the selected config."""
        if self.tab == GroupTab.CONFIGS:
            event.stop()
            self._configs.show_details(str(event.key))
        elif isinstance(event.key, tuple):
            event.stop()
            self.post_message(Navigate(Location(ScreenName.TOPIC, event.key[0], partition=event.key[1])))

    def location_for_command(self, command: str) -> Location | None:
        """Return the selected partition's records from the committed offset for `show-records`."""
        if command != "show-records":
            return super().location_for_command(command)
        key = self.table.cursor_key
        parts = self._detail.partitions if self._detail is not None else None
        part = next((part for part in parts or () if (part.topic, part.index) == key), None)
        return None if part is None else unread_records(part)

    @property
    def _row_kind(self) -> Kind | None:
        return _ROW_KINDS.get(self.tab)


def _member_subject(member: Member) -> Subject:
    assigned = (member.assigned or {}).items()
    return Subject(
        Ref(Kind.MEMBER, member.client_id),
        related=lambda: (Subject(Ref(Kind.TOPIC, topic, indexes)) for topic, indexes in assigned if indexes),
        text=(member.client_id, member.id, member.host),
    )


def export_offsets(group: str, parts: Iterable[GroupPartition], now: float) -> str:
    """Write a group's committed offsets to a CSV file in the current directory, and return a result message.

    Both ktui's offset reset and Kafka's own tool can read the file. An existing file is never overwritten.
    """
    offsets = {(part.topic, part.index): part.committed for part in parts if part.committed is not None}
    stem = file_stem(group, now)
    text = format_offsets_csv({group: offsets})
    return write_new_files(stem, {"csv": (text,)}, f"{counted(len(offsets), 'offset')} in ")
