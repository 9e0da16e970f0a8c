"""Notices a request that counts by the address of a proxy, which all its visitors share."""

import functools
import logging
import re
from collections.abc import Iterable, Mapping
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from typing import Any

from .._types import Request

# ipaddress' is_private lacks 100.64.0.0/10, which some clouds give to pods, and has the ranges for documentation.
_NEARBY_IPV4 = ("10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.168.0.0/16")
_NEARBY = [ip_network(network) for network in (*_NEARBY_IPV4, "::1/128", "fc00::/7", "fe80::/10")]
_PROBE = (ip_network("198.18.0.0/15"), ip_network("192.88.99.0/24"))  # weir probe forges these
_ENTRY = re.compile(r"[^,;\s]+")
_ASGI_NAMES = (b"x-forwarded-for", b"x-real-ip", b"forwarded")
_ASGI_REMEDY = "give its address to uvicorn's --forwarded-allow-ips, without --no-proxy-headers"
_MAX_ADDRESS = 100  # characters; it bounds the cache
_MAX_FORWARDED = 512  # bytes of all forwarding headers; it bounds the CPU time that a visitor can cost

_warned: set[str] = set()  # the remedies that have been logged


def check_wsgi(request: Request, meta: Mapping[str, Any], remedy: str) -> None:
    """Warn of a proxy. meta has the CGI variables, and remedy says how the framework learns a visitor's address."""
    if "HTTP_X_FORWARDED_FOR" in meta or "HTTP_X_REAL_IP" in meta or "HTTP_FORWARDED" in meta:
        lists = [str(meta.get("HTTP_X_FORWARDED_FOR", "")), str(meta.get("HTTP_X_REAL_IP", ""))]
        _check(request, lists, [str(meta.get("HTTP_FORWARDED", ""))], remedy)


def check_asgi(request: Request, headers: Iterable[tuple[bytes, bytes]]) -> None:
    """Warn of a proxy. headers are those of the scope, in which a name may repeat."""
    if lines := [(name, value.decode("latin-1")) for name, value in headers if name in _ASGI_NAMES]:
        lists = [value for name, value in lines if name != b"forwarded"]
        forwarded = [value for name, value in lines if name == b"forwarded"]
        _check(request, lists, forwarded, _ASGI_REMEDY)


def _check(request: Request, lists: list[str], forwarded: list[str], remedy: str) -> None:
    if remedy in _warned or sum(map(len, lists + forwarded)) > _MAX_FORWARDED:
        return
    caller = request["caller"]
    if caller.get("account") not in (None, ""):
        return
    ip = _nearby(str(caller.get("ip"))[:_MAX_ADDRESS])
    if not ip:
        return
    pairs = _ENTRY.findall(",".join(forwarded).lower())
    senders = _ENTRY.findall(",".join(lists))
    senders += [pair.removeprefix("for=") for pair in pairs if pair.startswith("for=")]
    addresses = (_parse(sender[:_MAX_ADDRESS]) for sender in senders)
    if not senders or any(address == ip or _is_of_probe(address) for address in addresses if address):
        return
    _warned.add(remedy)
    logging.getLogger("weir_client").warning(
        "a forwarded request counts by a private address, so all visitors may share one count; "
        "this matters only if a limit counts by address; "
        f"if a proxy is in front, let it append to X-Forwarded-For, and {remedy}; see docs/addresses.md"
    )


def _is_of_probe(address: IPv4Address | IPv6Address) -> bool:
    return any(address in network for network in _PROBE)


@functools.lru_cache(maxsize=1024)
def _nearby(text: str) -> IPv4Address | IPv6Address | None:
    """Return the address if it is a private one."""
    ip = _parse(text)
    return ip if ip and any(ip in network for network in _NEARBY) else None


def _parse(text: str) -> IPv4Address | IPv6Address | None:
    """Return an address without quotes, brackets, a port, a zone and ::ffff:, or None for any other text."""
    text = text.strip('"')
    if text.startswith("["):
        text = text[1:].partition("]")[0]
    elif text.count(":") == 1:
        text = text.partition(":")[0]
    try:
        ip = ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return (ip.ipv4_mapped or ip) if isinstance(ip, IPv6Address) else ip
