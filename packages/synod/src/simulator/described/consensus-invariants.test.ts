import { describe, expect, test } from 'vitest'
import { encodeUtf8, type Invariant } from '../../core/index.ts'
import {
  agreement,
  integrity,
  jsonCommand,
  validity,
  type Decision,
  type Json,
  type ParticipantNode,
} from '../index.ts'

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

  /** Decides a value at an index of the log. Undefined stands for a no-op. Returns this node. */
  decide(value: Json | undefined, { index = 1 } = {}): this {
    const command = value === undefined ? undefined : jsonCommand(value)
    this.decided.push({ index, term: 0, command, incarnation: this.incarnation })
    return this
  }

  /** Decides bytes that are not JSON. Returns this node. */
  decideBytes(bytes: Uint8Array): this {
    const command = { origin: '', sequence: 0, checksum: 7, bytes }
    this.decided.push({ index: 1, term: 0, command, incarnation: this.incarnation })
    return this
  }
}

/** Returns a function that checks a node after an event. It returns the text of a violation, or undefined. */
function checker(invariant: Invariant<ParticipantNode<unknown>>, currentNodes: FakeNode[]) {
  const check = invariant.watch()
  return (node: FakeNode) => check(node, currentNodes)
}

describe('agreement', () => {
  test('holds if all nodes decide the same value at each index', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    const check = checker(agreement, [a, b])

    expect(check(a.decide('x'))).toBeUndefined()
    expect(check(b.decide('x'))).toBeUndefined()
    expect(check(b.decide('y', { index: 2 }))).toBeUndefined()
    expect(check(a.decide('y', { index: 2 }))).toBeUndefined()
  })

  test.each([
    { title: 'a different value', value: 'y', violation: 'a decided "x", and b decided "y"' },
    {
      title: 'a no-op in place of a value',
      value: undefined,
      violation: 'a decided "x", and b decided the default (a no-op)',
    },
  ])('is violated by $title', ({ value, violation }) => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    const check = checker(agreement, [a, b])
    check(a.decide('x'))

    expect(check(b.decide(value))).toBe(violation)
  })

  test('shows plain text as text, and other bytes by their length', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    const check = checker(agreement, [a, b])
    check(a.decideBytes(encodeUtf8('红 red')))

    expect(check(b.decideBytes(Uint8Array.of(0, 255)))).toBe(
      'a decided "红 red", and b decided 2 bytes with checksum 7',
    )
  })

  test('includes the decisions of nodes that have since crashed', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    // Only b is among the current nodes.
    const check = checker(agreement, [b])
    check(a.decide('x'))

    expect(check(b.decide('y'))).toBe('a decided "x", and b decided "y"')
  })
})

describe('integrity', () => {
  test('is violated by deciding twice without a restart, even the same value', () => {
    const a = new FakeNode('a')
    const check = checker(integrity, [a])

    a.decide('x')
    a.decide('x')

    expect(check(a)).toBe('a decided twice without a restart')
  })

  test('allows only the same decision after a restart', () => {
    const a = new FakeNode('a')
    const check = checker(integrity, [a])
    expect(check(a.decide('x'))).toBeUndefined()

    a.incarnation++
    expect(check(a.decide('x'))).toBeUndefined()

    a.incarnation++
    expect(check(a.decide('y'))).toBe('a decided "x", and after a restart "y"')
  })
})

describe('validity', () => {
  test('holds for a value that a client proposed to any node, and for a no-op', () => {
    const a = new FakeNode('a')
    const b = new FakeNode('b')
    const check = checker(validity, [a, b])
    a.inputs.push({ method: 'propose', argument: { color: 'red' } })

    expect(check(b.decide({ color: 'red' }))).toBeUndefined()
    expect(check(b.decide(undefined, { index: 2 }))).toBeUndefined()
  })

  test.each(['red', '7', 'two\nlines'])('holds for the proposed string %j if it is decided as plain text', (text) => {
    const a = new FakeNode('a')
    const check = checker(validity, [a])
    a.inputs.push({ method: 'propose', argument: text })

    expect(check(a.decideBytes(encodeUtf8(text)))).toBeUndefined()
  })

  test('is violated by a value that nobody proposed', () => {
    const a = new FakeNode('a')
    const check = checker(validity, [a])
    a.inputs.push({ method: 'propose', argument: 'x' })

    expect(check(a.decide('z', { index: 3 }))).toBe('a decided "z" at 3, which no process proposed')
  })
})
