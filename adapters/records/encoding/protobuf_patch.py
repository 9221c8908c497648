"""Applies an edit to a Protobuf message, keeping what its JSON does not show, such as fields that the schema lacks."""

from typing import Any

from google.protobuf.unknown_fields import UnknownFieldSet

from ktui.adapters.records.encoding.edits import align_items
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path
from ktui.adapters.records.encoding.protobuf_fields import find_field, is_map, is_well_known_type


def patch_message(message: Any, shown: Any, edited: Any, before: Any, after: Any, path: str = "") -> None:
    """Change `message` in place. `shown` is built from its JSON `before`, and `edited` from the edited JSON `after`.

    `after` comes from `restore_unchanged`. Raises `SchemaMismatchError` if the edit would lose other data.
    """
    if after is before:
        return
    if _is_shown_whole(message, shown):
        message.CopyFrom(edited)
        return
    if is_well_known_type(message.DESCRIPTOR) or not (isinstance(before, dict) and isinstance(after, dict)):
        raise _loss(path)
    unknown = {each.field_number for each in UnknownFieldSet(message)}
    # A field that the edit names in another spelling is removed first, and then added.
    for name in (*(name for name in before if name not in after), *after):
        if name in before and name in after and after[name] is before[name]:
            continue
        field = find_field(message.DESCRIPTOR, name)
        inner_path = field_path(path, name)
        # A value that does not fit its field is kept as unknown, and would override the edit.
        if field is None or field.number in unknown:
            raise _loss(inner_path)
        if name not in before and field.name in before and field.message_type is not None:
            raise SchemaMismatchError(inner_path, f"edit this field as {field.name}")
        if field.message_type is None or before.get(name) is None or after.get(name) is None:
            _replace_field(message, edited, field)
            continue
        versions = tuple(getattr(each, field.name) for each in (message, shown, edited))
        if not field.is_repeated:
            patch_message(versions[0], versions[1], versions[2], before[name], after[name], inner_path)
        elif not is_map(field):
            _patch_list(versions, before[name], after[name], inner_path)
        elif field.message_type.fields_by_name["value"].message_type is not None:
            _patch_map(versions, before[name], after[name], inner_path)
        else:
            _replace_field(message, edited, field)


def _replace_field(message: Any, edited: Any, field: Any) -> None:
    message.ClearField(field.name)
    value = next((value for each, value in edited.ListFields() if each.number == field.number), None)
    if value is None:
        return
    if field.is_repeated:
        getattr(message, field.name).MergeFrom(value)
    elif field.message_type is not None:
        getattr(message, field.name).CopyFrom(value)
    else:
        setattr(message, field.name, value)


def _patch_list(versions: tuple[Any, ...], before: Any, after: Any, path: str) -> None:
    items, shown, edited = versions
    sources = align_items(after, before)
    for removed in set(range(len(before))).difference(sources):
        # A new item may be this one after a large edit, and an equal item may be the one that was removed.
        is_unclear = None in sources or before[removed] in after
        if is_unclear and not all(
            _is_shown_whole(items[index], shown[index])
            for index, item in enumerate(before)
            if index == removed or item == before[removed]
        ):
            raise _loss(f"{path}[{removed}]")
    patched = []
    for index, source in enumerate(sources):
        item = type(edited[index])()
        item.CopyFrom(edited[index] if source is None else items[source])
        if source is not None:
            patch_message(
                item, shown[source], edited[index], before[source], after[index], f"{path}[{index}]"
            )
        patched.append(item)
    del items[:]
    items.extend(patched)


def _patch_map(versions: tuple[Any, ...], before: Any, after: Any, path: str) -> None:
    entries, shown, edited = versions
    added = set(edited) - set(entries)
    for key in set(entries) - set(edited):
        if added and not _is_shown_whole(entries[key], shown[key]):  # The key may have been renamed.
            raise _loss(field_path(path, str(key)))
        del entries[key]
    for key in edited:
        name = str(key).lower() if isinstance(key, bool) else str(key)
        if key in added:
            entries[key].CopyFrom(edited[key])
        elif name in after:
            patch_message(
                entries[key], shown[key], edited[key], before[name], after[name], field_path(path, name)
            )
        else:
            raise _loss(field_path(path, name))


def _is_shown_whole(message: Any, shown: Any) -> bool:
    stored, rebuilt = (each.SerializePartialToString(deterministic=True) for each in (message, shown))
    return bool(stored == rebuilt)


def _loss(path: str) -> SchemaMismatchError:
    return SchemaMismatchError(
        path,
        "the edit would lose data that the decoded JSON does not show. Use the producer's version of the schema",
    )
