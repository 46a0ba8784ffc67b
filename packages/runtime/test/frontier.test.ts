import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Frontier } from '../src/dispatch/relay/frontier.js';

const start = new Date('2026-03-01T00:00:00Z');
const after = (seconds: number): number => start.getTime() + seconds * 1_000;
const rows = (...seconds: readonly number[]) =>
  seconds.map((second) => ({
    id: `row-${second}`,
    type: 'order.placed',
    aggregateId: '1',
    payload: '{}',
    attempts: 0,
    occurredAt: after(second),
  }));

describe('where the relay looks for rows', () => {
  let now = 0;
  beforeEach(() => {
    now = 0;
    vi.spyOn(performance, 'now').mockImplementation(() => now);
  });
  afterEach(() => vi.restoreAllMocks());

  /** Begins a look at that time, which takes so long; answers where it began, in seconds behind the start. */
  function look(
    frontier: Frontier,
    {
      at,
      takes = 1,
      finds = [],
      isFull = false,
    }: { at: number; takes?: number; finds?: readonly number[]; isFull?: boolean },
  ): number {
    now = at;
    frontier.begin();
    const from = (frontier.from.getTime() - start.getTime()) / 1_000;
    now += takes;
    frontier.end(rows(...finds), isFull);
    return from;
  }

  it('begins where the last batch was, and now and then at the start', () => {
    const frontier = new Frontier(start);
    expect(look(frontier, { at: 0, takes: 5, finds: [10, 20] })).toBe(0);
    expect(look(frontier, { at: 50, finds: [30] })).toBe(19);
    expect(look(frontier, { at: 90 })).toBe(29);
    expect(look(frontier, { at: 110 })).toBe(0);
  });

  it('begins at the start less often where that takes long', () => {
    const frontier = new Frontier(start);
    look(frontier, { at: 0, takes: 500, finds: [60] });
    expect(look(frontier, { at: 9_000 })).toBe(59);
    expect(look(frontier, { at: 10_600 })).toBe(0);
  });

  it('goes back to a backlog that a look from the start finds', () => {
    const frontier = new Frontier(start);
    look(frontier, { at: 0, finds: [60] });
    look(frontier, { at: 100, finds: [5, 6], isFull: true });
    expect(look(frontier, { at: 110, finds: [7], isFull: true })).toBe(5);
  });

  it('does not go back for a few that come late', () => {
    const frontier = new Frontier(start);
    look(frontier, { at: 0, finds: [60] });
    look(frontier, { at: 100, finds: [5, 6] });
    expect(look(frontier, { at: 110 })).toBe(59);
  });
});
