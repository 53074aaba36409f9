"""Limits processes to a share of a core. It needs the right to create cgroups."""

import contextlib
import os
import re
from pathlib import Path

PERIOD_US = 10_000


def limit_cpu(pid: int, cores: float, cleanup: contextlib.ExitStack) -> None:
    """Puts the process into a new cgroup below that of this script. The process has to end before the cleanup."""
    own = Path("/proc/self/cgroup").read_text()
    quota_us = round(cores * PERIOD_US)
    if first := re.search(r"[:,]cpu(?:,\w+)*:(.*)", own):
        parent = f"/sys/fs/cgroup/cpu{first[1]}"
        files = {"cpu.cfs_period_us": f"{PERIOD_US}", "cpu.cfs_quota_us": f"{quota_us}"}
    else:
        parent = "/sys/fs/cgroup" + own.rpartition("::")[2].strip()
        files = {"cpu.max": f"{quota_us} {PERIOD_US}"}
    group = Path(parent, f"kvturns-{os.getpid()}-{pid}")
    group.mkdir()
    cleanup.callback(group.rmdir)
    for name, text in (files | {"cgroup.procs": f"{pid}"}).items():
        (group / name).write_text(text)
