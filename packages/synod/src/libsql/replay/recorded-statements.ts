/**
 * The writes of an interactive transaction, as release 0.3.0 has logged them. Each is one line of JSON, and
 * docs/contribute/formats.md describes them:
 *
 *     "foreign-keys-off"
 *     ["INSERT INTO t VALUES (?, ?)",["a",["i","7"]]]
 *     [0,["b",null],{"code":2067}]                       The 0 refers to the SQL above. The statement has failed.
 *     ["UPDATE t SET a = random()",[],{"seed":"…"}]
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'
import { decodeValue, forEachWrite } from '../../machine/index.ts'
import type { SqlValue } from '../../sqlite/database.ts'

const foreignKeysOff = 'foreign-keys-off'

export interface RecordedStatement {
  readonly sql: string
  /** The value of each slot. */
  readonly values: readonly SqlValue[]
  /** The seed of its random numbers, if it has drawn any. */
  readonly seed: string | undefined
  /** The result code with which it has failed, if it has. A failed statement may keep changes, as with OR FAIL. */
  readonly code: number | undefined
}

/** An integer as decimal digits, a blob in base64, or a float that JSON cannot express. */
type TaggedValue = readonly [tag: 'i' | 'b' | 'f', text: string]
type EncodedValue = null | number | string | TaggedValue
type Line = readonly [sql: string | number, values: EncodedValue[], details?: unknown]

/** Passes each of a transaction's recorded writes to one of the two functions. Throws `Malformed`. */
export function readRecorded(
  writes: string,
  onStatement: (statement: RecordedStatement) => void,
  onForeignKeysOff: () => void,
): void {
  const texts: string[] = []

  forEachWrite(writes, (text) => {
    const line = decodeValue(text)
    if (line === foreignKeysOff) {
      onForeignKeysOff()
      return
    }

    if (!isLine(line)) throw new Malformed('a recorded statement has no SQL or no values')
    const [reference, values, details] = line

    if (typeof reference === 'string') texts.push(reference)
    const sql = typeof reference === 'string' ? reference : texts[reference]
    if (sql === undefined) throw new Malformed('a recorded statement refers to SQL that was not recorded')

    onStatement({ sql, values: values.map(decodedValue), ...decodedDetails(details) })
  })
}

function isLine(line: unknown): line is Line {
  if (!Array.isArray(line)) return false

  const reference: unknown = line[0]
  return (typeof reference === 'string' || typeof reference === 'number') && Array.isArray(line[1])
}

function decodedValue(value: EncodedValue): SqlValue {
  if (typeof value === 'string' || typeof value === 'number' || value === null) return value

  const { 0: tag, 1: text } = value
  if (typeof text === 'string') {
    if (tag === 'i' && /^-?\d+$/.test(text)) return BigInt(text)
    if (tag === 'b') return Buffer.from(text, 'base64')
    if (tag === 'f') return Number(text)
  }
  throw new Malformed('a recorded statement has a value of an unknown form')
}

function decodedDetails(details: unknown = {}): Pick<RecordedStatement, 'seed' | 'code'> {
  if (typeof details === 'object' && details !== null) {
    const { seed, code }: { seed?: unknown; code?: unknown } = details

    const isSeedValid = seed === undefined || typeof seed === 'string'
    const isCodeValid = code === undefined || typeof code === 'number'
    if (isSeedValid && isCodeValid) return { seed, code }
  }
  throw new Malformed('a recorded statement has a seed or a result code of an unknown form')
}
