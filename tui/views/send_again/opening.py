"""Opens the resend form for the record under the cursor. The command runs in a worker."""

from __future__ import annotations

from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.again.neighbours import whole
from ktui.adapters.records.again.opening import draft_of
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.tui.actions.selected import Selection
from ktui.tui.console.asking import on_feed
from ktui.tui.dialogs.host import PATIENCE_S, DialogHost
from ktui.tui.kinds.records import RecordHere
from ktui.tui.views.send_again.form import SendAgainForm
from ktui.tui.views.tail.reading import decoder_of
from ktui.tui.views.topics.changes import produce

NO_RECORD: Final = "No record is selected. To produce a new record, type :produce TOPIC."


async def send_again(app: DialogHost, chosen: Selection) -> None:
    """Open the resend form for the selected record, and report where the new record was written."""
    selected, settings = chosen.resource_as(RecordHere), app.state.settings
    if selected is None:
        app.refuse(NO_RECORD)
        return
    try:
        record = selected.record
        if record.cut:
            record = await on_feed(app.state.feed, lambda cluster: whole(cluster, selected.record))
    except AdapterError as error:
        app.refuse(str(error))
        return
    url, decoder = settings.schema_registry, decoder_of(settings, lambda: None)
    registry = RegistryClient(url, PATIENCE_S, settings.via, settings.registry_trust) if url else None
    form = SendAgainForm(app.state, await draft_of(record, decoder, registry), decoder)
    if await app.push_screen_wait(form) is not None:
        app.say(form.sentence)
    elif form.wants_new:
        await produce(app, chosen)
