"""TLS files and the user's token."""

import logging
import re
import ssl
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ._errors import InvalidRequestError

Headers = list[tuple[str, str]]
PemFiles = list[bytes | None]

_log = logging.getLogger("kvstore")


@dataclass(frozen=True)
class Tls:
    """PEM files: the cluster's CA (None = the default ones), and optionally the client's certificate and key."""

    ca_file: str | Path | None = None
    cert_file: str | Path | None = None
    key_file: str | Path | None = None


def read_pem_files(tls: Tls) -> PemFiles:
    """Returns the CA, the key and the certificate."""
    files = (tls.ca_file, tls.key_file or tls.cert_file, tls.cert_file)
    contents = [Path(file).read_bytes() if file else None for file in files]
    # gRPC reports an unusable file only as a failure to connect.
    try:
        context = ssl.create_default_context(cafile=tls.ca_file)
        if tls.cert_file or tls.key_file:
            context.load_cert_chain(tls.cert_file or "", tls.key_file, password="")
    except OSError as error:
        raise InvalidRequestError(
            f"{tls} needs PEM files in ASCII, and the certificate's unencrypted key: {error}"
        ) from None
    return contents


class TokenSource:
    """The current token, or the last good one while the token function fails. `problem` then has the cause."""

    def __init__(self, token: str | Callable[[], str] | None) -> None:
        self.problem = ""
        self._token = token
        self._last_good: Headers | None = None

    def headers(self) -> Headers:
        try:
            headers = self._read()
        except Exception as error:
            if self._last_good is None:
                raise
            problem = f"the current token cannot be read: {type(error).__name__}: {error}"
            if not self.problem:
                _log.warning("using the last good token, because %s", problem)
            self.problem = problem
            return self._last_good
        self.problem = ""
        self._last_good = headers
        return headers

    def may_replace(self, denied: Headers) -> bool:
        """Whether another token than the denied one is there, or may be once it can be read."""
        return self.headers() != denied or bool(self.problem)

    def _read(self) -> Headers:
        try:
            token = self._token() if callable(self._token) else self._token
        except UnicodeDecodeError as error:
            # The error's own text quotes a byte of the token.
            raise InvalidRequestError(f"the token is not {error.encoding} ({error.reason}): save it as UTF-8") from None
        if token is None:
            return []
        if not isinstance(token, str):
            raise TypeError(f"a token is a str, or a plain function that returns one, not {type(token).__name__}")
        token = token.lstrip("\ufeff").strip()
        # gRPC would quote an invalid header in its error.
        if not re.fullmatch(r"[!-~]{1,256}", token):
            raise InvalidRequestError("a token is one word of 1 to 256 ASCII characters, and its file is in UTF-8")
        return [("authorization", f"Bearer {token}")]
