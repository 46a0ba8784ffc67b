import type { FileFacts } from '../../ir/facts.js';
import type { Workspace } from '../../workspace/workspace.js';
import { moduleOf } from '../script/evaluate.js';
import { call, newShared, type Runner } from '../script/run.js';
import { chainOf, type Chain } from '../script/values.js';
import { loadScript, scriptOf } from '../sources.js';
import { declaredByCalls, outermost } from './calls.js';
import { entityClasses } from './classes.js';
import type { Declared } from './declared.js';
import { doctrineAnnotations, doctrineXml } from './doctrine.js';
import { prismaModels } from './prisma.js';

const PHP_MAPPING = /\bORM\\|\bMapping\\/;
const DECLARATION = /@(?:Entity|Table)\b|Table\(|drizzle-orm|\.table\(|EntitySchema|defineEntity|Creator/;

// Sequelize's models are often made in a function. Running a file's functions is slow, and many libraries have an `init`.
const DEFINE = /\.define\(/;
const INIT = /\.init\(\s*(?:\{[^]*\b(?:sequelize|modelName|tableName)\b|[\w.]+(?:\([^()]*\))?,\s*(?:\w+\s*\)|\{))/;

/** Returns the tables that the entities, models or schema in a file declare. `facts` saves parsing it again. */
export function declaredIn(workspace: Workspace, file: string, text: string, facts?: FileFacts): readonly Declared[] {
  if (file.endsWith('.prisma')) return prismaModels(file, text);
  if (file.endsWith('.xml')) return doctrineXml(file, text);
  const isPhp = file.endsWith('.php');
  const mayDefine = !isPhp && (DEFINE.test(text) || INIT.test(text));
  if (!mayDefine && !(isPhp ? PHP_MAPPING : DECLARATION).test(text)) return [];
  const chains: Chain[] = [];
  const runner: Runner = {
    depth: 0,
    shared: newShared(),
    doubt: 'none',
    ask: () => 'either',
    perform: (chain) => chains.push(chain),
    load: (from, specifier) =>
      loadScript(workspace, from, specifier, (script) => moduleOf(quiet, script.facts, script.text)),
  };
  const quiet: Runner = { ...runner, perform: () => undefined };
  const script = facts === undefined ? scriptOf(file, text) : { facts, text };
  const module = moduleOf(runner, script.facts, text, true);
  if (mayDefine)
    for (const fact of script.facts.functions.filter(outermost))
      call(
        runner,
        { kind: 'closure', fact, module, scope: module.scope },
        fact.parameters.map((_, index) => chainOf(`argument ${index + 1}`)),
      );
  return [
    ...entityClasses(quiet, module),
    ...(isPhp ? doctrineAnnotations(file, text) : declaredByCalls(quiet, module, chains)),
  ];
}
