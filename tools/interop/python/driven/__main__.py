"""Runs the adapter that the argument names."""

import logging
import sys

from . import main

logging.basicConfig(level=logging.WARNING, format="%(levelname)s %(name)s %(message)s")
main(sys.argv[1])
