import { readRecorded, type RecordedStatement } from '../../../packages/synod/src/libsql/replay/recorded-statements.ts'
import type { Format } from '../format.ts'

type Write = RecordedStatement | 'foreign keys off'

const insert = 'INSERT INTO t VALUES (?, ?, ?)'
const transaction: readonly Write[] = [
  'foreign keys off',
  { sql: insert, values: ['line\nbreak', 1.5, null], seed: undefined, code: undefined },
  { sql: 'UPDATE t SET a = random()', values: [], seed: 'secret', code: undefined },
  { sql: insert, values: [2n ** 63n - 1n, Buffer.from([0, 255]), -Infinity], seed: undefined, code: 2067 },
]

/** No release writes this format any more, so these are the bytes of the last one that did. */
function encode(): Uint8Array {
  const lines = [
    'foreign-keys-off',
    [insert, ['line\nbreak', 1.5, null]],
    ['UPDATE t SET a = random()', [], { seed: 'secret' }],
    [
      0,
      [
        ['i', '9223372036854775807'],
        ['b', 'AP8='],
        ['f', '-Infinity'],
      ],
      { code: 2067 },
    ],
  ]
  return Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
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
