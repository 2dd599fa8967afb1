import { expect, test } from 'vitest'
import { choose } from '../../core/index.ts'
import { describeProtocol } from './describe-protocol.ts'
import { jsonCommand } from './json-codec.ts'
import { simulate } from '../run.ts'
import { drawPlan } from '../swarm.ts'

// Checks the liveness check of a replicated log, which must decide a request that is made after the faults have ended.
// Each test runs a single node that decides by a simple rule.

/** Returns the value to decide for the latest of these inputs, null for a no-op, or undefined to decide nothing. */
type Rule = (inputs: readonly number[]) => number | null | undefined

/**
 * Runs a log that gets `earlierInputs` inputs before the liveness check begins. Returns the violation, if any. By
 * default, a protocol counts as a log once it has decided twice. `decidesOnce: false` declares it to be one.
 */
function violationOf(rule: Rule, earlierInputs: number, options: { decidesOnce?: boolean } = {}): string | undefined {
  const subject = describeProtocol({
    name: 'log',
    make: (env) => {
      const state = { inputs: [] as number[], length: 0 }
      const propose = (input: number): void => {
        state.inputs.push(input)
        const value = rule(state.inputs)
        if (value === undefined) return
        state.length++
        const term = 1
        env.decide(state.length, term, value === null ? undefined : jsonCommand(value))
      }
      return { state, propose, restore() {}, start() {}, timeout() {}, receive() {} }
    },
    sizes: [1],
    // The range is so large that a new input never equals an earlier one.
    inputs: { propose: (stream) => choose(stream, 1e9) },
    ...options,
  })

  const operations = Array.from({ length: earlierInputs }, (_, i) => ({
    at: 100 + i,
    client: 'c',
    node: 'a',
    operation: { propose: i },
  }))

  const { violation } = simulate(subject, { ...drawPlan(subject, 1, { without: 'all', duration: 200 }), operations })
  return violation && `${violation.invariant}: ${violation.message}`
}

// Each log decides several times during its five earlier inputs, but never decides a later one.
test.each<[string, Rule]>([
  ['stops', (inputs) => (inputs.length <= 3 ? inputs.at(-1) : undefined)],
  ['decides only no-ops', (inputs) => (inputs.length <= 3 ? inputs.at(-1) : null)],
  ['decides only old requests', (inputs) => inputs[0]],
])('a log that %s makes no progress', (_, rule) => {
  const earlierInputs = 5

  expect(violationOf(rule, earlierInputs)).toMatch(/^progress: .* a has decided no new request/)
})

test.each([0, 20])('a log may lose some requests, after %i earlier ones', (earlier) => {
  const decidesEveryFifth: Rule = (inputs) => (inputs.length % 5 === 0 ? inputs.at(-1) : undefined)

  expect(violationOf(decidesEveryFifth, earlier)).toBeUndefined()
})

const decidesOnlyFirst: Rule = (inputs) => (inputs.length === 1 ? inputs[0] : undefined)

test('one decision is enough, unless the protocol is declared to be a log', () => {
  const earlierInputs = 5

  expect(violationOf(decidesOnlyFirst, earlierInputs)).toBeUndefined()
  expect(violationOf(decidesOnlyFirst, earlierInputs, { decidesOnce: false })).toMatch(/^progress/)
})
