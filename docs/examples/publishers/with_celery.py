# Publishes one task twice with Celery's defaults. The queue is durable, and the task's ID is in the header "id".
from celery import Celery

app = Celery()
for _ in range(2):
    app.send_task("charge", ["ordered with Celery"], queue="orders", task_id="celery-1")
app.close()
