import { Processor, WorkerHost } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InjectRepository } from '@nestjs/typeorm';
import { Job } from 'bullmq';
import { Repository } from 'typeorm';
import { Order } from './data-source.js';
import { ShopModule } from './shop.module.js';

@Processor('mails')
class MailProcessor extends WorkerHost {
  constructor(@InjectRepository(Order) private readonly orders: Repository<Order>) {
    super();
  }

  /** Each mail costs a cent. */
  async process({ data }: Job<Order>) {
    await this.orders.increment({ id: data.id }, 'cents', 1);
  }
}

@Module({ imports: [ShopModule], providers: [MailProcessor] })
class WorkerModule {}

NestFactory.createApplicationContext(WorkerModule).then(app => app.enableShutdownHooks());
