# django-idempotency-key. Run it with: uvicorn with_django:app
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path

from work import process  # your work

settings.configure(
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["idempotency_key.middleware.IdempotencyKeyMiddleware"],
    IDEMPOTENCY_KEY={
        "HEADER": "HTTP_MESSAGE_KEY",
        "CONFLICT_STATUS_CODE": None,  # replays a success with its own status, instead of 409
        # In production, also set STORAGE and LOCK: the defaults are in one process's memory.
    },
)


def orders(request: HttpRequest) -> HttpResponse:
    process(request.headers["RabbitMQ-Queue"], request.body)
    return HttpResponse(status=204)


urlpatterns = [path("orders", orders)]
app = get_asgi_application()
