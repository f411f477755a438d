// Each release has one more table. That of release 2 takes longer than its liveness probe allows, and that of 3 fails.
const release = Number(process.env.VERSION);

const migration = number => ({
  async up(knex) {
    console.log(`migrating to ${number}`);
    if (number === 2) await knex.raw('DO SLEEP(20)');
    if (number === 3) await knex.raw('ALTER TABLE nowhere ADD note TEXT');
    await knex.schema.createTable(`orders_${number}`, table => table.increments());
  },
  async down() {},
});

module.exports = {
  client: 'mysql2',
  connection: { host: 'db', user: 'cabloy', password: 'cabloy', database: process.env.DATABASE },
  migrations: {
    disableMigrationsListValidation: true,
    migrationSource: {
      getMigrations: async () => Array.from({ length: release }, (_, index) => index + 1),
      getMigrationName: String,
      getMigration: migration,
    },
  },
};
