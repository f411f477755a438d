import { Processor, WorkerHost } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ShopModule } from './shop.module';

@Processor('mails')
class MailProcessor extends WorkerHost {
  async process() {}
}

@Module({ imports: [ShopModule], providers: [MailProcessor] })
class WorkerModule {}

NestFactory.createApplicationContext(WorkerModule).then(app => app.enableShutdownHooks());
