"""Soft-deletes or permanently deletes schemas. A soft-deleted schema can be registered again under the same ID.

Confluent's registry only permanently deletes schemas that are already soft-deleted, so that takes two requests.
"""

import asyncio
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import Confirmation, DocumentedChange
from ktui.adapters.changes.evidence import ChangeEvidence, Proof, acknowledged_evidence
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions, unchanged
from ktui.adapters.changes.schemas.schema_operation import SchemaChange, SchemaOperation
from ktui.adapters.changes.topics.configs import mask_secret_config
from ktui.adapters.common.errors import AdapterError, ConfigError, NothingToDoError, RequestError
from ktui.adapters.common.formats import plural
from ktui.adapters.common.parsing.fields import Field, parse_whole_number
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.records.decoding.registry_client import RegistryEndpointError, RegistryNotFoundError
from ktui.adapters.schemas.subjects import (
    NotInRegistryError,
    RegistryStatusError,
    SubjectConfig,
    SubjectVersion,
    call_registry,
    format_ranges,
)
from ktui.frozen import frozen

_MAX_CONCURRENT_REQUESTS: Final = 8


@frozen
class DeleteSchema(SchemaChange):
    """A request to delete one version of a subject, or all versions if `version` is None.

    `for_good` makes the deletion permanent.
    """

    subject: str
    version: int | None = None
    for_good: bool = False
    numbers: tuple[int, ...] | None = None
    """The version numbers that the plan covers."""
    erased_config: Mapping[str, object] | None = field(default=None, compare=False)
    """The subject's config without its secrets, if the deletion erases one. Set during planning."""

    @property
    def text(self) -> str:
        """Return the subject's name for messages, with the version if there is one."""
        return self.subject if self.version is None else str(SubjectVersion(self.subject, self.version))

    def remaining_versions(self, *, with_deleted: bool) -> tuple[int, ...]:
        """Return the selected versions that the registry still has. This blocks, so run it in a thread."""
        try:
            numbers = self.registry.version_numbers(self.subject, with_deleted=with_deleted)
        except RegistryNotFoundError:
            return ()
        return tuple(number for number in numbers if self.version in (None, number))

    async def affected_versions(self) -> tuple[int, ...]:
        """Return the versions that the deletion applies to.

        Soft-deleted versions are included if the deletion is permanent or no other version is left.
        """
        active = await call_registry(partial(self.remaining_versions, with_deleted=False))
        if active and not self.for_good:
            return active
        return await call_registry(partial(self.remaining_versions, with_deleted=True)) or active

    async def find_referrer(self, numbers: Sequence[int]) -> SubjectVersion | None:
        """Return a schema that references one of these versions and is not being deleted, or None.

        Registries are slow, so several versions are queried concurrently.
        """
        semaphore = asyncio.Semaphore(_MAX_CONCURRENT_REQUESTS)

        async def fetch_referrers(number: int) -> tuple[SubjectVersion, ...]:
            async with semaphore:
                return await call_registry(partial(self._referrers, number))

        results = await asyncio.gather(*map(fetch_referrers, numbers))
        surviving = (
            referrer
            for referrers in results
            for referrer in referrers
            if self.version is not None or referrer.subject != self.subject
        )
        return next(surviving, None)

    def _referrers(self, number: int) -> tuple[SubjectVersion, ...]:
        """Return the schemas that reference one version of the subject."""
        try:
            return self.registry.referenced_by(SubjectVersion(self.subject, number))
        except RegistryEndpointError:
            return ()  # Before Confluent 5.5 there are no references.


