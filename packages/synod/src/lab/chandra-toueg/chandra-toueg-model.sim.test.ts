import { describe, expect, test } from 'vitest'
import { ActorSpace, search, type Finding, type SearchReport, type System } from '../../explorer/index.ts'
import { ChandraToueg, type ChandraTouegEnvironment, type Durable } from '../../protocols/chandra-toueg/index.ts'
import { chandraTouegModel, type ChandraTouegBounds, type ChandraTouegPast } from './chandra-toueg-model.ts'

// Goal: within small bounds, no order of events and no detector output violates agreement, but omitting a rule does.
// The omitted rules are to remember an adopted value (pitfall L8), and to require a majority (pitfall L12).
// Method: model-check the production class with a detector that may suspect any coordinator.

type Model = System<ChandraToueg, ChandraTouegEnvironment, ChandraTouegPast>

/**
 * The limits of one run. `proposals` counts the different values, and `suspicions` how often a coordinator may be
 * suspected. With `lateDisk`, a record becomes durable in a separate event, so a crash can lose it.
 */
const small: ChandraTouegBounds = { servers: 3, rounds: 2, proposals: 2, crashes: 0, suspicions: 0, lateDisk: false }

/** `variant` replaces the protocol's class. The other options override fields of the model. */
function explore(
  bounds: Partial<ChandraTouegBounds>,
  { variant, ...overrides }: Partial<Model> & { variant?: typeof ChandraToueg } = {},
): SearchReport {
  return search(new ActorSpace({ ...chandraTouegModel({ ...small, ...bounds }, variant), ...overrides }))
}

/** A finding of the kind `always` is a violated invariant. Its `path` lists the events that lead to it. */
function firstViolation({ findings }: SearchReport): Finding | undefined {
  return findings.find(({ kind }) => kind === 'always')
}

describe('an exhaustive search', () => {
  test.each<Partial<ChandraTouegBounds>>([
    { crashes: 1, rounds: 1, proposals: 1 },
    { servers: 2, suspicions: 2 },
    { servers: 2, suspicions: 1, crashes: 1, proposals: 1, lateDisk: true },
  ])('finds no violation, and prunes only irrelevant messages: %j', (bounds) => {
    const pruned = explore(bounds)
    // The search normally prunes the messages that the model says can have no more effect. With `prove`, it delivers
    // them too, and throws if one does have an effect.
    const unpruned = explore(bounds, { prove: true })

    for (const report of [pruned, unpruned]) {
      expect(firstViolation(report)).toBe(undefined)
      expect(report.complete).toBe(true)
    }
    expect(pruned.states).toBeLessThan(unpruned.states)
  })
})

/** A buggy variant for two nodes, which tries to tolerate a crash by letting one node alone be a quorum. */
class HalfIsEnough extends ChandraToueg {
  protected override get quorum(): number {
    return 1
  }
}

/**
 * A buggy variant that forgets at a restart which value it has adopted. A `stand` record stores that value as
 * `estimate`, and the round in which it was adopted as `timestamp`.
 */
class Forgetful extends ChandraToueg {
  override restore(record: Durable): void {
    super.restore(record.type === 'stand' ? { ...record, estimate: undefined, timestamp: 0 } : record)
  }
}

describe('omitting a rule yields a shortest counterexample', () => {
  test('pitfall L12: a quorum of half the processes violates agreement', () => {
    const finding = firstViolation(explore({ servers: 2, suspicions: 1 }, { variant: HalfIsEnough }))

    expect(finding?.property).toBe('agreement')
    expect(finding?.path.length).toBeLessThan(12)
  })

  test('pitfall L8: a restart forgets the adopted estimate', () => {
    // The model's `steps` compare a node before and after each event, and would stop the search at the restart itself.
    // Leave them out, so that it goes on until the lost estimate does harm.
    const withoutStepProperties = { steps: [] }
    const finding = firstViolation(
      explore({ suspicions: 1, crashes: 1 }, { variant: Forgetful, ...withoutStepProperties }),
    )

    expect(finding?.property).toMatch(/agreement|counts what is durable/)
  })
})
