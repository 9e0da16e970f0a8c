"""Warnings that a process logs only once."""

import functools
import logging


@functools.cache
def warn_once(message: str) -> None:
    logging.getLogger("weir_client").warning(message)
