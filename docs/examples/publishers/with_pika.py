# Publishes one order twice with pika: persistent, with a message ID, and confirmed by the broker.
import pika

properties: pika.BasicProperties = pika.BasicProperties(message_id="pika-1", delivery_mode=pika.spec.PERSISTENT_DELIVERY_MODE)

with pika.BlockingConnection() as connection:
    channel = connection.channel()
    channel.queue_declare("orders", durable=True)
    channel.confirm_delivery()  # basic_publish now raises an error unless a queue has taken the message

    for _ in range(2):
        channel.basic_publish("", "orders", "ordered with pika", properties, mandatory=True)
