import type { StackAdapter } from '../adapter.js';
import type { EntryMatcher } from '../wiring.js';

const ROUTES = [
  'httpGet',
  'httpPost',
  'httpPut',
  'httpPatch',
  'httpDelete',
  'httpHead',
  'httpOptions',
  'httpMethod',
  'all',
].map((name): EntryMatcher => ({ decorator: `inversify-express-utils:${name}`, entry: 'http' }));
const HTTP_ROUTES = ['Get', 'Post', 'Put', 'Patch', 'Delete', 'Head', 'Options', 'All'].map((name): EntryMatcher => ({
  decorator: `@inversifyjs/http-core:${name}`,
  entry: 'http',
}));
const [BIND, CONTEXT] = ['inversify:Bind', 'inversify:Context'] as const;

/**
 * InversifyJS 5 to 7: bindings of a container and of its modules (`interfaces.BindingToSyntax`; in 7 `BindToFluentSyntax` of @inversifyjs/container, where the
 * function of a module is given an object with `bind` in place of four functions), names and tags; controllers of inversify-express-utils and @inversifyjs/http-core.
 * @see https://inversify.io/docs/fundamentals/binding/
 */
const inversify = {
  name: 'inversify',
  enablers: ['inversify', 'inversify-express-utils', 'inversify-binding-decorators', '@inversifyjs/core'],
  types: {
    'inversify:Container': { members: { 'createChild()': 'this', parent: 'this' } },
    [BIND]: { members: { bind: BIND, rebind: BIND, rebindSync: BIND } },
    [CONTEXT]: { members: { container: 'inversify:Container' } },
    'inversify-express-utils:BaseHttpController': { members: { httpContext: 'inversify-express-utils:HttpContext' } },
    'inversify-express-utils:HttpContext': {
      members: { container: 'inversify:Container', request: 'express:Request', response: 'express:Response' },
    },
  },
  aliases: {
    'inversify:interfaces.Container': 'inversify:Container',
    'inversify:interfaces.Bind': BIND,
    'inversify:interfaces.Rebind': BIND,
    'inversify:ContainerModuleLoadOptions': BIND,
    'inversify:interfaces.Context': CONTEXT,
    'inversify:ResolutionContext': CONTEXT,
    'inversify:AsyncContainerModule': 'inversify:ContainerModule',
    'inversify-express-utils:interfaces.HttpContext': 'inversify-express-utils:HttpContext',
  },
  handlers: [
    { on: ['inversify:ContainerModule'], call: [''], gives: [BIND, 'inversify:Unbind', 'inversify:IsBound', BIND] },
  ],
  containers: [
    {
      on: ['inversify:Container', BIND, CONTEXT],
      binds: [
        {
          by: 'next',
          call: ['bind', 'rebind', 'rebindSync', 'rebindAsync', ''],
          uses: {
            to: 'class',
            toSelf: 'self',
            toConstantValue: 'value',
            toConstructor: 'value',
            toFunction: 'value',
            toDynamicValue: 'factory',
            toFactory: 'factory',
            toProvider: 'factory',
            toResolvedValue: 'factory',
            toService: 'existing',
          },
          named: ['whenTargetNamed', 'whenNamed', 'whenTargetTagged', 'whenTagged'],
        },
      ],
      decorators: [{ decorator: 'inversify-binding-decorators:provide', token: 0 }],
      gives: {
        get: 'one',
        getAsync: 'one',
        resolve: 'one',
        getAll: 'all',
        getAllAsync: 'all',
        getNamed: 'named',
        getNamedAsync: 'named',
        getTagged: 'named',
        getTaggedAsync: 'named',
      },
      factories: [CONTEXT],
    },
  ],
  injectors: ['inversify:inject'],
  multiInjectors: ['inversify:multiInject'],
  qualifiers: ['inversify:named', 'inversify:tagged'],
  entries: [...ROUTES, ...HTTP_ROUTES],
} satisfies StackAdapter;

export default inversify;
