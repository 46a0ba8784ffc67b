import path from 'node:path';
import picomatch from 'picomatch';

/** These run many commands, other programs, simulations or large scans, so `npm test` leaves them to the service tests. */
export const endToEnd = [
  'test/{ecosystem,editing,oracle,release,wizard}/*.test.ts',
  'test/set-up/update/*.test.ts',
  'test/cdc/captured.test.ts',
  'test/check/schema/database.test.ts',
  'test/crash/processes.test.ts',
  'test/cli/{all-at-once,bin,encodings,first-commit,first-pull-request,floor,gates,hostile-names,join}.test.ts',
  'test/cli/{later-edits,linked,plan,pool-choice,proofs,pull-requests,rewrite,rewrite-projects}.test.ts',
  'test/cli/{descriptions,plan-pool,service-facts,shared-edits,status,subfolder,symfony-code}.test.ts',
  'test/codemods/standalone.test.ts',
  'test/outbox-code/{javascript,javascript-service,lint,relay-command}.test.ts',
  'test/pack/pack.test.ts',
  'test/plan/{job-names,repeat}.test.ts',
  'test/rewrite/php/{rewrite,rules,shared-transaction}.test.ts',
  'test/rewrite/typescript/explicit/task.test.ts',
  'test/rewrite/typescript/inbox/{failures,ids,kind,transaction,workers}.test.ts',
  'test/rewrite/typescript/one-transaction/{commit-places,hidden-effects,risks,scope}.test.ts',
  'test/rewrite/typescript/reading/large-spans.test.ts',
  'test/rewrite/typescript/undo/undo.test.ts',
  'test/rewrite/typescript/writing/{imports,publish-shapes,publish-side,readable-diffs,small-diffs}.test.ts',
  'test/runtime/delivery/simulation.test.ts',
  'test/scan/{after-edit,cache,cut-short,mutations,robustness}.test.ts',
  'test/set-up/{bundle,places,project-tools,several-services,shared-library,symfony-layouts,workspace}.test.ts',
];

/**
 * The service tests that every change has to pass: each ORM, database and broker, Symfony, the oracles, the packed tool and
 * the stored data of earlier releases. `.ci/run --all` runs the others too.
 */
export const everyChange = [
  'test/oracle/{holds,oracle}.test.ts',
  'test/pack/pack.test.ts',
  'test/release/{stored-files,stored-rows}.test.ts',
  'test/runtime/delivery/simulation.test.ts',
  'test/services/brokers/captured-{amqp,aws,kafka,nats,pubsub,redis,service-bus}.test.ts',
  'test/services/brokers/publisher-{bullmq,http}.test.ts',
  'test/services/cli/demo.test.ts',
  'test/services/inbox/{claims,floods}.test.ts',
  'test/services/migrations/tables.test.ts',
  'test/services/mysql/mysql.test.ts',
  'test/services/oracle/{committed,explicit,php-workers,surrounded}.test.ts',
  'test/services/recovery/{other-broker,recovery,row-life}.test.ts',
  'test/services/relay/relay.test.ts',
  'test/services/rewrite/without-hooks.test.ts',
  'test/services/scope/{default-scope,every-orm,explicit,joined,postgres-js}.test.ts',
  'test/services/symfony/{default-scope,explicit-form,inbox,mysql,rabbitmq,set-up-alone,silent-servers,stores}.test.ts',
];

/** The service tests that run PHP. */
export const symfonySuite = ['test/services/{symfony/*,oracle/php*,migrations/doctrine,release/symfony}.test.ts'];

/**
 * These run commands and compilers, so loading and warming up would take most of their time. Tests that run a relay or a
 * broker's client in their own process are left out: only the end of that process stops all that they have started.
 */
const isSharing = picomatch([
  ...endToEnd,
  'test/services/{check,migrations,ops,oracle,prove,release,rewrite,symfony}/*.test.ts',
  'test/services/cli/{to-outbox-only,wizard}.test.ts',
  'test/services/mongodb/{mongodb,mongoose-5,operations,typeorm}.test.ts',
  'test/services/outbox-code/{compiles,floor,older-compilers,runtime-package,self-test,shared-pool}.test.ts',
  'test/services/outbox-code/type-stripping.test.ts',
  'test/services/output/{hooks,hooks-page}.test.ts',
  'test/services/recovery/{clients,recover-with}.test.ts',
  'test/services/relay/{back-pressure,fifo,parts,purge,shared-outbox,standalone,start,two-connections}.test.ts',
  'test/services/telemetry/own-loggers.test.ts',
]);

/** Whether a file of the service tests or the long tests runs in a process that other files use too. */
export function sharesWorker(file: string): boolean {
  return isSharing(path.relative(path.dirname(import.meta.dirname), file).replaceAll(path.sep, '/'));
}
