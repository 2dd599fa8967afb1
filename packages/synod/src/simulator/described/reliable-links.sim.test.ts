import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import { describeProtocol, drawPlan, searchShortRun, simulate } from '../index.ts'
import type { FaultType, ParticipantEnvironment } from '../index.ts'

// A description without lossy faults must lose no message: not at the start, not in the liveness check, and not in a
// short run. Here each node sends numbered messages from its start on, and a receiver fails if one is missing.

class Counter {
  state = { sent: 0, received: {} as Record<NodeId, number> }
  private readonly env: ParticipantEnvironment<number, never>
  private readonly nodes: readonly NodeId[]

  constructor(env: ParticipantEnvironment<number, never>, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  restore(): void {}

  start(): void {
    this.timeout()
  }

  timeout(): void {
    this.state.sent++
    for (const id of this.nodes) this.env.send(id, this.state.sent)
    this.env.setTimer('next', 100, 100)
  }

  receive(number: number, from: NodeId): void {
    const expected = (this.state.received[from] ?? 0) + 1
    if (number !== expected) throw new Error('a message is missing')
    this.state.received[from] = number
  }
}

function counters(faults: readonly FaultType[]) {
  return describeProtocol({
    name: 'counters',
    make: (env: ParticipantEnvironment<number, never>, nodes: readonly NodeId[]) => new Counter(env, nodes),
    pace: 100,
    faults,
    recovers: false,
    // This takes well into the liveness check.
    settled: (core) => core.every(({ state }) => state.sent > 40),
  })
}

const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

test.each<FaultType[][]>([[[]], [['stall', 'latency']], [['crash']]])(
  'no message is lost with the faults %j',
  (faults) => {
    const subject = counters(faults)

    for (const seed of seeds) {
      expect(simulate(subject, drawPlan(subject, seed, { duration: 1000 })).violation).toBeUndefined()
      expect(searchShortRun(subject, seed, 1).failedPlan).toBeUndefined()
    }
  },
)

test('the nodes start within a small fraction of the pace', () => {
  const subject = counters([])

  for (const seed of seeds) {
    // A node sends its first messages when it starts.
    const startTimes = new Map<NodeId, number>()
    simulate(subject, drawPlan(subject, seed, { duration: 100 }), {
      log: (at, id, _level, message) => {
        if (message === 'sends' && !startTimes.has(id)) startTimes.set(id, at)
      },
    })

    const spread = Math.max(...startTimes.values()) - Math.min(...startTimes.values())
    expect(spread).toBeGreaterThanOrEqual(0)
    expect(spread).toBeLessThan(subject.pace / 200)
  }
})

test('a plan from an older replay file starts the nodes before they are connected', () => {
  const subject = counters([])
  const { reliableLinks: _, ...olderPlan } = drawPlan(subject, 1)

  expect(simulate(subject, olderPlan).violation?.message).toBe('a message is missing')
})
