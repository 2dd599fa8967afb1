import { portableOf } from '../../../packages/synod/src/libsql/client/portable-writes.ts'
import {
  decodeForwardingMessage,
  encodeForwardingMessage,
  type ForwardingMessage,
} from '../../../packages/synod/src/replicate/transactions/forwarding-messages.ts'
import { SqlSession } from '../../../packages/synod/src/sqlite/interactive/session.ts'
import { valuesOf, type Format, type Sample } from '../format.ts'

const call = { session: 3, sequence: 5, lowest: 4 }

const session = new SqlSession()
session.state = {
  settings: new Map([['recursive_triggers', 'PRAGMA recursive_triggers = ON']]),
  lastInsertRowid: 2n ** 60n,
  changes: 1n,
  totalChanges: 7n,
}

const statements = [
  { sql: 'INSERT INTO t VALUES (?, ?, ?, ?, ?, ?)', values: [null, 'é', 1.5, -0, Infinity, 2n ** 60n] },
  { sql: 'UPDATE t SET v = :blob', values: { blob: Uint8Array.of(0, 255) } },
]

// The client's own code describes the write, so that the golden bytes also record the JSON inside a bundle.
const context = { session, hasForeignKeys: true, isAutocommit: false }
const portable = portableOf({ statements, context, intMode: 'bigint' }, (outcomes) => outcomes)
const description = JSON.stringify(portable.describeWrite())

const messages = valuesOf<ForwardingMessage>({
  bundle: [
    {
      connection: JSON.stringify(portable.describeConnection()),
      writes: [
        { call, description },
        { call: { ...call, sequence: 6 }, description: '[true,false,"number",[["DELETE FROM t WHERE id = 1",[]]]]' },
      ],
    },
  ],
  returned: [{ call }],
}).map(([name, value]): Sample => {
  return { name, value, encode: () => encodeForwardingMessage(value), decode: decodeForwardingMessage }
})

/** These messages have no version of their own. Only the members of a cluster with SQLite pages send them. */
export const formats: readonly Format[] = [{ name: 'forwarded-writes', version: 1, samples: messages }]
