import math
import time
from datetime import datetime
from functools import cache
from typing import Any
from urllib.parse import unquote

from celery import Task, signals
from celery.app.task import Context
from celery.app.trace import build_tracer, setup_worker_optimizations
from celery.exceptions import Ignore, Reject, Retry
from django import db
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_POST
from kombu.utils import json

from .celery import app
from .revoked import is_revoked, revoked_stamps
from .time_limits import TimeLimitError, time_limits
from .views import failure, message_view


@message_view
@require_POST
def run_task(request: HttpRequest) -> HttpResponse:
    try:
        args, kwargs, workflow = json.loads(request.body)
        context = read_context(request) | workflow
        name, task_id = context["task"], context["id"]
    except (ValueError, TypeError, KeyError) as error:
        return failure(422, error, "not a task in uncompressed JSON: ")

    if unquote(request.headers.get("Idempotency-Key", "")) == task_id:
        raise RuntimeError("DEDUP_ID_FROM lacks header:retries, so retries would be skipped as duplicates")

    task = load_tasks()[name]
    if task.rate_limit and not app.conf.worker_disable_rate_limits:
        return HttpResponse(f"{name}: rate_limit needs a worker", status=422, content_type="text/plain")
    if is_revoked(task_id):
        task.backend.mark_as_revoked(task_id, "revoked", request=Context(context))
        return HttpResponse(status=204)
    if stamps := revoked_stamps(context.get("stamps")):
        task.backend.mark_as_revoked(task_id, "revoked", request=Context(context))
        return HttpResponse(f"{name}: revoked by its stamp {stamps[0]}", status=422, content_type="text/plain")
    if seconds_until(context.get("expires")) < 0:
        task.backend.mark_as_revoked(task_id, "expired", request=Context(context))
        return HttpResponse(f"{name}: expired", status=422, content_type="text/plain")

    wait = seconds_until(context.get("eta"))
    if wait > 0:
        return HttpResponse(status=429, headers={"Retry-After": math.ceil(wait)})

    try:
        with time_limits(task, context, args, kwargs):
            result = build_tracer(name, task, app=app)(task_id, args, kwargs, context)
    except TimeLimitError as error:
        return failure(422, error, f"{name}: ")

    return answer(task, result.info.retval if result.info else None)


def answer(task: Task, error: Exception | None) -> HttpResponse:
    if isinstance(error, Ignore) and hasattr(error, "rolled_back"):
        return failure(422, error, f"{task.name}: once() was rolled back by ")
    if error is None or isinstance(error, (Ignore, Retry)):  # retry() has published a new message
        return HttpResponse(status=204)
    if isinstance(error, Reject):
        return failure(429 if error.requeue else 422, error, f"{task.name}: ")

    is_retried = task.acks_late and isinstance(error, db.Error)  # a worker would not run any other task again
    return failure(500 if is_retried else 422, error, f"{task.name}: ")


def read_context(request: HttpRequest) -> dict[str, Any]:
    headers = {name.lower(): unquote(value) for name, value in request.headers.items()}
    context = json.loads(headers.get("rabbitmq-headers", "{}"))
    for header, value in headers.items():
        name = header.removeprefix("rabbitmq-header-")
        if name != header:
            is_json = value == "null" or name in ("retries", "timelimit", "stamps")
            context[name] = json.loads(value) if is_json else value

    priority = int(headers.get("rabbitmq-priority", 0))
    context["delivery_info"] = {"exchange": "", "routing_key": headers["rabbitmq-queue"], "priority": priority}
    context["reply_to"] = headers.get("rabbitmq-reply-to")
    context["correlation_id"] = headers.get("rabbitmq-correlation-id")
    return context


def seconds_until(moment: str | None) -> float:
    return datetime.fromisoformat(moment).timestamp() - time.time() if moment else 0


@cache
def load_tasks() -> dict[str, Task]:
    app.loader.import_default_modules()
    setup_worker_optimizations(app)  # as a worker does at its start
    signals.worker_process_init.send(sender=None)
    return app.tasks
