"""An outdated keytab counts as rejected credentials, because retries may lock the account."""

from collections.abc import Generator

import pytest

from ktui.adapters.client.authentication import kerberos
from ktui.adapters.client.authentication.kerberos import KerberosAuthenticator
from ktui.adapters.client.authentication.oauth import TokenError, TokenRejectedError
from ktui.adapters.client.authentication.security import KerberosLogin


@pytest.mark.parametrize(
    ("keytab", "message", "is_refusal"),
    [
        ("ktui.keytab", "Preauthentication failed", True),
        ("ktui.keytab", "Cannot contact any KDC for realm 'HERE'", False),
        (None, "Client's credentials have been revoked", False),
    ],
)
async def test_kerberos_error_counts_as_rejected_credentials_only_if_the_keytab_was_rejected(
    keytab: str | None, message: str, is_refusal: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    def talk(*_: object) -> Generator[tuple[bytes, bool], bytes | None]:
        raise RuntimeError(f"Major (851968): Unspecified. Minor (2529638936): {message}")
        yield b"", True

    monkeypatch.setattr(kerberos, "_gssapi_exchange", talk)
    with pytest.raises(TokenError, match=f"cannot get a Kerberos ticket: {message}") as caught:
        await KerberosAuthenticator(KerberosLogin("kafka", keytab), "b1").step(None)
    assert isinstance(caught.value, TokenRejectedError) is is_refusal
