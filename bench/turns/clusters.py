"""A cluster on loopback with its load generator: one side of a comparison."""

import contextlib
import functools
import http.client
import itertools
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
BENCH = "bench/Kv.Bench/bin/Release/net10.0"
PYTHON_CLIENTS = ("asyncio", "threads")
ONE_LEADER = "leaders=together"

# A client in .NET has its final code and number of threads from the start.
STEADY = {"DOTNET_TieredCompilation": "0", "DOTNET_HillClimbing_Disable": "1"}

# Outgoing connections use higher ports.
_ports = itertools.count(10_000 + os.getpid() % 64 * 300)


class BenchError(Exception):
    """The measurement cannot continue."""


@dataclass(frozen=True)
class Shape:
    regions: int
    keys: int
    value_bytes: int
    secure: bool = False
    stores: int = 3

    # "grpc", "http" or one of PYTHON_CLIENTS; None = the .NET client.
    via: str | None = None

    sync_delay_ms: float = 0

    # Where the regions meet; none = the regions divide all keys of 8 bytes evenly.
    split_keys: tuple[str, ...] = ()

    def on_disk(self, command: list[str]) -> list[str]:
        """Returns the command that runs a store with the delay of its syncs."""
        if self.sync_delay_ms == 0:
            return command
        return [sys.executable, str(ROOT / "bench/turns/slow_syncs.py"), str(self.sync_delay_ms), *command]


def new_address() -> str:
    while True:
        port = next(_ports)
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return f"127.0.0.1:{port}"


def is_listening(address: str) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(address.rpartition(":")[2]))) == 0


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 240
    while not holds():
        if time.monotonic() > deadline:
            raise BenchError(f"timed out waiting until {what}")
        time.sleep(0.3)


@functools.cache
def load_generator(checkout: Path) -> Path:
    """This checkout's loads, with the client library of the given one."""
    if not (checkout / BENCH).is_dir():
        raise BenchError(f"{checkout} has no load generator: dotnet build bench/Kv.Bench -c Release")
    if checkout == ROOT:
        return ROOT / BENCH / "Kv.Bench"
    output = ROOT / "artifacts/turns" / "-".join(checkout.parts[1:])
    command = ["dotnet", "build", str(ROOT / "bench/Kv.Bench"), "-c", "Release", "--artifacts-path", str(output)]
    command += [f"-p:KvLibraries={checkout / BENCH}", "-p:RunAnalyzers=false"]
    built = subprocess.run(command, capture_output=True, text=True, check=False)
    if built.returncode != 0:
        raise BenchError(f"the loads do not build with the client of {checkout}:\n{built.stdout[-1500:]}")
    return output / "bin/Kv.Bench/release/Kv.Bench"


