"""Opens the dialogs that create, change and delete topics. Each command runs in a worker."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.batch import MAX_BATCH_SIZE, batch_or_single
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangePaths
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.topic_spec import CreateTopic, to_broker_value
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.changes.topics.definition import newest_backup, newest_definition
from ktui.adapters.client.connections.blocking.policy import Purpose
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigValue
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.adapters.common.parsing.fields import Field
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_form import input_spec
from ktui.tui.dialogs.form_flow import RETRY_HINT, run_form_flow
from ktui.tui.dialogs.host import PREFETCH_TIMEOUT_S, DialogHost, show_change
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.terminal import is_served
from ktui.tui.views.messages import Navigate, TopicGone
from ktui.tui.views.topics.backups import ask_backup_directory, offer_restore
from ktui.tui.views.topics.create_topic import CreateTopicForm, HarmfulTopicDialog, SourceTopic
from ktui.tui.views.topics.delete_topic import DeleteTopicDialog, DeleteTopicsDialog
from ktui.tui.views.topics.edit_config import (
    RESET,
    EditConfigForm,
    complete_config_name,
    parse_extra_configs,
)
from ktui.widgets.forms.form import FormScreen
from ktui.widgets.text.cells import TextRun, Tone, line
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.polling.topic_details import fetch_topic_details

POLL_INTERVAL_S: Final = 0.05
_CONTINUE: Final = "continue without them"
_WITHOUT_CONFIGS: Final = Field("configs", "Configs", choices=("cancel", _CONTINUE))


async def create(app: DialogHost, chosen: Selection) -> None:
    """Open the form that creates a topic, prefilled with the name in the selection."""
    await _run_create_form(app, chosen.topic or "", None)


async def create_like(app: DialogHost, chosen: Selection) -> None:
    """Open the form that creates a topic, prefilled with the settings of the selected topic."""
    await _run_create_form(app, "", chosen.topic)


async def _run_create_form(
    app: DialogHost, name: str, like: str | None, *, again: CreateTopic | None = None
) -> None:
    """Load the initial values, show the form that creates a topic, and then open the new topic's page."""
    state = app.state
    defaults, source, known = await asyncio.gather(
        _fetch_defaults(state), _fetch_source_topic(state, like), _fetch_configs(state)
    )
    if source is not None and source.overrides is None and not await _agrees_to_omit_configs(app, source):
        return
    make_form = partial(CreateTopicForm, state, defaults, name=name, like=source, again=again, known=known)
    if (created := await _create_from_form(app, make_form)) is None:
        return
    app.release_keys()
    inputs_before = app.inputs
    await _wait_for_topic(state, created)
    if app.inputs == inputs_before:  # Do not switch screens on a user who has moved on.
        app.post_message(Navigate(Location(ScreenName.TOPIC, created)))


async def _create_from_form(app: DialogHost, make_form: Callable[[], CreateTopicForm]) -> str | None:
    """Return the name of the topic that the user has created. Declining a harm returns to the filled-in form."""
    form = make_form()
    while (submitted := await app.push_screen_wait(form)) is not None:
        if form.outcome is not None:
            app.state.refresh()
            app.show_notification(" ".join((form.outcome.message, *form.outcome.notes)))
            return str(submitted["name"]).strip()
        assert form.unconfirmed is not None
        dialog = HarmfulTopicDialog(
            app.state, form.unconfirmed, "Create a topic", action="Create", if_refused=RETRY_HINT
        )
        if await app.push_screen_wait(dialog):
            return form.unconfirmed.name if dialog.is_done else None
        earlier = form
        form = make_form()
        form.resume(earlier)
    return None


