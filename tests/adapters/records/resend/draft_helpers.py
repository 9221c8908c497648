"""Opens and edits drafts of records to resend."""

from typing import Any

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.resend.draft import EditResult, ResendDraft
from ktui.adapters.records.resend.loader import create_resend_draft
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.records import record


async def opened(stub: StubRegistry | None = None, **fields: Any) -> ResendDraft:
    if stub is None:
        return await create_resend_draft(record(**fields), Decoder(), None)
    return await create_resend_draft(
        record(**fields), Decoder(SchemaRegistry(stub.url)), RegistryClient(stub.url, 30)
    )


def changed(draft: ResendDraft, name: str, old: str, new: str) -> EditResult:
    assert old in draft.texts[name]
    return draft.apply_edits({name: draft.texts[name].replace(old, new)})
