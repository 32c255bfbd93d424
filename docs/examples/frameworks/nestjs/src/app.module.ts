import { Module } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ConsumerCheck } from './consumer.check.js';
import { DatabaseCheck } from './database.check.js';
import { Inbox } from './inbox.js';
import { Invoice } from './invoice.entity.js';
import { LoginGuard } from './login.guard.js';
import { MessagesController } from './messages.controller.js';
import { OrdersConsumer } from './orders.consumer.js';
import { OrdersService } from './orders.service.js';

@Module({
  imports: [TypeOrmModule.forRoot({ type: 'postgres', entities: [Invoice] })], // reads PGHOST and its relatives
  controllers: [MessagesController, OrdersConsumer],
  providers: [ConsumerCheck, DatabaseCheck, Inbox, OrdersService, { provide: APP_GUARD, useClass: LoginGuard }],
})
export class AppModule {}
