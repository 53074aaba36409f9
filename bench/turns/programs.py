"""A side that starts its own members for each run, by the contract in README.md."""

import json
import os
import subprocess
import tempfile
from pathlib import Path

from clusters import BenchError, Shape
from leftovers import ending_leftovers
from turns import Tally

PREFIX = "command="
FIELDS = ("Operations", "Seconds", "P50Ms", "P99Ms", "CpuMicrosPerOperation", "ResidentMegabytes")


class Program:
    def __init__(self, description: str, shape: Shape) -> None:
        self._path = Path(description.removeprefix(PREFIX)).resolve()
        self._shape = shape
        if not self._path.is_file() or not os.access(self._path, os.X_OK):
            raise BenchError(f"{self._path} is no program")

    def run(self, kind: str, callers: str, seconds: float, tally: Tally) -> None:
        """Adds one block to the tally."""
        result = self._read(self._call(kind, callers, max(1, round(seconds))))
        tally.operations.append(int(result["Operations"]))
        tally.seconds.append(result["Seconds"])
        tally.thread_ns["all"] += round(result["CpuMicrosPerOperation"] * result["Operations"] * 1000)
        tally.resident_mb.append(result["ResidentMegabytes"])
        tally.reported_ms.append({0.5: result["P50Ms"], 0.99: result["P99Ms"]})

    def _call(self, kind: str, callers: str, seconds: int) -> str:
        shape = self._shape
        with tempfile.TemporaryDirectory(prefix="kvturns-") as folder, tempfile.TemporaryFile() as log:
            results = Path(folder, "results.json")
            command = [str(self._path), "--kinds", kind, "--concurrency", callers, "--seconds", str(seconds)]
            command += ["--regions", str(shape.regions), "--json", str(results)]
            command += ["--keys", str(shape.keys), "--value", str(shape.value_bytes)]
            command += ["--via", shape.via] if shape.via else []
            command = shape.on_disk(command)
            environment = os.environ | {"TMPDIR": folder}
            with ending_leftovers():
                process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
                process.wait()
            if process.returncode != 0 or not results.exists():
                log.seek(0)
                output = log.read()[-2000:].decode(errors="replace")
                raise BenchError(f"{self._path} has exited with {process.returncode}, without a result:\n{output}")
            return results.read_text(encoding="utf-8-sig", errors="replace")

    def _read(self, line: str) -> dict[str, float]:
        try:
            fields = json.loads(line)
            result = {name: float(fields[name]) for name in FIELDS}
        except KeyError as missing:
            raise BenchError(f"the result of {self._path} lacks the field {missing}") from None
        except (ValueError, TypeError) as error:
            raise BenchError(f"{self._path} has not written one line of JSON with numbers: {error}") from None
        if not (result["Operations"] >= 1 and result["Seconds"] > 0):
            raise BenchError(f"the result of {self._path} needs Operations and Seconds above 0")
        return result
