import { Controller } from '@nestjs/common';
import { Ctx, EventPattern, Payload, RmqContext } from '@nestjs/microservices';
import { Busy, Inbox, InvalidMessage, type Work } from './inbox.js';
import { type Order, OrdersService } from './orders.service.js';

@Controller()
export class OrdersConsumer {
  constructor(private readonly inbox: Inbox, private readonly orders: OrdersService) {}

  @EventPattern<string>('order.refunded')
  refunded(@Payload() order: Order, @Ctx() context: RmqContext): Promise<void> {
    return this.consume(context, (db) => this.orders.refund(db, order));
  }

  @EventPattern<string>('order.placed')
  placed(@Payload() order: Order, @Ctx() context: RmqContext): Promise<void> {
    return this.consume(context, (db) => this.orders.place(db, order));
  }

  private async consume(context: RmqContext, work: Work): Promise<void> {
    const message = context.getMessage();
    const queue = process.env.QUEUE!; // as in the consumer's options

    try {
      await this.inbox.once(message.properties.messageId, queue, work);
    } catch (error) {
      // Requeue only once: messages that keep failing would fill the prefetch, and stop the queue.
      const requeue = !(error instanceof InvalidMessage) && !message.fields.redelivered;
      context.getChannelRef().reject(message, requeue || error instanceof Busy);
      throw error;
    }
    context.getChannelRef().ack(message);
  }
}
