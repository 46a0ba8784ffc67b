import { vi } from 'vitest';

const streams = [process.stdin, process.stdout, process.stderr];
const wereTerminals = streams.map(({ isTTY }) => isTTY);

/** Gives commands in this process a terminal, and a clock that starts at `from` and gains `step` milliseconds whenever it is read. */
export function pretendSlowTerminal({ from = 2_000, step = 100, isTerminal = true } = {}): void {
  for (const stream of streams) stream.isTTY = isTerminal;
  let now = from;
  vi.spyOn(performance, 'now').mockImplementation(() => (now += step));
}

export function restoreTerminal(): void {
  vi.restoreAllMocks();
  streams.forEach((stream, index) => (stream.isTTY = wereTerminals[index] as boolean));
}
