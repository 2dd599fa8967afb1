import { expect, test } from 'vitest'
import { consent, consentOptions, expectAtEach, votersOf } from '../../../test/fixtures/pbft/consents.ts'
import { present, sha256 } from '../../core/index.ts'
import { inFlight, loseAll, pbftWorld, propose } from '../../../test/fixtures/pbft/pbft-world.ts'
import { firstViewOf } from './configuration.ts'
import { durablePart, fold, headOf } from './durable.ts'
import { decidedOf, initialState } from './state.ts'

// When PBFT's voters change, the old and the new configuration never decide or serve reads at the same time.
//
// A "configuration" is a numbered period with one set of voters. A string such as 'abc' stands for the replicas a, b
// and c. With `consent`, each publishes its consent to a change. Every second sequence number is a checkpoint, and each
// test removes e on this schedule:
//
//     1 to 4    A quorum of four consents, which schedules the change for 8.
//     5 to 8    The idle primary orders null requests, which do nothing.
//     8         A replica enters the new configuration once it has a quorum's votes for this checkpoint.
//     9, 10     More null requests lead to the new configuration's first checkpoint.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. No time passes: `fire(id, 'status')` ends
// one of a replica's status intervals, at which it reports its progress and resends what may be lost.

test('the next configuration starts once a quorum has proved that the current one has ended', () => {
  const world = pbftWorld('abcde', consentOptions)
  consent(world, 'abcd', 'remove e')
  world.deliverAll(({ message }) => message.type !== 'checkpoint' || message.sequence < 8)
  expectAtEach(world, 'abcde', decidedOf, 8)

  // Without the checkpoint votes, the old configuration has ended and the new one has not begun.
  const requestNumber = 9
  propose(world, 'a', 'x', requestNumber)
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  expectAtEach(world, 'abcde', decidedOf, 8)

  world.deliverAll()
  expectAtEach(world, 'abcd', votersOf, 'abcd')
  expectAtEach(world, 'abcd', ({ view }) => view, firstViewOf(1))

  for (const id of 'abcd') world.fire(id, 'status')
  world.deliverAll()
  // Null requests lead to the next checkpoint, which has the new configuration's first snapshot.
  expectAtEach(world, 'abcd', decidedOf, 10)
})

test('the handover lasts until a quorum of the new voters has the configuration on disk', () => {
  // With 'by hand', a replica's writes reach its disk only at `world.sync`.
  const world = pbftWorld('abcde', consentOptions, 'by hand')
  const isHandingOver = (id: string): boolean | undefined => world.node(id).status.handingOver
  const syncAndDeliver = (ids: string): void => {
    for (const id of ids) world.sync(id)
    world.deliverAll()
  }
  consent(world, 'abcd', 'remove e')
  // Run until the voters have changed. The limit on rounds only guards against an endless loop.
  for (let round = 0; round < 100 && world.node('a').state.configuration === 0; round++) syncAndDeliver('abcde')
  expectAtEach(world, 'abcde', ({ configuration }) => configuration, 1)

  // Each new voter's status waits for its disk. Two of the four are not a quorum, but three are.
  for (const id of 'abcd') world.fire(id, 'status')
  syncAndDeliver('bc')
  expect(['a', 'b', 'e'].map(isHandingOver)).toEqual([true, true, true])

  syncAndDeliver('d')
  expect(['a', 'b', 'e'].map(isHandingOver)).toEqual([false, false, false])
})

test('replicas in the next configuration do not respond to a read from the old one', () => {
  const world = pbftWorld('abcde', consentOptions)
  consent(world, 'abcd', 'remove e')
  // d executes the last sequence number, but does not learn that the others have moved on.
  world.deliverAll(({ to, message }) => to !== 'd' || message.type !== 'checkpoint' || message.sequence < 8)
  loseAll(world)
  expectAtEach(world, 'abce', ({ configuration }) => configuration, 1)
  expect(world.node('d').state.configuration).toBe(0)

  // A reader asks how far the others have committed (`askCommitted`), and collects their responses in `answers`.
  const readId = 7
  world.ask('d', (pbft) => pbft.read(readId))
  world.deliverAll(({ message }) => message.type === 'askCommitted')
  expect(inFlight(world, 'tellCommitted')).toEqual([])
  expect(world.node('d').state.reads).toMatchObject([{ answers: {} }])

  // In two status intervals, d reaches the new configuration, and completes the read there.
  for (let interval = 0; interval < 2; interval++) {
    for (const id of 'abcd') {
      world.fire(id, 'status')
      world.deliverAll()
    }
  }
  // After the change at 8, null requests have led to the next checkpoint, at 10.
  expect(world.answered).toEqual([{ by: 'd', id: readId, index: 10 }])
})

test('records that were still queued do not restore votes from an earlier configuration', () => {
  // Two separate runs provide a record from before the change, and a's state after it.
  const earlier = pbftWorld('abcde', consentOptions)
  earlier.ask('a', (pbft) => pbft.resign())
  const oldViewChange = present(earlier.disk('a').at(-1), 'a has stored its view-change message')

  const later = pbftWorld('abcde', consentOptions)
  consent(later, 'abcd', 'remove e')
  later.deliverAll()
  const { state } = later.node('a')
  expect(state.configuration).toBe(1)

  // Replay a journal in which the old record follows a segment head (a summary of the replica's state) from the new
  // configuration. `fold` applies one record.
  const restored = { state: initialState([]), env: { digest: sha256 }, options: later.node('a').options }
  fold(restored, headOf(state))
  fold(restored, oldViewChange)

  // The old record has not put the replica back into its view change (`changing`).
  expect(restored.state).toMatchObject({ view: firstViewOf(1), changing: undefined })
  expect(durablePart(restored.state).replicas).toEqual(['a', 'b', 'c', 'd'])
})

test('a queued checkpoint is not restored if only the earlier voters have proved it', () => {
  const world = pbftWorld('abcde', consentOptions)
  consent(world, 'abcd', 'remove e')
  world.deliverAll()
  const { state, env, options } = world.node('a')
  const restarted = initialState([])
  const votes = ['a', 'b', 'c', 'e'].map((signer) => ({ signer, signature: new Uint8Array(0) }))
  const stable = { sequence: state.stable.sequence + 2, digest: state.stable.digest, votes }

  fold({ state: restarted, env, options }, headOf(state))
  fold({ state: restarted, env, options }, { type: 'stable', stable })

  expect(restarted.stable).toEqual(state.stable)
})
