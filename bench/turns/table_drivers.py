"""The clients of the table. Each repeats one kind of call on one cluster for a given time."""

import os
import random
import subprocess
import time
from pathlib import Path

from clusters import ROOT, STEADY, BenchError, Cluster, load_generator
from table_plan import Plan, Work

DOTNET = ("dotnet", "grpc", "http")
INTERFACES = (*DOTNET, "python", "typescript", "java", "go", "kvctl")

# Debian's package of etcd's Python client is for Debian's own Python.
SYSTEM_PYTHON = "/usr/bin/python3"


class Driver:
    """A program that takes `SYSTEM ADDRESSES DIRECTORY`. README.md describes its lines."""

    def __init__(self, interface: str, cluster: Cluster, plan: Plan) -> None:
        system = "etcd" if cluster.target == "etcd" else "kvstore"
        addresses = ",".join(cluster.http) if interface == "http" else cluster.seeds
        if interface in DOTNET:
            command = [str(load_generator(cluster.checkout)), "--table", interface]
        elif interface == "python":
            command = [SYSTEM_PYTHON, str(ROOT / "bench/turns/python_table.py")]
        elif (program := ROOT / "artifacts/clients/bench" / f"{system}-{interface}").exists():
            command = [str(program)]
        else:
            raise BenchError(f"there is no driver {program.name}: run eng/clients.sh --bench")
        self._name = f"{interface} on {cluster.name}"
        self.process = subprocess.Popen(
            [*command, system, addresses, str(plan.folder)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=os.environ | STEADY | {"PYTHONPATH": str(cluster.checkout / "clients/python/src")},
        )

    @staticmethod
    def offers(work: Work) -> bool:
        return work.operation != "export"

    def run(self, work: Work, seconds: float) -> float:
        """Returns the calls per second. Each caller makes at least one."""
        assert self.process.stdin and self.process.stdout
        print(work, seconds, file=self.process.stdin, flush=True)
        if not (line := self.process.stdout.readline()):
            raise BenchError(f"{self._name} has failed in '{work.title}' with exit code {self.process.wait()}")
        calls, took = map(float, line.split())
        return calls / took

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class CommandLine:
    """Runs kvctl or etcdctl once for each call, with its output in a file."""

    def __init__(self, cluster: Cluster, plan: Plan) -> None:
        self._is_etcd = cluster.target == "etcd"
        self._folder = plan.folder
        self._keys: dict[str, list[str]] = {}
        self._values = (plan.folder / "values").read_bytes()
        self._program = ["etcdctl"] if self._is_etcd else [str(cluster.kvctl_path)]
        self._environment = os.environ | {"KVCTL_SEEDS": cluster.seeds, "ETCDCTL_ENDPOINTS": cluster.seeds}
        self._environment["ETCDCTL_COMMAND_TIMEOUT"] = "1m"

    @staticmethod
    def offers(work: Work) -> bool:
        return work.callers == 1 and work.operation in KVCTL

    def run(self, work: Work, seconds: float) -> float:
        keys = self._keys.get(work.keys) or self._keys.setdefault(work.keys, self._read_keys(work.keys))
        calls, began = 0, time.monotonic()
        while calls == 0 or time.monotonic() - began < seconds:
            first = random.randrange(len(keys) - work.count)
            self._call(work, keys[first], keys[first + work.count], value_of(self._values, first, work.value_bytes))
            calls += 1
        return calls / (time.monotonic() - began)

    def close(self) -> None:
        (self._folder / "output").unlink(missing_ok=True)

    def _read_keys(self, name: str) -> list[str]:
        return (self._folder / name).read_text().split()

    def _call(self, work: Work, start: str, end: str, value: bytes) -> None:
        words = (ETCDCTL if self._is_etcd else KVCTL)[work.operation].format(start=start, end=end).split()
        output: Path = self._folder / "output"
        output.unlink(missing_ok=True)
        with output.open("wb") as file:
            given = value if work.operation == "put" else b""
            command, errors = self._program + words, subprocess.PIPE
            done = subprocess.run(command, input=given, stdout=file, stderr=errors, env=self._environment, check=False)
        least = work.count * work.value_bytes if work.operation in ("get", "scan", "reverse", "export") else 0
        is_counted = work.operation != "count" or str(work.count) in output.read_text()
        if done.returncode != 0 or output.stat().st_size < least or not is_counted:
            raise BenchError(f"{self._program[0]} {' '.join(words)} has a wrong result: {done.stderr.decode()}")


def value_of(values: bytes, index: int, length: int) -> bytes:
    start = index * 8191 % (len(values) - length)
    return values[start : start + length]


KVCTL = {
    "get": "get {start} --raw",
    "put": "put {start} -",
    "delete": "delete {start}",
    "delete_range": "delete-range --start {start} --end {end} --yes",
    "count": "count --start {start} --end {end}",
    "scan": "scan --start {start} --end {end} --output plain",
    "reverse": "scan --start {start} --end {end} --output plain --reverse",
    "keys": "scan --start {start} --end {end} --output plain --keys-only",
    "export": "export - --start {start} --end {end}",
    "lock": "lock {start}/lock -- true",
}

ETCDCTL = {
    "get": "get {start} --print-value-only",
    "put": "put {start}",
    "delete": "del {start}",
    "delete_range": "del {start} {end}",
    "count": "get {start} {end} --count-only --write-out fields",
    "scan": "get {start} {end}",
    "reverse": "get {start} {end} --order DESCEND",
    "keys": "get {start} {end} --keys-only",
    "export": "get {start} {end} --write-out json",
    "lock": "lock {start}/lock -- true",
}
