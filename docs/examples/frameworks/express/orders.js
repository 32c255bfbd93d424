export class InvalidOrder extends Error {}

/** @type {(db: import('pg').PoolClient, order?: {orderId?: string, amount?: number}) => Promise<void>} */
export async function placeOrder(db, order) {
  if (!order?.orderId || typeof order.amount !== 'number') {
    throw new InvalidOrder('an order needs an ID and an amount');
  }
  await db.query('INSERT INTO invoices (order_id, amount) VALUES ($1, $2)', [order.orderId, order.amount]);
}
