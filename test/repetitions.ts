import { inject } from 'vitest';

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
