import {
  decodeActivityMessage,
  encodeActivityMessage,
  type ActivityMessage,
} from '../../../packages/synod/src/libsql/activity/messages.ts'
import { valuesOf, type Format, type Sample } from '../format.ts'

const call = 2 ** 47 + 5
const id = 'b:3f9a0c12'

const messages = valuesOf<ActivityMessage>({
  list: [{ call }],
  stop: [{ call, id }],
  statements: [
    { call, statements: [] },
    { call, statements: [{ id, kind: 'write', seconds: 41.25, sql: 'UPDATE "é" SET v = ?' }] },
  ],
}).map(([name, value]): Sample => {
  return { name, value, encode: () => encodeActivityMessage(value), decode: decodeActivityMessage }
})

/** Only the members of a cluster with SQLite pages send these messages. */
export const formats: readonly Format[] = [{ name: 'running-statements', version: 1, samples: messages }]
