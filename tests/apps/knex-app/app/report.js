// Prints what it was told about its run. The schedule `fails` fails, and `endless` runs until it is ended.
const { CABLOY_NAME: name, CABLOY_TICK, CABLOY_IDEMPOTENCY_KEY, CABLOY_FENCING_TOKEN, VERSION } = process.env;

console.log(`report of release ${VERSION} at ${CABLOY_TICK}, key ${CABLOY_IDEMPOTENCY_KEY}, token ${CABLOY_FENCING_TOKEN}`);
if (name === 'fails') throw new Error('the printer has no ink');
if (name === 'endless') {
  setInterval(() => {}, 1000);
  process.on('SIGTERM', () => process.stdout.write('the report has stopped\n', () => process.exit()));
}
