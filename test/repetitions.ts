import { inject, TestRunner } from 'vitest';

declare module 'vitest' {
  export interface ProvidedContext {
    readonly isLong?: boolean;
  }
}

/** Whether this is `npm run test:long`. */
export function isLong(): boolean {
  return inject('isLong') === true;
}

/**
 * Returns these cases in `npm run test:long`, and none elsewhere. It is for further seeds, and for further combinations of what
 * other cases cover. The long tests include every test file that imports this module.
 */
export function repetitions<const Case>(...cases: Case[]): Case[] {
  return isLong() ? cases : [];
}

/** Whether `.ci/run --all` runs this file on the same stack. On another version of Symfony, every case is new. */
function isRerun(): boolean {
  return isLong() && inject('symfony') === '6.4';
}

/** Returns these cases, unless the long tests would only run them a second time. */
export function withoutRerun<const Case>(...cases: Case[]): Case[] {
  return isRerun() ? [] : cases;
}

/** Skips the current test if the long tests would only run it a second time. No later test may depend on it. */
export function skipRerun(): void {
  if (isRerun()) TestRunner.getCurrentTest()?.context.skip();
}
