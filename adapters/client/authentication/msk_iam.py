"""Generates Amazon MSK tokens, which are AWS requests signed with an IAM identity.

No other module imports AWS's signer.
"""

import os
import re
import time
from typing import Final

lazy from aws_msk_iam_sasl_signer import MSKAuthTokenProvider

from ktui.adapters.client.authentication.oauth import FetchedToken, TokenError
from ktui.adapters.client.authentication.security import AwsLogin
from ktui.adapters.common.secret import Secret

_REGION: Final = re.compile(r"\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.com(?:\.cn)?\Z")
_REGION_VARIABLES: Final = ("AWS_REGION", "AWS_DEFAULT_REGION")


def generate_msk_token(credentials: AwsLogin, host: str) -> FetchedToken:
    """Generate an IAM token for the broker's region, and return it with its lifetime in seconds.

    Raises TokenError if there is no region or no credentials. Errors from AWS's libraries propagate.
    """
    region = aws_region(host)
    try:
        if credentials.role:
            session = credentials.session or "ktui"
            generated = MSKAuthTokenProvider.generate_auth_token_from_role_arn(
                region, credentials.role, session
            )
        elif credentials.profile:
            generated = MSKAuthTokenProvider.generate_auth_token_from_profile(region, credentials.profile)
        else:
            generated = MSKAuthTokenProvider.generate_auth_token(region)
    except AttributeError, ValueError:
        # The signer raises these when it finds no credentials.
        raise TokenError(
            "cannot get a token from AWS: no credentials found in the standard AWS locations"
        ) from None
    token, expires_at_ms = generated
    return Secret(token), expires_at_ms / 1000 - time.time()


def aws_region(host: str) -> str:
    """Return the AWS region from an MSK host name, or else from the environment. Raises TokenError if neither has
    one.
    """
    match = _REGION.search(host)
    region = match[1] if match else next(filter(None, map(os.environ.get, _REGION_VARIABLES)), None)
    if region is None:
        raise TokenError(
            f"cannot get a token from AWS: the host name {host} does not include a region; set AWS_REGION"
        )
    return region
