import { expect, test } from 'vitest'
import { assert, type Milliseconds, type NodeId } from '../../core/index.ts'
import { describeProtocol, drawPlan, jsonCommand, searchShortRun, simulate } from '../index.ts'
import type { FaultType, ParticipantEnvironment } from '../index.ts'

// A protocol may rely on bounds that all ordinary runs respect. Short runs must respect them too.

type Environment = ParticipantEnvironment<null, never>

/** Sends heartbeats, and fails if it hears none for `silenceMax`. It decides at its first input. */
class Heartbeats {
  state = { hasDecided: false }
  private readonly env: Environment
  private readonly peers: readonly NodeId[]
  private readonly interval: Milliseconds
  private readonly silenceMax: Milliseconds

  constructor(env: Environment, nodes: readonly NodeId[], interval: Milliseconds, silenceMax: Milliseconds) {
    this.env = env
    this.peers = nodes.filter((id) => id !== env.self)
    this.interval = interval
    this.silenceMax = silenceMax
  }

  restore(): void {}

  start(): void {
    this.timeout('heartbeat')
    this.receive()
  }

  receive(): void {
    this.env.setTimer('silence', this.silenceMax, this.silenceMax)
  }

  timeout(timer: string): void {
    assert(timer === 'heartbeat', 'the peers are silent')
    for (const id of this.peers) this.env.send(id, null)
    this.env.setTimer('heartbeat', this.interval, this.interval)
  }

  propose(value: string): void {
    if (!this.state.hasDecided) this.env.decide(1, 0, jsonCommand(value))
    this.state.hasDecided = true
  }
}

/** The interval and the longest silence are multiples of `pace`. */
function heartbeats(pace: Milliseconds, faults: readonly FaultType[], interval: number, silenceMax: number) {
  return describeProtocol({
    name: 'heartbeats',
    make: (env: Environment, nodes: readonly NodeId[]) =>
      new Heartbeats(env, nodes, interval * pace, silenceMax * pace),
    pace,
    faults,
    sizes: [2],
    inputs: { propose: () => 'red' },
  })
}

const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

test.each([2, 400, 60_000])('without faults, a message takes less than half of a pace of %i ms', (pace) => {
  const subject = heartbeats(pace, [], 0.1, 0.5)

  for (const seed of seeds) {
    expect(simulate(subject, drawPlan(subject, seed, { duration: 10 * pace })).violation).toBeUndefined()
    expect(searchShortRun(subject, seed, 1).failedPlan).toBeUndefined()
  }
})

test('a node is cut off for long only if the description allows partitions', () => {
  const hasFailure = (faults: readonly FaultType[]): boolean =>
    seeds.some((seed) => searchShortRun(heartbeats(400, faults, 0.1, 6), seed, 1).failedPlan !== undefined)

  expect(hasFailure(['loss'])).toBe(false)
  expect(hasFailure(['loss', 'partition'])).toBe(true)
})
