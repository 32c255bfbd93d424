import json
import os
from collections.abc import Callable

from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponse
from django.utils.crypto import constant_time_compare
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_POST

from .inbox import once
from .models import place_order  # your work

View = Callable[[HttpRequest], HttpResponse]


def message_view(view: View) -> View:
    @csrf_exempt
    def checked(request: HttpRequest) -> HttpResponse:
        token = request.headers.get("Message-Token")
        if not token or not constant_time_compare(token, os.environ["MESSAGE_TOKEN"]):
            return HttpResponse(status=401)
        try:
            return view(request)
        except (json.JSONDecodeError, ValidationError) as error:
            return HttpResponse(str(error), status=422, content_type="text/plain")

    return checked


@message_view
@require_POST
def orders(request: HttpRequest) -> HttpResponse:
    order = json.loads(request.body)
    once(request.headers.get("Idempotency-Key"), "orders", lambda: place_order(order))
    return HttpResponse(status=204)


@message_view
def health(request: HttpRequest) -> HttpResponse:
    return HttpResponse(status=204, headers={"Cache-Control": "no-store"})
