"""What a principal may do, as brokers tell it in bit fields (KIP-430): bit n stands for AclOperation n."""

from __future__ import annotations

from typing import Final

from ktui.adapters.client.protocol.acl_operation import AclOperation

__all__ = ["NOT_TOLD", "AclOperation", "operations_of"]

NOT_TOLD: Final = -(2**31)
"""The broker was not asked, or is too old to tell."""


_FIRST_BIT: Final = 3
"""Codes 0 to 2 are UNKNOWN, ANY and ALL (`AclOperation`), which are not operations of their own."""


def operations_of(bits: int) -> frozenset[AclOperation] | None:
    """The operations of a bit field; None when it was not told.

    None of them: the principal may not Describe it, and so the others are not told (`KafkaApis`).
    """
    if bits == NOT_TOLD:
        return None
    return frozenset(which for bit, which in enumerate(AclOperation, _FIRST_BIT) if bits >> bit & 1)
