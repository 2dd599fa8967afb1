import { describe, expect, test } from 'vitest'
import type { Invariant } from '../core/index.ts'
import { agreement, integrity, jsonCommand, validity, type Decision, type Json, type ParticipantNode } from './index.ts'

// Goal: each consensus invariant reports exactly the violations of its property. Method: one decision at a time.

/** A node as the invariants see it. Its `incarnation` counts its starts. */
class FakeNode implements ParticipantNode<undefined> {
  readonly id: string
  readonly state = undefined
  readonly durable = undefined
  incarnation = 1
  readonly decided: Decision[] = []
  readonly inputs: { method: string; argument: Json }[] = []

  constructor(id: string) {
    this.id = id
  }

  /** Decides a value at an index of the log. Undefined stands for a no-op. */
  decide(value: Json | undefined, index = 1): this {
    const command = value === undefined ? undefined : jsonCommand(value)
    this.decided.push({ index, term: 0, command, incarnation: this.incarnation })
    return this
  }
}

/** Returns what the invariant reports after each step: a violation's text, or undefined. A step returns its node. */
function reportsOf(
  invariant: Invariant<ParticipantNode<unknown>>,
  nodes: FakeNode[],
  steps: (() => FakeNode)[],
): unknown[] {
  const watch = invariant.watch()
  return steps.map((step) => watch(step(), nodes))
}

describe('agreement', () => {
  test('holds if all nodes decide the same value at each index', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    const steps = [() => a.decide('x'), () => b.decide('x'), () => b.decide('y', 2), () => a.decide('y', 2)]

    expect(reportsOf(agreement, [a, b], steps)).toEqual([undefined, undefined, undefined, undefined])
  })

  test('is violated by a different value, or by a no-op in place of a value', () => {
    for (const other of ['y', undefined]) {
      const a = new FakeNode('a')
      const b = new FakeNode('b')

      const [, violation] = reportsOf(agreement, [a, b], [() => a.decide('x'), () => b.decide(other)])

      expect(violation).toBe(`a decided "x", and b decided ${other === undefined ? 'a no-op' : '"y"'}`)
    }
  })

  test('includes the decisions of nodes that have since crashed', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')

    // Only b is among the current nodes.
    const [, violation] = reportsOf(agreement, [b], [() => a.decide('x'), () => b.decide('y')])

    expect(violation).toBe('a decided "x", and b decided "y"')
  })
})

describe('integrity', () => {
  test('is violated by deciding twice without a restart, even the same value', () => {
    const a = new FakeNode('a')

    expect(reportsOf(integrity, [a], [() => a.decide('x').decide('x')])).toEqual(['a decided twice without a restart'])
  })

  test('allows only the same decision after a restart', () => {
    const a = new FakeNode('a')
    const restartAndDecide = (value: Json) => () => {
      a.incarnation++
      return a.decide(value)
    }

    expect(reportsOf(integrity, [a], [() => a.decide('x'), restartAndDecide('x'), restartAndDecide('y')])).toEqual([
      undefined,
      undefined,
      'a decided "x", and after a restart "y"',
    ])
  })
})

describe('validity', () => {
  test('holds for a value that a client proposed, whichever node decides it', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    a.inputs.push({ method: 'propose', argument: { color: 'red' } })
    const steps = [() => b.decide({ color: 'red' }), () => b.decide(undefined, 2)]

    expect(reportsOf(validity, [a, b], steps)).toEqual([undefined, undefined])
  })

  test('is violated by a value that nobody proposed', () => {
    const a = new FakeNode('a')
    a.inputs.push({ method: 'propose', argument: 'x' })

    expect(reportsOf(validity, [a], [() => a.decide('z', 3)])).toEqual([
      'a decided "z" at 3, which no process proposed',
    ])
  })
})
