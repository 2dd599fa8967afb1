import { expect, test } from 'vitest'
import { consent, consentOptions, expectAtEach, votersOf } from '../../../test/fixtures/pbft/consents.ts'
import { loseAll, pbftWorld, propose, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf, executedOf } from './state.ts'

// What a replica accepts after it has missed a change of voters.
//
// A "configuration" is a numbered period with one set of voters. A string such as 'abc' stands for the replicas a, b
// and c. With `consent`, each publishes its consent to a change. Every second sequence number is a checkpoint, which is
// "stable" once a quorum has voted for it. With five or six voters, a removal follows this schedule:
//
//     1 to 4    A quorum of four consents, which schedules the change for 8.
//     5 to 8    The idle primary orders null requests, which do nothing.
//     8         A replica enters the new configuration once it knows that this checkpoint is stable.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost.

test('a member that missed two changes follows them in order, without help from the removed members', () => {
  const world = pbftWorld('abcdefg', consentOptions)
  const runStatusInterval = (ids: string): void => {
    for (const id of ids) world.fire(id, 'status')
    world.deliverAll()
  }

  // While g is down, a and then b are removed and shut down. Nobody takes a snapshot.
  world.crash('g')
  for (const { removed, others } of [
    { removed: 'a', others: 'bcdef' },
    { removed: 'b', others: 'cdef' },
  ]) {
    consent(world, others, `remove ${removed}`)
    world.deliverAll()
    runStatusInterval(others)
    world.crash(removed)
  }
  expectAtEach(world, 'cdef', ({ configuration }) => configuration, 2)
  expectAtEach(world, 'cdef', ({ snapshot }) => snapshot, undefined)

  world.start('g')
  for (let i = 0; i < 6; i++) runStatusInterval('cdefg')

  expectAtEach(world, 'cg', votersOf, 'cdefg')
})

test('a replica ignores votes from a configuration that it has not reached', () => {
  const world = pbftWorld('abcdef', consentOptions)
  consent(world, 'abcd', 'remove f')

  // The others get as far as the stable checkpoint 6. e misses all their messages, and then learns only of that
  // checkpoint.
  world.deliverAll(({ to, message }) => to !== 'e' && (message.type !== 'checkpoint' || message.sequence < 8))
  for (const envelope of world.underWay.filter(({ to }) => to === 'e')) world.lose(envelope)
  const { state } = world.node('e')
  tell(world, 'a', 'e', { type: 'stabilized', stable: world.node('a').state.stable })

  // The others complete the change without e.
  world.deliverAll(({ to }) => to !== 'e')
  expect(state.stable.sequence).toBe(6)
  expect(world.node('a').state.configuration).toBe(1)

  // The others continue in the next configuration, and e sees only their requests and commit votes.
  for (const id of 'ab') {
    propose(world, id, 'x')
    world.deliverAll(({ to, message }) => to !== 'e' || message.type === 'request' || message.type === 'commit')
  }

  // e then gets the entries up to the end of its own configuration, but no proof that this configuration has ended.
  tell(world, 'a', 'e', { type: 'entries', entries: world.node('a').state.log.slice(0, 8) })
  expect(decidedOf(state)).toBe(8)
  expect(state.configuration).toBe(0)
  loseAll(world)

  // a and b begin a view change in the new configuration, and e can verify the checkpoint in their messages. If e
  // joined them, it would wrongly report that it has prepared nothing in that configuration.
  requestNextView(world, 'a', 'b')
  world.deliverAll(({ to }) => to === 'e')

  expect(state.view).toBe(0)
})

// This shows a limit of the fault model. d still counts the removed e as a voter, so for d, the faulty b and e are two
// faults, which is one more than it tolerates.
test('a replica that missed a change is deceived by a removed and a current faulty replica, but not by one alone', () => {
  const world = pbftWorld('abcde', consentOptions)
  consent(world, 'abcd', 'remove e')
  world.deliverAll(({ to }) => to !== 'd')
  const { state } = world.node('a')
  expect(state.replicas.join('')).toBe('abcd')
  expect(world.node('d').state.replicas.join('')).toBe('abcde')

  // A snapshot that no honest replica has taken.
  const id = { index: 100, term: 0, membership: state.membership, digest: 'f'.repeat(64) }
  const offer = { type: 'offer', snapshot: { id, executed: executedOf(state), vouchers: [] } } as const
  const decidedAfterOfferFrom = (sender: string): number => {
    tell(world, sender, 'd', offer)
    return decidedOf(world.node('d').state)
  }

  // The removed e alone cannot make d accept the forged snapshot, even if it repeats its offer.
  expect(decidedAfterOfferFrom('e')).toBe(0)
  expect(decidedAfterOfferFrom('e')).toBe(0)

  // Once b offers it too, f + 1 of the voters that d knows have confirmed the snapshot. Installing is a separate step,
  // which happens at the next offer from anyone.
  expect(decidedAfterOfferFrom('b')).toBe(0)
  expect(decidedAfterOfferFrom('e')).toBe(100)
})
