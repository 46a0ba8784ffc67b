import { createHash } from 'node:crypto';
import type { ServiceConfig } from '../../core/config.js';
import { readTemplate } from '../common/files.js';
import { leaders, leadersIn, type RelayLeader } from '../common/leaders.js';
import { unitName } from '../common/units.js';

/** The relay's optional code, as `--with` names it. */
export const relayParts = ['ordering', 'leader', 'wake-up', 'low-priority', 'module'] as const;
export type RelayPart = (typeof relayParts)[number];

export interface ChosenParts {
  readonly parts: readonly RelayPart[];
  readonly leaders: readonly RelayLeader[];
  /** Whether the relay keeps the order without `OUTBOX_ORDER`. */
  readonly isOrdered?: boolean;
  /** Whether the relay starts without `OUTBOX_CUT_OVER_AT`. */
  readonly skipsCutOver?: boolean;
  /** Whether it sends a second copy only if the service asks for one. */
  readonly repeatsOnRequest?: boolean;
}

/** The file that `relay/parts.ts` imports for a part. */
const stems = { ordering: 'in-order', leader: 'lead-by-row', 'wake-up': 'listen', 'low-priority': 'back-pressure' };

const ON_REQUEST = /\brepeat: ['"]on-request/;

/** Adds that option to a `relay/parts` that the team has edited. */
export function withRepeatOnRequest(text: string): string {
  return ON_REQUEST.test(text) ? text : text.replace(/\bconst parts\b[^=]*=\s*\{(\s*)/, "$&repeat: 'on-request',$1");
}

/** Returns the parts of a relay. `read` gives a file such as `relay/parts`. */
export function findParts(read: (name: string) => string | null | undefined): ChosenParts {
  const text = read('relay/parts');
  if (text == null) return { parts: [], leaders: [] };
  return {
    parts: relayParts.filter((part) =>
      part === 'module' ? read('relay/relay.module') != null : text.includes(`/relay/${stems[part]}`),
    ),
    leaders: leadersIn(text),
    isOrdered: /defaultOrder: ['"]aggregate/.test(text),
    skipsCutOver: /\bneedsCutOver: false/.test(text),
    repeatsOnRequest: ON_REQUEST.test(text),
  };
}

/** Returns the template of `relay/parts.ts` with these parts. */
export function renderParts(service: ServiceConfig, chosen: ChosenParts): string {
  const imports = new Set<string>();
  const use = (name: string, stem: string): string => {
    imports.add(`import { ${name} } from './${stem}.js';\n`);
    return name;
  };
  const has = (part: RelayPart): boolean => chosen.parts.includes(part);
  const unit = unitName(service.name);
  // The id and the keys must not change, so that old and new relays agree during a deployment.
  const leadId = createHash('sha256')
    .update(unit)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
  const leads = chosen.leaders.map((name) => {
    const { server, className, file } = leaders[name];
    const lead = `new ${use(className, file.replace('.ts', ''))}(url, 'outbox-relay${server === 'etcd' ? '/' : ':'}${unit}')`;
    return `['${server}', (url, times) => new ${use('KeptLead', 'kept-lead')}(${lead}, times)]`;
  });
  if (has('leader')) leads.unshift(`['on', ${use('leadByRow', stems.leader)}('${leadId}')]`);
  const fields: string[] = [];
  if (has('ordering')) fields.push(use('ordering', stems.ordering));
  if (chosen.isOrdered === true) fields.push("defaultOrder: 'aggregate'");
  if (chosen.skipsCutOver === true) fields.push('needsCutOver: false');
  if (chosen.repeatsOnRequest === true) fields.push("repeat: 'on-request'");
  if (leads.length > 0) fields.push(`leaders: [\n${leads.map((lead) => `    ${lead},\n`).join('')}  ]`);
  if (has('wake-up'))
    fields.push(
      service.database === 'mongodb'
        ? `listen: (url, wake) => ${use('watchOutbox', stems['wake-up'])}(${use('openDatabase', 'open-database')}, url, wake)`
        : use('listen', stems['wake-up']),
    );
  if (has('low-priority')) fields.push(use('lowPriority', stems['low-priority']));
  const body = fields.length === 0 ? '{}' : `{\n${fields.map((field) => `  ${field},\n`).join('')}}`;
  return [...imports].join('') + readTemplate('outbox/relay/parts.ts').replace('{}', body);
}
