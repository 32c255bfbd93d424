import psycopg
from flask import Flask, request

app = Flask(__name__)


@app.post("/orders", provide_automatic_options=False)  # other methods get 405
def order() -> tuple[str, int]:
    if not request.headers.get("Idempotency-Key"):
        return "the message has no ID, which the inbox needs", 422

    with psycopg.connect() as db:  # one transaction: committed at the end, rolled back by an exception, which answers 500
        first = db.execute(
            """INSERT INTO processed_messages (message_id, consumer_name) VALUES (%s, %s)
               ON CONFLICT DO NOTHING RETURNING message_id""",
            (request.headers["Idempotency-Key"], request.headers["RabbitMQ-Queue"]),
        ).fetchone()
        if first:  # the work, in the same transaction
            order = request.get_json()
            db.execute("INSERT INTO invoices (order_id, amount) VALUES (%s, %s)", (order["orderId"], order["amount"]))
    return "", 204  # only after the commit
