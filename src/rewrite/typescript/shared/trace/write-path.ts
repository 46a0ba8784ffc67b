/** Tells which part of a trace precedes a write that lies in a helper. See quiet/marked-writes.ts. */
import type { ts } from '../../../../core/typescript.js';
import type { Level, TraceFrame } from '../code/steps.js';

/** The handler's call that leads to a write, then the call in each helper. The last node has the write. */
export type WritePath = readonly ts.Node[];

/** Returns the node of the path that stands in this frame, or undefined for a frame off the path. */
export function findOnPath(path: WritePath, { parent, site, kind }: TraceFrame): ts.Node | undefined {
  if (parent === null) return path[0];
  const call = findOnPath(path, parent);
  return call !== undefined && call === site && kind === 'call' ? path[path.indexOf(call) + 1] : undefined;
}

export function precedesPath(path: WritePath, { frame, node }: Level): boolean {
  return path.length > 0 && node.end <= (findOnPath(path, frame)?.getStart() ?? -1);
}
