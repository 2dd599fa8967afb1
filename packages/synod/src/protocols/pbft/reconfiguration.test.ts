import { expect, test } from 'vitest'
import { membersOf, present, sha256, type MembershipChange } from '../../core/index.ts'
import { inFlight, loseAll, pbftWorld, propose, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import { firstViewOf } from './configuration.ts'
import { durablePart, fold, headOf } from './durable.ts'
import { decidedOf, executedOf, initialState, type PbftState } from './state.ts'

// Goal: membership changes by the consent of a quorum, at the same sequence number on all replicas, and two
// configurations never decide or serve reads at the same time. A "configuration" is a numbered period with one set of
// voters.
//
// Method: bare PBFT replicas, usually five, of which e is removed. A string such as 'abc' stands for the replicas a, b
// and c. A replica consents by publishing its metadata (its "contact"), which takes one sequence number. So the fourth
// consent, which makes a quorum, has sequence number 4. The voters change one window of 4 later, at sequence number 8.
// An idle primary gets there by ordering null requests, which do nothing.
//
// `pbftWorld` creates a replica per letter, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.

const options = {
  checkpointInterval: 2,
  window: 4,
  consentIn: (contact: string): MembershipChange | undefined => {
    const [type, id = ''] = contact.split(' ')
    if (type === 'add') return { type: 'addVoter', id, contact: 'its key' }
    return type === 'remove' ? { type, id } : undefined
  },
}

/** Each of the replicas `by` publishes metadata that consents to a change, such as 'remove e'. */
function consent(world: PbftWorld, by: string, contact: string): void {
  for (const id of by) {
    world.ask(id, (pbft) => {
      const nextRequestNumber = (pbft.state.lastExecuted[id] ?? 0) + 1
      return pbft.publishContact(contact, nextRequestNumber)
    })
  }
}

/** Reads one value from the state of each replica. */
function ofEach<T>(world: PbftWorld, read: (state: PbftState) => T, ids = 'abcde'): T[] {
  return ids.split('').map((id) => read(world.node(id).state))
}

test('a change needs the consent of a quorum, and takes effect at a checkpoint at least one window later', () => {
  const world = pbftWorld('abcde', options)

  consent(world, 'abc', 'remove e')
  world.deliverAll()
  // `next` is the scheduled change of voters.
  expect(ofEach(world, ({ next }) => next)).toEqual([undefined, undefined, undefined, undefined, undefined])

  consent(world, 'd', 'remove e')
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  // The change was agreed at 4. The last stable checkpoint is still 2, so the window stops the null requests at 6.
  expect(ofEach(world, decidedOf)).toEqual([6, 6, 6, 6, 6])
  expect(ofEach(world, ({ next }) => next?.at)).toEqual([8, 8, 8, 8, 8])
})

test('the next configuration starts once a quorum has proved that the current one has ended', () => {
  const world = pbftWorld('abcde', options)
  consent(world, 'abcd', 'remove e')
  world.deliverAll(({ message }) => message.type !== 'checkpoint' || message.sequence < 8)
  expect(ofEach(world, decidedOf)).toEqual([8, 8, 8, 8, 8])

  // Without the checkpoint votes, the old configuration has ended and the new one has not begun.
  const requestNumber = 9
  propose(world, 'a', 'x', requestNumber)
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  expect(ofEach(world, decidedOf)).toEqual([8, 8, 8, 8, 8])

  world.deliverAll()
  expect(ofEach(world, ({ replicas }) => replicas.join(''), 'abcd')).toEqual(['abcd', 'abcd', 'abcd', 'abcd'])
  expect(ofEach(world, ({ view }) => view, 'abcd')).toEqual(Array.from({ length: 4 }, () => firstViewOf(1)))

  for (const id of 'abcd') world.fire(id, 'status')
  world.deliverAll()
  // Null requests lead to the next checkpoint, which has the new configuration's first snapshot.
  expect(ofEach(world, decidedOf, 'abcd')).toEqual([10, 10, 10, 10])
})

test('the handover lasts until a quorum of the new voters has the configuration on disk', () => {
  // With 'by hand', a replica's writes reach its disk only at `world.sync`.
  const world = pbftWorld('abcde', options, 'by hand')
  const isHandingOver = (id: string): boolean | undefined => world.node(id).status.handingOver
  const syncAndDeliver = (ids: string): void => {
    for (const id of ids) world.sync(id)
    world.deliverAll()
  }
  consent(world, 'abcd', 'remove e')
  // Run until the voters have changed. The limit on rounds only guards against an endless loop.
  for (let round = 0; round < 100 && world.node('a').state.configuration === 0; round++) syncAndDeliver('abcde')
  expect(ofEach(world, ({ configuration }) => configuration)).toEqual([1, 1, 1, 1, 1])

  // Each new voter's status waits for its disk. Two of the four are not a quorum, but three are.
  for (const id of 'abcd') world.fire(id, 'status')
  syncAndDeliver('bc')
  expect(['a', 'b', 'e'].map(isHandingOver)).toEqual([true, true, true])

  syncAndDeliver('d')
  expect(['a', 'b', 'e'].map(isHandingOver)).toEqual([false, false, false])
})

test('replicas in the next configuration do not respond to a read from the old one', () => {
  const world = pbftWorld('abcde', options)
  consent(world, 'abcd', 'remove e')
  // d executes the last sequence number, but does not learn that the others have moved on.
  world.deliverAll(({ to, message }) => to !== 'd' || message.type !== 'checkpoint' || message.sequence < 8)
  loseAll(world)
  expect(ofEach(world, ({ configuration }) => configuration)).toEqual([1, 1, 1, 0, 1])

  const readId = 7
  world.ask('d', (pbft) => pbft.read(readId))
  world.deliverAll(({ message }) => message.type === 'askCommitted')
  expect(inFlight(world, 'tellCommitted')).toEqual([])
  expect(world.node('d').state.reads).toMatchObject([{ answers: {} }])

  // In two status intervals, d reaches the new configuration, and completes the read there.
  for (const id of 'abcdabcd') {
    world.fire(id, 'status')
    world.deliverAll()
  }
  expect(world.answered).toEqual([{ by: 'd', id: readId, index: 10 }])
})

test('an added member does not count toward the quorum until it has caught up', () => {
  const world = pbftWorld('abcd', options)
  consent(world, 'abc', 'add e')
  world.deliverAll()
  expect(ofEach(world, ({ membership }) => membership.joining, 'abcd')).toEqual([['e'], ['e'], ['e'], ['e']])

  // e was never started and d is down, but three of the four voters continue.
  world.crash('d')
  for (const text of ['x', 'y', 'z', 'u', 'v', 'w']) {
    propose(world, 'b', text)
    world.deliverAll()
  }

  // Three consents, a null request up to the next checkpoint, and the six commands.
  expect(ofEach(world, decidedOf, 'abc')).toEqual([10, 10, 10])
  expect(ofEach(world, ({ replicas }) => replicas.join(''), 'abc')).toEqual(['abcd', 'abcd', 'abcd'])
})

test('records that were still queued do not restore votes from an earlier configuration', () => {
  const earlier = pbftWorld('abcde', options)
  earlier.ask('a', (pbft) => pbft.resign())
  const oldViewChange = present(earlier.disk('a').at(-1), 'a has stored its view-change message')

  const later = pbftWorld('abcde', options)
  consent(later, 'abcd', 'remove e')
  later.deliverAll()
  const { state } = later.node('a')
  expect(state.configuration).toBe(1)

  // Replay a journal in which the old record follows a segment head from the new configuration.
  const restored = { state: initialState([]), env: { digest: sha256 }, options: later.node('a').options }
  fold(restored, headOf(state))
  fold(restored, oldViewChange)

  expect(restored.state).toMatchObject({ view: firstViewOf(1), changing: undefined })
  expect(durablePart(restored.state).replicas).toEqual(['a', 'b', 'c', 'd'])
})

test('old consents do not remove or add a member again', () => {
  const world = pbftWorld('abcdef', options)
  consent(world, 'abcd', 'remove f')
  world.deliverAll()
  expect(ofEach(world, ({ replicas }) => replicas.join(''), 'abcde')).toEqual(Array.from({ length: 5 }, () => 'abcde'))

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

test('a member that missed two changes follows them in order, without help from the removed members', () => {
  const world = pbftWorld('abcdefg', options)
  const runStatusInterval = (ids: string): void => {
    for (const id of ids) world.fire(id, 'status')
    world.deliverAll()
  }

  // While g is down, a and then b are removed and shut down. Nobody takes a snapshot.
  world.crash('g')
  for (const [removed, others] of [
    ['a', 'bcdef'],
    ['b', 'cdef'],
  ] as const) {
    consent(world, others, `remove ${removed}`)
    world.deliverAll()
    runStatusInterval(others)
    world.crash(removed)
  }
  expect(ofEach(world, ({ configuration, snapshot }) => [configuration, snapshot], 'cdef')).toEqual(
    Array.from({ length: 4 }, () => [2, undefined]),
  )

  world.start('g')
  for (let i = 0; i < 6; i++) runStatusInterval('cdefg')

  expect(ofEach(world, ({ replicas }) => replicas.join(''), 'cg')).toEqual(['cdefg', 'cdefg'])
})

test('a replica ignores votes from a configuration that it has not reached', () => {
  const world = pbftWorld('abcdef', options)
  consent(world, 'abcd', 'remove f')
  // e misses all messages about the change. It learns only that checkpoint 6, which precedes the change, is stable.
  world.deliverAll(({ to, message }) => to !== 'e' && (message.type !== 'checkpoint' || message.sequence < 8))
  for (const envelope of world.underWay.filter(({ to }) => to === 'e')) world.lose(envelope)
  const { state } = world.node('e')
  tell(world, 'a', 'e', { type: 'stabilized', stable: world.node('a').state.stable })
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
  for (const id of 'ab') world.ask(id, (pbft) => pbft.resign())
  world.deliverAll(({ to }) => to === 'e')

  expect(state.view).toBe(0)
})

test('a replica that missed a change is deceived by a removed and a current faulty replica, but not by one alone', () => {
  const world = pbftWorld('abcde', options)
  consent(world, 'abcd', 'remove e')
  world.deliverAll(({ to }) => to !== 'd')
  const { state } = world.node('a')
  expect(state.replicas.join('')).toBe('abcd')
  expect(world.node('d').state.replicas.join('')).toBe('abcde')

  const id = { index: 100, term: 0, membership: state.membership, digest: 'f'.repeat(64) }
  const offer = { type: 'offer', snapshot: { id, executed: executedOf(state), vouchers: [] } } as const
  const decidedAfterOfferFrom = (sender: string): number => {
    tell(world, sender, 'd', offer)
    return decidedOf(world.node('d').state)
  }

  // The removed e alone cannot make d accept the forged snapshot.
  expect(decidedAfterOfferFrom('e')).toBe(0)
  expect(decidedAfterOfferFrom('e')).toBe(0)

  // Once b offers it too, f + 1 of the voters that d knows have confirmed the snapshot. Installing is a separate step,
  // which happens at the next offer from anyone.
  expect(decidedAfterOfferFrom('b')).toBe(0)
  expect(decidedAfterOfferFrom('e')).toBe(100)
})
