import { toNote, toSentence } from '../../src/core/note.js';
import { guessIds } from '../../src/core/guess.js';
import type { HeuristicId } from '../../src/core/heuristic.js';
import { oncePerObject } from '../../src/core/memo.js';
import { analyse } from '../../src/analysis/analyse.js';
import { planMigration } from '../../src/set-up/add-table/plan.js';
import { planJoin } from '../../src/set-up/join/plan-join.js';
import { findingsOfHandler, planInbox, planRewrite } from '../../src/rewrite/planner.js';
import { planEntry } from '../../src/outbox-code/node/entry.js';
import { tableExports } from '../../src/outbox-code/node/table-code.js';
import type { Protection } from '../../src/core/outcome.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { resolveServices } from '../../src/workspace/services.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { contextFor, type RewriteInput } from '../../src/rewrite/engine/context.js';
import type { Planned } from '../../src/rewrite/engine/codemod.js';
import { toChanges } from '../../src/rewrite/engine/verification.js';
import { itemModels } from '../drivers/prisma-client.js';
import type { Engine } from '../drivers/server.js';
import { runtimeRecord } from '../runtime-record.js';
import { renderContended } from './contention.js';
import { createRandom, type Program } from './grammar.js';
import type { OrmSyntax } from './orms.js';
import { readClaims, type Claims } from './claims.js';
import { readStated, type Stated } from './renaming/judge.js';
import { folderOf, render, toFile, type Files } from './render.js';

export interface Setting {
  readonly syntax: OrmSyntax;
  readonly engine: Engine;
  readonly isJavaScript: boolean;
  /** Whether set-up has joined the pool. If not, each query is enlisted. */
  readonly isJoined: boolean;
  /** The form of a handler's rewrite. The default is a scope. */
  readonly form?: 'explicit';
}

export type Rewrite =
  | {
      readonly codemod: string;
      readonly changes: Files;
      readonly answers: Readonly<Record<string, string>>;
      readonly notes?: readonly string[];
      /** What the tool states of a default scope. */
      readonly protection?: Protection;
      readonly claims?: Claims;
      readonly stated?: Stated;
    }
  | { readonly refusal: string; readonly message?: string };

/** Returns a function that rewrites each of the programs. */
export type Rewriter = (
  setting: Setting,
  base: Files,
  programs: readonly Program[],
) => (program: Program, mayGuess?: boolean) => Rewrite;

const broker = (
  isJavaScript: boolean,
): string => `import { connect${isJavaScript ? '' : ', type Channel, type ChannelModel'} } from 'amqplib';
import { Kafka } from 'kafkajs';
export const kafka = new Kafka({ brokers: [] });
export const producer = kafka.producer();
export const consumer = kafka.consumer({ groupId: 'orders' });
export const connection${isJavaScript ? '' : ': ChannelModel'} = await connect(process.env.AMQP_URL);
export const channel${isJavaScript ? '' : ': Channel'} = await connection.createChannel();
`;

/** The files that all handlers share, with the outbox and the inbox as `migration` writes them. */
export function baseFiles(setting: Setting, hasInbox = false): Files {
  return withSetUp(legacyFiles(setting), setting, hasInbox);
}

/** The shared files before set-up. */
export function legacyFiles({ syntax, engine, isJavaScript }: Setting): Files {
  const client = { postgresql: ['pg'], mysql: ['mysql2'], mariadb: ['mysql2'], mongodb: [] }[engine];
  const packages = [
    ...syntax.packages,
    ...client,
    'amqplib',
    'kafkajs',
    'dataloader',
    'bullmq',
    'ioredis',
    'nodemailer',
    ...(isJavaScript ? [] : ['typescript']),
  ];
  const size =
    'export const sizeOf = (found) => (found.rows ?? (Array.isArray(found[0]) ? found[0] : found)).length ?? found;\n';
  const files: Record<string, string> = Object.fromEntries([
    [
      'package.json',
      JSON.stringify({ name: 'orders', dependencies: Object.fromEntries(packages.map((name) => [name, '*'])) }),
    ],
    toFile('src/db', syntax.module(engine), isJavaScript),
    toFile('src/broker', broker(isJavaScript), isJavaScript),
    toFile(
      'src/row-id',
      'export const rowId = (step) => step + Math.random();\nexport const begin = (id) => id;\nexport const shareWithOthers = (object) => object;\nexport const markBusy = () => () => undefined;\nexport const timeoutOf = (step) => 1000;\nexport const findPlugin = (name) => globalThis.plugins[name];\n',
      isJavaScript,
    ),
    toFile('src/main', "import { db } from './db';\n", isJavaScript),
    toFile('src/size', size, isJavaScript),
  ]);
  if (!isJavaScript)
    files['tsconfig.json'] =
      '{ "compilerOptions": { "module": "commonjs", "target": "ES2022", "experimentalDecorators": true } }';
  if (syntax.orm === 'prisma')
    files['prisma/schema.prisma'] = `datasource db {\n  provider = "postgresql"\n}\n\n${itemModels}`;
  return files;
}

