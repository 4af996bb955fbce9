"""Programs that handle the events in their own loop. The test plays the member."""

import asyncio
import contextlib
import io
import json
import tempfile
import unittest
from unittest import mock

import mpcomm

DELIVER = {"event": "deliver", "sender": "b", "seq": 1, "text": "x", "position": 7}
READY = {"event": "ready", "start": "joined"}
APPLIED_WANTED = {"event": "applied-wanted"}


class OwnLoopTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.pipe = mock.Mock()
        self.group = mpcomm.Group()
        self.group.connection_made(mock.Mock(get_pipe_transport=lambda fd: self.pipe))
        self.events = self.group.__aiter__()

    async def next_event(self):
        try:
            return await asyncio.wait_for(self.events.__anext__(), 60)
        except asyncio.TimeoutError:
            self.fail("After 60 s there is no next event")

    def send(self, *events):
        self.group.pipe_data_received(1, "".join(json.dumps(event) + "\n" for event in events).encode())

    def written(self):
        return [json.loads(call.args[0]) for call in self.pipe.write.call_args_list]

    async def test_a_message_counts_as_applied_when_the_next_event_is_taken(self):
        self.send(DELIVER, READY)
        await self.next_event()
        self.send(APPLIED_WANTED)
        self.assertEqual(self.written(), [])
        self.assertEqual(await self.next_event(), READY)
        self.assertEqual(self.written(), [{"applied": 7}])

    async def test_a_loop_may_stop_at_ready(self):
        self.send(*[DELIVER] * 9, READY)
        self.pipe.pause_reading.assert_called_once()
        while await self.next_event() != READY:
            pass
        self.pipe.resume_reading.assert_called_once()
        self.send(APPLIED_WANTED)
        self.assertEqual(self.written(), [{"applied": 7}])

    async def test_a_program_with_nothing_to_apply_need_not_read(self):
        self.send(*[{"event": "waiting"}] * 9)
        self.pipe.pause_reading.assert_not_called()
        self.send(READY, APPLIED_WANTED)
        self.assertEqual(self.written(), [{"applied": 0}])

    async def test_a_read_waits_until_the_loop_has_handled_the_messages_before_it(self):
        self.send({"event": "listening", "reads": True})
        await self.next_event()
        read = self.group.read()
        self.send(DELIVER, {"event": "readable", "count": 1}, READY)
        await self.next_event()
        self.assertFalse(read.done())
        self.assertEqual(await self.next_event(), READY)
        self.assertTrue(read.done())

    async def test_the_reads_that_wait_for_a_request_get_one_before_the_leave(self):
        self.send({"event": "listening", "reads": True})
        for _ in range(3):
            self.group.read()
        self.group.leave()
        self.assertEqual(self.written(), [{"read": True}, {"read": True}, {"leave": True}])

    async def test_a_leave_after_the_loop_tells_a_durable_member_that_no_snapshot_comes(self):
        closed = asyncio.Event()
        self.pipe.close = closed.set
        self.group._data = "data"
        self.send(DELIVER)
        await self.next_event()
        self.group.leave()
        self.send({"event": "snapshot-wanted", "file": "snapshot"})
        await asyncio.wait_for(closed.wait(), 60)

    async def test_a_slow_loop_in_another_task_may_still_give_its_last_snapshot(self):
        async def handle_slowly():
            async for _ in self.group:
                await asyncio.sleep(60)

        self.group._data = "data"
        self.send(DELIVER, {"event": "snapshot-wanted", "file": "snapshot"})
        loop = asyncio.ensure_future(handle_slowly())
        await asyncio.sleep(0)
        with mock.patch("mpcomm._group.LOOP_TIMEOUT_S", 0):
            self.group.leave()
            await asyncio.sleep(0.05)
        self.pipe.close.assert_not_called()
        loop.cancel()

    async def test_a_snapshot_may_have_a_digest(self):
        with tempfile.TemporaryDirectory() as folder:
            self.send({"event": "snapshot-wanted", "file": f"{folder}/snapshot"})
            await self.next_event()
            self.group.snapshot(1, digest="d")
        self.assertEqual(self.written(), [{"snapshot-written": True, "digest": "d"}])

    async def test_a_value_that_json_changes_causes_one_warning(self):
        with contextlib.redirect_stderr(io.StringIO()) as output:
            self.group.snapshot({"a": {1: 1, 2: 2}})
            self.group.snapshot({"a": {3: 3}, "b": {1: 1, "1": 2}})
        self.assertRegex(output.getvalue(), r"\A.*warning.*'a'.*\n\Z")
        self.assertEqual(len(self.written()), 2)

    async def test_a_value_that_json_lacks_is_named(self):
        with self.assertRaisesRegex(TypeError, r"state\['a'\]"):
            self.group.snapshot({"a": {1}})
        with self.assertRaisesRegex(ValueError, r"state\[1\]"):
            self.group.snapshot([0.0, float("nan")])
        self.assertEqual(self.written(), [])
