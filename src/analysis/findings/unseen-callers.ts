import { posix } from 'node:path';
import type { FunctionRef } from '../../core/finding.js';
import { oncePerObject, oncePerText } from '../../core/memo.js';
import type { SkippedFile } from '../../core/report.js';
import { isPath, packageName } from '../../ir/modules.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Gap } from '../domain/effects.js';
import { failureGap } from '../interpreter/internal-errors.js';
import type { InterpreterState } from '../interpreter/state.js';
import { importGap } from '../interpreter/unread-calls.js';
import { MODULE } from '../symbols/keys.js';
import type { Program } from '../symbols/program.js';
import { findWrappedFunctions } from './unread-wrappers.js';

/** Returns why a function may have a caller that was not seen; undefined if there is no sign of one. */
export type FindUnseenCaller = (ref: FunctionRef) => Gap | undefined;

const CALLED_NAME = /(?<![\w$])[\w$]+(?=\s*(?:<[^<>()]*>)?\()/g;

/** Generated code and build output are skipped on purpose. */
const GENERATED: ReadonlySet<SkippedFile['reason']> = new Set(['too-large', 'built']);

/** Indexes the names that are called through unresolved imports, in skipped files and in functions whose analysis failed. */
export function unseenCallers(
  state: InterpreterState,
  workspace: Workspace,
  skipped: readonly SkippedFile[],
): FindUnseenCaller {
  const gaps = new Map<string, Gap>();
  const addCalls = (text: string, gap: Gap): void => {
    for (const [name] of text.matchAll(CALLED_NAME)) gaps.set(name, gap);
  };
  for (const { file, reason } of skipped)
    if (!GENERATED.has(reason))
      addCalls(workspace.read(file) ?? '', { reason: `'${file}' was not read`, fix: 'Fix that file, or exclude it.' });
  for (const { ref } of state.failures.values()) {
    const text = workspace.read(ref.file) ?? '';
    addCalls(ref.name === MODULE ? text : text.slice(ref.span.start, ref.span.end), failureGap(ref));
  }
  const mayLeadTo = aliasMatcher(state.program);
  const gapOf = oncePerObject(({ name, file }: FunctionRef): Gap | null => {
    const called = name.slice(name.lastIndexOf('.') + 1);
    const alias = [...(state.unreadCalls.get(called) ?? [])].find((specifier) => mayLeadTo(specifier, file));
    return alias === undefined ? (gaps.get(called) ?? null) : importGap(alias);
  });
  const wrappedIn = oncePerText((file) => findWrappedFunctions(state, state.program.facts(file)));
  return (ref) => gapOf(ref) ?? wrappedIn(ref.file).find(({ span }) => span.start === ref.span.start)?.gap;
}

/** Returns whether an unresolved import may mean a file: it ends in the file's name, or asks for a name that the file exports or implements. */
function aliasMatcher(program: Program): (specifier: string, file: string) => boolean {
  const moduleOf = (specifier: string): string => (isPath(specifier) ? specifier : packageName(specifier));
  const importsOf = oncePerText((module) =>
    [...program.files.values()].flatMap(({ imports }) => imports.filter((each) => moduleOf(each.module) === module)),
  );
  return (specifier, file) => {
    const { exports, classes } = program.facts(file);
    const names = [...exports, ...classes.flatMap(({ interfaces }) => interfaces)].map(({ name }) => name);
    return importsOf(moduleOf(specifier)).some(
      ({ module, name }) => stemOf(module) === stemOf(file) || (!/^(?:default|\*)$/.test(name) && names.includes(name)),
    );
  };
}

function stemOf(path: string): string {
  return posix.basename(path.replace(/(?:\/index)?\.[cm]?[jt]sx?$/, ''));
}
