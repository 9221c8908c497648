"""Tokens for Amazon MSK: a request to AWS, signed with an identity of IAM. The one import of AWS's signer."""

from __future__ import annotations

import os
import re
import time
from typing import Final

from ktui.adapters.authentication.oauth import FetchedToken, NoToken
from ktui.adapters.authentication.security import AwsLogin
from ktui.adapters.common.secret import Secret

_REGION: Final = re.compile(r"\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.com(?:\.cn)?\Z")
_VARIABLES: Final = ("AWS_REGION", "AWS_DEFAULT_REGION")


def signed(login: AwsLogin, host: str) -> FetchedToken:
    """A token for the region in which the host is. Raises NoToken, and what AWS's libraries raise."""
    from aws_msk_iam_sasl_signer import MSKAuthTokenProvider

    region = region_of(host)
    try:
        if login.role:
            session = login.session or "ktui"
            made = MSKAuthTokenProvider.generate_auth_token_from_role_arn(region, login.role, session)
        elif login.profile:
            made = MSKAuthTokenProvider.generate_auth_token_from_profile(region, login.profile)
        else:
            made = MSKAuthTokenProvider.generate_auth_token(region)
    except (AttributeError, ValueError):
        # What the signer makes of having nothing to sign with.
        raise NoToken(
            "cannot get a token from AWS: no credentials found in the standard AWS locations"
        ) from None
    token, expires_at_ms = made
    return Secret(token), expires_at_ms / 1000 - time.time()


def region_of(host: str) -> str:
    match = _REGION.search(host)
    region = match[1] if match else next(filter(None, map(os.environ.get, _VARIABLES)), None)
    if region is None:
        raise NoToken(
            f"cannot get a token from AWS: the host name {host} does not include a region; set AWS_REGION"
        )
    return region
