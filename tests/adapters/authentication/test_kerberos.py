"""An outdated keytab counts as rejected credentials, because retries may lock the account."""

from __future__ import annotations

from collections.abc import Generator

import pytest

from ktui.adapters.authentication import kerberos
from ktui.adapters.authentication.kerberos import KerberosAuthenticator
from ktui.adapters.authentication.oauth import TokenError, TokenRejectedError
from ktui.adapters.authentication.security import KerberosLogin


@pytest.mark.parametrize(
    ("keytab", "says", "is_refusal"),
    [
        ("ktui.keytab", "Preauthentication failed", True),
        ("ktui.keytab", "Cannot contact any KDC for realm 'HERE'", False),
        (None, "Client's credentials have been revoked", False),
    ],
)
async def test_kerberos_distinguishes_a_rejected_keytab_from_other_ticket_errors(
    keytab: str | None, says: str, is_refusal: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    def talk(*_: object) -> Generator[tuple[bytes, bool], bytes | None, None]:
        raise RuntimeError(f"Major (851968): Unspecified. Minor (2529638936): {says}")
        yield b"", True

    monkeypatch.setattr(kerberos, "_gssapi_exchange", talk)
    with pytest.raises(TokenError, match=f"cannot get a Kerberos ticket: {says}") as caught:
        await KerberosAuthenticator(KerberosLogin("kafka", keytab), "b1").step(None)
    assert isinstance(caught.value, TokenRejectedError) is is_refusal
