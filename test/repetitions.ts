import { inject } from 'vitest';

declare module 'vitest' {
  export interface ProvidedContext {
    readonly isLong?: boolean;
  }
}

/**
 * Returns these cases in `npm run test:long`, and none elsewhere. It is for further seeds, and for further combinations of what
 * other cases cover. List the test file under `repeated` in vitest.config.ts.
 */
export function repetitions<const Case>(...cases: Case[]): Case[] {
  return inject('isLong') === true ? cases : [];
}