class DeleteSchemaOperation(SchemaOperation[DeleteSchema]):
    """The operation that soft-deletes or permanently deletes a subject or one of its versions."""

    name = "delete-schema"
    change = DeleteSchema
    documented_changes = (DocumentedChange("delete schemas", "schema delete"),)
    done = "deleted"
    fields = (
        Field("subject", "Subject", metavar="SUBJECT", is_needed=True, is_here=True),
        Field("version", "Version", metavar="[VERSION]", read=parse_whole_number, hint="empty: all versions"),
        Field("for_good", "Permanent",
              "Also delete the schema ID. Records written with it can no longer be decoded.", option="--permanent",
              is_flag=True, hint="yes: records that use the schema can no longer be decoded"),
    )  # fmt: skip
    confirm_option = ("SUBJECT", "Confirm without a prompt by repeating the subject name.")

    def check(self, change: DeleteSchema) -> None:
        """Raise ConfigError if the version is 0."""
        if change.version == 0:
            raise ConfigError("Version 0 does not exist. Versions start at 1.")

    def confirmation(self, change: DeleteSchema) -> Confirmation:
        return Confirmation.name(change.subject)

    def command_args(self, change: DeleteSchema) -> tuple[str, ...]:
        version = () if change.version is None else (str(change.version),)
        permanently = ("--permanent",) if change.for_good else ()
        confirmed = ("--confirm", change.subject, "--schema-registry", change.registry.url)
        return ("schema", "delete", Positional(change.subject), *version, *permanently, *confirmed)

    async def plan(self, context: PlanContext, change: DeleteSchema) -> PlanDraft:
        prefix = f"{change.text} was not deleted"
        whole_subject = replace(change, version=None)
        all_active = await call_registry(partial(whole_subject.remaining_versions, with_deleted=False))
        active = tuple(number for number in all_active if change.version in (None, number))
        versions = await change.affected_versions()
        if not versions:
            raise RequestError(404, "NOT_IN_REGISTRY", f"{prefix}: it is not in the registry.")
        read_config = call_registry(partial(change.registry.subject_config, change.subject))
        config = await best_effort(read_config, within_s=context.target.timeout_s)
        alias_warnings = _check_not_an_alias(change, config)
        if not active and not change.for_good:
            raise NothingToDoError(
                f"{prefix}: it is already soft-deleted and can only be deleted permanently."
            )
        referrer = await best_effort(change.find_referrer(versions), within_s=context.target.timeout_s)
        if change.registry.deletes_only_permanently and not change.for_good and referrer in (None, UNKNOWN):
            text = (
                f"{prefix}: this registry only supports permanent deletion (--permanent), after which records "
                "written with the schema can no longer be decoded."
            )
            raise PreconditionError("ONLY_FOR_GOOD", text)
        if referrer is UNKNOWN and change.for_good:
            text = f"{prefix}: the registry did not report whether other schemas reference it."
            raise PreconditionError("REFERENCES_UNKNOWN", text)
        lost_settings = config.settings if config is not UNKNOWN and active == all_active else {}
        erased = _without_secrets(lost_settings) if lost_settings else None
        change = replace(change, numbers=versions, erased_config=erased)
        path = change.subject if change.version is None else f"{change.subject}/versions/{change.version}"
        draft = PlanDraft(
            change,
            request=f"DELETE /subjects/{path}{'?permanent=true' if change.for_good else ''}",
            receiver=change.registry.url,
            undo=_undo_text(change),
            facts=(f"{change.subject}   {plural(len(versions), 'version')} {format_ranges(versions)}",),
            warnings=(*_warnings(change, referrer, lost_settings), *alias_warnings),
            preconditions=(_unreferenced(change, versions, unknown_to_none(referrer)),),
        )
        return await self.checked(context, draft)

    def parameters(self, plan: ChangePlan, change: DeleteSchema) -> Mapping[str, object]:
        erased = {"config": change.erased_config} if change.erased_config else {}
        return {**super().parameters(plan, change), **erased}

    def preconditions(self, change: DeleteSchema) -> Preconditions:
        not_done = f"{change.text} was not deleted"
        yield unchanged("versions", change.numbers, lambda _: change.affected_versions(), not_done)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteSchema) -> ChangeEvidence:
        active = await call_registry(partial(change.remaining_versions, with_deleted=False))
        context.report_sent(plan)
        deleted, lost = await _send_delete(context, change, is_permanent=False) if active else ((), None)
        no_versions: tuple[int, ...] = ()
        if change.for_good and lost is not None:
            is_deleted = await context.wait_for_proof(
                Proof(
                    no_versions, lambda: call_registry(partial(change.remaining_versions, with_deleted=False))
                ),
                backs_off=True,
            )
            lost = None if is_deleted else lost
        if change.for_good and lost is None:
            try:
                _, lost = await _send_delete(context, change, is_permanent=True)
            except AdapterError as error:
                if not active:
                    raise
                return acknowledged_evidence(
                    f"{change.text} was soft-deleted, but permanent deletion failed: {error}", is_whole=False
                )

        permanently = " permanently" if change.for_good else ""
        unplanned = sorted({*deleted} - {*(change.numbers or deleted)})
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(
                Proof(
                    no_versions,
                    lambda: call_registry(partial(change.remaining_versions, with_deleted=change.for_good)),
                ),
                backs_off=lost is not None,
            ),
            done=f"Deleted {change.text}{permanently}.",
            unknown=f"It is unknown whether {change.text} was deleted{permanently}.",
            unconfirmed=f"The registry accepted the request, but has not yet deleted {change.text}{permanently}.",
            notes=(f"Versions registered during the deletion were also deleted: {format_ranges(unplanned)}.",)
            if unplanned
            else (),
        )


