"""A load balancer in HTTP mode, whose responses a test can change."""

import json
import threading
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from support import PATIENCE, SEEDS


class Proxy(ThreadingHTTPServer):
    """`change` gets a request's path and the lines of its response, and yields the lines to send.

    If it raises ConnectionError, the connection breaks. Lookups of the cluster pass unchanged.
    """

    request_queue_size = 256

    def __init__(self, change=lambda path, lines: lines, target=None):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.change = change
        self.target = target or SEEDS.split(",")[0]
        self.requests = []
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.socket.close()

    def call_counts(self):
        return [
            len(json.loads(body.partition(b"\n")[0])["calls"]) for path, body in self.requests if path == "/v1/batch"
        ]


def losing(losses):
    """Loses the responses for which `losses` yields True."""

    def change(_, lines):
        if next(losses):
            raise ConnectionError
        return lines

    return change


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        body, path = self.rfile.read(int(self.headers["Content-Length"])), self.path.partition("?")[0]
        with closing(HTTPConnection(self.server.target, timeout=PATIENCE)) as store:
            store.request(self.command, self.path, body, dict(self.headers))
            response = store.getresponse()
            lines = response.read().removesuffix(b"\n").split(b"\n")
        if path != "/v1/scan":  # Among the raw bytes of a scan, each newline counts.
            lines = [line for line in lines if line] or [b"{}"]
        self.close_connection = True
        with suppress(ConnectionError):
            if path != "/v1/cluster":
                self.server.requests.append((path, body))
                lines = self.server.change(path, lines)
            self.send_response(200 if response.status == 204 else response.status)
            self.send_header("Content-Type", "application/x-ndjson")
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            for line in lines:
                self.wfile.write(b"%x\r\n%b\n\r\n" % (len(line) + 1, line))
            self.wfile.write(b"0\r\n\r\n")
            self.close_connection = False

    do_GET = do_POST = do_DELETE = forward

    def log_message(self, *_):
        pass
