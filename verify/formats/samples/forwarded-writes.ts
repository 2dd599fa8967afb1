import { portableOf } from '../../../packages/synod/src/libsql/client/portable-writes.ts'
import {
  decodeForwardingMessage,
  encodeForwardingMessage,
  version,
  type ForwardingMessage,
} from '../../../packages/synod/src/libsql/transactions/forwarding-messages.ts'
import { SqlSession } from '../../../packages/synod/src/libsql/sql/session.ts'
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
  {
    sql: 'INSERT INTO t VALUES (?, ?, ?, ?, ?, ?)',
    values: [null, 'é', 1.5, -0, Infinity, 2n ** 60n],
    control: undefined,
  },
  { sql: 'UPDATE t SET v = :blob', values: { blob: Uint8Array.of(0, 255) }, control: undefined },
]

// The client's own code describes the write, so that the golden bytes also record the JSON inside a bundle.
const context = { session, hasForeignKeys: true, isAutocommit: false }
const portable = portableOf([{ statements, context, intMode: 'bigint', permit: {} }])
const description = JSON.stringify(portable.describe(() => 0, false))

const slowDelete = '[true,false,[[0,["0","0","0"],[]]],[[0,true,"number",[["DELETE FROM t WHERE v = 1",[]]]]]]'

const messages = valuesOf<ForwardingMessage>({
  bundle: [
    {
      version,
      writes: [
        { call, description },
        { call: { ...call, sequence: 6 }, description: slowDelete },
      ],
    },
  ],
  returned: [{ call }],
}).map(([name, value]): Sample => {
  return { name, value, encode: () => encodeForwardingMessage(value), decode }
})

/** In version 1, a bundle described its only connection in the place of the version. */
function decode(bytes: Uint8Array, recordedVersion: number): unknown {
  const message = decodeForwardingMessage(bytes)
  return recordedVersion === 1 && message.type === 'bundle' ? { ...message, connection: message.version } : message
}

/** Only the members of a cluster with SQLite pages send these messages. */
export const formats: readonly Format[] = [{ name: 'forwarded-writes', version: Number(version), samples: messages }]
