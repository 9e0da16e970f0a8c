"""Beside a primary, requests reach no other node.

Tests then keep their addresses known, and show whether they could take over.
"""

import logging
from collections.abc import Sequence

from ._health import Health, is_within

STANDBY_INTERVAL = 60.0  # seconds between two tests of a node beside a primary; must be below MAX_UNHEARD

_log = logging.getLogger("weir_client")


class Standby:
    def __init__(self, nodes: Sequence[Health]) -> None:
        self._nodes = nodes

    def is_due(self, node: Health) -> bool:
        """Report whether a node beside a primary should get a test."""
        return self._includes(node) and not is_within(STANDBY_INTERVAL, node.tested)

    def report(self, node: Health, url: str, error: Exception) -> None:
        """Warn of a failed test beside a primary once, until the node has answered."""
        if node.is_reported or not self._includes(node):
            return
        node.is_reported = True
        message = "cannot use the weir node %s beside the primary: %a; check the node, DNS and firewalls"
        _log.warning(message, url, str(error) or "timed out")

    def _includes(self, node: Health) -> bool:
        return not node.is_primary and any(other.is_primary and not other.skip_until for other in self._nodes)
