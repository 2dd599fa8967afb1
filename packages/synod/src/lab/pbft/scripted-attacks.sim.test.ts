import { expect, test } from 'vitest'
import { loseAll, pbftWorld, propose, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import { decidedOf, type Message } from '../../protocols/pbft/index.ts'
import { distorted, type Attack } from './attacks.ts'

// Goal: with worst-case timing, two faulty replicas of four can do damage that one cannot. A title begins with the name
// of its attack.
// Method: scripted runs. A string such as 'ab' lists replicas, and a is the first primary. `world.underWay` has the
// messages in flight, `world.fire` fires a timer, and `tell` hands messages to a replica as if another had sent them.
// `decidedOf` returns how far a replica has decided. No time passes, so a replica reports its progress and resends lost
// messages only when a test fires its timer `status`.

/**
 * Delivers all messages, but first lets the attack distort those that faulty replicas send to others. In this world, an
 * attack's random choices are always 0. Returns a function for each message that the attack delayed, to deliver it.
 */
function deliverUnderAttack(world: PbftWorld, attack: Attack, liars: string): (() => void)[] {
  const delayed: (() => void)[] = []
  for (let next = world.underWay[0]; next !== undefined; next = world.underWay[0]) {
    const { from, to, message } = next
    if (from === to || !liars.includes(from)) {
      world.deliver(next)
      continue
    }

    // Drop the honest message, and deliver what the attack makes of it instead.
    world.lose(next)
    const { env, options } = world.node(from)
    // The attack calls `later` to send a message after a delay. Here the test decides when that delay is over.
    const later = (_delayMs: number, recipient: string, lateMessage: Message): void => {
      delayed.push(() => tell(world, from, recipient, lateMessage))
    }
    // Only other attacks use `received` and `lastExecuted`.
    const attacker = { env, options, replicas: world.ids, received: [], lastExecuted: 0, later }
    // A bundle carries several messages, each of which is distorted separately.
    const parts = message.type === 'bundle' ? message.messages : [message]
    for (const part of parts) tell(world, from, to, ...distorted(attacker, attack, to, part))
  }
  return delayed
}

// Here an attacker vouches for a state that it has invented. A replica installs a snapshot for which two others vouch.
test('wrong-state: two faulty replicas make a lagging one install a forged snapshot, but one cannot', () => {
  /** The digest of the true snapshot. */
  const digest = '1'.repeat(64)
  /** Returns the snapshot that d installs, after the others have decided two requests and compacted their logs. */
  const snapshotInstalledWithFaulty = (liars: string): unknown => {
    const world = pbftWorld('abcd', { checkpointInterval: 2, window: 8, snapshotInterval: 2 })

    // Without d, the others decide the requests x and y.
    for (const text of 'xy') {
      propose(world, 'a', text)
      world.deliverAll(({ to }) => to !== 'd')
    }

    // They replace both requests with a snapshot, so d can catch up only by installing one.
    const index = 2
    for (const id of 'abc')
      world.ask(id, (pbft) => pbft.compact({ index, term: 0, membership: pbft.state.membership, digest }, index))
    world.deliverAll(({ to }) => to !== 'd')
    loseAll(world)

    // The replicas exchange status messages, from which d learns that it is behind.
    for (let interval = 0; interval < 3; interval++) {
      for (const id of world.ids) world.fire(id, 'status')
      deliverUnderAttack(world, 'wrong-state', liars)
    }

    const { snapshot } = world.node('d').state
    return { index: snapshot?.id.index, isTrue: snapshot?.id.digest === digest }
  }

  expect(snapshotInstalledWithFaulty('a')).toEqual({ index: 2, isTrue: true })
  expect(snapshotInstalledWithFaulty('ab')).toEqual({ index: 2, isTrue: false })
})

// Here an attacker always sends to the same half of the replicas: a and c. In the simulator, it picks a half anew for
// each message, and so does no more harm than a lossy link.
test('selective: two faulty replicas that each talk to a fixed half block progress, but one cannot', () => {
  /** Returns how many requests b and d have decided after eight view-change timeouts. */
  const decidedWithFaulty = (liars: string): readonly number[] => {
    const world = pbftWorld('abcd')
    propose(world, 'b', 'x')

    for (let timeout = 0; timeout < 8; timeout++) {
      for (let interval = 0; interval < 5; interval++) {
        for (const id of world.ids) world.fire(id, 'status')
        deliverUnderAttack(world, 'selective', liars)
      }
      for (const id of world.ids) if (world.timers(id).includes('viewChange')) world.fire(id, 'viewChange')
    }

    return ['b', 'd'].map((id) => decidedOf(world.node(id).state))
  }

  expect(decidedWithFaulty('a')).toEqual([1, 1])
  expect(decidedWithFaulty('ac')).toEqual([0, 0])
})

test('slow: one faulty replica delays decisions while it is the primary, and two delay them under every primary', () => {
  /** Returns how many of the attackers' delays pass before d decides a request in this view. */
  const delaysWithFaulty = (liars: string, view: number): number => {
    const world = pbftWorld('abcd')
    // Each time that all replicas give up on their primary, they move on to the next view.
    for (let skipped = 0; skipped < view; skipped++) {
      for (const id of world.ids) world.ask(id, (pbft) => pbft.resign())
      world.deliverAll()
    }

    propose(world, 'd', 'x')
    let delays = 0
    for (; delays < 10; delays++) {
      const delayed = deliverUnderAttack(world, 'slow', liars)
      if (decidedOf(world.node('d').state) === 1) break
      for (const deliver of delayed) deliver()
    }
    return delays
  }

  // The primaries of views 0 to 3 are a, b, c and d. With two attackers, every quorum of three includes one of them.
  expect([0, 1, 2, 3].map((view) => delaysWithFaulty('a', view))).toEqual([1, 0, 0, 0])
  expect([0, 1, 2, 3].map((view) => delaysWithFaulty('ab', view))).toEqual([2, 2, 1, 1])
})
