import type { ExternalName, StackAdapter, Yield } from '../adapter.js';

/** Functions that give back what they are given, or the same function in another form. */
const named = (module: string, names: readonly string[], yields: Yield): readonly (readonly [ExternalName, Yield])[] =>
  names.map((name) => [`${module}:${name}`, yields]);

const lodash = (module: string): readonly (readonly [ExternalName, Yield])[] => [
  ...named(module, ['cloneDeep', 'clone', 'debounce', 'throttle', 'once', 'memoize', 'tap'], 'argument:0'),
  ...named(
    module,
    ['sortBy', 'orderBy', 'uniq', 'uniqBy', 'compact', 'reject', 'take', 'drop', 'shuffle', 'reverse'],
    'argument:0',
  ),
  ...named(module, ['first', 'head', 'last', 'nth', 'sample', 'minBy', 'maxBy'], 'item'),
  ...named(module, ['chunk', 'partition'], 'chunks'),
  ...named(module, ['flatten'], 'flat'),
  ...named(module, ['partial'], 'bound'),
  ...named(module, ['assign', 'assignIn', 'extend', 'merge', 'defaults'], 'merged'),
  ...named(module, ['pick'], 'picked'),
];

const PIPELINE = 'ramda:Pipeline';

/** `requireDir('./models')` */
const folderLoaders = ['auto-load', 'include-all', 'require-all', 'require-dir', 'require-directory', 'requireindex'];

/**
 * What packages make of a function or an object without doing anything: coroutines, promises in place of callbacks, handlers whose rejections are passed on; and of the files of a folder.
 * @see http://bluebirdjs.com/docs/api/promise.coroutine.html
 */
const functionHelpers = {
  name: 'function-helpers',
  enablers: [
    'lodash',
    'lodash-es',
    'underscore',
    'ramda',
    'bluebird',
    'co',
    'express-async-handler',
    'express-async-wrap',
    'async-express-handler',
    'util',
    'async',
    'neo-async',
    'neverthrow',
    'fp-ts',
    'class-transformer',
    ...folderLoaders,
  ],
  sequencers: ['async', 'neo-async'],
  schedulers: ['node-cron', 'cron', 'node-schedule', 'croner', 'toad-scheduler'],
  listHelpers: ['lodash', 'lodash-es', 'underscore', 'bluebird'],
  pipes: [
    'fp-ts:pipe',
    'fp-ts:flow',
    'fp-ts:function.pipe',
    'fp-ts:function.flow',
    'effect:pipe',
    'effect:Function.pipe',
    'remeda:pipe',
  ],
  // What is done later, with tools that somebody else has.
  signatures: Object.fromEntries(
    ['Reader', 'ReaderIO', 'ReaderTask', 'ReaderEither', 'ReaderTaskOption', 'ReaderTaskEither'].map((name) => [
      `fp-ts:${name}`,
      ['argument:0'],
    ]),
  ),
  folderLoaders,
  // What functions that follow each other give has, at least, what the first was given: `pipe(withViews, withSearch)(BaseModel)`.
  types: { [PIPELINE]: { members: { '()': 'argument:0' } } },
  functions: Object.fromEntries([
    ...named('ramda', ['pipe', 'compose'], PIPELINE),
    ...named('lodash', ['flow', 'flowRight'], PIPELINE),
    ...['lodash', 'lodash-es', 'underscore'].flatMap(lodash),
    ...named('bluebird', ['coroutine', 'method', 'promisify', 'promisifyAll'], 'argument:0'),
    ...named('bluebird', ['Promise.coroutine', 'Promise.method', 'Promise.promisify'], 'argument:0'),
    ...named('class-transformer', ['plainToInstance', 'plainToClass'], 'instance-of:0'),
    ...named('class-transformer', ['instanceToInstance', 'classToClass', 'plainToClassFromExist'], 'argument:0'),
    ...named('co', ['wrap'], 'argument:0'),
    // Results that are asked whether they hold something: `saved.isOk() && saved.value`, `isSome(found) && found.value`.
    ...named('neverthrow', ['ok', 'okAsync'], 'in:value'),
    ...named('fp-ts', ['some', 'option.some'], 'in:value'),
    ...named('fp-ts', ['right', 'either.right'], 'in:right'),
    ...named('util', ['promisify', 'callbackify', 'deprecate'], 'argument:0'),
    ...['express-async-handler', 'express-async-wrap', 'async-express-handler'].flatMap((module) =>
      named(module, ['default', '*'], 'argument:0'),
    ),
  ]),
} satisfies StackAdapter;

export default functionHelpers;
