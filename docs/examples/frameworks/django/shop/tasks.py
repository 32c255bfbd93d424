from celery import Task, shared_task

from .inbox import once
from .models import place_order


@shared_task(bind=True)
def invoice(self: Task, order: dict[str, object]) -> None:
    once(self.request.id, "orders", lambda: place_order(order))
