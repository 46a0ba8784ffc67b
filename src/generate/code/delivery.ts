import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readCodeFile } from './language.js';
import { isExported } from '../../workspace/entry.js';

/** Whether the service can use `withOutbox`: it has the code, and its table has the column `delivery`. */
export function hasScope(
  workspace: Pick<Workspace, 'read'>,
  service: Pick<ServiceConfig, 'outbox' | 'runtime'>,
): boolean {
  if (service.runtime !== undefined) return isExported(workspace, service, 'withOutbox');
  const scope = readCodeFile(workspace, service, 'scope') ?? '';
  // A scope that can serve `withInbox` is also written for a service with an older outbox, or with none.
  const servesInbox = scope.includes('runScope');
  return scope.includes('withOutbox') && (!servesInbox || readCodeFile(workspace, service, 'delivery-column') !== null);
}

/** Returns the command that gives an older outbox the column `delivery` and the code of `withOutbox`. */
export function upgradeCommand({ name }: Pick<ServiceConfig, 'name'>): string {
  return `outboxify migration outbox --upgrade --service ${shellWord(name)} --write`;
}

/** Where the relay's claim selects the payload, and how it selects the delivery after it. */
const claims: Readonly<Record<string, readonly [payload: string, delivery: string]>> = {
  'outbox/relay/rows.ts': [' AS bytes', 'delivery::text AS "storedDelivery"'],
  'outbox/relay/rows.mysql.ts': [
    ' AS bytes',
    'CAST(CAST(delivery AS CHAR CHARACTER SET utf8mb4) AS BINARY) AS storedDelivery',
  ],
  'outbox/relay/rows.mongodb.ts': ['bytes: payloadSize', "storedDelivery: '$delivery'"],
};

/** Returns a template for a table that has the column `delivery`. */
export function withDeliveryClaim(text: string, template: string): string {
  const claim = claims[template];
  if (claim === undefined) return text;
  return text.replaceAll(claim[0], () => claim.join(', ')).replace("SET payload = '{}'", '$&, delivery = NULL');
}
