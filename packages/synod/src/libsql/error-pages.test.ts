import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../core/index.ts'
import { silent } from '../runtime/guarded-logger.ts'
import { SqlError } from './sql/contract.ts'
import { clientErrorOf, errorAfterCommit } from './client/errors.ts'
import { lostCommit, lostTransaction, statementErrorFrom } from './hrana/errors.ts'

// The errors that only replication causes name the page that says whether a call may be repeated. SQLite's do not.

const embeddedPage = '(docs/replicate/libsql.md#handle-errors)'
const urlPage = '(docs/replicate/url.md#handle-errors)'

const noQuorum = new Rejected('no quorum', { code: 'no-leader' })
const timedOut = new Unknown('no quorum', { code: 'timeout' })

test.each([
  ['SQLITE_BUSY', noQuorum],
  ['SYNOD_OUTCOME_UNKNOWN', timedOut],
])("%s names the page of the caller's interface", (code, failure) => {
  const embedded = clientErrorOf(failure)
  const remote = statementErrorFrom(failure, 'sqld', silent)

  expect(embedded).toMatchObject({ code, message: `${code}: no quorum ${embeddedPage}`, cause: failure })
  expect(remote).toEqual({ code, message: `no quorum ${urlPage}` })
})

test('an interrupted script names the page once, at its end', () => {
  const { message } = errorAfterCommit(noQuorum, 2) as Error

  expect(message).toBe(
    `SQLITE_INTERRUPT: the script was interrupted after statement 2, and its commits remain: no quorum ${embeddedPage}`,
  )
})

test.each([lostTransaction(), lostCommit(), new Rejected('closing', { code: 'stopping' })])(
  'the URL names its page for: $message',
  (error) => {
    expect(statementErrorFrom(error, 'synod', silent).message).toContain(urlPage)
  },
)

test("SQLite's own error keeps its message", () => {
  const error = new SqlError({ type: 'failure', message: 'no such table: t', code: 1, endsTransaction: false })

  expect(clientErrorOf(error)).toMatchObject({ message: 'SQLITE_ERROR: no such table: t' })
  expect(statementErrorFrom(error, 'synod', silent).message).toBe('no such table: t')
})
