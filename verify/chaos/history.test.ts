import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  type Request,
  type Change,
  check,
  type Guard,
  type Operation,
  type Outcome,
  type Revision,
  type Version,
} from './history.ts'

// Tests the checker of the chaos runs. Each test writes a small history with a `Recorder`, usually adds one defect, and
// compares the names of the rules that the checker reports.

/** A correct store that records its clients' operations. */
class Recorder {
  readonly operations: Operation[] = []
  readonly history: Revision[] = []
  readonly state = new Map<string, Version>()
  revision = 1
  clock = 0

  /** Applies the changes as one revision. */
  apply(changes: readonly Change[]): void {
    const revision = this.revision + 1
    const puts: Version[] = []
    const deleted: string[] = []
    for (const { key, value } of changes) {
      const before = this.state.get(key)
      if (value === undefined) {
        if (before !== undefined) deleted.push(key)
        this.state.delete(key)
      } else {
        const version = (before?.version ?? 0) + 1
        const put = { key, value, createRevision: before?.createRevision ?? revision, modRevision: revision, version }
        puts.push(put)
        this.state.set(key, put)
      }
    }
    if (puts.length + deleted.length === 0) return
    this.history.push({ revision, puts, deleted })
    this.revision = revision
  }

  /** Records an operation with any outcome, without applying it. */
  record(request: Request, outcome: Outcome, invoked: number = this.clock++): void {
    this.operations.push({ client: 1, request, invoked, completed: this.clock++, outcome })
  }

  put(key: string, value: string, guard?: Guard): void {
    const invoked = this.clock++
    const changes = [{ key, value }]
    this.apply(changes)
    this.record(write(changes, guard), ok(this.revision, true), invoked)
  }

  remove(key: string): void {
    const invoked = this.clock++
    const existed = this.state.has(key)
    this.apply([{ key, value: undefined }])
    this.record({ type: 'delete', key }, ok(this.revision, existed), invoked)
  }

  read(...keys: string[]): void {
    const invoked = this.clock++
    const found = keys.flatMap((key) => this.state.get(key) ?? [])
    this.record({ type: 'read', keys, serializable: false }, ok(this.revision, false, found), invoked)
  }

  /** The names of the violated rules. */
  rules(): string[] {
    return check(this.operations, this.history).map(({ rule }) => rule)
  }
}

function write(changes: readonly Change[], guard?: Guard): Request {
  return guard === undefined ? { type: 'write', changes } : { type: 'write', changes, guard }
}

function ok(revision: number, changed: boolean, found: readonly Version[] = []): Outcome {
  return { type: 'ok', revision, changed, found }
}

const unknown: Outcome = { type: 'unknown', reason: 'timeout' }
const rejected: Outcome = { type: 'rejected', reason: 'no leader' }

/** a = 1 at revision 2, b = 2 at revision 3. */
function twoPuts(): Recorder {
  const run = new Recorder()
  run.put('a', '1')
  run.put('b', '2')
  return run
}

