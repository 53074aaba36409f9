"""TLS files and the user's token."""

import logging
import re
import ssl
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ._errors import InvalidRequestError

_log = logging.getLogger("kvstore")


@dataclass(frozen=True)
class Tls:
    """PEM files: the cluster's CA (None = the default ones), and optionally the client's certificate and key."""

    ca_file: str | Path | None = None
    cert_file: str | Path | None = None
    key_file: str | Path | None = None


def context_of(tls: Tls) -> ssl.SSLContext:
    for file in (tls.ca_file, tls.cert_file, tls.key_file):
        if file:
            Path(file).stat()  # The error of ssl would not name a missing file.
    try:
        context = ssl.create_default_context(cafile=tls.ca_file)
        if tls.cert_file or tls.key_file:
            context.load_cert_chain(tls.cert_file or "", tls.key_file, password="")
    except OSError as error:
        raise InvalidRequestError(
            f"{tls} needs PEM files in ASCII, and the certificate's unencrypted key: {error}"
        ) from None
    # From Python 3.13 on, the default rejects certificates that the stores and their other clients accept.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


class TokenSource:
    """The current token, or the last good one while the token function fails. `problem` then has the cause."""

    def __init__(self, token: str | Callable[[], str] | None) -> None:
        self.problem = ""
        self._token = token
        self._last_good: str | None = None

    def header(self) -> str:
        try:
            header = self._read()
        except Exception as error:
            if self._last_good is None:
                raise
            problem = f"the current token cannot be read: {type(error).__name__}: {error}"
            if not self.problem:
                _log.warning("using the last good token, because %s", problem)
            self.problem = problem
            return self._last_good
        self.problem = ""
        self._last_good = header
        return header

    def may_replace(self, denied: str) -> bool:
        """Whether another token than the denied one is there, or may be once it can be read."""
        return self.header() != denied or bool(self.problem)

    def _read(self) -> str:
        try:
            token = self._token() if callable(self._token) else self._token
        except UnicodeDecodeError as error:
            # The error's own text quotes a byte of the token.
            raise InvalidRequestError(f"the token is not {error.encoding} ({error.reason}): save it as UTF-8") from None
        if token is None:
            return ""
        if not isinstance(token, str):
            raise TypeError(f"a token is a str, or a plain function that returns one, not {type(token).__name__}")
        token = token.lstrip("\ufeff").strip()
        if not re.fullmatch(r"[!-~]{1,256}", token):
            raise InvalidRequestError("a token is one word of 1 to 256 ASCII characters, and its file is in UTF-8")
        return f"Authorization: Bearer {token}\r\n"
