# asgi-idempotency-header, for Starlette and FastAPI. Run it with: uvicorn with_asgi:app
from idempotency_header_middleware import IdempotencyHeaderMiddleware
from idempotency_header_middleware.backends import MemoryBackend
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route

from work import process  # your work


async def orders(request: Request) -> Response:
    try:
        await run_in_threadpool(process, request.headers["RabbitMQ-Queue"], await request.body())
    except Exception as error:
        # The library would store a JSON answer, and keep the key pending after an exception.
        return PlainTextResponse(f"{type(error).__name__}: {error}", 500)
    return JSONResponse({}, 201)  # it does not store a 204


app = Starlette(routes=[Route("/orders", orders, methods=["POST"])])
app.add_middleware(
    IdempotencyHeaderMiddleware,
    idempotency_header_key="Message-Key",
    backend=MemoryBackend(),  # in production, RedisBackend
)
