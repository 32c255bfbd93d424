// Publishes one order twice with amqplib: persistent, with a message ID, and confirmed by the broker.
const amqp = require('amqplib');

/** @returns {Promise<void>} */
async function main() {
  const connection = await amqp.connect('amqp://127.0.0.1');
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('orders', { durable: true });

  let returned = false;
  channel.on('return', () => { returned = true; });

  for (let i = 0; i < 2; i++) {
    channel.sendToQueue('orders', Buffer.from('ordered with amqplib'), { messageId: 'amqplib-1', persistent: true, mandatory: true });
  }
  await channel.waitForConfirms();
  if (returned) throw new Error('no queue took the order');

  await connection.close();
}

main();
