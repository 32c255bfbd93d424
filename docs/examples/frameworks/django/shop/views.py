import json
import logging
import os
from collections.abc import Callable

from django.contrib.auth.decorators import login_not_required
from django.core.exceptions import ValidationError
from django.db import connection, transaction
from django.http import HttpRequest, HttpResponse
from django.utils.crypto import constant_time_compare
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_POST

from .inbox import Busy, FailedAfterCommit, once
from .models import parse_order, place_order  # your work

View = Callable[[HttpRequest], HttpResponse]


def failure(status: int, error: Exception, prefix: str = "") -> HttpResponse:
    return HttpResponse(f"{prefix}{type(error).__name__}: {error}", status=status, content_type="text/plain")


def message_view(view: View) -> View:
    @login_not_required  # leave out before Django 5.1
    @csrf_exempt
    @transaction.non_atomic_requests
    def checked(request: HttpRequest) -> HttpResponse:
        token = request.headers.get("Message-Token")
        if not token or not constant_time_compare(token, os.environ["MESSAGE_TOKEN"]):
            return HttpResponse(status=401)

        try:
            return view(request)
        except Busy as error:
            return failure(429, error)
        except Exception as error:
            logging.getLogger(__name__).exception("message failed")
            return failure(422 if isinstance(error, FailedAfterCommit) else 500, error)

    return checked


@message_view
@require_POST
def orders(request: HttpRequest) -> HttpResponse:
    try:
        order = parse_order(json.loads(request.body))
    except (ValueError, ValidationError) as error:
        return failure(422, error)

    once(request.headers.get("Idempotency-Key"), request.headers["RabbitMQ-Queue"], lambda: place_order(order))
    return HttpResponse(status=204)


@message_view
def health(request: HttpRequest) -> HttpResponse:
    return HttpResponse(status=204 if is_database_up() else 503, headers={"Cache-Control": "no-store"})


def is_database_up() -> bool:
    """Opens a connection of its own, because a pool may be busy."""
    settings = connection.get_connection_params() | {"connect_timeout": 2}
    try:
        connection.Database.connect(**settings).close()
    except connection.Database.Error as error:
        logging.getLogger(__name__).warning("database is down: %s", error)
        return False
    return True
