import asyncio
import logging

from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

engine = create_async_engine("postgresql+psycopg://", pool_pre_ping=True)  # reads PGHOST, PGDATABASE and so on
unpooled = create_async_engine(engine.url, poolclass=NullPool)  # repeat your engine's connect_args here


async def is_database_up() -> bool:
    """Opens a connection of its own, because the pool may be busy."""
    try:
        async with asyncio.timeout(2), unpooled.connect():
            return True
    except Exception as error:
        logging.getLogger(__name__).warning("database is down: %r", error)
        return False
