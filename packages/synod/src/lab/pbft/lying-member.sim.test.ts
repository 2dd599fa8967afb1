import { expect, test } from 'vitest'
import { isByzantineEngine, type NodeId } from '../../core/index.ts'
import { mergeContact, writeContact } from '../../member/index.ts'
import type { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'
import { giveConsent, startPbftCluster } from '../../../test/fixtures/pbft/pbft-members.ts'

// Goal: one Byzantine member cannot harm the others through its metadata or its connections, which are outside the PBFT
// engine. Method: complete members on virtual machines.
//
// `put(id, n)` appends a number at a member and returns its position. `act(id, call)` runs a call as one of a member's
// events. `run(ms, condition)` lets time pass, and returns whether the condition came true.

/** Publishes metadata directly through the member's engine, which skips the member's own validation. */
function publishUnchecked(cluster: TallyCluster, id: NodeId, contact: string): void {
  const member = cluster.runningMember(id)
  cluster.act(id, () => {
    const isAccepted = isByzantineEngine(member.engine) && member.engine.publishContact(contact, member.nextSequence())
    expect(isAccepted).toBe(true)
  })
}

test.each([
  { what: 'invalid UTF-8', contact: '\ud800' },
  { what: 'invalid JSON', contact: 'somewhere' },
  { what: 'a field of the wrong type', contact: '{"v":1,"peerUrls":7}' },
  { what: 'a version that cannot be printed', contact: '{"v":{"toString":0}}' },
  { what: 'too long', contact: JSON.stringify({ v: 1, name: 'd'.repeat(70_000) }) },
])('a member cannot halt the others by publishing unreadable metadata: $what', ({ contact }) => {
  const cluster = startPbftCluster()
  expect(cluster.put('a', 1)).toBe(1)
  const known = cluster.runningMember('a').status.membership

  publishUnchecked(cluster, 'd', contact)
  cluster.run(1000)

  // The others keep working, also after a restart, and ignore the metadata.
  expect(cluster.put('a', 2)).toBe(2)
  cluster.kill('b')
  cluster.start('b')
  expect(cluster.put('b', 3)).toBe(3)
  expect(cluster.runningMember('a').status.membership).toEqual(known)
})

const five = ['a', 'b', 'c', 'd', 'e']

test("a faulty member that publishes its peers' addresses cannot prevent its removal", () => {
  const cluster = startPbftCluster({ nodes: five })
  cluster.put('a', 1)

  // Each member publishes its own address, but e claims the addresses of all five.
  for (const id of five) {
    const member = cluster.runningMember(id)
    const peerUrls = (id === 'e' ? five : [id]).map((host) => `http://${host}.test:2380`)
    const contact = mergeContact(member.status.membership.contacts[id], writeContact({ peerUrls }))
    publishUnchecked(cluster, id, contact)
    cluster.run(100)
  }

  // Under PBFT, a member consents to a change by publishing that in its own metadata. Those updates must not be refused
  // on the grounds that e has the same address.
  giveConsent(cluster, ['a', 'b', 'c', 'd'], { type: 'remove', id: 'e' })
  expect(cluster.run(5000, () => !cluster.pbftVoters.includes('e'))).toBe(true)
})

test('a faulty member cannot connect with the ID of a member that has not been added yet', () => {
  const cluster = startPbftCluster()
  cluster.put('a', 1)
  const member = cluster.runningMember('a')
  // The cluster has the members a to d. This handshake claims to come from e.
  const hello = { cluster: member.options.cluster, from: 'e', to: 'a', diskId: 'any', protocol: 'pbft', contact: '' }
  const refusalCodes: unknown[] = []

  // `greeted` handles the handshake of a peer, and responds with a refusal or with undefined.
  cluster.act('a', () => member.greeted(hello, (refusal) => refusalCodes.push(refusal?.code)))
  cluster.run(100)

  // The code `busy` tells the peer to try again later, since it may yet be added.
  expect(refusalCodes).toEqual(['busy'])
})
