import { getQueueToken } from '@nestjs/bullmq';
import { NestFactory } from '@nestjs/core';
import { Queue } from 'bullmq';
import { setTimeout as sleep } from 'node:timers/promises';
import { DataSource } from 'typeorm';
import { ShopModule } from './shop.module.js';

const { CABLOY_NAME: name, HOSTNAME: pod, NODE_OPTIONS: flags, REGION: region } = process.env;

async function bootstrap() {
  const app = await NestFactory.createApplicationContext(ShopModule, { logger: ['error'] });
  const table = name === 'typo' ? 'ordres' : 'orders';
  const [{ count }] = await app.get(DataSource).query(`select count(*) from ${table}`);
  console.log(`${name} counts ${count} orders in ${pod}, as user ${process.getuid?.()} in ${region}, with ${flags}`);

  const kept = [];
  while (name === 'export' && kept.length < 2560) kept.push(Buffer.alloc(2 ** 20, 1));
  while (name === 'rows') kept.push(JSON.parse(`{"id": ${kept.length}, "name": "customer ${kept.length}"}`));

  const redis: any = await app.get<Queue>(getQueueToken('mails')).getBackend().client;
  while (await redis.exists(`hold:${name}`)) await sleep(100);
  await app.close();
}

bootstrap();
