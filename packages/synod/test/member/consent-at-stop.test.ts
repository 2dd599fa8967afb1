import { expect, test, vi } from 'vitest'
import { present, simpleMembership } from '../../src/core/index.ts'
import { Member, defaultMemberOptions, type ChangeAnswer } from '../../src/member/index.ts'
import type { Durable, Message } from '../../src/protocols/pbft/index.ts'
import { World } from '../../src/simulator/index.ts'
import { smallMemberOptions } from '../../src/testing/member-world.ts'
import { TallyMachine, type TallyContext } from '../../src/testing/tally-machine.ts'
import { pbftParts } from '../fixtures/pbft/pbft-cluster.ts'

type Consenting = Member<Message, Durable, TallyContext>

const nodes = ['a', 'b', 'c', 'd']
const halt = (member: Consenting): void => member.halt({ code: 'disk', message: 'the disk has failed' })
const stop = (member: Consenting): void => member.stop(() => undefined)

test.each([
  ['halts while it waits for the others', halt, 1000],
  ['stops while it waits for the others', stop, 1000],
  ['stops before its own consent is committed', stop, 1],
])('a membership change gets its response if the member %s', (_, end, after) => {
  const parts = pbftParts()
  const common = { ...defaultMemberOptions, ...smallMemberOptions, cluster: '00000000000000c1' }
  const world = new World<Consenting>({
    seed: 1,
    nodes,
    member: (self, ports, diskId) => {
      const options = { ...common, self, diskId, membership: simpleMembership(nodes) }
      return new Member({ ...parts, ports, options, machine: new TallyMachine() })
    },
  })
  const onB = (call: (member: Consenting) => void): void =>
    world.act('b', () => call(present(world.node('b').member, 'b runs')))
  for (const id of nodes) world.start(id)
  world.run(1000)
  const answer = vi.fn<ChangeAnswer>()
  onB((member) => member.change([{ type: 'addVoter', id: 'e', contact: '{"v":1}' }], answer))
  world.run(after)
  onB(end)
  world.run(1000)
  expect(answer.mock.calls).toMatchObject([[{ name: 'Unknown', detail: { code: 'stopping' } }]])
})
