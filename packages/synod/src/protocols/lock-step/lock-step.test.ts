import { expect, test } from 'vitest'
import { decodeUtf8 } from '../../core/index.ts'
import { ManualWorld } from '../../testing/manual-world.ts'
import { LockStep } from './lock-step.ts'
import type { Joined, LockStepMessage } from './messages.ts'
import type { Incoming, Synchronous } from './synchronous.ts'

// Goal: in each round, a node receives exactly the messages sent to it in that round. Pitfalls J6 and J11: late
// messages are dropped, and a traitor cannot exhaust memory. Method: a two-round algorithm that decides the list of
// messages it received, and a manual clock.

const delayMax = 50
/** Without clock drift, a round takes twice the longest delay. */
const roundLength = 100

/**
 * Each node sends its name and the round number. It decides the list of received messages, each tagged with the round
 * in which it arrived: `b1@1 c1@1 b2@2`.
 */
class RollCall implements Synchronous<readonly string[], string> {
  readonly rounds = 2
  private readonly self: string
  private readonly others: readonly string[]

  constructor(self: string, nodes: readonly string[]) {
    this.self = self
    this.others = nodes.filter((id) => id !== self)
  }

  initial(): readonly string[] {
    return []
  }

  send(_: readonly string[], round: number): { readonly to: string; readonly message: string }[] {
    return this.others.map((to) => ({ to, message: `${this.self}${round}` }))
  }

  receive(state: readonly string[], round: number, heard: readonly Incoming<string>[]): readonly string[] {
    return [...state, ...heard.map(({ message }) => `${message}@${round}`).toSorted()]
  }

  decision(state: readonly string[]): string {
    return state.join(' ')
  }

  mostMessages(): number {
    return 1
  }
}

type Node = LockStep<readonly string[], string>

class TimedWorld {
  readonly world: ManualWorld<Node, LockStepMessage<string>, Joined>

  constructor(ids: readonly string[] = ['a', 'b', 'c']) {
    this.world = new ManualWorld(
      ids,
      (env, nodes) =>
        new LockStep(env, nodes, new RollCall(env.self, nodes), {
          instance: 'roll',
          delayMax,
          driftMax: 0,
        }),
    )
  }

  /** Sets the clock, and ends the round on all running nodes. */
  endRound(at: number): void {
    this.world.now = at
    for (const id of this.world.ids) if (this.world.isUp(id)) this.world.fire(id, 'round')
  }

  decided(): string[] {
    return this.world.decided.map(({ id, command }) => `${id}: ${command && decodeUtf8(command.bytes)}`)
  }
}

test('once one node starts, all run the rounds and decide after the last one', () => {
  const timed = new TimedWorld()
  timed.world.ask('a', (node) => expect(node.propose('')).toBe(true))
  timed.world.ask('a', (node) => expect(node.propose('')).toBe(false))

  timed.world.deliverAll()
  timed.endRound(roundLength)
  expect(timed.decided()).toEqual([])

  timed.world.deliverAll()
  timed.endRound(2 * roundLength)
  expect(timed.decided()).toEqual(['a: b1@1 c1@1 b2@2 c2@2', 'b: a1@1 c1@1 a2@2 c2@2', 'c: a1@1 b1@1 a2@2 b2@2'])
})

test('a node relays the start of an instance to nodes that missed it', () => {
  const { world } = new TimedWorld()
  world.ask('a', (node) => node.propose(''))

  // a crashes while it sends: c receives nothing from it.
  for (const envelope of world.underWay.filter(({ to }) => to === 'c')) world.lose(envelope)
  world.deliverAll(({ message }) => message.type === 'begin')

  expect(world.node('c').state.round).toBe(1)
})

test('an early message waits for its round', () => {
  const timed = new TimedWorld(['a', 'b'])
  timed.world.ask('a', (node) => node.propose(''))
  timed.world.deliverAll()

  timed.world.now = roundLength
  timed.world.fire('a', 'round')
  // b is still in its first round.
  timed.world.deliverAll()
  timed.world.fire('b', 'round')
  timed.world.deliverAll()
  timed.endRound(2 * roundLength)

  expect(timed.decided()).toEqual(['a: b1@1 b2@2', 'b: a1@1 a2@2'])
})

test('a late message is dropped', () => {
  const timed = new TimedWorld(['a', 'b'])
  timed.world.ask('a', (node) => node.propose(''))
  timed.world.deliverAll(({ message }) => message.type === 'begin')

  timed.endRound(roundLength)
  // The first round's messages arrive only now, in the second round.
  timed.world.deliverAll()
  timed.endRound(2 * roundLength)

  expect(timed.decided()).toEqual(['a: b2@2', 'b: a2@2'])
})

test('a node buffers no more messages per sender and round than an honest node sends', () => {
  const { world } = new TimedWorld()
  world.ask('a', (node) => node.propose(''))

  // b sends a message for each of 100 rounds, and c sends 100 messages for round 1.
  for (let round = 0; round < 100; round++)
    world.ask('a', (node) => node.receive({ type: 'said', instance: 'roll', round, message: 'x' }, 'b'))
  for (let i = 0; i < 100; i++)
    world.ask('a', (node) => node.receive({ type: 'said', instance: 'roll', round: 1, message: 'y' }, 'c'))

  // Only the rounds 1 and 2 exist, and each sender may send one message in each.
  expect(world.node('a').state.heard.map(({ round, from }) => `${round}${from}`)).toEqual(['1b', '2b', '1c'])
})

test('a message for another instance is ignored', () => {
  const { world } = new TimedWorld()

  world.ask('a', (node) => node.receive({ type: 'begin', instance: 'other' }, 'b'))

  expect(world.node('a').state.round).toBe(0)
})

test('a node reports its decision again after a restart', () => {
  const timed = new TimedWorld(['a', 'b'])
  timed.world.ask('a', (node) => node.propose(''))
  for (const round of [1, 2]) {
    timed.world.deliverAll()
    timed.endRound(round * roundLength)
  }

  timed.world.crash('a')
  timed.world.start('a')

  expect(timed.decided()).toEqual(['a: b1@1 b2@2', 'b: a1@1 a2@2', 'a: b1@1 b2@2'])
  expect(timed.world.underWay).toEqual([])
})

test('a node that is restarted during the rounds no longer participates', () => {
  const timed = new TimedWorld()
  timed.world.ask('a', (node) => node.propose(''))

  timed.world.crash('a')
  timed.world.start('a')
  timed.world.ask('a', (node) => expect(node.propose('')).toBe(false))
  timed.world.deliverAll()

  expect(timed.world.node('a').state.round).toBe(0)
  expect(timed.decided()).toEqual([])
  expect(timed.world.timers('a')).toEqual([])
})

test('a node withdraws if its own timer exceeds the delay bound', () => {
  const timed = new TimedWorld()
  timed.world.ask('a', (node) => node.propose(''))
  timed.world.deliverAll()

  timed.world.now = roundLength + delayMax + 1
  timed.world.fire('a', 'round')

  expect(timed.world.underWay).toEqual([])
  expect(timed.world.timers('a')).toEqual([])
})
