"""The continuation tokens of .NET and HTTP: base64url of the direction, the last key, and the CRC-32C of both."""

import base64

from ._errors import InvalidRequestError
from ._values import KeyRange, narrowed

_LENGTH_MAX = 11_000  # The longest key fits.


def token_after(key: bytes, *, reverse: bool) -> str:
    body = bytes([2 if reverse else 1]) + key
    return base64.urlsafe_b64encode(body + _crc32c(body).to_bytes(4, "little")).decode().rstrip("=")


def rest_after(bounds: KeyRange, token: str | None, *, reverse: bool) -> KeyRange:
    if not token:
        return bounds
    try:
        key = base64.urlsafe_b64decode(token[:_LENGTH_MAX] + "==")[1:-4]
    except ValueError:
        key = b""
    if not key or token_after(key, reverse=reverse) != token:
        raise InvalidRequestError("this is not the token of a scan in this direction")
    return narrowed(bounds, b"", key) if reverse else narrowed(bounds, key + b"\x00", b"")


def _crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
