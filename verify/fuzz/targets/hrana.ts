import { Malformed } from '../../../packages/synod/src/core/index.ts'
import { LibsqlError } from '../../../packages/synod/src/libsql/client/errors.ts'
import { valuesFor } from '../../../packages/synod/src/libsql/hrana/arguments.ts'
import { decodeBaton, encodeBaton, firstBaton } from '../../../packages/synod/src/libsql/hrana/baton.ts'
import { refusalAfterLoss, refusalOfFutileStatement } from '../../../packages/synod/src/libsql/hrana/refusals.ts'
import { parseMessage } from '../../../packages/synod/src/libsql/hrana/requests.ts'
import { accepts, check, checkRoundTrip, type Target, type Targets } from '../target.ts'
import { mutateText, textTarget } from '../text.ts'

const args = [
  { type: 'null' },
  { type: 'integer', value: '-7' },
  { type: 'float', value: 0.5 },
  { type: 'text', value: 'é' },
  { type: 'blob', base64: 'AQI' },
]
const namedArgs = [{ name: 'id', value: args[1] }]

const isOpen = { type: 'not', cond: { type: 'is_autocommit' } }
const steps = [
  { stmt: { sql: 'BEGIN IMMEDIATE', want_rows: false } },
  { stmt: { sql_id: 1, named_args: namedArgs }, condition: { type: 'and', conds: [{ type: 'ok', step: 0 }, isOpen] } },
  { stmt: { sql: 'ROLLBACK' }, condition: { type: 'or', conds: [{ type: 'error', step: 1 }] } },
]

const batonInTransaction = encodeBaton({ ...firstBaton, isInTransaction: true, place: { owner: 'a', key: 'k' } })

const messages = [
  { baton: null, requests: [{ type: 'execute', stmt: { sql: 'SELECT ?, ?, ?, ?, ?', args } }, { type: 'close' }] },
  { requests: [{ type: 'execute', stmt: { sql: 'SELECT :id', named_args: namedArgs } }, { type: 'get_autocommit' }] },
  { requests: [{ type: 'sequence', sql: 'PRAGMA foreign_keys = OFF;' }, { type: 'close' }] },
  {
    baton: batonInTransaction,
    requests: [
      { type: 'store_sql', sql_id: 1, sql: 'DELETE FROM t WHERE id = :id' },
      { type: 'describe', sql_id: 1 },
      { type: 'batch', batch: { steps } },
      { type: 'close_sql', sql_id: 1 },
    ],
  },
  { baton: batonInTransaction, batch: { steps } },
].map((message) => JSON.stringify(message))

/** A request is refused as malformed, or else everything that looks at it before it runs can do so. */
const request: Target = {
  input: (draw) => mutateText(draw, draw.of(messages), messages),
  run(input) {
    const endpoint = Buffer.from(input).includes('requests') ? 'pipeline' : 'cursor'

    return accepts(() => {
      const message = parseMessage(endpoint, input)
      refusalAfterLoss(message)
      refusalOfFutileStatement(message, false)

      for (const part of message.requests)
        if (part.type === 'execute') accepts(() => valuesFor(String(part.statement.sql), part.statement), LibsqlError)
    }, Malformed)
  },
}

const batonFields = [
  '{"v":1,"counters":"-7 1 20","settings":{"query_only":"ON","max_page_count":"+5"},"noForeignKeys":true}',
  '{"v":1,"inTransaction":true,"mayEndUnseen":true,"failed":true,"owner":"a","key":"k"}',
]

/** A baton's settings become SQL that runs without any check. */
const baton = textTarget(batonFields, (fields) =>
  accepts(() => {
    const decoded = decodeBaton(Buffer.from(fields).toString('base64url'))
    for (const pragma of decoded.session.settings.values())
      check(/^PRAGMA [a-z_]+ = '[+-]?\w+'$/.test(pragma), `${pragma} is one pragma with a plain value`)

    checkRoundTrip(decoded, (value) => decodeBaton(encodeBaton(value)))
  }, Malformed),
)

export const hranaTargets: Targets = { 'hrana-request': request, 'hrana-baton': baton }
