"""Web servers and worker processes."""

import json
import re
import secrets
import socket
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from support import PATIENCE, PROGRAMS, address_of, python, run_program


@contextmanager
def gunicorn(directory, arguments):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        options = ["--bind", f"fd://{listener.fileno()}", "--pythonpath", directory, "--log-level", "warning"]
        with python("-m", "gunicorn", *options, *arguments.split(), pass_fds=[listener.fileno()]):
            yield f"http://{address_of(listener)}"


def first_line(url, body=None):
    with build_opener(ProxyHandler({})).open(url, body, PATIENCE) as response:
        return response.readline()


class DeploymentTests(unittest.TestCase):
    def test_gunicorn_workers_take_turns(self):
        for options in ("-w 2", "-w 2 --preload", "-k gevent", "-k gevent -w 2 --preload"):
            with (
                self.subTest(options),
                ThreadPoolExecutor(16) as pool,
                gunicorn(PROGRAMS, f"{options} wsgi:app") as url,
            ):
                numbers = pool.map(first_line, [f"{url}/{secrets.token_hex()}"] * 16)
                self.assertEqual(sorted(map(int, numbers)), list(range(1, 17)))

    def test_aiohttp_application_of_the_readme(self):
        readme = (Path(__file__).parents[1] / "README.md").read_text()
        [(name, code)] = re.findall(r'```python title="(.*?)"\n(.*?)```', readme, re.DOTALL)
        directory = self.enterContext(tempfile.TemporaryDirectory())
        Path(directory, name).write_text(code)
        with gunicorn(directory, re.search("runs with `gunicorn (.*?)`", readme)[1]) as url:
            self.assertEqual(json.loads(first_line(f"{url}/orders", b"tea")), {"number": 1})
            self.assertEqual(first_line(f"{url}/orders"), b"tea\n")

    def test_many_forks(self):
        run_program("forks.py", "8")

    def test_many_forks_without_the_handlers_of_python(self):
        run_program("forks_in_c.py")
