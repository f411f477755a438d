import { InjectQueue } from '@nestjs/bullmq';
import { Controller, HttpCode, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InjectRepository } from '@nestjs/typeorm';
import { Queue } from 'bullmq';
import { Repository } from 'typeorm';
import { Order } from './data-source';
import { ShopModule } from './shop.module';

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
    await this.mails.add('receipt', order);
    return { code: 0 };
  }
}

@Module({ imports: [ShopModule], controllers: [OrderController] })
class AppModule {}

async function bootstrap() {
  const app = await NestFactory.create(AppModule);
  app.enableShutdownHooks();
  await app.listen(3000);
}

bootstrap();
