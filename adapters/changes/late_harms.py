"""Confirms and audits the harms that a plan cannot predict, because they depend on a stream of input."""

import asyncio
import shlex
from collections.abc import Callable, Sequence
from dataclasses import replace

from ktui.adapters.changes.audit import AuditIntent, AuditLog
from ktui.adapters.changes.change import Confirmation
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harms import AskAboutHarms, Harm, unconfirmed_harms, without_absent_harms
from ktui.adapters.common.errors import GuardError


class LateHarms:
    """The harms that an operation meets while it is applied."""

    def __init__(
        self, audit: AuditLog, intent: AuditIntent, confirmation: Callable[[Sequence[Harm]], Confirmation]
    ) -> None:
        self.intent = intent
        """The change's audit entry, with every harm that has been confirmed."""
        self._audit = audit
        self._confirmation = confirmation

    async def accept(self, harms: Sequence[Harm], ask: AskAboutHarms) -> None:
        """Return once the harms are confirmed and in the audit log. Raises `GuardError` otherwise."""
        new = unconfirmed_harms(harms, self.intent.harms)
        if not new:
            return
        confirmation = self._confirmation(new)
        typed = without_absent_harms(await ask(new, confirmation), confirmation)
        if confirmation.rejection_reason(typed) is not None:
            raise GuardError(
                GuardName.NAME,
                "Stopped, because the risk was not confirmed. To accept it, add "
                f"--confirm {shlex.quote(confirmation.expected)}.",
            )
        intent = replace(self.intent, harms=(*self.intent.harms, *new))
        await asyncio.to_thread(self._audit.write_intent, intent)
        self.intent = intent
