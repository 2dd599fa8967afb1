import { simpleMembership } from 'synod'
import { defaultMemberOptions, Member } from 'synod/member'
import { defaultRaftOptions, Raft, raftCodec } from 'synod/raft'
import { World } from 'synod/simulator'
import { ReplicatedStore } from 'synod/store'
import { expect, test } from 'vitest'

test('the program `elect.mjs` from the README of 0.5.0 elects a leader', () => {
  const nodes = ['a', 'b', 'c']
  const options = { ...defaultMemberOptions, cluster: '00000000000000c1', membership: simpleMembership(nodes) }
  const world = new World({
    seed: 1,
    nodes,
    member: (self, ports, diskId) =>
      new Member({
        ports,
        codec: raftCodec,
        machine: new ReplicatedStore(),
        engine: (env) => new Raft(env, defaultRaftOptions),
        options: { ...options, self, diskId },
      }),
  })
  const hasLeader = (): boolean => nodes.some((name) => world.nodes.get(name)?.member?.status.leading === true)

  for (const name of nodes) world.start(name)
  world.run(20_000, hasLeader)

  expect(hasLeader()).toBe(true)
})