async def _agrees_to_omit_configs(app: DialogHost, source: SourceTopic) -> bool:
    """Ask whether to clone a topic whose configs could not be read. Typing ahead and pressing Enter declines."""
    name = safe(source.topic.name)
    intro = (
        line(TextRun(f"▲ Could not read the configs of {name}.", Tone.WARN)),
        *([line(safe(source.failure))] if source.failure else []),
        line("The new topic would get the default retention, cleanup policy and min ISR."),
        line("To try again, close this dialog first."),
    )
    specs = (input_spec(_WITHOUT_CONFIGS),)
    form = FormScreen(f"Create a topic like {name}", specs, check=lambda _: {}, action="OK", intro=intro)
    typed = await app.push_screen_wait(form)
    return typed is not None and typed[_WITHOUT_CONFIGS.name] == _CONTINUE


async def _wait_for_topic(state: ConsoleState, name: str) -> None:
    """Wait until the topic appears in the cluster state, or until a short timeout expires."""
    attempts = int(PREFETCH_TIMEOUT_S / POLL_INTERVAL_S)
    for _ in range(attempts):
        if state.newest.topics.get(name) is not None:
            return
        await asyncio.sleep(POLL_INTERVAL_S)


async def delete(app: DialogHost, chosen: Selection) -> None:
    """Open the dialog that deletes the selected topic or the marked topics."""
    names = chosen.topics
    if not names:
        app.refuse("No topic is selected.")
        return
    state = app.state
    if len(names) == 1 and state.newest.is_loaded and state.newest.topics.get(names[0]) is None:
        app.refuse(f"Topic {names[0]} does not exist in this cluster.")
        return
    directory = None
    while True:
        dialog = (
            DeleteTopicsDialog(state, names, directory)
            if len(names) > 1
            else DeleteTopicDialog(state, names[0], directory)
        )
        await app.push_screen_wait(dialog)
        if not dialog.wants_backup:
            break
        directory = await ask_backup_directory(app, directory)
    for name in names if dialog.is_done else ():
        app.post_message(TopicGone(name))


async def recreate(app: DialogHost, chosen: Selection) -> None:
    """Recreate a topic that ktui deleted, from its saved definition or, if it has one, from its backup."""
    directory = ChangePaths().definitions
    name = chosen.topic
    definition = await asyncio.to_thread(newest_definition, directory, name, app.state.newest.cluster_id)
    if definition is None:
        app.refuse(f"No saved definition of {name or 'any topic in this cluster'} was found in {directory}.")
        return
    backup = await asyncio.to_thread(newest_backup, directory, definition.name, app.state.newest.cluster_id)
    if backup is not None and not is_served() and await offer_restore(app, definition.name, backup):
        return
    await _run_create_form(app, definition.name, None, again=definition)


async def edit_config(app: DialogHost, chosen: Selection) -> None:
    """Open the form that edits the configs of the selected resources, or reset several marked configs."""
    owners = _config_owners(chosen)
    if not owners:
        app.refuse("Select a topic, broker or group to edit its configs.")
        return
    if len(owners) > MAX_BATCH_SIZE and owners[0].kind is not ConfigResourceType.TOPIC:
        kind = f"{owners[0].kind.name.lower()}s"
        app.refuse(f"{len(owners)} {kind} are marked, but at most {MAX_BATCH_SIZE} can be changed at once.")
        return
    if len(keys := chosen.marked_configs) > 1:
        await show_change(app, build_config_change(owners, {}, keys), f"Reset {len(keys)} configs", "Reset")
    else:
        await _run_config_form(app, chosen, owners)


async def _run_config_form(app: DialogHost, chosen: Selection, owners: tuple[ConfigOwner, ...]) -> None:
    """Show the form for the configs of `owners`, and then the plan."""
    try:
        known = await _fetch_configs(app.state, owners[0])
    except NotSupportedError as error:
        app.refuse(str(error))
        return

    async def build_change(values: Mapping[str, str]) -> Change:
        """Build the config change from the form's values."""
        key = values["key"].strip()
        all_brokers = ConfigOwner.all_brokers()
        if not known:  # The configs did not load in time, so the form could not complete the name.
            with contextlib.suppress(AdapterError):
                names = await run_on_feed(
                    app.state.feed, lambda cluster: read_configs(cluster.operator.admin, owners[0])
                )
                key = complete_config_name(key, names)
        targets = (all_brokers,) if values.get("whose") == all_brokers.text else owners
        is_reset = values["what"] == RESET
        sets = (
            {}
            if is_reset
            else {key: to_broker_value(key, values["value"].strip()), **parse_extra_configs(values)}
        )
        # One request can change several topics, but only one broker or group.
        requests = [(target,) for target in targets] if chosen.marked else [targets]
        return batch_or_single(
            [build_config_change(part, sets, (key,) if is_reset else ()) for part in requests]
        )

    def form() -> EditConfigForm:
        """Create the config form."""
        return EditConfigForm(owners, known, next(iter(chosen.marked_configs), chosen.setting))

    await run_form_flow(app, form, build_change, title="Change a config", action="Change")


