import { expect, test, vi } from 'vitest'
import type { ChangeAnswer, Member } from '../../src/member/index.ts'
import type { TallyContext } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: in a PBFT cluster, a membership change that waits for the other members' consent does not lose its response
// when the member ends. Method: only member b consents, and is then stopped or halted after the given time.

type Consenting = Member<unknown, unknown, TallyContext>

const halt = (member: Consenting): void => member.halt({ code: 'disk', message: 'the disk has failed' })
const stop = (member: Consenting): void => member.stop(() => undefined)

// The last column is how long the member runs after the request, in milliseconds.
test.each([
  ['halts while it waits for the others', halt, 1000],
  ['stops while it waits for the others', stop, 1000],
  ['stops before its own consent is committed', stop, 1],
])('a membership change gets its response if the member %s', (_, end, runTime) => {
  const cluster = new TallyCluster({ engine: 'pbft', seed: 1 })
  const onB = (call: (member: Consenting) => void): void => cluster.act('b', () => call(cluster.present('b')))
  for (const id of cluster.members) cluster.start(id)
  cluster.run(1000)

  const answer = vi.fn<ChangeAnswer>()
  onB((member) => member.change([{ type: 'addVoter', id: 'e', contact: '{"v":1}' }], answer))

  cluster.run(runTime)
  onB(end)
  cluster.run(1000)

  expect(answer.mock.calls).toMatchObject([[{ name: 'Unknown', detail: { code: 'stopping' } }]])
})
