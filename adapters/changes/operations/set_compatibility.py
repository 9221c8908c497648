"""Sets the compatibility level of one subject, or the global level for all subjects without their own."""

from dataclasses import replace
from functools import partial

from ktui.adapters.changes.change import YES, Confirmation, DocumentedChange
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Preconditions, unchanged
from ktui.adapters.changes.schemas.schema_operation import ALL_SUBJECTS, SchemaChange, SchemaOperation
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.schemas.compatibility_levels import COMPATIBILITY_LEVELS, INHERITED, NO_COMPATIBILITY
from ktui.adapters.schemas.subjects import NotInRegistryError, RegistryStatusError, call_registry
from ktui.frozen import frozen


@frozen
class SetCompatibility(SchemaChange):
    """A request to set a compatibility level. `rule` is one of `COMPATIBILITY_LEVELS`, or `INHERITED` to use the
    global level.
    """

    rule: str
    before: str | None = None
    """The compatibility level when the plan was made."""

    @property
    def text(self) -> str:
        """Return the subject's name for messages, or "all subjects" for the global level."""
        return self.subject or ALL_SUBJECTS

    def read_current_level(self) -> str:
        """Read the current compatibility level from the registry. This blocks, so run it in a thread."""
        if self.subject is None:
            return self.registry.global_compatibility()
        return self.registry.subject_compatibility(self.subject) or INHERITED


class SetCompatibilityOperation(SchemaOperation[SetCompatibility]):
    """The operation that sets or removes a compatibility level in a schema registry."""

    name = "set-compatibility"
    change = SetCompatibility
    documented_changes = (DocumentedChange("set the compatibility level", "schema compatibility"),)
    done = "changed"
    fields = (
        Field("subject", "Subject", metavar="[SUBJECT]", is_here=True),
        Field("is_for_all", "For all subjects", is_flag=True, is_for_form=True,
              hint="yes: set the global compatibility level"),
        Field("rule", "Compatibility",
              f"Set the level to one of {', '.join(COMPATIBILITY_LEVELS)}, "
              f"or to {INHERITED} to use the global level.", option="--set",
              metavar="LEVEL", choices=(*COMPATIBILITY_LEVELS, INHERITED), hint=f"{INHERITED}: use the global level"),
    )  # fmt: skip
    confirm_option = (
        "TEXT",
        f"Confirm a change to the global level without a prompt by passing '{ALL_SUBJECTS}'.",
    )

    def build_change(self, values: Values) -> SetCompatibility:
        return SetCompatibility(
            values["registry"], None if values["is_for_all"] else values["subject"], values["rule"]
        )

    def check(self, change: SetCompatibility) -> None:
        """Raise ConfigError if the level is not valid for this subject or registry."""
        known = COMPATIBILITY_LEVELS if change.subject is None else (*COMPATIBILITY_LEVELS, INHERITED)
        if change.rule not in known:
            raise ConfigError(
                f"{change.rule} is not a valid compatibility level for {change.text}. Use one of: "
                f"{', '.join(known)}."
            )
        if change.subject is not None and change.rule == NO_COMPATIBILITY and change.registry.is_apicurio:
            raise ConfigError(
                f"Apicurio supports {NO_COMPATIBILITY} only as the global level. Use {INHERITED} to inherit the global "
                "level."
            )

    def confirmation(self, change: SetCompatibility) -> Confirmation:
        return Confirmation.phrase(ALL_SUBJECTS) if change.subject is None else YES

    def command_args(self, change: SetCompatibility) -> tuple[str, ...]:
        subject = ("--confirm", ALL_SUBJECTS) if change.subject is None else (Positional(change.subject),)
        return (
            "schema",
            "compatibility",
            *subject,
            "--set",
            change.rule,
            "--schema-registry",
            change.registry.url,
        )

    async def plan(self, context: PlanContext, change: SetCompatibility) -> PlanDraft:
        current = await call_registry(change.read_current_level)
        if current == change.rule:
            raise NothingToDoError(
                f"Nothing was changed: the compatibility level of {change.text} is already {current}."
            )
        if change.rule == INHERITED:
            await _check_no_settings_are_lost(change)
        global_level = await call_registry(change.registry.global_compatibility)
        warnings = []
        if change.rule == NO_COMPATIBILITY:
            warnings.append(
                "This allows any schema to be registered, including schemas that break consumers."
            )
        if change.subject is not None and not await _subject_exists(change):
            warnings.append(f"{change.subject} is not in the registry yet.")
        if change.subject is None and context.target.protected_topics:
            topics = ", ".join(context.target.protected_topics)
            warnings.append(
                f"This also applies to subjects of protected topics ({topics}) that have no compatibility "
                "level of their own."
            )

        def describe(rule: str) -> str:
            return f"{global_level} (global level)" if rule == INHERITED else rule

        return PlanDraft(
            replace(change, before=current),
            request=f"PUT /config{'' if change.subject is None else f'/{change.subject}'}: {change.rule}",
            receiver=change.registry.url,
            undo=format_ktui_command(self.command_args(replace(change, rule=current)), context.target),
            facts=(f"{change.text}   {describe(current)} → {describe(change.rule)}",),
            warnings=tuple(warnings),
        )

    def preconditions(self, change: SetCompatibility) -> Preconditions:
        read = partial(call_registry, change.read_current_level)
        not_done = f"{change.text} was not changed"
        yield unchanged("compatibility level", change.before, lambda _: read(), not_done)

    async def apply(
        self, context: ApplyContext, plan: ChangePlan, change: SetCompatibility
    ) -> ChangeEvidence:
        context.report_sent(plan)
        level = None if change.rule == INHERITED else change.rule
        try:
            _, lost = await context.await_response(
                call_registry(partial(change.registry.set_compatibility, change.subject, level))
            )
        except (RegistryStatusError, NotInRegistryError) as error:
            hint = (
                ""
                if level
                else " Before Confluent 7, a subject's compatibility level cannot be removed. Set an explicit "
                "level instead."
            )
            raise PreconditionError("REFUSED", f"{change.text} was not changed: {error}.{hint}") from None

        return ChangeEvidence(
            lost,
            await context.wait_for_proof(
                Proof(change.rule, lambda: call_registry(change.read_current_level)),
                backs_off=lost is not None,
            ),
            done=f"Set the compatibility level of {change.text} to {level or 'the global level'}.",
            unknown=f"It is unknown whether {change.text} was changed.",
            unconfirmed=f"The registry accepted {change.rule}, but does not report it yet.",
        )


async def _check_no_settings_are_lost(change: SetCompatibility) -> None:
    """Raise RequestError if removing the subject's level would also remove its other settings.

    Registries before Confluent 8 delete them together.
    """
    other_settings = await call_registry(partial(change.registry.other_config_keys, change.subject or ""))
    if other_settings and not await call_registry(change.registry.can_reset_compatibility):
        text = (
            f"{change.text} was not changed: before Confluent 8, removing a compatibility level also removes "
            f"{', '.join(other_settings)}. Set an explicit level instead."
        )
        raise PreconditionError("MORE_THAN_A_RULE", text)


async def _subject_exists(change: SetCompatibility) -> bool:
    try:
        await call_registry(partial(change.registry.version_numbers, change.subject or ""))
    except NotInRegistryError:
        return False
    return True
