// The tool's side of `packages/preload`.
import path from 'node:path';
import { packageRoot } from '../workspace/package.js';
import { readLines, writeScratch } from '../workspace/scratch.js';
import type { Wrapper } from './wrappers.js';

export interface PreloadPlan {
  readonly wrappers: readonly Wrapper[];
  /** The function name of each, without its class. */
  readonly handlers: readonly string[];
  /** If false, stubs are only reported. */
  readonly runsWrappers: boolean;
}

/** A function with a scope that a test has replaced. */
export interface StubbedScope {
  readonly name: string;
  readonly site: string;
}

/** Writes the plan into the folder of a pass. Returns the variables that load the preload. */
export function preparePreload(folder: string, plan: PreloadPlan): Readonly<Record<string, string>> {
  writeScratch(path.join(folder, 'wrappers.json'), JSON.stringify(plan));
  return requirePreload('index.cjs');
}

/** Returns the variable that makes each Node process load a file of the package. */
export function requirePreload(name: string): Readonly<Record<string, string>> {
  const file = JSON.stringify(path.join(packageRoot(), 'packages/preload', name));
  return { NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --require ${file}`.trim() };
}

export function readStubbedScopes(folder: string): readonly StubbedScope[] {
  return readLines(folder, '.stubs').map((line) => {
    const [name = '', ...site] = line.split(' ');
    return { name, site: site.join(' ') };
  });
}
