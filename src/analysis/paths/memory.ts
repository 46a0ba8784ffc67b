/** Things that are remembered. */
const MOST = 64;

/** What happens somewhere below an entry. */
interface Remembered {
  readonly stack: readonly unknown[];
}

/** What is remembered along a path and what has become of it, oldest first. It never changes, so paths share it; and it is short, so lists are copied and compared faster than maps. */
export class Memory<K extends Remembered, V = null> {
  constructor(
    readonly keys: readonly K[] = [],
    readonly values: readonly V[] = [],
  ) {}

  has(key: K): boolean {
    return this.keys.includes(key);
  }

  /** With one more, which is not there yet. */
  with(key: K, value: V): Memory<K, V> {
    return fewest(this.keys.concat([key]), this.values.concat([value]));
  }

  /** With what becomes of each; itself, where nothing does. */
  map(valueOf: (value: V, key: K) => V): Memory<K, V> {
    const values = this.values.map((value, index) => valueOf(value, this.keys[index] as K));
    return values.every((value, index) => value === this.values[index]) ? this : new Memory(this.keys, values);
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
    if (others.every((other) => other === this)) return this;
    let keys = this.keys as K[];
    let values = this.values as V[];
    for (const other of others.length > 1 ? new Set(others) : others) {
      if (other === this) continue;
      let next = 0;
      for (let index = 0; index < other.keys.length; index += 1) {
        const key = other.keys[index] as K;
        const value = other.values[index] as V;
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
    let deepest = 0;
    for (let index = 1; index < keys.length; index += 1)
      if ((keys[index] as K).stack.length > (keys[deepest] as K).stack.length) deepest = index;
    keys.splice(deepest, 1);
    values.splice(deepest, 1);
  }
  return new Memory(keys, values);
}
