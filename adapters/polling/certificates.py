"""Warns about expiring TLS certificates: the client's own and those that servers presented. It sends no requests."""

from __future__ import annotations

import time
from typing import Final

from ktui import old_names_of
from ktui.adapters.cluster.model import CERTIFICATE, OWN_CERTIFICATE
from ktui.adapters.polling.poller import Poller

PERIOD_S: Final = 10.0
SEARCH_PERIOD_S: Final = 1.0


class CertificatesPoller(Poller):
    """A poller that keeps one warning for each expiring certificate, until a renewed one is presented."""

    what = CERTIFICATE

    def period_s(self) -> float:
        return PERIOD_S if self.state.is_oriented.is_set() else SEARCH_PERIOD_S

    async def ask(self) -> None:
        now = time.time()
        pools = (self.state.pool, self.state.controllers)
        for pool in pools:
            pool.renew_certificate()
        shown = {str(address): life for pool in pools for address, life in pool.certificates().items()}
        own = self.state.pool.own_certificate
        if own is not None:
            shown[OWN_CERTIFICATE] = own
        ending = {where: life for where, life in shown.items() if life.is_nearly_over(now)}
        for where, life in ending.items():
            self.state.failed(
                self.what, where, life.sentence(now), until=life.ends, is_urgent=life.is_almost_over(now)
            )
        self.state.forget(self.what, ending)


__getattr__ = old_names_of(__name__)
