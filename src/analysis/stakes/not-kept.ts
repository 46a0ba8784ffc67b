// Lowers a finding whose broker would not keep the message: an outbox can guarantee its publish, but not that anybody gets it.
import type { Finding } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import type { Expression } from '../../ir/facts.js';
import { dotted, visitFile } from '../../ir/visit.js';
import { CORE_NATS } from '../../adapters/nats/index.js';
import { REDIS_PUB_SUB } from '../../adapters/redis-messaging/index.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { PublishEffect } from '../domain/effects.js';
import { evaluate } from '../interpreter/evaluate.js';
import { moduleFrame } from '../interpreter/modules.js';
import type { InterpreterState } from '../interpreter/state.js';

export interface Project {
  readonly state: InterpreterState;
  readonly workspace: Workspace;
}

const NEST_TRANSPORTS: Readonly<Partial<Record<string, string>>> = { REDIS: REDIS_PUB_SUB, NATS: CORE_NATS };

/** Returns the finding as a warning if no broker keeps any of the publishes that it stands for. */
export function lowerIfNotKept(finding: Finding, publishes: readonly PublishEffect[], project: Project): Finding {
  if (finding.severity !== 'error') return finding;
  const channels = publishes
    .filter(({ transport }) => transport !== 'in-process')
    .map((each) => findChannel(each, project));
  const [channel] = channels;
  if (channel === undefined || channels.includes(undefined)) return finding;
  if (channels.includes(CORE_NATS) && usesJetStream(project)) return finding;
  const { file, line } = finding.publish;
  const text = `It goes through ${channel}, which keeps no message: a subscriber that is not connected misses it anyway.`;
  return { ...finding, severity: 'warning', warning: { reason: 'not-kept', file, line, text } };
}

function findChannel({ notKeptBy, bus, route, span, isCommand }: PublishEffect, project: Project): string | undefined {
  if (bus !== 'nest-clientproxy' || isCommand) return notKeptBy;
  // A client without a token is made where it is used: `@Client(…)`, `ClientProxyFactory.create(…)`.
  const texts =
    route.client === null ? [project.workspace.read(span.file) ?? ''] : listRegistrations(project).get(route.client);
  const channels = (texts ?? []).flatMap((text) => {
    const names = /\bcustomClass\b/.test(text) ? null : text.match(/(?<=\bTransport\.)[A-Z]+\b/g);
    return names?.map((name) => NEST_TRANSPORTS[name]) ?? [undefined];
  });
  return new Set(channels).size === 1 ? channels[0] : undefined;
}

/** Returns the source text of each `{ name }` and `{ provide }` in the files that configure Nest's clients, by its token. */
const listRegistrations = oncePerObject(({ state, workspace }: Project): ReadonlyMap<string, readonly string[]> => {
  const found = new Map<string, string[]>();
  for (const facts of state.program.files.values()) {
    const text = workspace.read(facts.file) ?? '';
    if (!text.includes('@nestjs/microservices')) continue;
    visitFile(facts, (e) => {
      const key = e.kind === 'object' && e.properties.find(({ name }) => name === 'name' || name === 'provide');
      if (!key) return;
      for (const token of readTokens(state, facts.file, key.value))
        found.getOrInsert(token, []).push(text.slice(e.start, e.end));
    });
  }
  return found;
});

function readTokens(state: InterpreterState, file: string, e: Expression): readonly string[] {
  if (e.kind === 'string') return [e.value];
  const written = dotted(e);
  if (written === null) return [];
  const value = evaluate(state, moduleFrame(state, file), e);
  return [value.kind === 'string' ? value.value : written];
}

const MAY_CONFIGURE = /\.(?:[cm]?[jt]s|ya?ml|conf|tf|sh|toml)$|(?:^|\/)(?:package\.json|Dockerfile|Makefile)$/;

/** A stream of JetStream also captures what is published to its subjects without it. The server's flag is `-js`. */
const usesJetStream = oncePerObject(({ state, workspace }: Project): boolean =>
  [...state.program.files.keys(), ...workspace.files()]
    .filter((file) => MAY_CONFIGURE.test(file) && !file.endsWith('-lock.yaml'))
    .some((file) => /jet[-_]?stream|["'\s]--?js\b|\bnats (?:stream|str) /i.test(workspace.read(file) ?? '')),
);