class Cluster:
    """The description is a checkout or "etcd", and then any environment variables as NAME=VALUE."""

    def __init__(self, description: str, shape: Shape) -> None:
        self.name = description
        self.target, *variables = shlex.split(description)
        for variable in variables:
            if variable != ONE_LEADER and not re.match(r"[A-Z]\w*=", variable):
                raise BenchError(f"'{variable}' is neither a variable such as NAME=VALUE nor {ONE_LEADER}")
        self._prefers_one_store = ONE_LEADER in variables
        self.shape = shape
        self.folder = Path(tempfile.mkdtemp(prefix="kvturns-"))
        self.stores: list[subprocess.Popen[bytes]] = []
        self._services: list[subprocess.Popen[bytes]] = []
        self.load: subprocess.Popen[str] | None = None
        self.checkout = ROOT if self.target == "etcd" else Path(self.target).resolve()
        self._environment = {name: value for name, value in os.environ.items() if not name.startswith("KVCTL_")}
        self._environment.update(variable.partition("=")[::2] for variable in variables if variable != ONE_LEADER)
        self._clients = [new_address() for _ in range(shape.stores)]
        self._peers = [new_address() for _ in range(shape.stores)]
        self.http: list[str] = self._clients if self.target == "etcd" else []
        self.seeds = ",".join(self._clients)

    @property
    def pids(self) -> list[int]:
        """Of the stores and the load."""
        return [store.pid for store in self.stores] + ([self.load.pid] if self.load else [])

    def start(self) -> None:
        if self.target == "etcd":
            self._start_etcd()
            return
        if self.shape.secure:
            self.kvctl("cert", "ca")
            self.kvctl("cert", "store", "127.0.0.1")
            self._environment["KVCTL_CA"] = str(next(self.folder.rglob("ca.crt")))
        for client, peer in zip(self._clients, self._peers):
            self._start_store(client, peer, "--wait-init")
        wait_until("the stores listen", self._is_listening)
        even = [f"0x{2**64 * i // self.shape.regions:016x}" for i in range(1, self.shape.regions)]
        boundaries = [f"--split-key={key}" for key in self.shape.split_keys or even]
        self.kvctl("cluster", "init", "--founders", ",".join(self._peers), *boundaries)
        if self.shape.secure:
            self._enable_access_control()
        if self._prefers_one_store:
            self.kvctl("placement", "rules", "set", "--leaders-prefer", "name=store0")
            wait_until("one store leads all regions", self._has_one_leading_store)

    def add_store(self) -> None:
        self._start_store(new_address(), new_address(), "--join", self._peers[0])

    def _load_command(self) -> list[str]:
        if self.shape.via in PYTHON_CLIENTS:
            command = ["env", f"PYTHONPATH={self.checkout / 'clients/python/src'}", sys.executable]
            command += [str(ROOT / "bench/turns/python_load.py"), self.shape.via, self.seeds]
            return [*command, str(self.shape.keys), str(self.shape.value_bytes)]
        command = [str(load_generator(self.checkout)), "--drive", self.seeds]
        command += ["--keys", str(self.shape.keys), "--value", str(self.shape.value_bytes)]
        command += ["--etcd", self.seeds] if self.target == "etcd" else []
        command += ["--via", self.shape.via, "--http", ",".join(self.http)] if self.shape.via else []
        return command

    def start_load(self, *, fills: bool = True) -> None:
        command = self._load_command()
        self.load = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=STEADY | self._environment
        )
        self.ask("fill" if fills else "take")
        if quota := self._environment.get("BENCH_QUOTA"):
            for first_byte in range(256):
                self.kvctl("quota", "set", f"0x{first_byte:02x}", quota)

    def ask(self, command: str) -> list[int]:
        """Sends a line to the load generator (DrivenLoad.cs)."""
        assert self.load and self.load.stdin and self.load.stdout
        # If the load generator has ended, its exit code below says more than the broken pipe.
        with contextlib.suppress(BrokenPipeError):
            print(command, file=self.load.stdin, flush=True)
        line = self.load.stdout.readline()
        self._require_running()
        if not line:
            raise BenchError(f"the load on {self.name} has failed with exit code {self.load.wait()}")
        return list(json.loads(line))

    def start_service(self, *words: str) -> subprocess.Popen[bytes]:
        """Starts a command of kvctl that runs until the cluster is closed."""
        self._services.append(subprocess.Popen(self._kvctl_command(words), env=self._environment))
        return self._services[-1]

    def kvctl(self, *words: str) -> Any:
        command = self._kvctl_command(words)
        done = subprocess.run(
            command, capture_output=True, text=True, check=False, cwd=self.folder, env=self._environment
        )
        if done.returncode != 0:
            raise BenchError(f"{self.name}: {done.stderr}")
        return json.loads(done.stdout)

    def allocated_bytes(self) -> float:
        """Of all stores since their start. They must not be frozen."""
        metric = "go_memstats_alloc_bytes_total" if self.target == "etcd" else "dotnet_gc_heap_total_allocated"
        total = 0.0
        for address in self.http:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=30)) as connection:
                connection.request("GET", "/metrics")
                lines = connection.getresponse().read().decode().splitlines()
            total += sum(float(line.split()[-1]) for line in lines if line.startswith(metric))
        return total

    def signal(self, number: int) -> None:
        for store in self.stores:
            store.send_signal(number)
        if self.load:
            self.load.send_signal(number)

    def close(self) -> None:
        for service in self._services:
            service.kill()
        self.signal(9)
        for process in self._services + self.stores:
            process.wait()
        if self.load:
            self.load.wait()
        shutil.rmtree(self.folder)

    @property
    def kvctl_path(self) -> Path:
        program = Path(self._environment.get("BENCH_KVCTL", self.checkout / "artifacts/native/kvctl"))
        return program if program.exists() else self.checkout / "src/Kv.Ctl/bin/Release/net10.0/kvctl"

    def _kvctl_command(self, words: tuple[str, ...]) -> list[str]:
        return [str(self.kvctl_path), *words, "--seeds", self.seeds, "--output", "json", "--timeout", "1m"]

    def _require_running(self) -> None:
        if any(store.poll() is not None for store in self.stores):
            raise BenchError(f"a store of {self.name} has ended:\n{(self.folder / 'log').read_text()[-2000:]}")

    def _is_listening(self) -> bool:
        self._require_running()
        return all(is_listening(client) for client in self._clients)

    def _has_one_leading_store(self) -> bool:
        return len([store for store in self.kvctl("store", "list") if store["leader_count"] > 0]) == 1

    def _spawn(self, command: list[str]) -> None:
        command = self.shape.on_disk(command)
        with (self.folder / "log").open("a") as log:
            self.stores.append(
                subprocess.Popen(
                    command, stdout=log, stderr=log, cwd=self.folder, env=self._environment, start_new_session=True
                )
            )

    def _start_store(self, client: str, peer: str, *more: str) -> None:
        program = self._environment.get("KVSERVER_PATH", str(self.checkout / "artifacts/native/kvserver"))
        self.http.append(new_address())
        command = [program, "--data", f"store{len(self.stores)}", "--listen-http", self.http[-1]]
        command += ["--set", "http.api=true"]
        command += ["--set", f"labels=name=store{len(self.stores)}"] if self._prefers_one_store else []
        command += ["--listen-client", client, "--listen-peer", peer, *more]
        if self.shape.secure:
            certificate = next(file for file in self.folder.rglob("*.crt") if file.name != "ca.crt")
            command += ["--tls-cert", str(certificate), "--tls-key", str(certificate.with_suffix(".key"))]
            command += ["--tls-ca", self._environment["KVCTL_CA"]]
        self._spawn(command)

    def _start_etcd(self) -> None:
        if self.shape.secure:
            raise BenchError("--tls is not available for etcd")
        everyone = ",".join(f"m{i}=http://{peer}" for i, peer in enumerate(self._peers))
        for i, (client, peer) in enumerate(zip(self._clients, self._peers)):
            command = ["etcd", f"--name=m{i}", f"--initial-cluster={everyone}", f"--quota-backend-bytes={8 << 30}"]
            command += [f"--{name}-client-urls=http://{client}" for name in ("listen", "advertise")]
            command += [f"--{name}-peer-urls=http://{peer}" for name in ("listen", "initial-advertise")]
            command += ["--max-txn-ops=20000", f"--max-request-bytes={10 << 20}"]
            self._spawn([*command, "--log-level=error"])

    def _enable_access_control(self) -> None:
        self.kvctl("role", "grant", "load", "write", "--all")
        for name in ("admin", "load"):
            (self.folder / name).write_text(self.kvctl("user", "add", name, "--role", name)["token"])
        self.kvctl("access", "mode", "on", "--token-file", "admin")
        self._environment["KVCTL_TOKEN_FILE"] = str(self.folder / "load")
