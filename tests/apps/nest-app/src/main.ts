import { existsSync } from 'node:fs';
import { ServerResponse } from 'node:http';
import { InjectQueue } from '@nestjs/bullmq';
import { Controller, Get, HttpCode, Module, Param, Post, Session } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InjectRepository } from '@nestjs/typeorm';
import { Queue } from 'bullmq';
import { RedisStore } from 'connect-redis';
import session from 'express-session';
import { createClient } from 'redis';
import { Repository } from 'typeorm';
import { Order } from './data-source.js';
import { ShopModule } from './shop.module.js';

@Controller()
class OrderController {
  constructor(
    @InjectRepository(Order) private readonly orders: Repository<Order>,
    @InjectQueue('mails') private readonly mails: Queue,
  ) {}

  @Post('order')
  @HttpCode(200)
  async order() {
    const order = await this.orders.save({ cents: 5 });
    await this.mails.add('receipt', order, { delay: 3000 });
    return { code: 0 };
  }

  /** Returns how many orders have had each number of mails. */
  @Get('mails')
  countMails() {
    return this.orders.query('select cents - 5 as mails, count(*)::int as orders from orders group by 1');
  }

  @Get('login/:name')
  login(@Param('name') name: string, @Session() data: { user?: string }) {
    data.user = name;
  }

  @Get('user')
  user(@Session() data: { user?: string }) {
    return data.user ?? 'nobody';
  }
}

@Module({ imports: [ShopModule], controllers: [OrderController] })
class AppModule {}

/** At SIGTERM, Node.js resets a kept connection whose next request it has not read yet. So clients leave before that. */
function closeWhileDraining(_request: unknown, response: ServerResponse, next: () => void) {
  if (existsSync('/etc/cabloy/state/draining')) response.setHeader('Connection', 'close');
  next();
}

async function bootstrap() {
  const app = await NestFactory.create(AppModule);
  app.use(closeWhileDraining);
  const client = await createClient({ url: process.env.SESSION_URL }).on('error', console.error).connect();
  const store = new RedisStore({ client });
  app.use(session({ store, secret: 'shop', resave: false, saveUninitialized: false }));
  app.enableShutdownHooks();
  await app.listen(3000);
}

bootstrap();
