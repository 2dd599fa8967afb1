import { describe, expect, test } from 'vitest'
import { caseOf, header, invoke, ok } from '../../../test/fixtures/history/history-files.ts'
import { check, modelOf, parseHistory } from '../index.ts'

// `modelOf` finds the model that a parsed history names, and checks the history's events against it. `header`, `invoke`
// and `ok` are the lines of a valid history of a register with one write. `caseOf` builds a file in the format "list of
// cases", from the fields of its only operation and extra fields for the case.

describe('the model of a history', () => {
  test('may be a custom one, which the parser accepts and modelOf rejects', () => {
    const history = parseHistory([header.replace('register', 'bank'), invoke.replace('write', 'transfer')].join('\n'))
    expect(history.events).toHaveLength(1)

    expect(() => modelOf(history)).toThrow("the model 'bank' is unknown: expected register, cas-register")
    expect(() => modelOf({ ...history, model: 'constructor' })).toThrow("the model 'constructor' is unknown")
  })

  test('can be replaced by another model that has the same operations', () => {
    const history = parseHistory([header, invoke, ok].join('\n'))

    expect(modelOf(history, 'cas-register').name).toBe('cas-register')
    expect(() => modelOf(history, 'queue')).toThrow(/^event 1: expected an operation of 'queue'/)
  })

  test('rejects an initial state of the wrong type', () => {
    const history = parseHistory([header, invoke, ok].join('\n'))

    expect(() => modelOf({ ...history, initial: {} })).toThrow(/initial state of 'register'/)
  })
})

test('a model refuses a result of another operation', () => {
  const history = parseHistory(caseOf('"return":2,"op":"put","value":1,"result":1'))

  expect(() => modelOf(history)).toThrow('event 2: expected the result of the call by client 0, null, found 1')
})

test('a model refuses observations that it cannot check', () => {
  const observed = '{"type":"observed","time":1,"revision":2,"changes":[]}'

  const history = parseHistory(`${header}\n${observed}`)

  expect(() => modelOf(history)).toThrow('cannot check events of the type "observed"')
})

describe('the nondeterministic register', () => {
  /** Checks a case with this one operation, on a register that starts as the set {7}. */
  const outcomeOf = (operation: string): string => {
    const file = caseOf(`"return":2,${operation}`, ',"initial":[7]').replace('register', 'nondeterministic-register')
    const history = parseHistory(file)
    return check(history, modelOf(history)).outcome
  }

  test('starts in its initial state', () => {
    expect(outcomeOf('"op":"get-all","result":[7]')).toBe('linearizable')
  })

  test('gives up on too many subsets', () => {
    // `put-any` stores some subset of its values, and the checker has to consider each one. Thirty values have about a
    // billion subsets.
    const values = Array.from({ length: 30 }, (_, i) => i)

    expect(outcomeOf(`"op":"put-any","value":${JSON.stringify(values)}`)).toBe('unknown')
  })
})
