import { expect, test, vi } from 'vitest'
import type { ChangeAnswer, Member } from '../../src/member/index.ts'
import type { TallyContext } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: in a PBFT cluster, a membership change that waits for the other members' consent does not lose its response
// when the member ends. Method: only member b consents, and is then stopped or halted after the given time.
//
// `act(id, action)` runs an action in a member's process, and `run(ms)` lets time pass.

type Consenting = Member<unknown, unknown, TallyContext>

const halt = (member: Consenting): void => member.halt({ code: 'disk', message: 'the disk has failed' })
const stop = (member: Consenting): void => member.stop(() => undefined)

test.each([
  { what: 'halts while it waits for the others', end: halt, afterMs: 1000 },
  { what: 'stops while it waits for the others', end: stop, afterMs: 1000 },
  { what: 'stops before its consent is committed', end: stop, afterMs: 1 },
])('a membership change gets its response if the member $what', ({ end, afterMs }) => {
  const cluster = new TallyCluster({ engine: 'pbft', seed: 1 })
  for (const id of cluster.members) cluster.start(id)
  cluster.run(1000)

  const member = cluster.runningMember('b')
  const answer = vi.fn<ChangeAnswer>()
  // Requesting the change is b's consent. The `contact` would have e's addresses, but e is never started.
  cluster.act('b', () => member.change([{ type: 'addVoter', id: 'e', contact: '{"v":1}' }], answer))

  cluster.run(afterMs)
  cluster.act('b', () => end(member))
  cluster.run(1000)

  expect(answer.mock.calls).toMatchObject([[{ name: 'Unknown', detail: { code: 'stopping' } }]])
})
