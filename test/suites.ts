import path from 'node:path';
import picomatch from 'picomatch';

/** These run many commands, other programs or large scans, so `npm test` leaves them to the service tests. */
export const endToEnd = [
  'test/{ecosystem,guest,oracle,release,update,wizard}/*.test.ts',
  'test/cli/{bin,encodings,first-commit,floor,gates,hostile-names,join,later-edits,linked,plan,pool-choice}.test.ts',
  'test/cli/{all-at-once,proofs,pull-requests,rewrite-projects,shared-edits,symfony-code}.test.ts',
  'test/codemods/{command,explicit-flow,readable-diffs,risks,small-diffs,standalone,undo}.test.ts',
  'test/codemods/{hidden-effects,inbox-kind,owner-review,publish-side,scope}.test.ts',
  'test/database/{schema-check,shared-library,shared-runtime,status}.test.ts',
  'test/pack/pack.test.ts',
  'test/scan/{after-edit,cut-short,robustness}.test.ts',
  'test/templates/{javascript-service,lint,relay-command}.test.ts',
];

/** The service tests that run PHP. */
export const symfonySuite = ['test/services/{symfony-*,oracle-php*,doctrine,release-symfony}.test.ts'];

/**
 * These run commands and compilers, so loading and warming up would take most of their time. Tests that run a relay or a
 * broker's client in their own process are left out: only the end of that process stops all that they have started.
 */
const isSharing = picomatch([
  ...endToEnd,
  'test/services/{held-output,migration,oracle,own,prove,release,schema,shared,symfony}*.test.ts',
  'test/services/{async-listener,biome,decorator,default-form,doctrine,failed-sends,failure-choices,floor}.test.ts',
  'test/services/{generated-code-compiles,history,mongodb,mongodb-operations,mongodb-typeorm,mongoose-5}.test.ts',
  'test/services/{older-compilers,publish-shapes,recovery-clients,recovery-offers,repeated-calls}.test.ts',
  'test/services/relay-{back-pressure,fifo,parts,purge,standalone,start}.test.ts',
  'test/services/{earlier-work,passed-publishers,pg-promise,replaced-pool,road,runtime-package,several-messages,stored-ahead,tests-for-users,two-connections,type-stripping}.test.ts',
  'test/services/{hook-jobs,hooks-page,never-worse,typeorm-transactional,unawaited-work,wizard}.test.ts',
]);

/** Whether a file of the service tests or the long tests runs in a process that other files use too. */
export function sharesWorker(file: string): boolean {
  return isSharing(path.relative(path.dirname(import.meta.dirname), file).replaceAll(path.sep, '/'));
}
