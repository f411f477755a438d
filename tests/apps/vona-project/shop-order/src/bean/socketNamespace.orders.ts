import { BeanSocketNamespaceBase, SocketNamespace } from 'vona-module-a-socket';

@SocketNamespace({ namespace: '/orders' })
export class SocketNamespaceOrders extends BeanSocketNamespaceBase<{ news: number }> {}
