from collections.abc import Awaitable, Callable

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

from .database import engine  # your AsyncEngine

INSERT = text("INSERT INTO processed_messages (message_id, consumer_name) VALUES (:id, :queue) ON CONFLICT DO NOTHING")


class FailedAfterCommit(Exception):
    """The work has committed the key, and then failed. The inbox would skip a retry."""


class Busy(Exception):
    """Rolls the work back, and asks for a retry that counts no attempt."""


async def once(message_id: str | None, queue: str, work: Callable[[AsyncSession], Awaitable[object]]) -> None:
    unfinished: int | None = None  # the transaction's ID while the work runs
    try:
        async with engine.begin() as connection:
            if message_id:
                inserted = await connection.execute(INSERT, {"id": message_id, "queue": queue})
                if inserted.rowcount == 0:
                    return  # a duplicate

            unfinished = await connection.scalar(text("SELECT txid_current()"))

            # The session joins the connection's transaction, so its commit() only flushes.
            async with AsyncSession(connection, expire_on_commit=False) as session:
                await work(session)
                await session.commit()

            await connection.execute(text("SELECT 1"))  # fails if the work has rolled back, or swallowed an SQL error
            unfinished = None
    except Exception as error:
        if unfinished and await is_committed(unfinished):
            raise FailedAfterCommit(repr(error)) from error
        raise


async def is_committed(transaction_id: int) -> bool:
    async with engine.connect() as connection:
        return await connection.scalar(text("SELECT txid_status(:id)"), {"id": transaction_id}) == "committed"
