import { expect, test } from 'vitest'
import { encodeBaton, firstBaton } from '../../../../../packages/synod/src/libsql/hrana/baton.ts'
import { Checks } from '../../checks.ts'
import type { Commits } from './commits.ts'
import type { UrlPlan } from './plan.ts'
import { SizeModel } from './size-model.ts'
import type { Statement } from './statements.ts'
import { StreamModel } from './stream-model.ts'
import type { Reply } from './wire.ts'

// Goal: a script may fail at a BEGIN or a COMMIT exactly where SQLite would refuse that statement.

const begin: Statement = { sql: 'BEGIN', meaning: { type: 'begin' } }
const commit: Statement = { sql: 'COMMIT', meaning: { type: 'commit' } }
const refusal: Reply = { type: 'error', code: 'SQLITE_ERROR', sentCode: 'SQLITE_ERROR', message: 'it is misplaced' }

/** Returns the problems that the model finds if a script is refused, and leaves its stream as it was. */
function problemsOfRefusal(script: Statement[], isInTransaction: boolean): string[] {
  const problems: string[] = []
  const model = new StreamModel({
    stream: 'a',
    isMigrator: false,
    mayLoseObjects: false,
    plan: { errors: 'synod' } as UrlPlan,
    commits: { noteUnknown: () => undefined } as unknown as Commits,
    checks: new Checks(),
    sizes: new SizeModel({}),
    demand: (_, holds, problem) => void (holds || problems.push(problem)),
  })

  const sending = { began: 0, isReadOnly: false, isLocal: false, hasFaults: false, faultCodes: [] }
  const baton = encodeBaton({ ...firstBaton, isInTransaction })
  const follow = (statements: Statement[], reply: Reply): void =>
    model.follow(
      { endpoint: 'pipeline', requests: [{ type: 'sequence', script: statements }] },
      { baton, replies: [reply] },
      sending,
    )

  if (isInTransaction) follow([begin], { type: 'done' })
  follow(script, refusal)
  return problems
}

test('a script may fail at a BEGIN only inside a transaction, which then goes on', () => {
  expect(problemsOfRefusal([begin, commit], true)).toEqual([])
  expect(problemsOfRefusal([begin, commit], false)).toEqual(['it is misplaced'])
})

test('a script may fail at a COMMIT only outside a transaction', () => {
  expect(problemsOfRefusal([commit], false)).toEqual([])
  expect(problemsOfRefusal([commit], true)).toEqual(['it is misplaced'])
})
