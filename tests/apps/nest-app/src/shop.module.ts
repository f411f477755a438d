import { BullModule } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Order, options } from './data-source.js';

const { REDIS_HOST: host, REDIS_PORT: port, REDIS_DB: db, REDIS_PASSWORD: password } = process.env;

@Module({
  imports: [
    TypeOrmModule.forRoot(options),
    TypeOrmModule.forFeature([Order]),
    BullModule.forRoot({ connection: { host, port: Number(port), db: Number(db), password } }),
    BullModule.registerQueue({ name: 'mails', defaultJobOptions: { removeOnComplete: true } }),
  ],
  exports: [TypeOrmModule, BullModule],
})
export class ShopModule {}
