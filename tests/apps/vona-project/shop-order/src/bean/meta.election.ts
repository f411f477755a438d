import { BeanElectionBase } from 'vona-module-a-election';
import { Meta } from 'vona-module-a-meta';

@Meta()
export class MetaElection extends BeanElectionBase<'cashier'> {}
