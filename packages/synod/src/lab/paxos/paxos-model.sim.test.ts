import { describe, expect, test } from 'vitest'
import { ActorSpace, search, type Finding, type SearchReport, type System } from '../../explorer/index.ts'
import {
  defaultPaxosOptions,
  Paxos,
  type Durable,
  type Message,
  type PaxosEnvironment,
} from '../../protocols/paxos/index.ts'
import { paxosModel, type PaxosBounds, type PaxosPast } from './paxos-model.ts'

// Goal: within small bounds, no order of events violates a Paxos property, and an injected bug yields a shortest
// counterexample. Method: model-check the production class, and then variants that each omit one rule.

type Model = System<Paxos, PaxosEnvironment, PaxosPast>

/** The default bounds. The acceptors are a, b and c. Only a proposes, and its value is its own name. */
const small: PaxosBounds = {
  acceptors: 3,
  proposers: 1,
  rounds: 2,
  retries: 0,
  crashes: 0,
  acceptQuorum: 2,
  // Whom an acceptor tells that it has accepted.
  acceptedTo: 'proposer',
  // If this is true, a sync is an event of its own, so other events can come between a write and its sync.
  lateDisk: false,
}

/**
 * Searches the model. `change` replaces parts of it, such as `make`, which creates a node. In the result, `states`
 * counts all distinct states, while `situations` ignores the messages in flight and counts only those of the nodes.
 */
function explore(bounds: Partial<PaxosBounds>, change: Partial<Model> = {}): SearchReport & { situations: unknown } {
  const space = new ActorSpace({ ...paxosModel({ ...small, ...bounds }), ...change })
  return { ...search(space), situations: space.statistics()['situations'] }
}

/** A finding either violates an `always` property, or shows that a `sometimes` property (a goal) can be reached. */
function firstViolation({ findings }: SearchReport): Finding | undefined {
  return findings.find(({ kind }) => kind === 'always')
}

describe('an exhaustive search', () => {
  test.each<Partial<PaxosBounds>>([
    { crashes: 1 },
    { acceptedTo: 'everybody', retries: 0 },
    { acceptors: 2, crashes: 1, lateDisk: true },
    { acceptors: 2, proposers: 2, rounds: 1 },
  ])('finds no violation, and prunes only irrelevant messages: %j', (bounds) => {
    // With `prove`, the search also delivers the messages that it would otherwise prune.
    const pruned = explore(bounds)
    const full = explore(bounds, { prove: true })

    for (const report of [pruned, full]) {
      expect(firstViolation(report)).toBe(undefined)
      expect(report.complete).toBe(true)
      expect(report.findings.map(({ property }) => property)).toContain('the value of a is chosen')
    }
    // Pruning saves work, but the nodes still reach as many different states.
    expect(pruned.states).toBeLessThan(full.states)
    expect(pruned.situations).toBe(full.situations)
  })
})

/** Forgets the accepted proposal when it restarts. */
class Forgetful extends Paxos {
  override restore(record: Durable): void {
    if (record.type !== 'accepted') super.restore(record)
  }
}

/** A buggy variant that sends the matching messages without waiting for the disk. */
function sendingBeforeSync(matches: (message: Message) => boolean): Partial<Model> {
  return {
    make: (env) => {
      // This environment inherits everything from the real one, except for `send`.
      const hasty = Object.assign(Object.create(env) as PaxosEnvironment, {
        send: (to: string, message: Message) => (matches(message) ? env.sendAhead(to, message) : env.send(to, message)),
      })
      const quorums = { prepare: 2, accept: 2 }
      return new Paxos(hasty, ['a', 'b', 'c'], { ...defaultPaxosOptions, acceptedTo: 'proposer', quorums })
    },
  }
}

// `property` is the invariant that the bug violates, and `steps` the number of events on the shortest path to that.
describe('omitting a rule yields a shortest counterexample', () => {
  test.each<{ what: string; bounds: Partial<PaxosBounds>; change: Partial<Model>; property: string; steps: number }>([
    {
      what: 'a restart forgets the accepted proposal',
      bounds: { crashes: 1 },
      change: {
        make: (env) => new Forgetful(env, ['a', 'b', 'c'], { ...defaultPaxosOptions, acceptedTo: 'proposer' }),
      },
      property: 'durable before sent',
      steps: 7,
    },
    {
      what: 'a promise is sent before it is durable (pitfall C1)',
      bounds: { lateDisk: true },
      change: sendingBeforeSync(({ type }) => type === 'promise'),
      property: 'durable before sent',
      steps: 4,
    },
    {
      what: 'an acceptance is sent before it is durable (pitfall C1)',
      bounds: { lateDisk: true },
      change: sendingBeforeSync(({ type }) => type === 'accepted'),
      property: 'durable before sent',
      steps: 10,
    },
  ])('$what', ({ bounds, change, property, steps }) => {
    const finding = firstViolation(explore(bounds, change))

    expect(finding?.property).toBe(property)
    expect(finding?.path.map(({ event }) => event)).toHaveLength(steps)
  })
})
