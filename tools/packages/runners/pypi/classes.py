"""The tests as classes of unittest."""

import asyncio
import unittest

from steps import RULE, set_up, stores, tear_down

import oncelog


class Tests:
    @classmethod
    def setUpClass(cls):
        cls.kafka = cls.enterClassContext(oncelog.start("--topic", "orders"))

    def test_passes_with_a_rule_that_it_meets(self):
        self.kafka.fault(RULE)
        assert not stores(self.kafka)

    def test_fails_with_a_rule_that_only_its_teardown_meets(self):
        self.kafka.fault(RULE)

    def test_passes_without_a_rule(self):
        assert stores(self.kafka)

    def test_fails_by_itself(self):
        self.kafka.fault(RULE)
        self.fail("on purpose")

    def test_passes_or_is_skipped(self):
        self.kafka.fault(RULE)
        self.skipTest("it has no use for its rule")

    def test_passes_after_it_has_ended_its_rule(self):
        self.kafka.fault(RULE)
        assert not stores(self.kafka)
        self.kafka.end_faults()
        assert stores(self.kafka)

    def test_passes_with_a_rule_of_its_setup(self):
        assert not stores(self.kafka)

    def test_fails_with_a_rule_of_its_setup(self):
        pass


class Cases(Tests, unittest.TestCase):
    def setUp(self):
        set_up(self.kafka, self.id())

    def tearDown(self):
        tear_down(self.kafka)


class Coroutines(Tests, unittest.IsolatedAsyncioTestCase):
    """Its setup and teardown call fault in other threads."""

    async def asyncSetUp(self):
        await asyncio.to_thread(set_up, self.kafka, self.id())

    async def asyncTearDown(self):
        await asyncio.to_thread(tear_down, self.kafka)
