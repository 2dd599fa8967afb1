import { expect, test, vi } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { Consents } from './consents.ts'
import type { ChangeAnswer } from './membership-changes.ts'

// In a Byzantine cluster, `Consents` responds to a membership change once it is in force. `patience` is its timeout.

test('a committed removal waits for the new voters as long as decisions are made', () => {
  // The removal of e is committed, but the cluster stays in joint consensus. Publishing the consent succeeds at once.
  const patience = 1000
  const joint = { ...simpleMembership(['a', 'b', 'c', 'd']), outgoing: ['a', 'b', 'c', 'd', 'e'] }
  const status = { decided: 1, committedMembership: joint }
  let now = 0
  const core = {
    status,
    syncTimes: { extraPatience: 0 },
    options: { self: 'a', changes: { patience } },
    state: { runsEngine: false, lifecycle: { type: 'running' } },
    ports: { clock: { now: () => now } },
  }
  const consents = new Consents(core as unknown as MemberCore, {
    submit: (_, published) => {
      published({ index: 1, membership: joint })
      return undefined
    },
  })
  const answer = vi.fn<ChangeAnswer>()
  consents.submit([{ type: 'remove', id: 'e' }], answer)

  // A decision extends the timeout.
  now += patience
  status.decided++
  consents.respond()
  expect(answer).not.toHaveBeenCalled()

  // Without one, the request times out.
  now += patience
  consents.respond()
  expect(answer.mock.calls).toMatchObject([[{ name: 'Unknown', message: expect.stringContaining('is committed') }]])
})