def _warnings(
    change: DeleteSchema, referrer: object, lost_settings: Mapping[str, object] | None
) -> Iterator[str]:
    if change.for_good:
        yield "Records written with this schema can no longer be decoded once it is deleted."
    if referrer is UNKNOWN:
        yield "The registry did not report whether other schemas reference this schema."
    # Confluent's registry does this on a soft deletion up to 8.0, and on a permanent one after that.
    erasure = f"No version will be left, so the registry may also erase the config of {change.subject}"
    if lost_settings is None:
        yield f"{erasure}, which could not be read."
    elif change.erased_config:
        yield f"{erasure}: {json.dumps(change.erased_config)}"


def _undo_text(change: DeleteSchema) -> str:
    text = "not possible." if change.for_good else "Register the same schema again. It will get the same ID."
    if not change.erased_config:
        return text
    return f"{text} To restore the subject's config, set it to {json.dumps(change.erased_config)}"


def _without_secrets(settings: Mapping[str, object]) -> dict[str, object]:
    """Mask the secrets in a config. The parameters of an encryption rule can hold credentials."""

    def masked(key: str, value: object) -> object:
        if isinstance(value, Mapping):
            return _without_secrets(value)
        if isinstance(value, list):
            return [masked(key, item) for item in value]
        return mask_secret_config(key, value, ()) if isinstance(value, str) else value

    return {key: masked(key, value) for key, value in settings.items()}


def _check_not_an_alias(change: DeleteSchema, config: SubjectConfig | Unknown) -> tuple[str, ...]:
    """Refuse to delete through an alias, and return a warning if a soft deletion may go through one.

    The guards and the confirmation would cover only the alias, while the registry deletes its target.
    """
    target = UNKNOWN if config is UNKNOWN else config.alias_target
    if target is UNKNOWN and change.for_good:
        text = (
            f"{change.text} was not deleted: the registry did not report whether it is an alias. Try again."
        )
        raise PreconditionError("ALIAS_UNKNOWN", text)
    if target is UNKNOWN:
        return (f"The registry did not report whether {change.subject} is an alias of another subject.",)
    if target is not None:
        text = (
            f"{change.text} was not deleted: {change.subject} is an alias, so the registry would delete from "
            f"{target} instead. To do that, specify {target} as the subject."
        )
        raise PreconditionError("SUBJECT_IS_ALIAS", text)
    return ()


def _unreferenced(change: DeleteSchema, versions: Sequence[int], seen: object) -> Precondition[object]:
    def check(referrer: object) -> None:
        if referrer is not None:
            text = f"{change.text} was not deleted: it is referenced by {referrer}."
            raise RequestError(422, "REFERENCE_EXISTS", text)

    return Precondition("references", seen, lambda _: change.find_referrer(versions), check, is_advisory=True)


async def _send_delete(
    context: ApplyContext, change: DeleteSchema, *, is_permanent: bool
) -> tuple[tuple[int, ...], str | None]:
    """Send one delete request, and return the deleted versions and the reason if the response was lost."""
    send = partial(change.registry.delete, change.subject, change.version, for_good=is_permanent)
    try:
        deleted, lost = await context.await_response(call_registry(send))
    except NotInRegistryError:
        # Another client deleted it first, or the registry has only one kind of deletion. The caller checks what
        # remains.
        return (), None
    except RegistryStatusError as error:
        raise PreconditionError("REFUSED", f"{change.text} was not deleted: {error}") from None
    return deleted or (), lost
