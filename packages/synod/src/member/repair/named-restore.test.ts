import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { withRestore, writeContact } from '../membership/contact.ts'
import { NamedRestore } from './named-restore.ts'

const voters = new Set(['a', 'b', 'c'])

/** Member a, whose log records the restore `first` as done. */
function withRecordedName(): NamedRestore {
  const contact = withRestore(writeContact({}), undefined, 'first')
  const membership = { ...simpleMembership([...voters]), contacts: { a: contact } }
  const core = {
    options: { self: 'a' },
    status: { membership },
    ports: { clock: { now: () => 0 }, log: { info: () => {} } },
  }
  const restore = new NamedRestore(core as unknown as MemberCore, 'first', () => {})
  restore.advance()
  return restore
}

// A Multi-Paxos leader of 0.4.0 records the name while its peers are still under repair. After a crash, they need the
// recovery again, and so the consent of the member that has the record.
test('a restore is not done for all while a voter says that it lacks the record', () => {
  const restore = withRecordedName()

  restore.handleReport('b', { type: 'restoreReport', name: 'first', progress: 'new' })
  expect(restore.isRecordedByAll(voters)).toBe(false)

  restore.handleReport('b', { type: 'restoreReport', name: 'first', progress: 'recorded' })
  expect(restore.isRecordedByAll(voters)).toBe(true)
})
