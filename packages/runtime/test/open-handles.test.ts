import { createHook } from 'node:async_hooks';
import { expect, test, vi } from 'vitest';

test("loading the runtime leaves no resource that Jest's --detectOpenHandles would report", async () => {
  const made: string[] = [];
  const open = new Map<number, string>();
  const hook = createHook({
    init(id, type) {
      if (!type.startsWith('Outbox')) return;
      made.push(type);
      open.set(id, type);
    },
    destroy: (id) => void open.delete(id),
  }).enable();
  try {
    await import('../src/core/sends/mark-sent.js');
    await import('../src/dispatch/recovery/start.js');
    expect(made).toEqual(['OutboxNotes', 'OutboxRecovery']);
    await vi.waitFor(() => expect([...open.values()]).toEqual([]));
  } finally {
    hook.disable();
  }
});
