# Publishes one order twice with pika's defaults, plus a message ID. The queue is not durable.
import pika

with pika.BlockingConnection() as connection:
    channel = connection.channel()
    channel.queue_declare("orders")
    for _ in range(2):
        channel.basic_publish("", "orders", "ordered with pika", pika.BasicProperties(message_id="pika-1"))
