"""The data and the cells of the table, all drawn from one seed."""

import base64
import random
from dataclasses import dataclass
from pathlib import Path

# Each value is a slice of so much random text.
VALUES_BYTES = 4 << 20

DRAFT_COUNT = 20_000
LARGE_COUNT = 48
SIGNAL_COUNT = 64

# These write several regions atomically.
ATOMIC = ("batch", "transaction")


@dataclass(frozen=True)
class Work:
    """What one call does. Its text is a line for a driver, without the seconds."""

    operation: str
    keys: str
    value_bytes: int
    count: int = 1
    callers: int = 1

    def __str__(self) -> str:
        return f"{self.operation} {self.keys} {self.value_bytes} {self.count} {self.callers}"

    @property
    def writes_much(self) -> bool:
        """Whether flushes and compactions may follow."""
        is_write = self.operation in ("put", "multi_put", "delete", "delete_range", *ATOMIC)
        return is_write and (self.keys != "rows" or self.count * self.callers > 100)

    @property
    def title(self) -> str:
        size = f" {self.value_bytes >> 10} KiB" if self.keys == "large" else ""
        count = f" {self.count}" if self.count > 1 else ""
        return self.operation + size + count + (f", {self.callers} callers" if self.callers > 1 else "")


class Plan:
    """Writes the file `values`, and for each set of keys a file with its keys in order and then an end bound."""

    def __init__(self, seed: int, row_count: int, folder: Path) -> None:
        self._draw = draw = random.Random(seed)
        self.folder = folder
        self.row_count = row_count
        self.value_bytes = draw.randint(100, 400)
        self.large_bytes = draw.randint(100, 600) << 10
        self.split_keys: list[str] = []
        self._stem = "/".join(draw.choices(["shop", "eu-west", "tenant-0042", "orders", "v2"], k=draw.randint(1, 3)))
        (folder / "values").write_bytes(base64.b64encode(draw.randbytes(VALUES_BYTES // 4 * 3)))
        self._write_keys("drafts", DRAFT_COUNT, regions=draw.randint(1, 3))
        self._write_keys("large", LARGE_COUNT, regions=draw.randint(1, 3))
        self._write_keys("rows", row_count, regions=draw.randint(6, 10))
        self._write_keys("signals", SIGNAL_COUNT, regions=1)
        self.works = self._draw_works()

    def fill_of(self, keys: str) -> Work:
        return Work("fill", keys, self.large_bytes if keys == "large" else self.value_bytes)

    def describe(self) -> str:
        return (
            f"{self.row_count} rows below rows/{self._stem}/ with values of {self.value_bytes} bytes, large values of "
            f"{self.large_bytes >> 10} KiB, {len(self.split_keys) + 1} regions"
        )

    def _write_keys(self, name: str, count: int, regions: int) -> None:
        """The regions differ in size, up to threefold."""
        keys = sorted({f"{name}/{self._stem}/{self._draw.getrandbits(64):016x}" for _ in range(count)})
        (self.folder / name).write_text("".join(f"{key}\n" for key in [*keys, f"{name}0"]))
        shares = [self._draw.uniform(1, 3) for _ in range(regions)]
        self.split_keys += [keys[int(len(keys) * sum(shares[:end]) / sum(shares))] for end in range(1, regions)]
        self.split_keys += [f"{name}0"] * (name != "signals")

    def _draw_works(self) -> list[Work]:
        """Reads of ranges come first, and watches last, since their watchers stay."""
        draw, size = self._draw, self.value_bytes
        few, many, callers = draw.randint(5, 20), draw.randint(500, 1_500), draw.randint(32, 96)
        whole = self.row_count // draw.randint(2, 4)
        works = [Work("count", "rows", size, count) for count in (many, self.row_count)]
        for operation in "scan", "reverse", "keys":
            works += [Work(operation, "rows", size, count) for count in (draw.randint(50, 200), whole)]
        works += [Work("export", "rows", size, whole)]
        for operation in "get", "put":
            works += [Work(operation, "rows", size), Work(operation, "rows", size, callers=callers)]
            works += [Work(operation, "large", self.large_bytes)]
        works += [Work("multi_get", "rows", size, count) for count in (few, 5 * many)]
        works += [Work(operation, "rows", size, count) for operation in ("multi_put", "batch") for count in (few, many)]
        works += [Work("transaction", "rows", size, count) for count in (2, many // 2)]
        works += [Work("compare_and_put", "rows", size), Work("delete", "drafts", size)]
        works += [Work("delete_range", "drafts", size, count) for count in (few, DRAFT_COUNT)]
        works += [Work(operation, "signals", size) for operation in ("add", "lock", "watch")]
        return [*works, Work("watch", "signals", size, draw.randint(200, 1_000))]
