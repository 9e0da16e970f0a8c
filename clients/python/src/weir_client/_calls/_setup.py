"""Tells a mistake in the set-up from an outage, and names its remedy."""

import ssl
from collections.abc import Sequence

from .._errors import AwayError, NotWeirError, ProxyError, RequestError, SetupError, WeirError
from .._transport._http import Address, Response
from ._wire import encode, read_answers

# A peek needs no policy and spends nothing.
PROBE = encode([{"action": "peek", "checks": [{"key": "weir-client/verify", "limit": 1, "hold": "1s"}]}])

TOKEN_REMEDY = "set the option token to one of role decide from the nodes' --tokens-file"
NAMESPACE_REMEDY = "end each address in nodes with /ns/NAME, for a NAME.yaml of the nodes that the token may use"
HTTPS_REMEDY = "use https:// if the node has a --tls-cert"

_CA_LACKS_KEY_USAGE = 92  # OpenSSL's X509_V_ERR_CA_CERT_MISSING_KEY_USAGE
_KEY_USAGE_REMEDY = (
    "Python requires keyUsage in a CA; issue the CA's certificate again with the same key and subject "
    "and `-addext keyUsage=critical,keyCertSign,cRLSign`, or pass the option tls with "
    "`tls.verify_flags &= ~ssl.VERIFY_X509_STRICT`"
)


def remedy(error: BaseException | None) -> str | None:
    """Return what to do about a failed call, or None if the failure may pass by itself."""
    if error is None or isinstance(error, ssl.SSLEOFError | ssl.SSLZeroReturnError | ssl.SSLSyscallError):
        return None
    if isinstance(error, ssl.SSLCertVerificationError):
        if getattr(error, "verify_code", None) == _CA_LACKS_KEY_USAGE:
            return _KEY_USAGE_REMEDY
        return "the node needs a valid certificate for this address, and the option tls or ca_file needs its CA"
    if isinstance(error, ssl.SSLError):
        return "use http:// if the node has no --tls-cert; otherwise check the option tls"
    if isinstance(error, NotWeirError):
        return "use the address of weir's API, with https:// if the node has a --tls-cert"
    return remedy(error.__cause__)


def may_need_tls(url: str, outcome: Response | OSError) -> bool:
    """Report whether a node has hung up on plain HTTP. One with TLS does, but so does a proxy without nodes."""
    return url.startswith("http:") and isinstance(outcome, ConnectionResetError)


def with_tls(url: str) -> Address:
    """Return the address with which verify tells those two apart. It has no token."""
    return Address("https" + url.removeprefix("http"), None, None)


def judge(address: Address, outcome: Response | OSError, over_tls: Response | OSError | None) -> WeirError | None:
    """Return what the probe shows to be wrong. over_tls is the outcome of a second probe, after may_need_tls."""
    url = address.url
    if isinstance(over_tls, Response) or (over_tls and isinstance(over_tls.__cause__, ssl.SSLCertVerificationError)):
        return SetupError(f"{url}: the node uses TLS; use https://")
    try:
        if isinstance(outcome, OSError):
            raise outcome
        if isinstance(answer := read_answers(outcome, 1, url)[0], WeirError):
            raise answer
        address.name.note_weir(outcome.peer)
    except RequestError as error:
        return SetupError(f"{url}: {_rejection(error, address)}")
    except (OSError, AwayError) as error:
        cause = f"{url}: {str(error) or 'timed out'}"
        return SetupError(f"{cause}; {advice}") if (advice := remedy(error)) else AwayError(cause)
    return None


def conclude(findings: Sequence[WeirError | None]) -> None:
    """Raise one error for all addresses. A mistake takes precedence over an outage."""
    if errors := [error for error in findings if error]:
        kind = SetupError if any(isinstance(error, SetupError) for error in errors) else AwayError
        raise kind("\n".join(map(str, errors)))


def _rejection(error: RequestError, address: Address) -> str:
    if isinstance(error, ProxyError):
        return str(error)
    if error.status in (401, 403):
        return f"weir rejected the token: {error}; {TOKEN_REMEDY}"
    if error.field == "namespace":
        return f"{error}; {NAMESPACE_REMEDY}"
    if error.status == 400:
        return f"the node is older than this client ({error}); upgrade the nodes first"
    if address.namespace:
        return f"{error}; use the address of weir's API, followed only by /ns/{address.namespace}"
    return f"{error}; use the address of weir's API, without a path"
