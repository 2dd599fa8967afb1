import { expect, test } from 'vitest'
import { present, type NodeId } from '../core/index.ts'
import {
  describeProtocol,
  drawPlan,
  readArtefact,
  shrink,
  simulate,
  sizeOf,
  writeArtefact,
  type ParticipantEnvironment,
} from './index.ts'

// Goal: a protocol that loops without any time passing is reported as a violation instead of hanging. Method: loops
// within one event and across events, each started by a client.

interface Message {
  readonly type: 'again'
}
type Env = ParticipantEnvironment<Message, never>

/** A protocol whose every event calls `round`. A client starts it with `begin`. */
abstract class Loop {
  state = {}
  readonly env: Env
  readonly nodes: readonly NodeId[]

  constructor(env: Env, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  start(): void {}
  restore(): void {}

  begin(): void {
    this.round()
  }

  timeout(): void {
    this.round()
  }

  receive(): void {
    this.round()
  }

  abstract round(): void
}

/** Keeps setting a zero-length timer. */
class TimerLoop extends Loop {
  override round(): void {
    this.env.setTimer('again', 0, 0)
  }
}

/** Keeps sending messages to itself. */
class SelfMessageLoop extends Loop {
  override round(): void {
    this.env.send(this.env.self, { type: 'again' })
  }
}

/** Keeps sending messages to the other nodes, over links without latency. */
class PeerMessageLoop extends Loop {
  override round(): void {
    for (const id of this.nodes) if (id !== this.env.self) this.env.send(id, { type: 'again' })
  }
}

test.each([
  ['timers that take no time', TimerLoop],
  ['messages to itself', SelfMessageLoop],
  ['messages that take no time', PeerMessageLoop],
])('an endless loop of %s is a violation, which is shrunk and replayed', (_, Protocol) => {
  const subject = describeProtocol({
    name: 'circle',
    make: (env: Env, nodes: readonly NodeId[]) => new Protocol(env, nodes),
    pace: 200,
    inputs: { begin: () => null },
    // Neither an invariant nor the liveness check may fail, so only the loop can be a violation.
    invariants: [],
    settled: () => true,
  })
  const drawn = drawPlan(subject, 1, { nodes: 2, duration: 2000, load: 5 })
  const plan = { ...drawn, latency: { kind: 'uniform', min: 0, max: 0 } as const }

  const { violation } = simulate(subject, plan)
  expect(violation).toMatchObject({
    invariant: 'time goes on',
    message: expect.stringMatching(/^more than 100,000 events occur at [\d.,]+ ms: /),
  })

  // Each run takes 100,000 events, so shrinking gets only a few.
  const shrunk = present(shrink(subject, plan, 'time goes on', { enough: stopAfter(8) }), 'the plan fails again')
  expect(sizeOf(shrunk.plan)).toBeLessThan(sizeOf(plan))

  // The replay file of the shrunk plan gives the same run.
  const { trace, violation: found } = shrunk.outcome
  const replayFile = writeArtefact({ plan: shrunk.plan, violation: found, trace: trace.hash })
  const replayed = simulate(subject, readArtefact(replayFile).plan)
  expect(replayed).toMatchObject({ violation: found, trace: { hash: trace.hash } })
})

/** Returns a function for `enough`, which stops shrinking after it has been asked this many times. */
function stopAfter(runs: number): () => boolean {
  let left = runs
  return () => left-- <= 0
}
