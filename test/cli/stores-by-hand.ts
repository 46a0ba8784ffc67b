import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const DUAL_WRITE = /await this\.orders\.save\(order\);\n +this\.client\.emit\('(.+)', (.+)\);/g;

const patchOf = (_: string, type: string, payload: string): string =>
  `const orderPlaced = await this.orders.manager.transaction(async (manager) => {
      await manager.getRepository(this.orders.target).save(order);
      const orderPlaced = integrationEvent(${payload});
      await store(manager, orderPlaced, {
        type: '${type}',
        aggregateType: 'Order',
        aggregateId: order.id,
        noteSendIn: manager.connection,
      });
      return orderPlaced;
    });
    noteSend(this.client).emit('${type}', orderPlaced);`;

/**
 * Gives each dual write of `orderProject` a plain `store` and its route, as the owner of a database per tenant would.
 * The outbox has to be set up with `--manual`, which exports what such a patch imports.
 */
export function writeStoresByHand(cwd: string): void {
  const [service, routes] = [path.join(cwd, 'src/order.service.ts'), path.join(cwd, 'src/outbox/routes.ts')];
  const source = readFileSync(service, 'utf8');
  const imports = "import { noteSend, integrationEvent, store } from './outbox';\n";
  writeFileSync(service, source.replace(DUAL_WRITE, patchOf).replace("from './order';\n", `$&${imports}`));
  const entries = [...source.matchAll(DUAL_WRITE)].map(
    ([, type]) => `  '${type}': { transport: 'nest', client: 'ORDERS_CLIENT', pattern: '${type}' },\n`,
  );
  writeFileSync(routes, readFileSync(routes, 'utf8').replace(/routes = \{[^}]*\}/, `routes = {\n${entries.join('')}}`));
}
