/** Writes that bypass the usual methods of their driver. Only a joined pool with a run time of 0.4.0 or later reaches them. */
import { readCodeFile } from '../../../generate/code/language.js';
import { callsIn } from '../../../editing/ast.js';
import { describe, isWrite } from '../trace/trace.js';
import type { PlanState } from './plan-state.js';

/** By `module:Type.method`: the generated file that joins the write, and a word that its older versions lack. */
const JOINED_BY: Readonly<Record<string, readonly [stem: string, word: RegExp]>> = {
  'mysql2:PreparedStatementInfo.execute': ['pool/client', /\bprepare\b/],
  'mongodb:BulkOperation.execute': ['pool/mongodb-client', /BulkOp/],
  'mongodb:MongoClient.bulkWrite': ['pool/mongodb-client', /BulkOp/],
  'postgres:Sql.file': ['pool/postgres-js', /[.']file\b/],
};

export function checkIndirectWrites({ code, steps, verdict }: PlanState): void {
  const { workspace, service } = code.context;
  for (const call of steps.filter(isWrite).flatMap(({ node }) => callsIn(node))) {
    const callee = code.resolved(call)?.callee;
    const join =
      callee?.kind === 'external'
        ? JOINED_BY[`${callee.module}:${callee.type ?? ''}.${callee.member ?? ''}`]
        : undefined;
    if (join === undefined) continue;
    const [stem, word] = join;
    const text = readCodeFile(workspace, service, stem);
    if (!code.isJoined || (text !== null && !word.test(text)))
      verdict.refuse(
        'query-unsupported',
        `${describe(call)} would commit by itself with the code in '${service.outbox}'. Run 'outboxify update ${code.isJoined ? '' : '--join '}--write'.`,
      );
  }
}
