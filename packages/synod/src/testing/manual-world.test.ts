import { describe, expect, test } from 'vitest'
import { recorders, setTimer, startMining, type World } from '../../test/fixtures/simulator/recorder-world.ts'
import { encodeUtf8, overlay, type NodeId } from '../core/index.ts'

// Tests `ManualWorld`'s partitions, the capabilities that it gives to a node, and its errors.
//
// `recorders()` is a world with the nodes a, b and c, whose `state` lists their events. `setTimer` acts on node a. The
// timer `beat` repeats every 100 ms, `spin` repeats without delay, and the message `echo` is answered with another.

function send(world: World, from: NodeId, to: NodeId, message = 'hello'): void {
  world.ask(from, ({ env }) => env.send(to, message))
}

describe('partitions', () => {
  test('messages between groups are lost, and the nodes that are not named stay connected', () => {
    const world = recorders()
    world.partition(['a'])
    send(world, 'a', 'b')
    send(world, 'c', 'b')

    world.runUntilQuiet()

    expect(world.node('b').state).toEqual(['hello from c at 0'])
  })

  test('heal connects the nodes again', () => {
    const world = recorders()
    world.partition(['a'], ['b', 'c'])

    world.heal()
    send(world, 'a', 'b')
    world.deliverAll()

    expect(world.node('b').state).toEqual(['hello from a at 0'])
  })
})

describe('capabilities', () => {
  test('a node signs only as itself, and worlds can share signatures', () => {
    const world = recorders()
    const statement = encodeUtf8('attack')

    const signature = world.node('a').env.sign(statement)

    expect(world.node('b').env.verify('a', statement, signature)).toBe(true)
    expect(world.node('b').env.verify('c', statement, signature)).toBe(false)
    const twin = recorders({ signatures: world.signatures })
    expect(twin.node('b').env.verify('a', statement, signature)).toBe(true)
  })

  test('the time to mine is inversely proportional to the hash rate, and a rate of 0 finds nothing', () => {
    const durationWith = (hashRate: number): number | undefined => {
      const world = recorders({ hashRate: () => hashRate })
      startMining(world)
      return world.wait('a', 'mined')?.min
    }

    expect(durationWith(10)).toBeCloseTo(4 * Number(durationWith(40)))
    expect(durationWith(0)).toBeUndefined()
  })

  test('a capability that the program supplies wins, however it is added', () => {
    const { env } = recorders().node('a')
    const own = { now: () => 42 }

    // oxlint-disable typescript/no-misused-spread -- Programs that supply their own capabilities do this.
    expect({ ...own, ...env }.now()).toBe(42)
    expect({ ...env, ...own }.now()).toBe(42)
    // oxlint-enable typescript/no-misused-spread
    expect(overlay(env, own).now()).toBe(42)
    expect(Object.assign(env, own).now()).toBe(42)
  })
})

describe('misuse', () => {
  // Each row has the expected error message, and the call that causes it.
  test.for<[string, (world: World) => void]>([
    ['there is no node "z": the nodes are a, b, c', (world) => world.crash('z')],
    ['there is no node "y"', (world) => world.partition(['a'], ['y'])],
    ['node "a" appears twice', (world) => world.partition(['a', 'b'], ['a'])],
    ['partition takes arrays', (world) => world.partition('ab' as never)],
    ['node "a" is already running', (world) => world.start('a')],
    ['node "a" has not set the timer "beat"', (world) => world.fire('a', 'beat')],
    ['0 or more, not -1', (world) => world.runFor(-1)],
    ['0 or more, not Infinity', (world) => world.runUntilQuiet(Infinity)],
  ])('%s', ([message, misuse]) => {
    expect(() => misuse(recorders())).toThrow(message)
  })

  test('a run that never gets quiet names a timer, and suggests runFor', () => {
    const world = recorders()
    setTimer(world, 'beat', 100)

    expect(() => world.runUntilQuiet()).toThrow(/not quiet after 60000 ms: node "a" .* "beat" .* Use runFor/)
  })

  test('a timer without a valid delay, as after a missing option, fails the run', () => {
    const world = recorders()
    setTimer(world, 'once', Number.NaN, 5)

    expect(() => world.runFor(1)).toThrow('node "a" has set the timer "once" with a delay from NaN to 5')
  })

  test('endless messages fail the run', () => {
    const world = recorders()
    send(world, 'a', 'b', 'echo')

    expect(() => world.runFor(1)).toThrow(/in a loop: .* a message from "a" to "b"/)
  })

  test('a timer that repeats without delay fails the run', () => {
    const world = recorders()
    setTimer(world, 'spin', 5)

    expect(() => world.runFor(10)).toThrow(/in a loop: .* at 5 ms, .* the timer "spin" of "a"/)
  })
})
