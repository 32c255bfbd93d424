from collections.abc import Callable
from threading import Event

from django.db import IntegrityError, connection, transaction

INSERT = "INSERT INTO processed_messages (message_id, consumer_name) VALUES (%s, %s)"
SELECT = "SELECT 1 FROM processed_messages WHERE message_id = %s AND consumer_name = %s"


class FailedAfterCommit(Exception):
    """The key is committed, but an on_commit callback or the rest of the work failed. The inbox would skip a retry."""


class Busy(Exception):
    """Rolls the work back, and asks for a retry that counts no attempt."""


def once(message_id: str | None, queue: str, work: Callable[[], object]) -> None:
    committed = Event()
    ended_on: object = None  # the connection on which the savepoint was lost
    try:
        with transaction.atomic(), connection.cursor() as cursor:
            transaction.on_commit(committed.set)
            if message_id and not remember(message_id, queue):
                return  # a duplicate

            try:
                with transaction.atomic():  # its savepoint is lost if the work commits, as TRUNCATE does on MySQL
                    work()
                    cursor.execute("SELECT 1")  # on PostgreSQL, fails if the work has swallowed an SQL error
            finally:
                ended_on = connection.connection if transaction.get_rollback() else None
    except Exception as error:
        ended_by_work = ended_on is not None and ended_on is connection.connection  # Django replaces a broken one
        if committed.is_set() or (ended_by_work and is_remembered(message_id, queue)):
            raise FailedAfterCommit(repr(error)) from error
        vars(error)["rolled_back"] = True  # for the Celery recipe
        raise


def remember(message_id: str, queue: str) -> bool:
    try:
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute(INSERT, [message_id, queue])
    except IntegrityError:
        if not is_remembered(message_id, queue):
            raise  # another constraint has failed
        return False  # a duplicate
    return True


def is_remembered(message_id: str | None, queue: str) -> bool:
    with connection.cursor() as cursor:
        cursor.execute(SELECT, [message_id, queue])
        return cursor.fetchone() is not None
