"""The errors of the clients."""


class WeirError(Exception):
    """Weir gave no decision. A refusal is a decision, so it is not among these errors."""


class AwayError(WeirError):
    """No node answered in time. The message has the reason for each node that was tried."""


class RequestError(WeirError):
    """Weir rejected the request or the token, and took no units. A retry does not help."""

    def __init__(self, status: int, detail: str, field: str = "") -> None:
        super().__init__(status, detail, field)
        self.status = status
        self.detail = detail
        self.field = field

    def __str__(self) -> str:
        return f"{self.field}: {self.detail}" if self.field else self.detail


class SetupError(WeirError):
    """An address, certificate, token or version is wrong. Only verify raises it, with the cause and the remedy."""


class ProxyError(RequestError):
    """A 4xx that is not weir's. It does not prove that no node has processed the call."""


class NotProcessedError(ConnectionError):
    """No node has processed the call, so even a charge or refund may be sent again."""


class NotWeirError(ConnectionError):
    """Something other than weir's API has answered."""

    def __init__(self, message: str, peer: str = "") -> None:
        super().__init__(message)
        self.peer = peer  # its IP address, if there is no response to tell it


def lacks_route_or_value(error: RequestError) -> bool:
    return error.field.partition(".")[0] in ("route", "params", "costs", "caller", "email")
