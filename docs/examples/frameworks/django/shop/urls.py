from django.urls import path

from . import celery_views, views

urlpatterns = [
    path("messages/orders", views.orders),
    path("messages/health", views.health),
    path("messages/tasks", celery_views.run_task),  # only for Celery
]
