"""The dialogs that create and delete a topic in `ktui demo`. They work as usual until the change would be sent."""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.groups.readers import ReadingGroup, consumer_warnings
from ktui.adapters.changes.plan import ChangePlan, TopicImpact
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.model import total_lag
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.views.topics.create_topic import CreateTopicForm
from ktui.tui.views.topics.delete_topic import DeleteTopicDialog
from ktui.widgets.forms.form import FormOutcome
from ktui.widgets.text.cells import TextRun, Tone, line

_LAST_STEP: Final = "The demo stops here, because it is a recording."
_NO_COMMAND: Final = "The demo copies no command, because it would run on your default cluster."
_KAFKA_DEFAULTS: Final = TopicDefaults(
    partitions=1, replication_factor=1, min_isr=1, retention_ms=604_800_000
)


class _CreateForm(CreateTopicForm):
    async def _submit_topic(self, values: Mapping[str, str]) -> FormOutcome:
        return FormOutcome(False, f"{_LAST_STEP} Nothing was created.")

    def action_copy_command(self) -> None:
        self.notify(_NO_COMMAND, markup=False)


class _DeleteDialog(DeleteTopicDialog):
    def __init__(self, state: ConsoleState, topic: Topic) -> None:
        super().__init__(state, topic.name)
        self._recorded_plan = _deletion_plan(state, topic)

    async def _plan_when_possible(self) -> ChangePlan:
        return self._recorded_plan

    def _key_hints(self, plan: ChangePlan) -> str:
        return "esc cancel"

    def action_copy_command(self) -> None:
        self.notify(_NO_COMMAND, markup=False)

    def action_choose_backup(self) -> None:
        """Do nothing, because a recording has no records to back up."""

    def handle_confirmation(self) -> None:
        self.finish((line(TextRun(f"{_LAST_STEP} Nothing was deleted.", Tone.ACCENT)),))


async def create(app: DialogHost, chosen: Selection) -> None:
    await app.push_screen_wait(_CreateForm(app.state, _KAFKA_DEFAULTS, name=chosen.topic or ""))


async def delete(app: DialogHost, chosen: Selection) -> None:
    if len(chosen.topics) > 1:
        app.refuse(
            f"The demo deletes one topic at a time. Press {app.state.key('unmark')} to clear the marks."
        )
    elif chosen.topic is None:
        app.refuse("No topic is selected.")
    elif (topic := app.state.snapshot.topics.get(chosen.topic)) is None:
        app.refuse(f"Topic {chosen.topic} does not exist in this cluster.")
    else:
        await app.push_screen_wait(_DeleteDialog(app.state, topic))


def _deletion_plan(state: ConsoleState, topic: Topic) -> ChangePlan:
    """Return the plan that the recorded cluster state supports. It is never applied."""
    change = DeleteTopic(topic.name)
    snapshot = state.snapshot
    operation = operation_for(change)
    return ChangePlan(
        change=change,
        subject=operation.subject(change),
        cluster_id=snapshot.cluster_id,
        mode=snapshot.mode,
        request="",
        receiver="",
        facts=(),
        impact=TopicImpact(
            topic.partition_count,
            topic.replication_factor,
            size_bytes=snapshot.sizes.by_topic.get(topic.name),
            is_internal=topic.is_internal,
        ),
        warnings=tuple(consumer_warnings(tuple(_consumers(state.groups, topic.name)))),
        undo="",
        command="",
        kafka_command=None,
        confirmation=operation.confirmation(change),
        refusals=(),
    )


def _consumers(groups: GroupsSnapshot, topic: str) -> Iterator[ReadingGroup]:
    for name, group in groups.details.items():
        if parts := [part for part in group.partitions or () if part.topic == topic]:
            members = {part.member.id for part in parts if part.member is not None}
            yield ReadingGroup(name, len(members), total_lag(parts))
