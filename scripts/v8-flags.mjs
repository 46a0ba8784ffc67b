const major = Number.parseInt(process.versions.node);

/**
 * Node's flags for a test on a busy machine. There V8's helper threads and eager optimization only take
 * time from other work, and a larger young generation collects less often. Node refuses a flag that its V8 has renamed, so
 * later versions get none.
 */
export const v8Flags = major <= 22 ? ['--min-semi-space-size=64', '--max-semi-space-size=64', '--no-turbo-inlining', '--single-threaded-gc'] : [];

/** The same for tsc, which ends too soon to repay most optimization. */
export const compilerFlags = major === 20 ? [...v8Flags, '--interrupt-budget=400000'] : v8Flags;
