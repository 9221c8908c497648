"""Parses the PKCS12 format (RFC 7292): lists of keys and certificates, each optionally encrypted, and a MAC.

A file without a MAC, such as the `cacerts` of recent JDKs, has no integrity check. If it is also unencrypted, the
password is ignored.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.client.authentication.der import Element, parse_der
from ktui.adapters.client.authentication.java_stores.encryption import decrypt, verify_mac
from ktui.adapters.client.authentication.java_stores.model import (
    Certificate,
    JavaStore,
    KeyEntry,
    PasswordError,
    StoreError,
    WorkBudget,
    check_entry_count,
    parse_certificate,
)
from ktui.frozen import frozen

_DATA: Final = "1.2.840.113549.1.7.1"
_ENCRYPTED_DATA: Final = "1.2.840.113549.1.7.6"
_KEY_BAG: Final = "1.2.840.113549.1.12.10.1.1"
_ENCRYPTED_KEY_BAG: Final = "1.2.840.113549.1.12.10.1.2"
_CERTIFICATE_BAG: Final = "1.2.840.113549.1.12.10.1.3"
_FRIENDLY_NAME: Final = "1.2.840.113549.1.9.20"
_LOCAL_KEY_ID: Final = "1.2.840.113549.1.9.21"
_JAVA_TRUSTED: Final = "2.16.840.1.113894.746875.1.1"
_MAX_CHAIN_LENGTH: Final = 16


@frozen
class _Bag:
    """A key or a certificate, with the attributes that pair the two."""

    kind: str
    value: bytes
    alias: str
    key_id: bytes
    is_trusted: bool


def parse_pkcs12(data: bytes, password: str | None) -> JavaStore:
    """Parse a PKCS12 file. As in Java, its integrity is checked only if there is a password.

    Raises PasswordError, StoreError or DerError.
    """
    budget = WorkBudget()
    root = parse_der(data)
    content = _plain_content(root[1])
    if password is not None and len(root.children) > 2 and not verify_mac(root[2], content, password, budget):
        raise PasswordError
    return _pair_bags(list(_read_bags(parse_der(content), password or "", budget)))


def _plain_content(content_info: Element) -> bytes:
    """Return the data in a ContentInfo. Raises StoreError if it is protected with a key pair."""
    if content_info[0].oid() != _DATA:
        raise StoreError("is damaged, or is protected with a public key instead of a password")
    return content_info[1][0].octets()


def _read_bags(safes: Element, password: str, budget: WorkBudget) -> Iterator[_Bag]:
    """Yield the keys and certificates of each safe, skipping secret keys and revocation lists."""
    check_entry_count(len(safes.children))
    count = 0
    for safe in safes.children:
        if safe[0].oid() == _ENCRYPTED_DATA:
            encrypted = safe[1][0][1]
            content = decrypt(encrypted[1], encrypted[2].octets(), password, budget)
            if content is None:
                raise PasswordError
        else:
            content = _plain_content(safe)
        bags = parse_der(content).children
        count += len(bags)
        check_entry_count(count)
        for bag in bags:
            if bag[0].oid() in (_KEY_BAG, _ENCRYPTED_KEY_BAG, _CERTIFICATE_BAG):
                yield _parse_bag(bag)


def _parse_bag(bag: Element) -> _Bag:
    """Parse a SafeBag that holds a key or a certificate."""
    kind = bag[0].oid()
    value = bag[1][0]
    listed = bag[2].children if len(bag.children) > 2 else ()
    attributes = {attribute[0].oid(): attribute[1].octets() for attribute in listed}
    return _Bag(
        kind,
        value[1][0].octets() if kind == _CERTIFICATE_BAG else value.encoded,
        alias=attributes.get(_FRIENDLY_NAME, b"").decode("utf-16-be", errors="replace"),
        key_id=attributes.get(_LOCAL_KEY_ID, b""),
        is_trusted=_JAVA_TRUSTED in attributes,
    )


def _pair_bags(bags: Sequence[_Bag]) -> JavaStore:
    """Give each key its certificate chain, and collect the trusted certificates.

    Java trusts only certificates with its own attribute, which OpenSSL does not write. If a store has no key and no
    such certificate, it can only be a truststore from another tool, so all its certificates are trusted.
    """
    certificates = [(bag, parse_certificate(bag.value)) for bag in bags if bag.kind == _CERTIFICATE_BAG]
    key_bags = [bag for bag in bags if bag.kind != _CERTIFICATE_BAG]
    by_subject = {certificate.subject: certificate for _, certificate in reversed(certificates)}
    by_key_id = {bag.key_id: certificate for bag, certificate in reversed(certificates) if bag.key_id}
    by_alias = {bag.alias: certificate for bag, certificate in reversed(certificates) if bag.alias}
    first = certificates[0][1] if certificates and len(key_bags) == 1 else None
    keys = [
        KeyEntry(bag.alias or str(number), _build_chain(leaf, by_subject), bag.value, bag.kind != _KEY_BAG)
        for number, bag in enumerate(key_bags, 1)
        if (leaf := by_key_id.get(bag.key_id) or by_alias.get(bag.alias) or first)
    ]
    trusts_all = not key_bags and not any(bag.is_trusted for bag in bags)
    trusted = (certificate for bag, certificate in certificates if bag.is_trusted or trusts_all)
    return JavaStore(tuple(keys), tuple(trusted))


def _build_chain(leaf: Certificate, by_subject: Mapping[bytes, Certificate]) -> tuple[Certificate, ...]:
    """Return a certificate followed by its issuers, as far as the store has them."""
    chain = [leaf]
    while len(chain) < _MAX_CHAIN_LENGTH and chain[-1].issuer != chain[-1].subject:
        issuer = by_subject.get(chain[-1].issuer)
        if issuer is None or issuer in chain:
            break
        chain.append(issuer)
    return tuple(chain)
