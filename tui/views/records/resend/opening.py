"""Opens the resend form for the record under the cursor. The command runs in a worker."""

from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.resend.loader import create_resend_draft
from ktui.adapters.records.resend.lookups import fetch_full_record
from ktui.tui.actions.selection import Selection
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.dialogs.host import PREFETCH_TIMEOUT_S, DialogHost
from ktui.tui.resources.records import SelectedRecord
from ktui.tui.views.records.produce import produce
from ktui.tui.views.records.resend.form import ResendForm
from ktui.tui.views.records.tail.read_options import create_decoder

NO_RECORD: Final = "No record is selected. To produce a new record, type :produce TOPIC."


async def send_again(app: DialogHost, chosen: Selection) -> None:
    """Open the resend form for the selected record, and report where the new record was written."""
    selected = chosen.resource_as(SelectedRecord)
    settings = app.state.settings
    if selected is None:
        app.refuse(NO_RECORD)
        return
    try:
        record = selected.record
        if record.cut:
            record = await run_on_feed(
                app.state.feed, lambda cluster: fetch_full_record(cluster, selected.record)
            )
    except AdapterError as error:
        app.refuse(str(error))
        return
    url = settings.schema_registry
    decoder = create_decoder(settings, lambda: None, samples=selected.samples)
    registry = RegistryClient(url, PREFETCH_TIMEOUT_S, settings.via, settings.registry_trust) if url else None
    form = ResendForm(app.state, await create_resend_draft(record, decoder, registry), decoder)
    if await app.push_screen_wait(form) is not None:
        app.show_notification(form.message)
    elif form.wants_new:
        await produce(app, chosen)
