"""Decodes the bit fields in which brokers report a principal's authorized operations (KIP-430).

Bit n stands for the ACL operation with code n.
"""

from typing import Final

from ktui.adapters.client.protocol.acl_operation import AclOperation

__all__ = ["OPERATIONS_OMITTED", "AclOperation", "decode_authorized_operations"]

OPERATIONS_OMITTED: Final = -(2**31)
"""The value that means that the operations were not requested, or that the broker is too old to report them."""


_FIRST_BIT: Final = 3
"""Codes 0 to 2 are UNKNOWN, ANY and ALL (`AclOperation`), which are not operations of their own."""


def decode_authorized_operations(bits: int) -> frozenset[AclOperation] | None:
    """Return the operations in a bit field, or None if the broker omitted them.

    An empty set means that the principal may not describe the resource, so the others are hidden (`KafkaApis`).
    """
    if bits == OPERATIONS_OMITTED:
        return None
    return frozenset(operation for bit, operation in enumerate(AclOperation, _FIRST_BIT) if bits >> bit & 1)
