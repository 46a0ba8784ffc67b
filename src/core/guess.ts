/**
 * The guesses by which a rewrite takes a call for harmless, each with what it assumes. They apply only to a call that
 * runs neither the project's code nor a known client's. `disabledHeuristics` in outboxify.json turns them off.
 */
export const guesses = {
  'logger-call': "A call such as 'logger.info(…)' only logs.",
  'metric-call': "A call such as 'metrics.increment(…)', 'orderCounter.add(…)' or 'captureException(…)' only measures.",
  'computing-call':
    "A method such as 'validate', 'format' or 'push', or one of a class such as 'Slugger', only computes in the process.",
  'set-up-call': "A call such as 'on(…)' or 'createClient(…)' that nothing awaits only configures a client.",
} as const;

export type GuessId = keyof typeof guesses;

export const guessIds = Object.keys(guesses) as readonly GuessId[];
