import { expect, onTestFinished, test, vi } from 'vitest'
import { PageMember } from '../../../../test/fixtures/libsql/page-members.ts'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { SqlThread } from './sql-thread.ts'

/** The threads share 64 MiB. */
const memoryBytes = 384 * 2 ** 20
/** It needs more than half of that, besides its thread's own memory. */
const large = `typeof(zeroblob(${65 * 2 ** 20}) || 'a')`

test('a query waits for the memory of a write that has ended, whose thread the member has yet to end', async () => {
  const member = new PageMember(folder(), { memoryBytes })
  member.apply(await member.proposeSlow(`CREATE TABLE t AS SELECT ${large}`))

  // The member's periodic work ends that thread. Here it runs only after the query has asked.
  const borrow = Reflect.get(SqlThread.prototype, 'borrow')
  const spy = vi.spyOn(SqlThread.prototype, 'borrow').mockImplementation(function (this: SqlThread, bytes) {
    const availability = borrow.call(this, bytes)
    if (availability !== 'now') member.files.verify?.()
    return availability
  })
  onTestFinished(() => spy.mockRestore())

  expect(await member.read(`SELECT ${large}`)).toEqual([['text']])
  expect(spy).toHaveReturnedWith('soon')
})
