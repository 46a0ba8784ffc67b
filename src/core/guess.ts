/**
 * Where a rewrite goes by names, because neither the project's code nor a known package shows the fact. Each guess says
 * what it assumes. `disabledHeuristics` in outboxify.json turns it off.
 */
export const guesses = {
  'logger-call': "A call such as 'logger.info(…)' only logs.",
  'metric-call':
    "A call such as 'metrics.increment(…)', 'orderCounter.add(…)' or 'reportError(error)' only measures or reports.",
  'computing-call':
    "A getter, a method such as 'validate' or 'push', one of a class such as 'Slugger', or one of a local object that nothing awaits only computes in the process.",
  'set-up-call':
    "A call such as 'on(…)' or 'createClient(…)' that nothing awaits only configures a client, and a flag such as 'isConnected' is that client's state.",
  'unshared-state':
    'No other request depends on state in memory that is neither named nor used like a lock, a cache or a checkpoint.',
  'database-name':
    "A name such as 'trx', 'manager' or 'paginate' stands for your own database, and a query concerns only the models that it names.",
} as const;

export type GuessId = keyof typeof guesses;

export const guessIds = Object.keys(guesses) as readonly GuessId[];
