import { expect, test } from 'vitest'
import { consent, consentOptions, expectAtEach, votersOf } from '../../../test/fixtures/pbft/consents.ts'
import { membersOf } from '../../core/index.ts'
import { pbftWorld, propose } from '../../../test/fixtures/pbft/pbft-world.ts'
import { decidedOf } from './state.ts'

// PBFT's membership changes by the consent of a quorum, at the same sequence number on all replicas.
//
// A "configuration" is a numbered period with one set of voters. A string such as 'abc' stands for the replicas a, b
// and c. With `consent`, each publishes its consent to a change, which takes one sequence number.
//
// With `consentOptions`, every second sequence number is a checkpoint, and replicas vote only on a window of 4 numbers
// after the last checkpoint that a quorum has signed (the "stable" one). Removing one of five voters goes like this:
//
//     1 to 4    A quorum of four consents, which schedules the change for one window later.
//     5 to 8    The idle primary orders null requests, which do nothing.
//     8         The voters change once this checkpoint is stable.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter.

test('a change needs the consent of a quorum, and takes effect at a checkpoint at least one window later', () => {
  const world = pbftWorld('abcde', consentOptions)

  consent(world, 'abc', 'remove e')
  world.deliverAll()
  // `next` is the scheduled change of voters.
  expectAtEach(world, 'abcde', ({ next }) => next, undefined)

  consent(world, 'd', 'remove e')
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  // The change was agreed at 4. The last stable checkpoint is still 2, so the window stops the null requests at 6.
  expectAtEach(world, 'abcde', decidedOf, 6)
  expectAtEach(world, 'abcde', ({ next }) => next?.at, 8)
})

test('an added member does not count toward the quorum until it has caught up', () => {
  const world = pbftWorld('abcd', consentOptions)
  consent(world, 'abc', 'add e')
  world.deliverAll()
  expectAtEach(world, 'abcd', ({ membership }) => membership.joining, ['e'])

  // e was never started and d is down, but three of the four voters continue.
  world.crash('d')
  for (const text of ['x', 'y', 'z', 'u', 'v', 'w']) {
    propose(world, 'b', text)
    world.deliverAll()
  }

  // Three consents, a null request up to the next checkpoint, and the six commands.
  expectAtEach(world, 'abc', decidedOf, 10)
  expectAtEach(world, 'abc', votersOf, 'abcd')
})

test('old consents do not remove or add a member again', () => {
  const world = pbftWorld('abcdef', consentOptions)
  consent(world, 'abcd', 'remove f')
  world.deliverAll()
  expectAtEach(world, 'abcde', votersOf, 'abcde')

  // A former member is refused as if it still existed.
  expect(world.node('a').change([{ type: 'addVoter', id: 'f', contact: '' }])).toMatchObject({ code: 'exists' })

  // Each executed request makes the replicas look at the consents again. A quorum still consents to the removal.
  consent(world, 'e', 'something else')
  world.deliverAll()
  expect(world.node('b').state).toMatchObject({ configuration: 1, next: undefined })

  // Nor does a quorum of consents bring f back, since they could be left over from its first addition.
  consent(world, 'abcd', 'add f')
  world.deliverAll()
  expect(membersOf(world.node('b').state.membership)).toEqual(['a', 'b', 'c', 'd', 'e'])
})
