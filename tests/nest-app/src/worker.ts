import { Processor, WorkerHost } from '@nestjs/bullmq';
import { Module, OnApplicationShutdown } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ShopModule } from './shop.module';

@Processor('mails')
class MailProcessor extends WorkerHost implements OnApplicationShutdown {
  async process() {}

  onApplicationShutdown() {
    console.log('the worker has shut down');
  }
}

@Module({ imports: [ShopModule], providers: [MailProcessor] })
class WorkerModule {}

NestFactory.createApplicationContext(WorkerModule).then(app => app.enableShutdownHooks());
