import { Column, DataSource, DataSourceOptions, Entity, MigrationInterface, PrimaryGeneratedColumn, QueryRunner } from 'typeorm';

@Entity('orders')
export class Order {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column()
  cents!: number;
}

class CreateOrders1700000000000 implements MigrationInterface {
  async up(runner: QueryRunner) {
    await runner.query('create table orders (id serial primary key, cents integer not null)');
  }

  async down(runner: QueryRunner) {
    await runner.query('drop table orders');
  }
}

export const options: DataSourceOptions = {
  type: 'postgres',
  url: 'postgres://shop@db/postgres',
  entities: [Order],
  migrations: [CreateOrders1700000000000],
};

export default new DataSource(options);
