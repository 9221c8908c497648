"""Opens the dialogs that back up and restore a topic. Each command runs in a worker."""

import asyncio
import os
import time
from collections.abc import Awaitable
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.changes.backups import back_up_by_name, last_backup, track_backup
from ktui.adapters.changes.operations.restore_topic import RestoreTopicOperation
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.client.connections.blocking.policy import Purpose, sending_as
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, parse_byte_rate, parse_path
from ktui.adapters.topics.backups.backup import (
    BackupOptions,
    BackupResult,
    backup_warnings,
    check_destination,
    default_file_name,
)
from ktui.adapters.topics.backups.file_reader import file_stamp
from ktui.adapters.topics.backups.verification import Progress, VerifiedBackup, verify_backup
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.change_form import YES, input_spec, parse_fields
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.dialogs.opening import show_change_form
from ktui.tui.dialogs.progress_dialog import run_with_progress
from ktui.tui.text.backups import backup_summary
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.forms.form import FormScreen, Values
from ktui.widgets.text.cells import Line, TextRun, Tone, line
lazy from ktui.adapters.live.connect import LiveCluster

_FILE: Final = Field("file", "File", read=parse_path, is_needed=True, hint="a new file")
_RATE: Final = Field(
    "rate", "Rate limit", read=parse_byte_rate, hint="per second, e.g. 20M; empty: unlimited"
)
_DIRECTORY: Final = Field("directory", "Directory", read=parse_path, hint="empty: no backup")
_BACKUP_INTRO: Final = "Saves the records, configs and group offsets. The cluster is not changed."
_CANCEL_WARNING: Final = "If you stop the backup now, its unfinished file is removed."
_EVERYTHING: Final = "records and group offsets"
_SCOPE: Final = Field("scope", "Restore", choices=(_EVERYTHING, "only the empty topic"))


async def back_up(app: DialogHost, chosen: Selection) -> None:
    """Ask for a file, back up the selected topic to it, and show the result."""
    name = chosen.topic or ""
    now = FieldTimeContext(app.state.clock_ms)
    title = f"Back up {safe(name)}"

    def check(typed: Values) -> Values:
        values, errors = parse_fields((_FILE, _RATE), typed, now)
        try:
            if not errors:
                check_destination(values["file"])
        except ConfigError as error:
            return {"": safe(str(error))}
        return errors

    specs = (input_spec(_FILE, default_file_name(name)), input_spec(_RATE))
    last_attempt = last_backup(app.state.newest.cluster_id, name)
    intro = [line(TextRun(_BACKUP_INTRO, Tone.MUTED))]
    if reminder := last_attempt.reminder():
        intro.append(line(TextRun(f"▲ {safe(reminder)}", Tone.WARN)))
    make_form = partial(FormScreen, title, specs, check=check, action="Back up", intro=tuple(intro))
    form = make_form()
    while (typed := await app.push_screen_wait(form)) is not None:
        values, _ = parse_fields((_FILE, _RATE), typed, now)
        path = values["file"].absolute()
        start = partial(_start_backup, app, name, path, values["rate"])
        try:
            with track_backup(name, path, last_attempt):
                result = await run_with_progress(app, title, f"Writing {path}", start, loss=_CANCEL_WARNING)
        except AdapterError as error:
            earlier = form
            form = make_form()
            form.resume(earlier, safe(f"{str(error).rstrip('.')}. No backup was written."))
            continue
        warnings = backup_warnings(result.header, result.trailer)
        details = [line(TextRun(f"▲ {safe(warning)}", Tone.WARN)) for warning in warnings]
        tone = Tone.GOOD if result.is_complete else Tone.BAD
        await app.push_screen_wait(Notice(title, safe(backup_summary(result)), details, tone=tone))
        return


def _start_backup(
    app: DialogHost, name: str, path: Path, bytes_per_s: int | None, progress: Progress
) -> Awaitable[BackupResult]:
    """Start the backup on the feed's thread. Unlike with `run_on_feed`, cancelling the result stops it."""

    async def run(cluster: LiveCluster) -> BackupResult:
        options = BackupOptions(
            path,
            cluster.target.timeout_s,
            cluster.target.mask_rules,
            bytes_per_s,
            needs_open_transactions=False,
        )
        with sending_as(Purpose.ESSENTIAL):
            return await back_up_by_name(cluster.operator.admin, name, options, progress)

    return asyncio.wrap_future(app.state.feed.submit(run))


async def restore(app: DialogHost, chosen: Selection) -> None:
    """Open the form that restores a topic from a backup file."""
    del chosen
    await _run_restore_form(app, {})


async def offer_restore(app: DialogHost, name: str, path: Path) -> bool:
    """Offer to restore a deleted topic from its backup. Return False if the user wants only the empty topic."""
    # A saved definition does not prove that the backup or the deletion finished.
    try:
        written_at = time.gmtime(await asyncio.to_thread(os.path.getmtime, path))
        heading = f"{name} was backed up on {time.strftime('%Y-%m-%d at %H:%M UTC', written_at)} to:"
    except OSError:
        heading = f"The backup of {name} was not found at:"
    intro: tuple[Line, ...] = (line(safe(heading)), line(safe(str(path))))
    if app.state.newest.topics.get(name) is not None:
        warning = f"▲ {safe(name)} exists: its deletion did not complete, or it was created again."
        intro = (line(TextRun(warning, Tone.WARN)), *intro)
    specs = (input_spec(_SCOPE),)
    form = FormScreen(f"Recreate {safe(name)}", specs, check=lambda _: {}, action="Continue", intro=intro)
    typed = await app.push_screen_wait(form)
    if typed is not None and typed[_SCOPE.name] != _EVERYTHING:
        return False
    if typed is not None:
        await _run_restore_form(app, {"file": str(path), "topic": name, "all_groups": YES})
    return True


async def ask_backup_directory(app: DialogHost, current: Path | None) -> Path | None:
    """Ask where to back up topics before deleting them. Return None for no backup, and `current` on cancel."""
    specs = (input_spec(_DIRECTORY, str((current or Path()).absolute())),)
    intro = (line(TextRun("A topic is deleted only if its backup is complete and verified.", Tone.MUTED)),)
    form = FormScreen("Back up before deleting", specs, check=lambda _: {}, action="Review plan", intro=intro)
    if (typed := await app.push_screen_wait(form)) is None:
        return current
    values, _ = parse_fields((_DIRECTORY,), typed, FieldTimeContext(app.state.clock_ms))
    return values.get(_DIRECTORY.name, current)


async def _run_restore_form(app: DialogHost, offered: Values) -> None:
    title = "Restore a topic"
    backup: VerifiedBackup | None = None

    async def verify(change: RestoreTopic) -> RestoreTopic:
        """Verify the file, unless that was done before the user returned to the form."""
        nonlocal backup
        if backup is None or (backup.path, backup.stamp) != (change.file, file_stamp(change.file)):
            start = partial(verify_backup, change.file)
            backup = await run_with_progress(app, title, f"Verifying {change.file}", start)
        return change.with_backup(backup)

    await show_change_form(app, RestoreTopicOperation(), {}, title, offered=offered, finish=verify)
