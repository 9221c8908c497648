"""Finds out from samples how a topic's keys are stored."""

from collections import Counter
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.decoding.formats import is_text, needs_format
from ktui.adapters.records.matching.advice import describe_data, describe_form, detect
from ktui.adapters.records.matching.key_spellings import TypedKey, json_layout

_MAX_DETECTED: Final = 500


class KeySurvey:
    """The forms of the sampled keys."""

    def __init__(self, form: DataFormat) -> None:
        self._format = form
        self._forms: Counter[TextForm] = Counter()
        self._examples: dict[TextForm, bytes] = {}
        self._layouts: set[bytes] = set()
        self._detected = 0

    def observe(self, key: bytes | None) -> None:
        """Count the form of a sampled key."""
        if not key or not needs_format(key, DataFormat.AUTO, RecordPart.KEY):
            self._forms[TextForm.TEXT if key else TextForm.NULL] += 1
        elif self._detected < _MAX_DETECTED:
            self._detected += 1
            reading = detect(key, RecordPart.KEY)
            form = TextForm.TEXT if is_text(key) else TextForm.HEX
            if reading is not None and not reading.compression:
                form = reading.form
            elif form is TextForm.TEXT and key.startswith(b"Struct{") and self._format is DataFormat.AUTO:
                form = TextForm.JSON
            self._forms[form] += 1
            self._examples.setdefault(form, key)
            if form in (TextForm.JSON, TextForm.CONNECT):
                self._layouts.add(json_layout(key))

    def stored_bytes(self, key: TypedKey) -> bytes | None:
        """Return the bytes that producers would write for a typed key, or None if the samples do not tell."""
        forms = self._forms.keys() - {TextForm.NULL}
        if forms <= {TextForm.TEXT}:
            return None if self._format.is_explicit and self._format is not DataFormat.UUID else key.typed
        if len(forms) > 1:
            return None
        form = forms.pop()
        if self._layouts == {json_layout(key.typed)} and key.typed.isascii() and b"\\" not in key.typed:
            return key.typed
        if self._format is DataFormat.AUTO and (
            form is TextForm.HEX or has_schema_prefix(self._examples[form])
        ):
            return None
        return key.encodings.get(form) if self._format.value in (DataFormat.AUTO, form) else None

    @property
    def has_encoded_keys(self) -> bool:
        """Return whether any sampled key is something other than plain text."""
        return bool(self._examples.keys() - {TextForm.TEXT})

    def explain(self) -> str | None:
        """Describe the sampled keys, or return None if they are plain text."""
        if self._forms.keys() == {TextForm.NULL}:
            return "The sampled records have no key."
        if not self.has_encoded_keys:
            return None
        key = self._examples[max(self._examples.keys() - {TextForm.TEXT}, key=self._forms.__getitem__)]
        keys = "Some keys" if self._forms[TextForm.TEXT] else "The keys"
        reading = detect(key, RecordPart.KEY)
        if reading is None and has_schema_prefix(key):
            return None  # The schema reader reports the keys that it cannot decode.
        if reading is not None and self._format is not DataFormat.TEXT:
            return f"{keys} look like {describe_form(reading)}."
        return f"{keys} {describe_data(key, RecordPart.KEY)}."
