"""Decompresses LZ4 messages of format 0, whose frames have a header checksum that LZ4 libraries reject.

Kafka included the frame's magic number in the checksum (KAFKA-3160, `KafkaLZ4BlockInputStream`). Once that is
corrected, the frame is standard LZ4.
"""

from typing import Final

from ktui.adapters.client.protocol.compression import LZ4, decompress
from ktui.adapters.common.errors import ProtocolError

_FLAGS_AT: Final = 4
_HAS_SIZE: Final = 0x08
_HAS_DICTIONARY: Final = 0x01
_MASK: Final = 0xFFFFFFFF
_PRIMES: Final = (2654435761, 2246822519, 3266489917, 668265263, 374761393)


def decompress_legacy_lz4(frame: memoryview) -> bytes:
    """Correct the frame's header checksum and decompress it. Raises ProtocolError or `BatchTooLargeError`."""
    data = bytearray(frame)
    if len(data) <= _FLAGS_AT:
        raise ProtocolError("an LZ4 frame is truncated")
    flags = data[_FLAGS_AT]
    end = _FLAGS_AT + 2 + 8 * bool(flags & _HAS_SIZE) + 4 * bool(flags & _HAS_DICTIONARY)
    if len(data) <= end:
        raise ProtocolError("an LZ4 frame is truncated")
    data[end] = xxh32(data[_FLAGS_AT:end]) >> 8 & 0xFF
    return decompress(LZ4, memoryview(data))


def xxh32(data: bytes | bytearray) -> int:
    """Return the unseeded xxHash32 of fewer than 16 bytes.

    >>> hex(xxh32(b"")), hex(xxh32(b"a")), hex(xxh32(b"abcde"))
    ('0x2cc5d05', '0x550d7456', '0x9738f19b')
    """
    prime1, prime2, prime3, prime4, prime5 = _PRIMES
    state = prime5 + len(data)
    aligned = len(data) & ~3
    for at in range(0, aligned, 4):
        state = (
            _rotate_left(state + int.from_bytes(data[at : at + 4], "little") * prime3, 17) * prime4 & _MASK
        )
    for byte in data[aligned:]:
        state = _rotate_left(state + byte * prime5, 11) * prime1 & _MASK
    state = (state ^ state >> 15) * prime2 & _MASK
    state = (state ^ state >> 13) * prime3 & _MASK
    return state ^ state >> 16


def _rotate_left(value: int, bits: int) -> int:
    """Rotate a 32-bit value to the left."""
    value &= _MASK
    return value << bits | value >> 32 - bits
