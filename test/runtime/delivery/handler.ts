// What a rewritten handler does after its commit, through the real sends of a default scope.

/**
 * A scope finds recovery and the held rows in the state of its process. Here, that state leads each row to the replica
 * that has stored it. Returns the function that publishes a row.
 */
export function linkHandlers(engine) {
  const owners = new Map();
  for (const name of ['set', 'delete', 'has'])
    engine.heldRows[name] = (id, ...rest) => owners.get(id)?.replica.host.heldRows[name](id, ...rest);
  engine.registerRecovery({
    closeRows: null,
    findBacklog(rows) {
      const { replica, onAsk, onDecision } = owners.get(rows[0].id);
      const markUnsent = (_, unsent) => replica.store.markUnsent(unsent);
      const backlog = engine.findBacklog(rows, { loop: replica.loop, apart: (work) => work(), markUnsent });
      const isAhead = () => {
        const asked = backlog.isAhead();
        if (asked !== null) onAsk();
        return asked?.then((isBehind) => (onDecision(isBehind), isBehind)) ?? null;
      };
      return { ...backlog, isAhead };
    },
  });

  /** Resolves to whether the request has succeeded. */
  return function publish(request) {
    const { replica, row, client, withdraws, remove } = request;
    owners.set(row.id, request);
    const release = () => replica.host.heldRows.delete(row.id);
    const note = () =>
      void replica.store
        .markSent([row.id], { note: 'legacy publish: sent' })
        .then(release, () => replica.loop.heartbeat.retry(note));
    return new Promise((resolve) => {
      const [succeed, fail] = [() => resolve(true), () => resolve(false)];
      const run = async (onSent, beforeError) => {
        try {
          const answer = await engine.watchSend(client, 'send', [], onSent);
          // Only a handler with `withdraw` reads the answer.
          resolve(!(withdraws && answer?.FailedEntryCount > 0));
        } catch (error) {
          resolve(await beforeError(error));
        }
      };
      const frame = { options: { stage: 'dual-publish', recover: !withdraws, withdraw: withdraws } };
      const caller = { resolve: succeed, reject: fail };
      const message = { rows: [row], mode: 'awaited', frame, reportsSend: true, caller, run };
      new engine.OneWriteSends().add([message], { note, remove, run: async (work) => work(null) });
    });
  };
}
