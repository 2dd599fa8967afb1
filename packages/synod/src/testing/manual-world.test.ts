import { describe, expect, test } from 'vitest'
import { encodeUtf8, overlay, type NodeId, type Protocol, type TimerName } from '../core/index.ts'
import type { ManualEnvironment } from './manual-environment.ts'
import { ManualWorld, type ManualWorldOptions } from './manual-world.ts'

/**
 * Records each event with its time. It answers the message `echo` with another, repeats the timers `beat` and `spin`,
 * and sends "hello" to b at the timer `greet`.
 */
class Recorder implements Protocol<string[], string, never> {
  state: string[] = []
  readonly env: ManualEnvironment<string, never>

  constructor(env: ManualEnvironment<string, never>) {
    this.env = env
  }

  restore(): void {}
  start(): void {}

  receive(message: string, from: NodeId): void {
    if (message === 'echo') this.env.send(from, 'echo')
    else this.state.push(`${message} from ${from} at ${this.env.now()}`)
  }

  timeout(timer: TimerName): void {
    this.state.push(`${timer} at ${this.env.now()}`)
    if (timer === 'beat') this.env.setTimer('beat', 100, 100)
    if (timer === 'spin') this.env.setTimer('spin', 0, 0)
    if (timer === 'greet') this.env.send('b', 'hello')
  }
}

type World = ManualWorld<Recorder, string, never>

function recorders(options: ManualWorldOptions = {}): World {
  return new ManualWorld<Recorder, string, never>(['a', 'b', 'c'], (env) => new Recorder(env), options)
}

function setTimer(world: World, timer: TimerName, min: number, max = min): void {
  world.ask('a', ({ env }) => env.setTimer(timer, min, max))
}

function send(world: World, from: NodeId, to: NodeId, message = 'hello'): void {
  world.ask(from, ({ env }) => env.send(to, message))
}

describe('the clock', () => {
  test('runFor fires the timers in the order of their times, up to and including its end', () => {
    const world = recorders()
    setTimer(world, 'late', 251)
    setTimer(world, 'last', 250)
    setTimer(world, 'beat', 100)

    world.runFor(250)

    expect(world.node('a').state).toEqual(['beat at 100', 'beat at 200', 'last at 250'])
    expect(world.timers('a')).toEqual(['beat', 'late'])
  })

  test('runFor advances the clock and the date even if nothing happens', () => {
    const world = recorders({ startDate: 5000 })

    world.runFor(70)

    expect(world.node('a').env.now()).toBe(70)
    expect(world.node('a').env.date()).toBe(5070)
  })

  test('runUntilQuiet stops at the last event, and messages take no time', () => {
    const world = recorders()
    setTimer(world, 'greet', 30)

    world.runUntilQuiet()

    expect(world.node('b').state).toEqual(['hello from a at 30'])
    expect(world.now).toBe(30)
  })

  test('the seed chooses a delay within the range of the timer', () => {
    const delayWith = (seed: number): number => {
      const world = recorders({ seed })
      setTimer(world, 'once', 100, 200)
      world.runUntilQuiet()
      return world.now
    }

    const delays = [1, 2, 3, 4, 5].map(delayWith)

    expect(new Set(delays).size).toBe(5)
    expect(delays.every((delay) => delay >= 100 && delay < 200)).toBe(true)
    expect(delayWith(1)).toBe(delays[0])
  })

  test('an overdue timer does not turn the clock back', () => {
    const world = recorders()
    setTimer(world, 'once', 10)

    world.now = 500
    world.runFor(0)

    expect(world.node('a').state).toEqual(['once at 500'])
  })

  test('manual control neither moves the clock nor tosses the coin', () => {
    // The coin answers a node's random choices. Neither a timer's range nor the time to mine may use it.
    const tosses: NodeId[] = []
    const world = recorders({ coin: (id) => tosses.push(id) })
    setTimer(world, 'once', 100, 200)
    world.ask('a', ({ env }) => env.mine('mined', new Uint8Array(80), 2n ** 250n))
    expect(world.wait('a', 'once')).toEqual({ min: 100, max: 200 })

    world.fire('a', 'once')

    expect(world.node('a').state).toEqual(['once at 0'])
    expect(tosses).toEqual([])
  })
})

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
      world.ask('a', ({ env }) => env.mine('mined', new Uint8Array(80), 2n ** 250n))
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
