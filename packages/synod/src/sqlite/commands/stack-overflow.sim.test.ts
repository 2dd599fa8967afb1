import { expect, test, vi } from 'vitest'
import { contentsOf, openWith, replay, speculate, type Work } from '../../../test/fixtures/sqlite-runs.ts'
import { context, tentatively } from '../../../test/fixtures/sqlite-store.ts'
import { errorWith, growingStack, type FreeStack } from '../../../test/fixtures/stack-limit.ts'
import { present } from '../../core/index.ts'
import { Connection } from './connection.ts'
import { openDatabase } from '../node-sqlite.ts'

// Goal: wherever the stack overflows in a command, the member keeps running, and a rejected command leaves nothing
// behind. If the command catches the error and is applied, its recorded statements must give what it has seen.
//
// Method: run a step with ever more free stack, until it succeeds.

const schema = 'CREATE TABLE t (id INTEGER PRIMARY KEY, value UNIQUE)'

const randomContext = { ...context, random: Math.random }

const insert: Work = (db) => db.prepare('INSERT INTO t (value) VALUES (random()), (random())').run()

const insertDuplicate: Work = (db) => db.prepare('INSERT INTO t (value) VALUES (random()), (1), (1)').run()

/** Runs `work`, which must violate the constraint. Other errors are passed on. */
function ignoringConstraint(work: () => unknown): void {
  try {
    work()
  } catch (error) {
    if (!(error instanceof Error && error.message.includes('UNIQUE'))) throw error
  }
}

const steps = Object.entries<Work>({
  'a statement': insert,
  'a statement that fails': (db, given) => ignoringConstraint(() => insertDuplicate(db, given)),
  'a random number': (_db, { random }) => random(),
  'an empty transaction': (db) => db.transaction(() => undefined),
  'a transaction that is undone': (db, given) =>
    ignoringConstraint(() => db.transaction(() => [insert(db, given), insertDuplicate(db, given)])),
})

/** Calls `attempt` with ever more stack, until it returns no error. Returns how often it has failed. */
function untilSuccess(attempt: (freeStack: FreeStack) => unknown): number {
  // The first call has plenty of stack, and compiles the code.
  attempt({ frames: 2000, padding: 0 })

  let overflows = 0
  for (const freeStack of growingStack(8)) {
    if (attempt(freeStack) === undefined) break
    overflows++
  }
  return overflows
}

test.each(steps)('a command that catches an overflow in %s is rejected, or replayed exactly', (_name, step) => {
  const store = openWith(schema)
  let stamp = 0

  const overflows = untilSuccess((freeStack) => {
    let error: unknown
    const work: Work = (db, given) => {
      db.prepare('DELETE FROM t').run()
      error = errorWith(freeStack, () => step(db, given))
      insert(db, given)
    }

    stamp++
    const run = present(speculate(store, [], stamp, [work])[0], 'the command has run')
    replay(store, run)
    return error
  })

  expect(overflows).toBeGreaterThan(0)
})

test.each(steps)('on every member, a command that overflows in %s leaves nothing behind', (_name, step) => {
  const store = openWith(schema)
  const before = contentsOf(store)

  const overflows = untilSuccess((freeStack) => {
    let error: unknown
    const work: Work = (db, given) => {
      error = errorWith(freeStack, () => step(db, given))
      throw new Error('rejected')
    }

    expect(() => tentatively(store, () => store.apply((db) => work(db, randomContext), randomContext))).toThrow(
      'rejected',
    )
    expect(contentsOf(store)).toEqual(before)
    return error
  })

  expect(overflows).toBeGreaterThan(0)
})

test('on every member, an interrupted nested transaction does not keep the one around it from being undone', () => {
  const store = openWith(schema)
  const before = contentsOf(store)

  const overflows = untilSuccess((freeStack) => {
    let error: unknown
    const work: Work = (db, given) =>
      ignoringConstraint(() =>
        db.transaction(() => {
          insert(db, given)
          error = errorWith(freeStack, () => db.transaction(() => undefined))
          insertDuplicate(db, given)
        }),
      )

    const rejection = errorWith({ frames: 5000, padding: 0 }, () =>
      tentatively(store, () => store.apply((db) => work(db, randomContext), randomContext)),
    )

    expect(rejection ?? new RangeError()).toBeInstanceOf(RangeError)
    expect(contentsOf(store)).toEqual(before)
    return error
  })

  expect(overflows).toBeGreaterThan(0)
})

test("an overflow in Synod's own SQL is not a failure of the storage", () => {
  const db = openDatabase(':memory:')
  const connection = new Connection(db)
  const recurse = (): never => recurse()
  connection.begin()

  vi.spyOn(db, 'prepare').mockImplementationOnce(recurse)
  expect(() => connection.nested('begin')).toThrow(RangeError)

  expect(() => connection.undo()).not.toThrow()
  db.close()
})
