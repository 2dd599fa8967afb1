import { expect, test } from 'vitest'
import { silent } from '../../replicate/options.ts'
import { LibsqlError } from '../client/errors.ts'
import { statementErrorFrom } from './errors.ts'

test("in sqld's style, a statement that finds no memory does not blame SQLite", () => {
  const cause = Object.assign(new Error('no room'), { name: 'SqliteError' })
  const thrown = Object.assign(new LibsqlError('no room', 'SQLITE_BUSY'), { cause })

  const sent = statementErrorFrom(thrown, 'sqld', silent)

  expect(sent).toEqual({ message: 'no room', code: 'SQLITE_BUSY' })
})
