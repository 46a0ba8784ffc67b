/** Things that are remembered. */
const MOST = 64;

/** Deeper than any stack. Unlike `Infinity`, it is a small integer to V8. */
const NO_LIMIT = 1 << 29;

/** What happens somewhere below an entry. */
interface Remembered {
  readonly stack: readonly unknown[];
}

/** What is remembered along a path and what has become of it, oldest first. It never changes, so paths share it; and it is short, so lists are copied and compared faster than maps. */
export class Memory<K extends Remembered, V = null> {
  private depthLimit = -1;

  constructor(
    readonly keys: readonly K[] = [],
    readonly values: readonly V[] = [],
  ) {}

  /** Returns the depth beyond which a key is not here, and would be dropped at once. */
  private getDepthLimit(): number {
    if (this.keys.length < MOST) return NO_LIMIT;
    if (this.depthLimit < 0) this.depthLimit = findDeepest(this.keys);
    return this.depthLimit;
  }

  has(key: K): boolean {
    return this.keys.includes(key);
  }

  /** With one more, which is not there yet. */
  with(key: K, value: V): Memory<K, V> {
    if (key.stack.length > this.getDepthLimit()) return this;
    return fewest(this.keys.concat([key]), this.values.concat([value]));
  }

  /** With what becomes of each; itself, where nothing does. */
  map(valueOf: (value: V, key: K) => V): Memory<K, V> {
    let values: V[] | undefined;
    for (let index = 0; index < this.keys.length; index += 1) {
      const value = valueOf(this.values[index] as V, this.keys[index] as K);
      if (value !== this.values[index]) (values ??= [...this.values])[index] = value;
    }
    return values === undefined ? this : new Memory(this.keys, values);
  }

  /** Some of it; itself, where that is all. */
  filter(isKept: (key: K, value: V) => boolean): Memory<K, V> {
    const kept = this.keys.map((key, index) => isKept(key, this.values[index] as V));
    return kept.includes(false)
      ? new Memory(
          this.keys.filter((_, index) => kept[index]),
          this.values.filter((_, index) => kept[index]),
        )
      : this;
  }

  equals({ keys, values }: Memory<K, V>): boolean {
    return (
      keys.length === this.keys.length &&
      keys.every((key, index) => key === this.keys[index] && values[index] === this.values[index])
    );
  }

  /** With what others remember; of what is there already, what is more. Most paths that meet have done the same: then it is itself. */
  merge(others: readonly Memory<K, V>[], isMore: (value: V, known: V) => boolean = () => false): Memory<K, V> {
    let keys = this.keys as K[];
    let values = this.values as V[];
    const limit = this.getDepthLimit();
    for (const other of others.length > 1 ? new Set(others) : others) {
      if (other === this) continue;
      let next = 0;
      for (let index = 0; index < other.keys.length; index += 1) {
        const key = other.keys[index] as K;
        const value = other.values[index] as V;
        if (keys[next] !== key && key.stack.length > limit) continue;
        // Both are in one order, mostly.
        const at = keys[next] === key ? next : keys.indexOf(key);
        if (at >= 0) next = at + 1;
        if (at >= 0 && (value === values[at] || !isMore(value, values[at] as V))) continue;
        if (keys === this.keys) [keys, values] = [[...keys], [...values]];
        if (at >= 0) values[at] = value;
        else {
          keys.push(key);
          values.push(value);
        }
      }
    }
    return keys === this.keys ? this : fewest(keys, values);
  }
}

/** The few that matter most: those with the fewest calls between them and the entry, and of these the latest. The lists become its own. */
function fewest<K extends Remembered, V>(keys: K[], values: V[]): Memory<K, V> {
  while (keys.length > MOST) {
    // Each pass drops the oldest keys of the greatest depth.
    const deepest = findDeepest(keys);
    let surplus = keys.length - MOST;
    let kept = 0;
    for (let index = 0; index < keys.length; index += 1) {
      const key = keys[index] as K;
      if (surplus > 0 && key.stack.length === deepest) surplus -= 1;
      else {
        keys[kept] = key;
        values[kept] = values[index] as V;
        kept += 1;
      }
    }
    keys.length = values.length = kept;
  }
  return new Memory(keys, values);
}

function findDeepest(keys: readonly Remembered[]): number {
  let deepest = 0;
  for (const { stack } of keys) if (stack.length > deepest) deepest = stack.length;
  return deepest;
}
