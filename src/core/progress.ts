/** The phases of an analysis and then of a rewrite, in their order. */
export type Phase = 'reading' | 'parsing' | 'modules' | 'functions' | 'callbacks' | 'paths' | 'planning' | 'types';

/** How far an analysis is. */
export interface AnalysisProgress {
  readonly phase: Phase;
  /** The number of the item that is about to start, from 1. */
  readonly count: number;
  /** The items of this phase. It grows when the phase discovers more. */
  readonly total: number;
  /** The file that the item is in. */
  readonly file: string;
}

/** Called synchronously for every item, so it must be cheap. */
export type OnProgress = (progress: AnalysisProgress) => void;

/** Returns a function to call at the start of each item of a phase. */
export function phaseCounter(
  onProgress: OnProgress | undefined,
  phase: Phase,
  total: () => number,
): (file: string) => void {
  let count = 0;
  return (file) => onProgress?.({ phase, count: (count += 1), total: total(), file });
}