export function withSetUp(legacy: Files, { syntax, engine, isJoined }: Setting, hasInbox: boolean): Files {
  const files = { ...legacy };
  const workspace = memoryWorkspace({ ...files });
  const [found] = resolveServices(workspace, defaultConfig);
  if (found === undefined) throw new Error('The generated project has no service.');
  const service = { ...found, form: 'captured' } as const;
  const wishes = {
    name: null,
    now: 0,
    tool: /^(?:pg|mysql2|drizzle)$/.test(syntax.orm) ? 'sql' : null,
    database: engine === 'mongodb' ? null : engine,
    live: null,
    isConcurrent: false,
  } as const;
  for (const role of hasInbox ? (['outbox', 'inbox'] as const) : (['outbox'] as const)) {
    const request = { workspace: memoryWorkspace({ ...files }), config: defaultConfig, service, role, ...wishes };
    for (const { file, after } of planMigration(request).changes) files[file] = after ?? '';
    for (const { file, after } of planEntry(request.workspace, service, tableExports(service, role)))
      files[file] = after;
  }
  if (!isJoined) return files;
  const project = { workspace, config: defaultConfig, analysis: analyse(workspace, defaultConfig) };
  const withCode = memoryWorkspace({ ...files });
  const join = planJoin({ ...project, workspace: withCode }, service);
  if (typeof join === 'string') throw new Error(`The pool is not joined: ${join}`);
  for (const { file, after } of join.changes) files[file] = after ?? '';
  const exported = planEntry(withCode, service, [{ stem: 'join', names: ['joinPool'] }]);
  for (const { file, after } of exported) files[file] = after;
  return files;
}

export function filesOf(program: Program, { syntax, engine, isJavaScript, isJoined }: Setting): Files {
  const style = { syntax, isJavaScript, isScoped: false, isJoined };
  return program.contentions === undefined
    ? render(program, style)
    : renderContended(program, style, engine === 'postgresql');
}

/** Plans with the tool. One analysis serves all programs; the type check and the second analysis are left out. */
export const byTool: Rewriter = (setting, base, programs) =>
  createPlanner(setting, Object.assign({}, base, ...programs.map((each) => filesOf(each, setting))) as Files);

export function createPlanner(
  setting: Setting,
  files: Files,
  disabledHeuristics: readonly HeuristicId[] = [],
): ReturnType<Rewriter> {
  // The tool would ask for `tables.schema`, because it cannot see that each tenant's path keeps `public`.
  const record = setting.syntax.tenancy === 'search_path' ? {} : runtimeRecord;
  const workspace = memoryWorkspace({ ...record, ...files });
  const input = {
    workspace,
    config: defaultConfig,
    form: setting.form ?? 'captured',
    analysis: analyse(workspace, { ...defaultConfig, disabledHeuristics }),
  };
  const withoutGuesses = { ...input, config: { ...defaultConfig, disabledHeuristics: guessIds } };
  const answersOf = ({ closesGaps }: Program) => (closesGaps === true ? { gap: 'close' } : {});
  const rewriteOf = oncePerObject((program: Program) => plan(input, program, answersOf(program)));
  return (program, mayGuess = true) =>
    mayGuess ? rewriteOf(program) : plan(withoutGuesses, program, answersOf(program));
}

type Input = RewriteInput & { readonly form: 'explicit' | 'captured' };

/** What a result may hold besides edits. */
interface Obstacles {
  readonly reason?: { readonly code: string; readonly message: string };
  readonly reasons?: readonly { readonly code: string; readonly message: string }[];
  readonly questions?: readonly { readonly id: string; readonly choices: readonly { readonly value: string }[] }[];
}

