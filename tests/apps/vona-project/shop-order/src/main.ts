import { BeanSimple } from 'vona';

import { fileVersion } from './lib/record.ts';

export class Main extends BeanSimple {
  async moduleLoaded() {
    this.app.meta.modules['shop-order'].package.vonaModule.fileVersion = fileVersion;
  }
}
