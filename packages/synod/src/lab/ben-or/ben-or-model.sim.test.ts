import { describe, expect, test } from 'vitest'
import { ActorSpace, search, type SearchReport } from '../../explorer/index.ts'
import { BenOr, defaultBenOrOptions, type Durable } from '../../protocols/ben-or/index.ts'
import { benOrModel, type BenOrBounds } from './ben-or-model.ts'

// Goal: within small bounds, no order of events or sequence of coin tosses violates a property. Method: model-check the
// production class, and then two buggy variants, which show that the search can find a violation.
//
// A finding of the kind `always` is a violation. The other findings are goals that the search has reached.

/**
 * `faults` is how many crashes the protocol is set up to tolerate, and `crashes` how many happen. `ones` is how many
 * participants begin with 1 instead of 0. With `lateDisk`, each sync is an event of its own.
 */
const small: BenOrBounds = { participants: 2, faults: 0, ones: 1, rounds: 2, crashes: 0, lateDisk: false }

/**
 * With `prove`, the search also delivers the messages that it would otherwise prune as irrelevant. `situations` counts
 * the distinct states that it has reached, without regard to the messages in flight.
 */
function explore(bounds: Partial<BenOrBounds>, { prove = false } = {}): SearchReport & { situations: unknown } {
  const space = new ActorSpace({ ...benOrModel({ ...small, ...bounds }), prove })
  return { ...search(space), situations: space.statistics()['situations'] }
}

describe('an exhaustive search of events and coin tosses', () => {
  test.each<Partial<BenOrBounds>>([{ crashes: 1 }, { crashes: 1, lateDisk: true }])(
    'finds no violation, and prunes only irrelevant messages: %j',
    (bounds) => {
      const pruned = explore(bounds)
      const unpruned = explore(bounds, { prove: true })

      for (const { findings, complete } of [pruned, unpruned]) {
        expect(findings.filter(({ kind }) => kind === 'always')).toEqual([])
        expect(complete).toBe(true)
      }
      expect(pruned.situations).toBe(unpruned.situations)
    },
  )

  test('reaches both decisions from mixed inputs', () => {
    const seen = explore({}).findings.map(({ property }) => property)
    expect(seen).toEqual(expect.arrayContaining(['0 is decided', '1 is decided', 'a second round']))
  })
})

/** A buggy variant that does not restore its proposals, which are its votes in the second exchange of each round. */
class Forgetful extends BenOr {
  override restore(record: Durable): void {
    if (record.type !== 'proposal') super.restore(record)
  }

  override start(): void {
    super.start()
    // `propose` sets the node's input, and is unrelated to the proposals above. `said` lists the node's own votes. If
    // it has none yet, it begins with 1. Otherwise it has already begun, and `propose` ignores the 0.
    this.propose(this.state.said.length === 0 ? 1 : 0)
  }
}

test('forgetting a proposal at a restart is detected', () => {
  // `make` replaces the function with which the model creates its nodes.
  const make = (env: ConstructorParameters<typeof BenOr>[0]): BenOr =>
    new Forgetful(env, ['a', 'b'], { ...defaultBenOrOptions, f: 0 })

  const { findings } = search(new ActorSpace({ ...benOrModel({ ...small, crashes: 1 }), make }))

  // The violated rule is that a vote which another node has counted must be in its sender's durable state.
  expect(findings.find(({ kind }) => kind === 'always')?.property).toBe('durable before sent')
})

/** A buggy variant that begins with 0, whatever its input is. */
class IgnoresInput extends BenOr {
  override start(): void {
    super.start()
    this.propose(0)
  }
}

test('deciding 0 although all nodes have the input 1 is detected', () => {
  const make = (env: ConstructorParameters<typeof BenOr>[0]): BenOr =>
    new IgnoresInput(env, ['a', 'b'], { ...defaultBenOrOptions, f: 0 })
  const allBeginWithOne = benOrModel({ ...small, ones: small.participants })

  const { findings } = search(new ActorSpace({ ...allBeginWithOne, make }))

  expect(findings.find(({ kind }) => kind === 'always')?.property).toMatch(/^validity/)
})

test.each([0, small.participants])('the correct protocol violates no property if %i nodes begin with 1', (ones) => {
  const { findings, complete } = explore({ ones })

  expect(findings.filter(({ kind }) => kind === 'always')).toEqual([])
  expect(complete).toBe(true)
})
