import type { Finding, Subscriber } from '../../core/finding.js';
import type { Step } from '../../ir/facts.js';
import { visitFile } from '../../ir/visit.js';
import type { ProgramAnalysis } from '../findings/analyse-program.js';
import { outermost, type Unit } from '../interpreter/dependencies.js';
import { decoratorCode } from '../symbols/decorator-keys.js';
import { spanKey } from '../symbols/keys.js';
import type { Program } from '../symbols/program.js';
import { findAffectedEntries } from './affected-entries.js';
import { withoutPositions } from './outline.js';
import type { Analyser } from './update.js';

export type AffectedResults = Pick<ProgramAnalysis, 'findings' | 'subscribers' | 'calls'>;

/**
 * Returns the findings and subscribers after an edit of `files`, by running only the entries that read them. Null: the
 * edit may reach further, or those entries disagree with the whole analysis about code outside the files.
 */
export function analyseAffected(
  before: { readonly found: ProgramAnalysis; readonly program: Program },
  files: ReadonlySet<string>,
  { workspace, program, run }: Pick<Analyser, 'workspace' | 'program' | 'run'>,
): AffectedResults | null {
  const { dependencies, findings, subscribers, calls } = before.found;
  if (dependencies.readsAllWrites) return null;
  if (dependencies.inspected.some((unit) => files.has((dependencies.units[unit] as Unit).file))) return null;
  if (decoratorCode(before.program).some(({ file }) => files.has(file))) return null;
  for (const file of files) {
    const now = new Set(sharedValuesOf(program, file));
    if (!sharedValuesOf(before.program, file).every((value) => now.has(value))) return null;
  }
  const affected = findAffectedEntries(dependencies, files, ({ file }) => files.has(file), 'report');
  if (affected === null) return null;
  const { entries, reachedUnits } = affected;
  const part = run(workspace, program, { entries });
  if (part.notAnalysed.length > 0) return null;

  const isAffected = ({ handler, publish, writes }: Finding): boolean =>
    [handler, ...[publish, ...writes].flatMap((effect) => [effect, ...effect.path])].some(({ file }) =>
      files.has(file),
    );
  const others = findings.filter((finding) => !isAffected(finding));
  const followed = new Set(part.calls.map(({ span }) => spanKey(span)));
  const reached = others.filter(({ handler: { file, span } }) => {
    const fact = program.functionAt(span);
    const start = fact === undefined ? null : outermost(program.facts(file), fact).start;
    return reachedUnits.some((unit) => unit.file === file && unit.start === start);
  });
  const otherSubscribers = subscribers.filter(({ file }) => !files.has(file));
  const agrees =
    isSubset(reached, part.findings, findingKey) &&
    isSubset(
      part.findings.filter((finding) => !isAffected(finding)),
      others,
      findingKey,
    ) &&
    isSubset(
      part.subscribers.filter(({ file }) => !files.has(file)),
      otherSubscribers,
      subscriberKey,
    );
  if (!agrees) return null;
  return {
    findings: [...others, ...part.findings.filter(isAffected)],
    subscribers: [...otherSubscribers, ...part.subscribers.filter(({ file }) => files.has(file))],
    calls: [...calls.filter(({ span }) => !files.has(span.file) && !followed.has(spanKey(span))), ...part.calls],
  };
}

/** Returns what an entry may use of a file without running any of its functions. An edit may add to it. */
function sharedValuesOf({ files }: Program, file: string): readonly string[] {
  const facts = files.get(file);
  if (facts === undefined) return [];
  const { imports, exports, interfaces, aliases, enums, top, classes, functions } = facts;
  const shared: unknown[] = [...imports, ...exports, ...interfaces, ...aliases, ...enums, ...top.flatMap(splitRoutes)];
  shared.push(exports.some(({ name }) => name !== 'default'));
  for (const { fields, methods, constructorId, ...header } of classes) {
    const { parameters = [], body = [] } = functions[constructorId ?? -1] ?? {};
    shared.push(header, ...fields, ...methods, ...parameters, ...body);
  }
  visitFile(facts, (e) => {
    if (e.kind === 'assign' && e.target.kind !== 'name') shared.push(e);
  });
  return shared.map((each) => withoutPositions(each));
}

/** A rewrite adds to the relay's table of routes, which changes none of those that are there. */
function splitRoutes(step: Step): readonly unknown[] {
  if (step.kind !== 'declare' || step.binding.kind !== 'name' || step.binding.name !== 'routes') return [step];
  const table = step.value?.kind === 'cast' ? step.value.of : step.value;
  return table?.kind === 'object' ? table.properties : [step];
}

function isSubset<T>(some: readonly T[], all: readonly T[], keyOf: (item: T) => string): boolean {
  const keys = new Set(all.map(keyOf));
  return some.every((item) => keys.has(keyOf(item)));
}

function findingKey({ id, kind, stage }: Finding): string {
  return `${id} ${kind} ${stage}`;
}

function subscriberKey({ span, destination, inbox }: Subscriber): string {
  return `${spanKey(span)} ${destination ?? ''} ${inbox}`;
}