describe('a valid history', () => {
  test('has no violations for any sequence of operations', () => {
    const kinds = fc.constantFrom(
      'put',
      'delete',
      'read',
      'rejected write',
      'unknown write',
      'unknown delete',
      'guard holds',
      'guard fails',
    )
    const step = fc.record({ kind: kinds, key: fc.constantFrom('a', 'b', 'c'), applied: fc.boolean() })

    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const run = new Recorder()
        for (const [index, { kind, key, applied }] of steps.entries()) {
          const changes = [
            { key, value: `v${index}` },
            { key: 'other', value: index % 2 === 0 ? undefined : `w${index}` },
          ]
          if (kind === 'put') run.put(key, `v${index}`)
          else if (kind === 'delete') run.remove(key)
          else if (kind === 'read') run.read('a', 'b', 'c')
          else if (kind === 'rejected write') run.record(write(changes), rejected)
          else if (kind === 'unknown write') {
            run.record(write(changes), unknown)
            if (applied) run.apply(changes)
          } else if (kind === 'unknown delete') {
            run.record({ type: 'delete', key }, unknown)
            if (applied) run.apply([{ key, value: undefined }])
          } else if (kind === 'guard holds') {
            run.put(key, `v${index}`, { key, modRevision: run.state.get(key)?.modRevision ?? 0 })
          } else {
            const found = [...run.state.values()].filter((version) => version.key === key)
            run.record(write(changes, { key, modRevision: 999 }), ok(run.revision, false, found))
          }
        }

        expect(check(run.operations, run.history)).toEqual([])
      }),
      { numRuns: 200 },
    )
  })

  test('may acknowledge concurrent writes in any order', () => {
    const run = new Recorder()
    run.apply([{ key: 'a', value: 'first' }])
    run.apply([{ key: 'a', value: 'second' }])
    run.operations.push(
      { client: 1, request: write([{ key: 'a', value: 'second' }]), invoked: 0, completed: 2, outcome: ok(3, true) },
      { client: 2, request: write([{ key: 'a', value: 'first' }]), invoked: 1, completed: 3, outcome: ok(2, true) },
    )

    expect(run.rules()).toEqual([])
  })

  test('may return stale data to a serializable read, and a requested past revision to any read', () => {
    const run = twoPuts()
    const firstVersion = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1 }
    run.record({ type: 'read', keys: ['a', 'b'], serializable: true }, ok(2, false, [firstVersion]))
    run.record({ type: 'read', keys: ['a', 'b'], serializable: false, at: 2 }, ok(3, false, [firstVersion]))

    expect(run.rules()).toEqual([])
  })
})

