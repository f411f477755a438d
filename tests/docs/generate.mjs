// Updates the reference. It needs the programs in target/debug, and `npm ci --prefix tests/docs`.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './manual.mjs';
import { PAGES, updated } from './reference.mjs';

for (const page of Object.keys(PAGES)) writeFileSync(join(ROOT, page), updated(page));
