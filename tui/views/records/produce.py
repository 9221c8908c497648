"""Opens the form that produces a record. The command runs in a worker."""

from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.dialogs.records.produce_form import ProduceForm


async def produce(app: DialogHost, chosen: Selection) -> None:
    """Open the form that produces a record to the selected topic, and report where it was written."""
    state = app.state
    topic = chosen.topic or ""
    if state.newest.is_loaded and state.newest.topics.get(topic) is None:
        app.refuse(f"Topic {topic} does not exist in this cluster.")
        return
    form = ProduceForm(state, topic)
    if await app.push_screen_wait(form) is not None:
        app.show_notification(form.message)
