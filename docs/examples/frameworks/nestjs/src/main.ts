import { NestFactory } from '@nestjs/core';
import { type RmqOptions, Transport } from '@nestjs/microservices';
import { AppModule } from './app.module.js';
import { ConsumerCheck } from './consumer.check.js';

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();

// The consumer that rabbitonce replaces runs only while QUEUE is set.
const { QUEUE: queue, RABBITMQ_URL: url = 'amqp://127.0.0.1' } = process.env;
if (queue) {
  const consumer = app.connectMicroservice<RmqOptions>({
    transport: Transport.RMQ,
    options: { urls: [url], queue, noAck: false, prefetchCount: 4 },
  });
  app.get(ConsumerCheck).checkMicroservice(consumer);
  await app.startAllMicroservices();
}

await app.listen(process.env.PORT ?? 3000, '127.0.0.1');
