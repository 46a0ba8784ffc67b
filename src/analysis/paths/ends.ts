import type { CallNode, Node } from '../domain/effects.js';
import { merge, type State } from './path-state.js';

/** A way that a call went, and what it said in the end; null: nothing that is known. */
interface End {
  readonly says: ReadonlyMap<string, boolean> | null;
  readonly state: State;
}

/** How the calls of a walk ended, for those that ask what they returned. */
export class Ends {
  /** By the list that the states go to that leave the function; `left`: those states. */
  private readonly noted = new Map<readonly State[], { readonly ends: End[]; readonly left: State[] }>();
  private readonly kept = new Map<CallNode, readonly End[]>();

  /** A function is left by a `return`. */
  note({ says, passes }: Extract<Node, { kind: 'exit' }>, state: State, returned: readonly State[]): void {
    const passed = passes === undefined ? undefined : this.kept.get(passes);
    let noted = this.noted.get(returned);
    if (noted === undefined) this.noted.set(returned, (noted = { ends: [], left: [] }));
    noted.ends.push(...(passed ?? [{ says: says ?? null, state }]));
    noted.left.push(state);
  }

  /** A call is done. `end`: the state behind its last step. */
  keep(call: CallNode, returned: readonly State[], end: State | null): void {
    const { ends = [], left } = this.noted.get(returned) ?? {};
    this.noted.delete(returned);
    if (!ends.some(({ says }) => says !== null)) {
      this.kept.delete(call);
      return;
    }
    const others = [...returned.filter((state) => left?.includes(state) !== true), ...(end === null ? [] : [end])];
    this.kept.set(call, [...ends, ...others.map((state) => ({ says: null, state }))]);
  }

  /** What has happened on the ways that a call can have gone when this is so of what it returned; null: that tells nothing. */
  of(call: CallNode, name: string, is: boolean): State | null {
    const ends = this.kept.get(call) ?? [];
    const possible = ends.filter(({ says }) => (says?.get(name) ?? is) === is);
    return possible.length === ends.length ? null : merge(possible.map(({ state }) => state));
  }
}
