import { createHash, timingSafeEqual } from 'node:crypto';
import { json } from 'node:stream/consumers';
import { Controller, Get, Logger, Post, Req, Res } from '@nestjs/common';
import type { Request, Response } from 'express';
import { ConsumerCheck } from './consumer.check.js';
import { DatabaseCheck } from './database.check.js';
import { Busy, Inbox, InvalidMessage, type Work } from './inbox.js';
import { Public } from './login.guard.js'; // whatever exempts a controller from your global guards
import { OrdersService } from './orders.service.js'; // your work

type Packet = { pattern?: unknown; data?: any };

@Public()
@Controller('messages')
export class MessagesController {
  constructor(
    private readonly inbox: Inbox,
    private readonly orders: OrdersService,
    private readonly consumer: ConsumerCheck,
    private readonly database: DatabaseCheck,
  ) {}

  private workFor({ pattern, data }: Packet): Work {
    this.consumer.check(pattern);

    switch (pattern) {
      case 'order.placed':
        return (db) => this.orders.place(db, data);
      case 'order.refunded':
        return (db) => this.orders.refund(db, data);
      default:
        throw new InvalidMessage(`no handler for the pattern ${JSON.stringify(pattern)}`);
    }
  }

  @Post('orders')
  async receive(@Req() request: Request, @Res() response: Response): Promise<void> {
    if (!hasToken(request)) {
      response.sendStatus(401);
      return;
    }

    try {
      const work = this.workFor(await read(request));
      await this.inbox.once(request.get('Idempotency-Key'), request.get('RabbitMQ-Queue')!, work);
      response.sendStatus(204);
    } catch (error) {
      // Your exception filters must not choose the status.
      Logger.error(error, MessagesController.name);
      response.status(statusOf(error)).type('text').send(describe(error));
    }
  }

  @Get('health')
  async health(@Req() request: Request, @Res() response: Response): Promise<void> {
    response.set('Cache-Control', 'no-store');
    if (!hasToken(request)) {
      response.sendStatus(401);
      return;
    }

    response.sendStatus((await this.database.isUp()) ? 204 : 503);
  }
}

function statusOf(error: unknown): number {
  if (error instanceof Busy) return 429;
  return error instanceof InvalidMessage ? 422 : 500;
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return JSON.stringify(error);

  const cause: unknown = error instanceof AggregateError ? error.errors[0] : error.cause;
  return `${error.constructor.name}: ${error.message}` + (cause instanceof Error ? ` (${cause})` : '');
}

function hasToken(request: Request): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  const token = request.get('Message-Token');
  return !!token && timingSafeEqual(digest(token), digest(process.env.MESSAGE_TOKEN ?? ''));
}

async function read(request: Request): Promise<Packet> {
  try {
    return (await json(request)) ?? {};
  } catch (error) {
    throw new InvalidMessage(String(error));
  }
}
