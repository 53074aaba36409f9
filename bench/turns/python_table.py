"""python_table.py kvstore|etcd ADDRESSES DIRECTORY: the Python driver of table.py. Each caller is a thread."""

import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from python_table_clients import Client, Etcd, KvStore
from table_drivers import value_of
from table_plan import Work

ETCD_PAGE_ROWS = 10_000


class Driver:
    def __init__(self, client: Client, folder: Path) -> None:
        self._client, self._folder = client, folder
        self._values = (folder / "values").read_bytes()
        self._keys: list[bytes] = []
        self._keys_name = ""
        self._callers = ThreadPoolExecutor(max_workers=256)
        self._watched: dict[int, threading.Semaphore] = {}

    def run(self, work: Work, seconds: float) -> tuple[int, float]:
        if work.keys != self._keys_name:
            self._keys, self._keys_name = (self._folder / work.keys).read_bytes().split(), work.keys
        began = time.monotonic()

        def call(_: int) -> int:
            calls = 0
            while calls == 0 or time.monotonic() - began < seconds:
                self._step(work)
                calls += 1
            return calls

        calls = call(0) if work.callers == 1 else sum(self._callers.map(call, range(work.callers)))
        return calls, time.monotonic() - began

    def _step(self, work: Work) -> None:
        client, keys, count, size = self._client, self._keys, work.count, work.value_bytes
        first = 0 if work.operation == "watch" else random.randrange(len(keys) - count)
        key = keys[first]
        match work.operation:
            case "get":
                check(client.get(key), size)
            case "put":
                client.put(key, value_of(self._values, first, size))
            case "compare_and_put":
                check(client.compare_and_put(key, value_of(self._values, first, size)), True)
            case "delete":
                client.delete(key)
            case "add":
                client.add(key)
            case "lock":
                client.lock(key + b"/lock")
            case "watch":
                self._notify(b"%b/%d" % (key, count), count)
            case "count":
                check(client.count(key, keys[first + count]), count)
            case "delete_range":
                client.delete_range(key, keys[first + count])
            case "scan" | "reverse" | "keys":
                bounds = [*keys[first : first + count : ETCD_PAGE_ROWS], keys[first + count]]
                read = client.scan(bounds, reverse=work.operation == "reverse", keys_only=work.operation == "keys")
                check(read, count * (1 if work.operation == "keys" else 1 + size))
            case _:
                self._step_spread(work, first)

    def _step_spread(self, work: Work, first: int) -> None:
        row_count = len(self._keys) - 1
        places = [(first + number * (row_count // work.count)) % row_count for number in range(work.count)]
        if work.operation == "multi_get":
            check(self._client.multi_get([self._keys[place] for place in places]), work.count * work.value_bytes)
            return
        rows = {self._keys[place]: value_of(self._values, place, work.value_bytes) for place in places}
        writes = {"multi_put": self._client.multi_put, "batch": self._client.batch}
        writes.get(work.operation, self._client.transaction)(rows)

    def _notify(self, key: bytes, count: int) -> None:
        if (seen := self._watched.get(count)) is None:
            seen = self._watched[count] = threading.Semaphore(0)
            self._client.watch(key, count, seen.release)
        self._client.put(key, b"changed")
        seen.acquire()


def check(found: object, expected: object) -> None:
    if found != expected:
        raise ValueError(f"the result is {found}, not {expected}")


def main() -> None:
    system, addresses, folder = sys.argv[1:]
    driver = Driver(Etcd(addresses) if system == "etcd" else KvStore(addresses), Path(folder))
    for line in sys.stdin:
        operation, keys, value_bytes, count, callers, seconds = line.split()
        work = Work(operation, keys, int(value_bytes), int(count), int(callers))
        print(*driver.run(work, float(seconds)), flush=True)


if __name__ == "__main__":
    main()
