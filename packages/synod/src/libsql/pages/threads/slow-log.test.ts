import { expect, test } from 'vitest'
import { silent } from '../../../replicate/options.ts'
import { SlowLog } from './slow-log.ts'

function slowLog(): { readonly log: SlowLog; readonly warnings: unknown[][] } {
  const warnings: unknown[][] = []
  return { log: new SlowLog(1000, { ...silent, warn: (...warning) => void warnings.push(warning) }), warnings }
}

const running = expect.stringContaining('still running')
const ended = expect.stringContaining('has ended')

test('a slow statement is logged once a minute while it runs, and when it ends, without its literals', () => {
  const { log, warnings } = slowLog()
  const statement = { sql: "SELECT 'secret', 4711, x'00' /* secret */", since: 0 }
  const sql = 'SELECT ?, ?, ?'

  log.ended({ sql: 'SELECT 1', since: 0 }, 1000)
  for (const now of [1000, 1050, 1100, 61_000, 61_050]) log.review([statement], now)
  log.ended(statement, 70_000)

  expect(warnings).toEqual([
    [running, { ms: 1050, sql }],
    [running, { ms: 61_050, sql }],
    [ended, { ms: 70_000, sql }],
  ])
})

test('a minute has 20 messages, and the next has the count of the others, and the statement that still runs', () => {
  const { log, warnings } = slowLog()
  const endless = { sql: 'SELECT endless', since: 0 }

  for (let count = 0; count < 100; count++) log.ended({ sql: 'SELECT 1', since: 0 }, 2000 + count)
  log.review([endless], 61_999)
  expect(warnings.splice(0)).toHaveLength(20)

  for (const now of [62_000, 62_050]) log.review([endless], now)
  expect(warnings).toEqual([
    [expect.stringContaining('were not logged'), { count: 80 }],
    [running, { ms: 62_000, sql: 'SELECT endless' }],
  ])
})
