import { expect, test } from 'vitest'
import type { Revision } from './history.ts'
import { checkFence } from './lock-holders.ts'

// The check must detect a fenced write by any client other than the lock holder. A client queues for the lock by
// creating a key under `chaos/lock/`, and the oldest such key holds it. A fenced write names its client's key.

interface Step {
  readonly client: string
  readonly action: 'queues' | 'writes' | 'releases'
}

const queues = (client: string): Step => ({ client, action: 'queues' })
const writes = (client: string): Step => ({ client, action: 'writes' })
const releases = (client: string): Step => ({ client, action: 'releases' })

/** An empty store is at revision 1. */
const firstRevision = 2

/** The store's history, with one revision for each step. */
function historyOf(steps: readonly Step[]): Revision[] {
  return steps.map(({ client, action }, i) => {
    const revision = firstRevision + i
    const lockKey = `chaos/lock/${client}`
    if (action === 'releases') return { revision, puts: [], deleted: [lockKey] }

    const put = action === 'queues' ? { key: lockKey, value: '' } : { key: 'chaos/fenced', value: `${lockKey} 1` }
    return { revision, puts: [{ ...put, createRevision: revision, modRevision: revision, version: 1 }], deleted: [] }
  })
}

test.each([
  { what: 'in turn', steps: [queues('b'), queues('a'), writes('b'), releases('b'), writes('a')], violations: [] },
  {
    what: 'too early',
    steps: [queues('b'), queues('a'), writes('a')],
    violations: ['chaos/lock/a wrote at revision 4, but the lock holder was chaos/lock/b'],
  },
  {
    what: 'too late',
    steps: [queues('b'), releases('b'), writes('b')],
    violations: ['chaos/lock/b wrote at revision 4, but the lock holder was undefined'],
  },
])('holders write $what', ({ steps, violations }) => {
  expect(checkFence(historyOf(steps))).toEqual(violations)
})
