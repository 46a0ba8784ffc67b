import { noLists } from '../domain/lists.js';
import { emptyAsyncContext } from './async-context.js';
import { BUDGET, emptyAccount } from './budget.js';
import type { InterpreterState, Project } from './state.js';

/** Returns the state of an interpreter that has run nothing yet. The fields are documented in `state.ts`. */
export function createState(project: Project): InterpreterState {
  const state: InterpreterState = {
    ...project,
    handlers: new Map(),
    contextTypes: new Set(),
    extensions: { values: new Map(), sought: new Set() },
    byName: { known: new Map(), isSeeking: false },
    summaries: new Map(),
    closureSummaries: new Map(),
    running: new Set(),
    caller: null,
    nested: new Map(),
    fields: new Map(),
    methods: new Map(),
    instances: new Map(),
    shapes: new Map(),
    variables: new Map(),
    assigned: new Map(),
    lists: noLists(),
    asyncContext: emptyAsyncContext(),
    transactions: new Map(),
    calls: new Map(),
    handedOver: new Map(),
    listeners: new Map(),
    handlerLists: new Map(),
    runAtEnd: new Set(),
    notRun: new Map(),
    owners: new Map(),
    arounds: new Map(),
    modelMethods: new Map(),
    called: new Set(),
    choosers: new Set(),
    tooDeep: new Set(),
    failures: new Map(),
    unreadCalls: new Map(),
    cut: new Map(),
    unfollowed: new Set(),
    storedCallbacks: new Set(),
    cuts: 0,
    recursions: 0,
    budget: BUDGET,
    initialBudget: BUDGET,
    firstScope: 0,
    costs: new Map(),
    namedUses: 0,
    accounts: new Map(),
    account: emptyAccount(),
    depth: 0,
  };
  project.model.setup(state);
  return state;
}
