import logging
import os
import secrets
from typing import Annotated

from fastapi import Depends, FastAPI, Header, HTTPException, Request, Response
from fastapi.responses import PlainTextResponse
from pydantic import ValidationError

from .database import is_database_up
from .inbox import Busy, FailedAfterCommit, once
from .orders import Order, place_order  # your work


async def check_token(message_token: Annotated[str, Header()] = "") -> None:
    expected = os.environ["MESSAGE_TOKEN"]
    if not message_token or not secrets.compare_digest(message_token.encode(), expected.encode()):
        raise HTTPException(401)


messages = FastAPI(dependencies=[Depends(check_token)], openapi_url=None)


@messages.post("/orders")
async def orders(request: Request) -> Response:
    try:
        order = Order.model_validate_json(await request.body())
    except ValidationError as error:
        return failure(422, error)

    key, queue = request.headers.get("Idempotency-Key"), request.headers["RabbitMQ-Queue"]
    try:
        await once(key, queue, lambda session: place_order(session, order))
    except Busy as error:
        return failure(429, error)
    except Exception as error:
        logging.getLogger(__name__).exception("message failed")
        return failure(422 if isinstance(error, FailedAfterCommit) else 500, error)

    return Response(status_code=204)


@messages.get("/health")
async def health() -> Response:
    status = 204 if await is_database_up() else 503
    return Response(status_code=status, headers={"Cache-Control": "no-store"})


def failure(status: int, error: Exception) -> Response:
    return PlainTextResponse(f"{type(error).__name__}: {error}".replace("\n", " "), status)
