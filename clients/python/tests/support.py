"""What the tests share. The files long_test_*.py run only in the long tier, which sets KVSERVER and KVCTL."""

import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

SEEDS = os.environ["KVCTL_SEEDS"]
PROGRAMS = Path(__file__).parent / "programs"

# Only a failing test waits this long.
PATIENCE = 120


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.01)


def read_until(batches, value):
    assert any(change.value == value for batch in batches for change in batch.changes), f"{value} did not arrive"


def address_of(bound):
    return f"127.0.0.1:{bound.getsockname()[1]}"


def free_addresses(count):
    with ExitStack() as sockets:
        return [address_of(sockets.enter_context(socket.create_server(("127.0.0.1", 0)))) for _ in range(count)]


@contextmanager
def python(*arguments, **options):
    """Starts an interpreter, and kills it with its children at the end of the block."""
    with subprocess.Popen([sys.executable, *arguments], process_group=0, **options) as process:
        try:
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def run_program(name, *arguments, **variables):
    """A program that hangs fails with its stacks, and with those of its children."""
    environment = os.environ | variables | {"PYTHONFAULTHANDLER": "1"}
    with python(PROGRAMS / name, *arguments, env=environment, stderr=subprocess.PIPE, text=True) as process:
        try:
            _, errors = process.communicate(timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGABRT)
            _, errors = process.communicate()
        assert process.returncode == 0, errors
