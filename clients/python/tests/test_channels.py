"""The channels of one address."""

import unittest
import weakref
from unittest import mock

from kvstore._channels import Channels


class ChannelTests(unittest.TestCase):
    def test_close_outlasts_a_channel_that_is_collected_meanwhile(self):
        channels = Channels("127.0.0.1:1", None, None)
        pop = weakref.WeakSet.pop
        with mock.patch.object(Channels, "_create", side_effect=lambda _: Channel()):
            kept, collected = channels.open([]), channels.open([])

        def pop_after_collection(in_use):
            if kept.is_closed:
                in_use.discard(collected)
                return pop(in_use)
            in_use.remove(kept)
            return kept

        with mock.patch.object(weakref.WeakSet, "pop", pop_after_collection):
            channels.close()

        self.assertTrue(kept.is_closed)


class Channel:
    is_closed = False

    def close(self):
        self.is_closed = True
