// Publishes one order twice with amqplib's defaults, plus a message ID. The queue is durable.
const amqp = require('amqplib');

async function main() {
  const connection = await amqp.connect('amqp://127.0.0.1');
  const channel = await connection.createChannel();
  await channel.assertQueue('orders');
  for (let i = 0; i < 2; i++) {
    channel.sendToQueue('orders', Buffer.from('ordered with amqplib'), { messageId: 'amqplib-1' });
  }
  await channel.close();
  await connection.close();
}

main();
