"""A bounded ASN.1 parser for certificates and key stores (X.690).

Besides DER, it accepts the indefinite lengths and segmented strings that Bouncy Castle writes into PKCS12 files.
"""

from typing import Final

from ktui.frozen import frozen

INTEGER: Final = 0x02
OBJECT_IDENTIFIER: Final = 0x06
SEQUENCE: Final = 0x30
_CONSTRUCTED: Final = 0x20
_INDEFINITE: Final = 0x80
_MAX_DEPTH: Final = 24
_MAX_ELEMENTS: Final = 60_000
_MAX_SCALAR_BYTES: Final = 32


class DerError(ValueError):
    """Raised when data is not the expected ASN.1 structure."""


@frozen(eq=False)
class Element:
    """An ASN.1 element, as offsets into the parsed data. Accessors raise DerError if it has another shape."""

    tag: int
    children: tuple[Element, ...]
    data: bytes
    start: int
    content_start: int
    end: int

    def __repr__(self) -> str:
        return f"Element(tag={self.tag:#x})"  # The data may hold a private key.

    def __getitem__(self, index: int) -> Element:
        if index >= len(self.children):
            raise DerError("a field is missing")
        return self.children[index]

    @property
    def encoded(self) -> bytes:
        """Return the whole element, including its tag and length."""
        return self.data[self.start : self.end]

    def octets(self) -> bytes:
        """Return the content of a string, joining its segments if it has any."""
        if self.tag & _CONSTRUCTED:
            return b"".join(child.octets() for child in self.children)
        return self.data[self.content_start : self.end]

    def integer(self) -> int:
        """Return the value of a small INTEGER."""
        return int.from_bytes(self._scalar(INTEGER), "big", signed=True)

    def oid(self) -> str:
        """Return an OBJECT IDENTIFIER in dotted notation."""
        arcs = [0]
        for byte in self._scalar(OBJECT_IDENTIFIER):
            arcs[-1] = arcs[-1] << 7 | byte & 0x7F
            if byte < 0x80:
                arcs.append(0)
        root = min(arcs[0] // 40, 2)
        return ".".join(map(str, (root, arcs[0] - 40 * root, *arcs[1:-1])))

    def _scalar(self, tag: int) -> bytes:
        if self.tag != tag or not 0 < self.end - self.content_start <= _MAX_SCALAR_BYTES:
            raise DerError("a field has the wrong type")
        return self.octets()


def parse_der(data: bytes) -> Element:
    """Parse the element at the start of the data. Raises DerError if it is truncated, too deep or too large."""
    remaining = _MAX_ELEMENTS

    def parse(start: int, limit: int, depth: int) -> Element:
        nonlocal remaining
        remaining -= 1
        if remaining < 0 or depth > _MAX_DEPTH:
            raise DerError("the structure is too complex")
        tag, content_start, end = _read_header(data, start, limit)
        children: list[Element] = []
        position = content_start
        if end is None:
            while not data.startswith(b"\0\0", position, limit):
                children.append(parse(position, limit, depth + 1))
                position = children[-1].end
            end = position + 2
        elif tag & _CONSTRUCTED:
            while position < end:
                children.append(parse(position, end, depth + 1))
                position = children[-1].end
        return Element(tag, tuple(children), data, start, content_start, end)

    return parse(0, len(data), 0)


def _read_header(data: bytes, start: int, limit: int) -> tuple[int, int, int | None]:
    """Return an element's tag, and the start and end of its content. The end is None if the length is indefinite."""
    if start + 2 > limit:
        raise DerError("the data is truncated")
    tag = data[start]
    length = data[start + 1]
    position = start + 2
    if length == _INDEFINITE and tag & _CONSTRUCTED:
        return tag, position, None
    if length >= _INDEFINITE:
        width = length - _INDEFINITE
        length = int.from_bytes(data[position : position + width], "big")
        position = position + width
    if position + length > limit:
        raise DerError("the data is truncated")
    return tag, position, position + length
