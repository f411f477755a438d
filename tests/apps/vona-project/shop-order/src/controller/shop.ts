import { BeanBase } from 'vona';
import { Passport } from 'vona-module-a-user';
import { Controller, Web } from 'vona-module-a-web';

/** The routes that visitors.js calls. All but the first need a sign-in. */
@Controller('shop')
export class ControllerShop extends BeanBase {
  /** Does what Vona's own route does after its captcha. */
  @Web.post('signIn')
  @Passport.public()
  async signIn() {
    return await this.bean.auth.authenticate('auth-simple:simple', {
      clientOptions: { username: 'admin', password: this.ctx.request.body.password },
      state: { intention: 'login' },
      clientName: 'default',
    });
  }

  @Web.post('addTenant')
  async addTenant() {
    await this.$scope.instance.model.instance.insert({ name: this.ctx.request.body.name, disabled: false });
  }

  @Web.post('order')
  async order() {
    const { name, delay } = this.ctx.request.body;
    this.scope.queue.ship.push({ name }, { jobOptions: { delay } });
  }

  @Web.post('announce')
  async announce() {
    this.scope.socketNamespace.orders.broadcast('news', this.ctx.request.body.number);
  }
}