function planOnce(input: Input, program: Program, answers: Readonly<Record<string, string>>): Planned | null {
  const isOwn = ({ file }: { readonly file: string }): boolean => file.startsWith(`${folderOf(program)}/`);
  const wishes = { answers, gate: [], transaction: true };
  if (program.subscription !== undefined) {
    const subscriber = input.analysis.result.subscribers.find(isOwn);
    return subscriber === undefined ? null : planInbox(subscriber, contextFor(input, subscriber.file, wishes));
  }
  const own = input.analysis.result.findings.find(({ handler }) => isOwn(handler));
  const findings = own === undefined ? null : findingsOfHandler(input.analysis, own);
  return findings === null
    ? null
    : planRewrite(
        findings,
        'dual-publish',
        contextFor(input, findings[0].handler.file, { ...wishes, form: input.form }),
      );
}

/** Answers each question with its first choice, or as the program's `answerSeed` says. */
function plan(input: Input, program: Program, answers: Readonly<Record<string, string>>): Rewrite {
  const planned = planOnce(input, program, answers);
  if (planned === null) return { refusal: 'no-finding' };
  const { codemod, result } = planned;
  if (result.kind === 'edits') {
    const notes = result.followUps.map((each) => toSentence(toNote(each)));
    const overrides = overridesOf(program, notes).filter(([id]) => !(id in answers));
    if (overrides.length > 0) return plan(input, program, { ...answers, ...Object.fromEntries(overrides) });
    const changes = toChanges(input.workspace, result.edits, result.newFiles);
    return {
      codemod: codemod ?? '',
      answers,
      notes,
      protection: result.protection,
      stated: readStated(input.analysis, result),
      claims: readClaims(input, program, result.protections ?? {}, notes),
      changes: Object.fromEntries(changes.map(({ file, after }) => [file, after ?? ''])),
    };
  }
  const { reason, reasons = [], questions = [] } = result as Obstacles;
  const open = questions.filter(({ id }) => !(id in answers));
  // The only choice would be untrue of a loader that requests share.
  if (program.contentions?.includes('loader') && open.some(({ id }) => id.startsWith('loader:')))
    return { refusal: 'unanswered' };
  // A project that registers no pool is told so first, ahead of the handler's own obstacle.
  const own = reasons.find(({ code }) => code !== 'no-data-source') ?? reasons[0] ?? reason;
  if (open.length === 0 || reasons.length > 0)
    return {
      refusal: own?.code ?? 'unanswered',
      message: own?.message ?? questions[0]?.id,
    };
  return plan(input, program, {
    ...answers,
    ...Object.fromEntries(
      open.map(({ id, choices }) => {
        // A subscriber's outside calls are observed, so it would be false to declare one harmless.
        const honest = choices.filter(({ value }) => value !== 'harmless' || !id.startsWith('external:'));
        return [id, honest[choiceOf(program, id, honest.length)]?.value ?? ''];
      }),
    ),
  });
}

function overridesOf(program: Program, notes: readonly string[] = []): (readonly [id: string, value: string])[] {
  if (program.overridesDefaults !== true) return [];
  return notes
    .filter((note) => note.startsWith('Default:'))
    .map((note) => [...note.matchAll(/--answer (\S+)=([\w-]+)/g)].map(([, id, value]) => [id, value] as const))
    .filter((others) => others.length > 0)
    .map((others) => others[choiceOf(program, others[0][0], others.length)]);
}

/** Depends only on the kind of the question, so that a program keeps its answers while it is shrunk. */
function choiceOf({ answerSeed, contentions }: Program, id: string, count: number): number {
  const [kind = ''] = id.split(':');
  // This handler expects duplicates, so its owner keeps them caught. The other choice says that they fail the handler.
  if (kind === 'failure' && contentions?.includes('unique-list')) return count - 1;
  // These ask for a fact, and only the first choice is true of the generated code.
  if (answerSeed === undefined || ['effect', 'model', 'connection'].includes(kind)) return 0;
  if (kind === 'gap') return 0;
  return Math.floor(createRandom(answerSeed + 1 / (2 + kind.length))() * count);
}

/** Puts each whole handler in a scope, without the tool. This tests the runtime on programs that the tool refuses. */
export const byHand: Rewriter =
  ({ syntax, isJavaScript, isJoined }) =>
  (program) => ({
    codemod: 'by-hand',
    answers: {},
    changes: render(program, { syntax, isJavaScript, isScoped: true, isJoined }),
  });
