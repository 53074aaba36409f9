"""A store process for a test to disturb."""

import os
import signal
import subprocess
import tempfile
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from support import PATIENCE, free_addresses, wait_until


class Store:
    def __init__(self, *settings):
        self.client, self.peer, self.http = free_addresses(3)
        self.admin_options = []
        self._settings = ["cpu.scheduling=normal", *settings]
        self._directory = tempfile.TemporaryDirectory()
        self.directory = Path(self._directory.name)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()
        self._directory.cleanup()

    def start(self, data="data"):
        command = [os.environ["KVSERVER"], "--data", self.directory / data]
        command += ["--listen-client", self.client, "--listen-peer", self.peer, "--listen-http", self.http]
        for setting in self._settings:
            command += ["--set", setting]
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def freeze(self):
        """Returns once every thread has stopped: until then, the store can still acknowledge a write."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def wait_for(self, path):
        wait_until(lambda: self._serves(path))

    def kvctl(self, command):
        options = ["--seeds", self.client, "--timeout", f"{PATIENCE}s", *self.admin_options]
        return subprocess.check_output([os.environ["KVCTL"], *options, *command.split()], text=True)

    def _serves(self, path):
        assert self.process.poll() is None, f"the store exited with {self.process.returncode}"
        try:
            with closing(HTTPConnection(self.http, timeout=PATIENCE)) as connection:
                connection.request("GET", path)
                return connection.getresponse().status == 200
        except OSError:
            return False
