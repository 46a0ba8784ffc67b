/** Builds the effect nodes (writes, publishes, transactions) that the Symfony model adds to a function's summary. */
import type { TransactionSite } from '../../../core/finding.js';
import type { Span } from '../../../core/place.js';
import { shortName } from '../../../ir/php.js';
import type { DoubtEffect, Gap, Node, PublishEffect, WriteEffect } from '../../domain/effects.js';
import type { Call } from '../../interpreter/calls.js';
import { lineAt, transactionAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';

export type ScopeNode = Extract<Node, { kind: 'scope' }>;

/** The source location of an effect. PHP calls are synchronous, so every effect counts as awaited. */
export interface Site {
  readonly span: Span;
  readonly line: number;
  readonly awaited: true;
}

export function siteOf(frame: Frame, { fact }: Pick<Call, 'fact'>): Site {
  return { span: spanOf(frame.file, fact), line: fact.line, awaited: true };
}

/** Returns a write on Doctrine's connection. `entity` may be a fully qualified class. */
export function toWrite(site: Site, operation: string, entity: string | null): WriteEffect {
  return {
    kind: 'write',
    ...site,
    orm: 'doctrine',
    operation,
    target: entity === null ? null : shortName(entity),
    receiver: { span: site.span, module: 'doctrine', type: 'Connection' },
    transaction: { kind: 'connection' },
    isHandedIn: false,
  };
}

export function toPublish(
  frame: Frame,
  call: Call,
  parts: Pick<PublishEffect, 'bus' | 'transport' | 'destination'> & Partial<PublishEffect>,
): PublishEffect {
  return {
    kind: 'publish',
    ...siteOf(frame, call),
    publisher: frame.home,
    route: NO_ROUTE,
    message: null,
    messageParameter: null,
    event: null,
    isRequest: false,
    isCommand: false,
    ...parts,
  };
}

export const NO_ROUTE = {
  transport: 'unknown',
  client: null,
  pattern: null,
  exchange: null,
  routingKey: null,
  queue: null,
} as const;

/** Returns a possible write or publish, and `gap` says why it is uncertain. `isTold: false`: not reported without a write nearby. */
export function toDoubt(frame: Frame, call: Call, may: DoubtEffect['may'], gap?: Gap): DoubtEffect {
  return { kind: 'doubt', ...siteOf(frame, call), may, isTold: false, text: `${call.method ?? 'call'}(…)`, gap };
}

/** Returns a transaction on Doctrine's connection around `body`. The site's style is `ambient` if middleware opens it, not a call. */
export function toTransaction(
  state: InterpreterState,
  site: TransactionSite,
  parts: Pick<ScopeNode, 'body' | 'flushes' | 'capture'>,
): ScopeNode {
  return {
    kind: 'scope',
    transaction: transactionAt(state, site, null),
    ambient: 'no',
    isOfConnection: true,
    line: lineAt(state, site.span.file, site.span.start),
    ...parts,
  };
}

/** Wraps a dispatch in a transaction that holds no writes. `DispatchAfterCurrentBusStamp` defers a message to the outermost one's end. */
export function toDispatch(state: InterpreterState, site: TransactionSite, body: readonly Node[]): ScopeNode {
  const transaction = { ...transactionAt(state, site, null), isDispatch: true };
  return { kind: 'scope', transaction, ambient: 'handle', body, line: lineAt(state, site.span.file, site.span.start) };
}
