"""The tests as a class of unittest whose setup is a fixture of pytest."""

import unittest

import classes
import pytest
from steps import set_up, tear_down


class Cases(classes.Tests, unittest.TestCase):
    @pytest.fixture(autouse=True)
    def before(self):
        set_up(self.kafka, self.id())

    def tearDown(self):
        tear_down(self.kafka)
