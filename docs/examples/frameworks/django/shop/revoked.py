"""Celery announces a revocation only to running workers. This also records it in the inbox, for the route."""

import logging
from hashlib import sha256
from typing import Any

from celery.app.control import Control
from django.db import connection
from kombu.utils.functional import maybe_list

from .inbox import SELECT, remember

REVOKED_TASKS = "celery.revoked"
REVOKED_STAMPS = "celery.revoked-stamps"

logger = logging.getLogger(__name__)


class RecordingControl(Control):
    def broadcast(self, command: str, arguments: dict[str, Any] | None = None, *args: Any, **kwargs: Any) -> Any:
        record(command, arguments or {})
        return super().broadcast(command, arguments, *args, **kwargs)


def record(command: str, arguments: dict[str, Any]) -> None:
    if command == "revoke":
        for task_id in maybe_list(arguments.get("task_id")) or []:
            remember(task_id, REVOKED_TASKS)
    elif command == "revoke_by_stamped_headers":
        for stamp in flatten(arguments.get("headers")):
            remember(key_of(stamp), REVOKED_STAMPS)

    if arguments.get("terminate"):
        logger.warning("a task that already runs in the route is not terminated: %r", arguments)


def is_revoked(task_id: str) -> bool:
    return is_recorded(task_id, REVOKED_TASKS)


def revoked_stamps(stamps: dict[str, Any] | None) -> list[str]:
    return [stamp for stamp in flatten(stamps) if is_recorded(key_of(stamp), REVOKED_STAMPS)]


def flatten(stamps: dict[str, Any] | list[str] | None) -> list[str]:
    if not isinstance(stamps, dict):
        return stamps or []  # the command line passes NAME=VALUE

    return [f"{name}={value}" for name, values in stamps.items() for value in maybe_list(values) or []]


def key_of(stamp: str) -> str:
    return sha256(stamp.encode()).hexdigest()  # on MySQL, the inbox holds only short ASCII keys


def is_recorded(key: str, consumer_name: str) -> bool:
    with connection.cursor() as cursor:
        cursor.execute(SELECT, [key, consumer_name])
        return cursor.fetchone() is not None
