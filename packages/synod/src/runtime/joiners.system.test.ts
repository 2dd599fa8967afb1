import { expect, test } from 'vitest'
import { fixedProtocol, founders, prepareGroup } from '../../test/fixtures/runtime/gossip-group.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// Checks who may join a running group, and what the members then send to it. The participants run in this process, with
// real disks and sockets, and their protocol only relays texts. The founding members are a, b and c.
//
// A joiner is any other node. By default it is an observer, which does not vote. A signer may vote. If it lost its
// disk, it could contradict its earlier votes, so the members record which disk each signer has. A joiner's protocol
// starts only once the members have _admitted_ it.
//
// `expectToReach(from, to)` checks that a text from one node arrives at the other. `nodesKnownTo(id)` lists the nodes
// to which that node's protocol sends its messages.

test('two joiners hear each other through the one member that is up, also after it has restarted', async () => {
  const group = await prepareGroup()
  await group.startFounders()
  await group.stop('b')
  await group.stop('c')

  await group.start('e', { join: { address: group.addresses.joiner } })
  await group.start('f', { join: { address: group.addresses.otherJoiner } })
  await group.expectToReach('e', 'f')

  await group.stop('a')
  await group.start('a')
  await group.expectToReach('f', 'e')
  // The texts went through a, because e does not know f.
  expect(group.nodesKnownTo('e')).toEqual(founders)
})

test('an observer abstains, and may return with an empty disk at another address', async () => {
  const group = await prepareGroup()
  await group.startFounders()
  await group.start('e', { join: { address: group.addresses.joiner } })
  await group.expectToReach('a', 'e')

  await group.stopAndWipeDisk('e')
  // Wait until member a has noticed that e is gone.
  await eventually(() => expect(group.nodesKnownTo('a')).toEqual(founders))
  await group.start('e', { join: { address: group.addresses.otherJoiner } })

  await group.expectToReach('a', 'e')
  expect(group.protocolOf('e')?.abstains).toBe(true)
})

test('a signer needs a majority at first, and is refused with an empty disk', async () => {
  const group = await prepareGroup()
  const signer = { join: { address: group.addresses.joiner, signs: true } }
  await group.startFounders()
  await group.stop('b')
  await group.stop('c')

  // Only a is up, which is not a majority. It connects to e, but e is not admitted.
  await group.start('e', signer)
  await eventually(() => expect(group.nodesKnownTo('a')).toContain('e'))
  await group.untilWarned('no connection to b')
  expect(group.isAdmitted('e')).toBe(false)

  await group.start('b')
  await group.untilAdmitted('e')
  expect(group.protocolOf('e')?.abstains).toBe(false)

  // Now e returns with an empty disk, to a majority of b and c. Only b has met e's first disk, and it restarts, so it
  // must have stored that.
  await group.stopAndWipeDisk('e')
  await group.stop('a')
  await group.stop('b')
  await group.start('b')
  await group.start('c')
  await group.start('e', signer)
  expect(await group.untilHalted('e')).toMatchObject({
    code: 'lost-disk',
    message: expect.stringContaining('under a new name'),
  })
})

test('a member whose disk was lost is refused, and returns as a joiner', async () => {
  const group = await prepareGroup()
  await group.startFounders()
  await group.stopAndWipeDisk('c')
  await group.start('c')
  expect(await group.untilHalted('c')).toMatchObject({
    code: 'lost-disk',
    message: expect.stringContaining('the option `join`'),
  })
  await group.stop('c')

  await group.start('c2', { join: { address: group.addresses.joiner } })

  await group.expectToReach('c2', 'b')
})

test('a joiner waits while the members are full', async () => {
  const group = await prepareGroup()
  await group.startFounders({ joinersMax: 1 })
  await group.start('e', { join: { address: group.addresses.joiner } })
  await eventually(() => expect(group.running.get('e')?.isConnected).toBe(true))

  await group.start('f', { join: { address: group.addresses.otherJoiner } })
  await group.untilWarned('a has reached its limit of 1 joiners')
  expect(group.isAdmitted('f')).toBe(false)

  await group.stop('e')
  await group.expectToReach('a', 'f')
})

test.each([
  { why: 'a protocol with fixed participants', memberOptions: fixedProtocol, reason: 'admits no joiners' },
  { why: 'joinersMax is 0', memberOptions: { joinersMax: 0 }, reason: 'admits no joiners' },
  { why: 'another group', joinerOptions: { group: 'another' }, reason: 'cluster ID mismatch' },
])('a refused joiner stops and says why: $why', async ({ memberOptions, joinerOptions, reason }) => {
  const group = await prepareGroup()
  await group.startFounders(memberOptions)

  await group.start('e', { join: { address: group.addresses.joiner }, ...joinerOptions })

  expect(await group.untilHalted('e')).toMatchObject({ code: 'incompatible', message: expect.stringContaining(reason) })
  expect(group.nodesKnownTo('a')).toEqual(founders)
})

test('wrong options are rejected with advice', async () => {
  const group = await prepareGroup()
  const join = { address: group.addresses.joiner }
  const misspelled = { ...join, sign: true }

  await expect(group.start('e')).rejects.toThrow('To join a running blockchain, set `join`')
  await expect(group.start('a', { join })).rejects.toThrow('a is the name of a member')
  await expect(group.start('e', { join: { address: group.addresses.a } })).rejects.toThrow('belongs to member a')
  await expect(group.start('e', { join: { address: 'nowhere' } })).rejects.toThrow(
    'join.address: nowhere is not host:port',
  )
  await expect(group.start('e', { join, ...fixedProtocol })).rejects.toThrow('has a fixed set of participants')
  await expect(group.start('e', { join: misspelled })).rejects.toThrow('did you mean `signs`?')
  await expect(group.start('a', { joinersMax: -1 })).rejects.toThrow('joinersMax: expected an integer from 0 to 1000')
})
