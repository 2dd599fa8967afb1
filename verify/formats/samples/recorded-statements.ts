import { Writes } from '../../../packages/synod/src/machine/runs/writes.ts'
import {
  readRecorded,
  StatementRecorder,
  type RecordedStatement,
} from '../../../packages/synod/src/sqlite/replay/recorded-statements.ts'
import type { Format } from '../format.ts'

type Write = RecordedStatement | 'foreign keys off'

const insert = 'INSERT INTO t VALUES (?, ?, ?)'
const transaction: readonly Write[] = [
  'foreign keys off',
  { sql: insert, values: ['line\nbreak', 1.5, null], seed: undefined, code: undefined },
  { sql: 'UPDATE t SET a = random()', values: [], seed: 'secret', code: undefined },
  { sql: insert, values: [2n ** 63n - 1n, Buffer.from([0, 255]), -Infinity], seed: undefined, code: 2067 },
]

function encode(): Uint8Array {
  const writes = new Writes()
  const recorder = new StatementRecorder(writes)
  for (const write of transaction) {
    if (write === 'foreign keys off') recorder.addForeignKeysOff()
    else recorder.add(write)
  }
  return Buffer.from(writes.textIfFitsWith([]))
}

function decode(bytes: Uint8Array): Write[] {
  const writes: Write[] = []
  readRecorded(
    Buffer.from(bytes).toString(),
    (statement) => writes.push(statement),
    () => writes.push('foreign keys off'),
  )
  return writes
}

/** The writes in a run of a `libsql` machine. They have no version of their own. */
export const formats: readonly Format[] = [
  { name: 'recorded-statements', version: 1, samples: [{ name: 'transaction', value: transaction, encode, decode }] },
]
