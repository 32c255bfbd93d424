"""An adapter: it looks up an order's products by their SKUs, and creates one sale in Tryton.

It keeps nothing and never logs in: each request brings rabbitonce's session.

Usage: python3 adapter.py PORT URL_OF_TRYTONS_RPC
"""

import json
import sys
from datetime import UTC, datetime, timedelta
from decimal import Decimal, InvalidOperation
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.error import HTTPError
from urllib.parse import parse_qs, urlsplit
from urllib.request import Request, urlopen
from zoneinfo import ZoneInfo

PORT = int(sys.argv[1])
TRYTON = sys.argv[2]
TIMEOUT = timedelta(seconds=10)  # Tryton's longest call; keep FORWARD_TIMEOUT at twice this or more
COMPANY, CURRENCY, CUSTOMER = 1, 1, 2  # their IDs in Tryton
ZONE = ZoneInfo("Europe/Rome")  # the time zone of your books

Answer = tuple[int, str]


class CallFailed(Exception):
    """A call gave no result. Tryton may have carried it out all the same."""


class SessionEnded(Exception):
    """Tryton has turned the call away, and has saved nothing."""


def call(session: str, method: str, *params: object) -> Any:
    """Sends one request to Tryton, and never repeats it."""
    body = json.dumps({"id": 1, "method": f"model.{method}", "params": [*params, {"company": COMPANY}]})
    request = Request(TRYTON, body.encode(), {"Authorization": session, "Content-Type": "application/json"})

    try:
        with urlopen(request, timeout=TIMEOUT.total_seconds()) as response:
            answer = json.load(response)
    except (OSError, HTTPException, ValueError) as error:
        if isinstance(error, HTTPError) and error.code == 401:
            raise SessionEnded from error
        raise CallFailed(error) from error

    match answer:
        case {"result": result}:
            return result
        case _:
            raise CallFailed(answer)


def required(fields: dict[str, Any], name: str) -> Any:
    """Refuses a missing or empty field, which Tryton would save."""
    value = fields[name]
    if value in (None, "", []):
        raise ValueError(f"{name} is empty")
    return value


def amount(line: dict[str, Any], name: str) -> Decimal:
    try:
        number = Decimal(str(line[name]))
    except InvalidOperation:
        raise ValueError(f"{name} is not a number") from None

    if not number.is_finite():
        raise ValueError(f"{name} is not finite")
    return number


def local_day(order: dict[str, Any], name: str) -> str:
    time = datetime.fromisoformat(required(order, name))
    if time.tzinfo is None:
        raise ValueError(f"{name} has neither Z nor an offset")
    return time.astimezone(ZONE).date().isoformat()


def build_line(line: dict[str, Any], products: list[dict[str, Any]]) -> dict[str, object]:
    found = [product for product in products if product["code"] == str(line["sku"])]
    if len(found) != 1:
        raise ValueError(f"{len(found)} products have the SKU {line['sku']}")

    return {
        "product": found[0]["id"],
        "unit": found[0]["sale_uom"],
        "quantity": float(amount(line, "quantity")),
        "unit_price": {"__class__": "Decimal", "decimal": str(amount(line, "unitPrice"))},
    }


def build_sale(session: str, mark: str, message: bytes) -> dict[str, object]:
    """Only reads from Tryton, so it is safe to repeat."""
    order = json.loads(message, parse_float=str)  # prices keep their digits
    skus = [str(required(line, "sku")) for line in required(order, "lines")]
    products = call(session, "product.product.search_read", [["code", "in", skus]], 0, None, None, ["code", "sale_uom"])

    return {
        "company": COMPANY,
        "currency": CURRENCY,
        "party": CUSTOMER,
        "reference": required(order, "orderId"),
        "description": mark,
        "sale_date": local_day(order, "placedAt"),
        "comment": order.get("note"),
        "lines": [["create", [build_line(line, products) for line in order["lines"]]]],
    }


def create(session: str, mark: str, message: bytes, deadline: datetime) -> Answer:
    try:
        sale = build_sale(session, mark, message)
    except (KeyError, TypeError, ValueError, ArithmeticError) as error:
        return 422, f"the order is invalid: {error!r}"
    except CallFailed as error:
        return 503, f"the products cannot be read: {error}"

    # After the deadline rabbitonce searches, and would miss a sale that is saved later.
    if datetime.now(UTC) + TIMEOUT > deadline:
        return 503, "too little of FORWARD_TIMEOUT is left"

    # Even an error message leaves doubt: Tryton can report one after it has saved the sale.
    try:
        call(session, "sale.sale.create", [sale])
    except CallFailed as error:
        return 502, f"the sale may have been saved: {error}"

    return 204, ""


def search(session: str, mark: str) -> Answer:
    try:
        sales = call(session, "sale.sale.search_read", [["description", "=", mark]], 0, 1, None, ["description"])
    except CallFailed as error:
        return 503, f"the sales cannot be read: {error}"

    return 200, json.dumps(sales)


class Handler(BaseHTTPRequestHandler):
    def route(self) -> Answer:
        url = urlsplit(self.path)
        if url.path != "/sales":
            return 404, "the only path is /sales"

        session = self.headers.get("Authorization", "")
        mark = parse_qs(url.query)["mark"][0]
        if self.command == "GET":
            return search(session, mark)

        message = self.rfile.read(int(self.headers["Content-Length"]))
        return create(session, mark, message, datetime.fromisoformat(self.headers["Delivery-Deadline"]))

    def answer(self) -> None:
        """Any other exception closes the connection, which rabbitonce takes as an unknown outcome."""
        try:
            status, text = self.route()
        except SessionEnded:
            status, text = 401, "the session has ended"

        body = text.encode()
        self.send_response(status)
        if status == 503:  # without this header, a slow 503 could be a gateway's, and the work could go on
            self.send_header("Delivery-Action", "defer")
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = answer


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", PORT), Handler).serve_forever()
