"""The dialog that describes one config: its value, the sources that it is inherited from, and its documentation."""

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.connections.blocking.policy import Purpose
from ktui.adapters.client.requests.config_values import ConfigSynonym, ConfigValue, effective_variant
from ktui.adapters.common.errors import AdapterError
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.config_help import plain_documentation
from ktui.tui.text.sanitise import safe
from ktui.tui.text.setting_rows import SOURCE_LABELS, value_cell
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.text.cells import Line, TextRun, Tone, line

_LABEL_WIDTH = 10
_SOURCE_WIDTH = max(map(len, SOURCE_LABELS.values())) + 2


class ConfigDetails(Notice):
    """A dialog that shows a config's value at once, and its sources and documentation once they have loaded."""

    def __init__(self, state: ConsoleState, owner: ConfigOwner, value: ConfigValue) -> None:
        lines = (*_summary_lines(value), (), line(TextRun("Loading…", Tone.MUTED)))
        super().__init__(f"Config of {safe(owner.text)}", safe(value.name), lines, tone=Tone.TITLE)
        self._state = state
        self._owner = owner
        self._value = value

    def on_mount(self) -> None:
        self.run_worker(self._load(), exit_on_error=False)

    async def _load(self) -> None:
        """Fetch the config with its synonyms and documentation, and show the result or the error."""
        try:
            configs = await run_on_feed(
                self._state.feed,
                lambda cluster: read_configs(cluster.operator.admin, self._owner, with_documentation=True),
                purpose=Purpose.REQUESTED,
            )
        except AdapterError as error:
            failure = line(TextRun(f"Cannot read the details: {safe(str(error))}", Tone.BAD))
            self.set_details((*_summary_lines(self._value), (), failure))
            return
        value = configs.get(self._value.name, self._value)
        self.set_details(config_detail_lines(value, effective_variant(value, configs)))


def config_detail_lines(value: ConfigValue, effective: ConfigValue) -> tuple[Line, ...]:
    """Format a config's value, its documentation, and the sources of `effective`, the variant that the broker uses."""
    documentation = plain_documentation(value) or "The broker has no documentation for this config."
    return (*_summary_lines(value), *_source_lines(effective), (), line(documentation))


def _summary_lines(value: ConfigValue) -> Iterator[Line]:
    """Yield the lines with the config's value, its type and whether it can be changed without a restart."""
    yield ()
    yield (_label("Value"), *value_cell(value, Tone.NORMAL))
    if value.type is not None:
        yield line(_label("Type"), value.type.value)
    yield line(_label("Update"), "requires a restart" if value.is_read_only else "dynamic")


def _source_lines(value: ConfigValue) -> Iterator[Line]:
    """Yield a line for each place that sets the config. The first is in effect, and overrides the others."""
    synonyms = value.synonyms
    if not synonyms and value.value is not None:
        synonyms = (ConfigSynonym(value.name, value.value, value.source),)
    if not synonyms:
        return
    yield ()
    yield line(TextRun("Sources", Tone.TITLE), TextRun("  in order of precedence", Tone.MUTED))
    for index, synonym in enumerate(synonyms):
        tone = Tone.MUTED if index else Tone.NORMAL
        source = SOURCE_LABELS.get(synonym.source, synonym.source)
        shown = value_cell(replace(value, name=synonym.name, value=synonym.value), tone)
        mark = () if index else (TextRun("  in effect", Tone.ACCENT),)
        yield (
            TextRun(f"{source:<{_SOURCE_WIDTH}}", tone),
            TextRun(f"{safe(synonym.name)} = ", tone),
            *shown,
            *mark,
        )


def _label(text: str) -> TextRun:
    return TextRun(f"{text:<{_LABEL_WIDTH}}", Tone.MUTED)