describe('a violation is reported if', () => {
  test('an acknowledged write is missing', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: 'lost' }]), ok(3, true))

    expect(run.rules()).toContain('an acknowledged write is never lost')
  })

  test('the last acknowledged write is missing, and its revision with it', () => {
    const run = twoPuts()
    run.history.pop()

    expect(run.rules()).toEqual(['an acknowledged revision is never lost'])
  })

  test('an acknowledged write is not at the revision in its response', () => {
    const run = twoPuts()
    run.apply([{ key: 'a', value: 'moved' }])
    run.record(write([{ key: 'a', value: 'moved' }]), ok(5, true))
    run.apply([{ key: 'c', value: 'between' }])
    run.record(write([{ key: 'c', value: 'between' }]), unknown)

    expect(run.rules()).toContain('an acknowledged write is never lost')
  })

  test('a read misses a write that was acknowledged before it began', () => {
    const run = twoPuts()
    const stale = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1 }
    run.record({ type: 'read', keys: ['a'], serializable: false }, ok(2, false, [stale]))

    expect(run.rules()).toEqual(['a read is never stale'])
  })

  test('a read returns older data than an earlier read', () => {
    const run = new Recorder()
    run.record(write([{ key: 'a', value: '1' }]), unknown)
    run.apply([{ key: 'a', value: '1' }])
    run.read('a')
    run.record({ type: 'read', keys: ['a'], serializable: false }, ok(1, false))

    expect(run.rules()).toEqual(['a read is never stale'])
  })

  test.each([
    ['a wrong value', { value: '9' }],
    ['a wrong mod revision', { modRevision: 3 }],
    ['a wrong create revision', { createRevision: 1 }],
    ['a wrong version', { version: 2 }],
  ])('a read returns %s', (_what, wrong) => {
    const run = twoPuts()
    const shown = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1, ...wrong }
    run.record({ type: 'read', keys: ['a'], serializable: true }, ok(3, false, [shown]))

    expect(run.rules()).toEqual(['a read is exact at its revision'])
  })

  test('a read omits a key, or returns one that was not requested', () => {
    const run = twoPuts()
    run.record({ type: 'read', keys: ['a'], serializable: false }, ok(3, false))
    run.record({ type: 'read', keys: [], serializable: false }, ok(3, false, [...run.state.values()].slice(0, 1)))

    expect(run.rules()).toEqual(['a read is exact at its revision', 'a read is exact at its revision'])
  })

  test('a write is applied twice', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: 'again' }]), unknown)
    run.apply([{ key: 'a', value: 'again' }])
    run.apply([{ key: 'a', value: 'again' }])

    const violations = check(run.operations, run.history)
    expect(violations.map(({ rule }) => rule)).toContain('a write is applied at most once')
    expect(violations[0]?.operations).toEqual([run.operations[2]])
  })

  test('an unknown deletion is applied twice', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'a' }, unknown)
    run.apply([{ key: 'a', value: undefined }])
    run.put('a', '3')
    run.apply([{ key: 'a', value: undefined }])

    expect(run.rules()).toEqual(['every change was requested'])
  })

  test('two writes are acknowledged at the same revision', () => {
    const run = twoPuts()
    run.record(write([{ key: 'b', value: '2' }]), ok(3, true), 2)

    expect(run.rules()).toContain('a revision belongs to one write')
  })

  test('a write is acknowledged at a revision that existed before it began', () => {
    const run = twoPuts()
    const [first] = run.operations
    if (first === undefined) throw new Error('nothing was recorded')
    run.operations[0] = { ...first, invoked: 90, completed: 91 }

    expect(run.rules()).toEqual(['revisions respect real time'])
  })

  test('an unknown write is ordered before a write that completed before it began', () => {
    const run = new Recorder()
    run.apply([{ key: 'a', value: 'early' }])
    run.put('b', '2')
    run.record(write([{ key: 'a', value: 'early' }]), unknown)

    expect(run.rules()).toEqual(['revisions respect real time'])
  })

  test('an unknown deletion is ordered before a write that completed before it began', () => {
    const run = twoPuts()
    run.apply([{ key: 'a', value: undefined }])
    run.put('b', '3')
    run.record({ type: 'delete', key: 'a' }, unknown)

    expect(run.rules()).toEqual(['every change was requested'])
  })

  test('a rejected write is applied', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: 'refused' }]), rejected)
    run.apply([{ key: 'a', value: 'refused' }])

    expect(run.rules()).toEqual(['a rejected write is never applied'])
  })

  test('a rejected deletion is applied', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'a' }, rejected)
    run.apply([{ key: 'a', value: undefined }])

    expect(run.rules()).toEqual(['every change was requested'])
  })

  test('an acknowledged deletion deleted nothing', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'c' }, ok(3, true))

    expect(run.rules()).toContain('a write is applied atomically')
  })

  test('a deletion reports that an existing key was absent', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'a' }, ok(3, false))

    expect(run.rules()).toEqual(['a read is exact at its revision'])
  })

  test.each([
    ['an acknowledged', ok(2, true)],
    ['an unknown', unknown],
  ])('%s write is partly applied', (_what, outcome) => {
    const run = new Recorder()
    run.apply([{ key: 'a', value: '1' }])
    run.record(
      write([
        { key: 'a', value: '1' },
        { key: 'b', value: '2' },
      ]),
      outcome,
      0,
    )

    expect(run.rules()).toEqual(['a write is applied atomically'])
  })

  test('a comparison has the wrong result', () => {
    const run = twoPuts()
    run.put('c', '3', { key: 'a', modRevision: 7 })
    run.record(
      write([{ key: 'c', value: '4' }], { key: 'a', modRevision: 2 }),
      ok(4, false, [...run.state.values()].slice(0, 1)),
    )

    expect(run.rules()).toEqual(['a comparison has the correct result', 'a comparison has the correct result'])
  })

  test('a write without a condition changed nothing', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: '9' }]), ok(3, false))

    expect(run.rules()).toEqual(['a comparison has the correct result'])
  })

  test('the history has a gap', () => {
    const run = twoPuts()
    run.history.shift()

    expect(run.rules()).toContain('the history is consistent')
  })

  test('the history has an empty revision', () => {
    const run = twoPuts()
    run.history.push({ revision: 4, puts: [], deleted: [] })

    expect(run.rules()).toContain('the history is consistent')
  })

  test('the history has a wrong version', () => {
    const run = new Recorder()
    run.put('a', '1')
    run.history[0] = {
      revision: 2,
      deleted: [],
      puts: [{ key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 2 }],
    }

    expect(run.rules()).toContain('the history is consistent')
  })

  test('the history has a change that no operation asked for', () => {
    const run = twoPuts()
    run.apply([{ key: 'a', value: 'from nowhere' }])

    expect(run.rules()).toEqual(['every change was requested'])
  })
})
