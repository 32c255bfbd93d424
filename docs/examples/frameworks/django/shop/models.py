from django.db import models


class Invoice(models.Model):
    order_id = models.TextField()
    amount = models.DecimalField(max_digits=12, decimal_places=2)

    class Meta:
        db_table = "invoices"


def place_order(order: dict[str, object]) -> None:
    invoice = Invoice(order_id=order.get("orderId"), amount=str(order.get("amount")))
    invoice.full_clean()
    invoice.save()
