import { entryPoints, sources } from './packages/runtime/build/modules.mjs';

/** The modules of the runtime that are reached by name: its entry points, its variants and the suites of its self-test. */
const modules = Object.keys(sources).filter((name) => name in entryPoints || /\.|^check\//.test(name));

export default {
  entry: [
    'src/{index,cli/main,cli/scan/plan-worker,frontends/parse-worker,workspace/eslint-process}.ts!',
    'codemods/*/index.ts!',
    'templates/**/*.ts!',
    'packages/preload/{index,crash/index}.cjs!',
    'packages/runtime/build/{early.ts,external.ts,index.ts,lend.ts,prepack.ts,main.mjs,stubs.mjs}!',
    ...modules.map((name) => `packages/runtime/src/${sources[name]}.ts!`),
  ],
  project: ['{src,codemods}/**/*.ts!', 'packages/{preload,runtime/src,runtime/build}/**/*.{ts,mjs,cjs}!'],
  include: ['files', 'exports', 'types'],
  ignoreExportsUsedInFile: true,
  vite: false,
  vitest: false,
  eslint: false,
};
