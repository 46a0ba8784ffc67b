/** Encrypts the columns `payload` and `delivery`. Both methods are synchronous, since they run inside transactions. */
export interface PayloadCipher {
  /** Returns printable text, such as base64. If it throws, the row is not stored. */
  encrypt(plaintext: string): string;
  /** Throws if it lacks the key. The relay then keeps the row. */
  decrypt(ciphertext: string): string;
}

export interface RowContent {
  readonly type: string;
  readonly payload: string;
  readonly delivery?: string;
}

/** The cipher is kept on `globalThis`, because a bundler may load this file twice. */
const cipherKey = Symbol.for('outboxify.payload-cipher.v1');
const field = '@encrypted';

/** Sets the cipher of this process, or removes it. Call it at start-up, in the service and in the relay. */
export function setPayloadCipher(cipher: PayloadCipher | null): void {
  if (cipher !== null && (typeof cipher?.encrypt !== 'function' || typeof cipher.decrypt !== 'function'))
    throw new TypeError("setPayloadCipher() needs an object with the methods 'encrypt' and 'decrypt'.");
  Reflect.set(globalThis, cipherKey, cipher);
}

function findCipher(): PayloadCipher | null {
  return (Reflect.get(globalThis, cipherKey) as PayloadCipher | undefined) ?? null;
}

/** Every encrypted row gets a `delivery`. An older relay cannot read that, so it refuses the row and sends no ciphertext. */
export function encryptRow<Row extends RowContent>(row: Row): Row {
  const cipher = findCipher();
  if (cipher === null) return row;
  const encrypt = (json: string): string => {
    const ciphertext: unknown = cipher.encrypt(json);
    if (typeof ciphertext === 'string' && /^[ -~\r\n]+$/.test(ciphertext))
      return JSON.stringify({ [field]: ciphertext });
    throw new TypeError(
      `Cannot store '${row.type}': the cipher's encrypt() must return printable ASCII, such as base64, and no promise or Buffer.`,
    );
  };
  return { ...row, payload: encrypt(row.payload), delivery: encrypt(row.delivery ?? 'null') };
}

/** Returns the JSON of a column in plain text. One that was stored without a cipher is returned as it is. */
export function decryptColumn(json: string): string {
  if (!json.startsWith(`{"${field}"`)) return json;
  const stored = JSON.parse(json) as Readonly<Record<string, unknown>>;
  const ciphertext = stored[field];
  if (typeof ciphertext !== 'string' || Object.keys(stored).length > 1) return json;
  const cipher = findCipher();
  if (cipher === null)
    throw new Error('The row is encrypted, and this process has no cipher. Call setPayloadCipher() at its start.');
  const plaintext: unknown = cipher.decrypt(ciphertext);
  if (typeof plaintext === 'string' && plaintext !== ciphertext && isJson(plaintext)) return plaintext;
  throw new Error("The cipher's decrypt() did not return the row's JSON as a string. Check its key.");
}

/** The parser's error is dropped, because it quotes the text. */
function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