def _config_owners(chosen: Selection) -> tuple[ConfigOwner, ...]:
    """Return the resources whose configs are to be edited: the selected brokers, topics or else groups."""
    if brokers := chosen.resources_as(SelectedBroker):
        return tuple(ConfigOwner.broker(broker.id) for broker in brokers)
    if chosen.topics:
        return tuple(map(ConfigOwner.topic, chosen.topics))
    return tuple(ConfigOwner.group(group.name) for group in chosen.resources_as(SelectedGroup) if group.name)


async def _fetch_or_default[T](
    state: ConsoleState, request: Callable[[LiveCluster], Awaitable[T]], default: T
) -> T:
    """Run a request on the feed, and return `default` if it fails or times out, so that a form can open anyway."""
    try:
        return await asyncio.wait_for(
            run_on_feed(state.feed, request, purpose=Purpose.REQUESTED), PREFETCH_TIMEOUT_S
        )
    except AdapterError, TimeoutError:
        return default


async def _fetch_configs(state: ConsoleState, owner: ConfigOwner | None = None) -> Mapping[str, ConfigValue]:
    """Fetch a resource's configs with their documentation, or return an empty mapping on failure.

    Without an owner, use any topic, because all topics have the same config names. Raises NotSupportedError for a
    group if the cluster has no group configs.
    """
    owner = owner or next((ConfigOwner.topic(topic.name) for topic in state.newest.topics), None)
    if owner is None:
        return {}
    reading = run_on_feed(
        state.feed,
        lambda cluster: read_configs(cluster.operator.admin, owner, with_documentation=True),
        purpose=Purpose.REQUESTED,
    )
    try:
        return await asyncio.wait_for(reading, PREFETCH_TIMEOUT_S)
    except (AdapterError, TimeoutError) as error:
        if isinstance(error, NotSupportedError) and owner.kind is ConfigResourceType.GROUP:
            raise
        return {}


async def _fetch_defaults(state: ConsoleState) -> TopicDefaults:
    """Fetch the brokers' defaults for new topics, or return empty defaults on failure."""
    return await _fetch_or_default(state, lambda cluster: cluster.operator.admin.defaults(), TopicDefaults())


async def _fetch_source_topic(state: ConsoleState, like: str | None) -> SourceTopic | None:
    """Return the topic named `like` with its non-sensitive config overrides, or None if there is no such topic."""
    topic = None if like is None else state.newest.topics.get(like)
    if topic is None:
        return None

    try:
        details = await asyncio.wait_for(
            run_on_feed(
                state.feed,
                lambda cluster: fetch_topic_details(cluster.pool, topic, timeout_s=PREFETCH_TIMEOUT_S),
                purpose=Purpose.REQUESTED,
            ),
            PREFETCH_TIMEOUT_S + 0.5,
        )
    except (AdapterError, TimeoutError) as error:
        return SourceTopic(topic, failure=str(error) or "The request timed out.")
    if details.configs is None:
        fault = next((each for each in details.faults if each.what == "configuration"), None)
        return SourceTopic(topic, failure="" if fault is None else fault.reason)
    overrides: Mapping[str, str] = {
        value.name: value.value
        for value in details.overrides
        if value.value is not None and not value.is_sensitive
    }
    return SourceTopic(topic, overrides)
