"""Warns about expiring TLS certificates: the client's own and those that servers presented. It sends no requests."""

import time
from typing import Final

from ktui.adapters.cluster.model import CERTIFICATE, OWN_CERTIFICATE
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.polling.poller import Poller

PERIOD_S: Final = 10.0
SEARCH_PERIOD_S: Final = 1.0


class CertificatesPoller(Poller):
    """A poller that keeps one warning for each expiring certificate, until a renewed one is presented."""

    what = CERTIFICATE

    def period_s(self) -> float:
        return PERIOD_S if self.state.is_oriented.is_set() else SEARCH_PERIOD_S

    async def poll(self) -> None:
        """Reload a renewed client certificate, and update the warnings for certificates that expire soon."""
        now = time.time()
        pools = (self.state.pool, self.state.controllers)
        for pool in pools:
            pool.renew_certificate()
        certificates = {
            str(address): validity for pool in pools for address, validity in pool.certificates().items()
        }
        client_certificate = self.state.pool.own_certificate
        if client_certificate is not None:
            certificates[OWN_CERTIFICATE] = client_certificate
        expiring = {
            location: validity for location, validity in certificates.items() if validity.is_nearly_over(now)
        }
        for location, validity in expiring.items():
            self.state.set_fault(
                self.what,
                location,
                validity.describe(now),
                until=validity.ends,
                is_urgent=validity.is_almost_over(now),
                kind=FailureKind.OTHER,
            )
        self.state.clear_faults_except(self.what, expiring)
