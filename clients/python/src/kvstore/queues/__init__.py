"""Work queues, which share their jobs with those of .NET and `kvctl queue`."""

from ._job import Job
from ._options import WorkerOptions
from ._queue import AsyncQueue, Queue

__all__ = ["AsyncQueue", "Job", "Queue", "WorkerOptions"]
