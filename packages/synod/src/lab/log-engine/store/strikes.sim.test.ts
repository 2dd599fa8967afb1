import { expect, test } from 'vitest'
import { multiPaxos, planWithStrike, raft, runWithLog } from '../../../../test/fixtures/log-engine/strike-runs.ts'
import { beginRun } from '../../../simulator/index.ts'
import type { Step } from '../../../simulator/index.ts'
import { checkNames } from '../checks/store-checks.ts'

// The steps of a strike do what they say. Each test is a run of the members a, b and c, with one strike that begins at
// 2000 ms and no other fault.
//
// A strike is a script of faults, whose steps run in order. A step may first wait for a moment such as a vote (`on`),
// at a certain member (`of`), or for a delay (`after`). Its effect lasts `for` some time. Times are in milliseconds.
//
// A step names members by their roles:
// - `frail` is the member whose disk may be damaged. Here it is c.
// - `follower` is a member that is neither `frail` nor the first leader. It is the same one throughout the strike.
// - `actor` is the member at which the latest moment happened.

test.each([raft, multiPaxos])(
  '$name: a voter loses the vote that it has just synced, notices that, and is repaired',
  (subject) => {
    const plan = planWithStrike(subject, [
      // The transfer causes an election. Once c has synced its vote, it crashes, and its journal loses that one sync.
      { type: 'transfer', target: 'follower' },
      { on: 'vote', of: 'frail', type: 'truncation', syncs: 1, for: 10 },
      // Clients keep the cluster busy during the repair, and read from every member after it.
      { on: 'repairBegan', type: 'requests', target: 'leader', count: 3, every: 100 },
      { on: 'repaired', type: 'reads', for: 100 },
    ])

    const { outcome } = runWithLog(subject, plan)

    expect(outcome.violation).toBeUndefined()
    // `fired` counts the faults that took effect, and the moments for which the strike has waited successfully.
    expect(Object.fromEntries(outcome.fired)).toMatchObject({ truncation: 1, 'strike: repaired': 1 })
  },
)

test('a fault hits the member at which its moment happened', () => {
  const plan = planWithStrike(raft, [
    { type: 'transfer', target: 'follower' },
    { on: 'elected', type: 'crash', target: 'actor', for: 10 },
  ])

  const { lines } = runWithLog(raft, plan)

  const [transfer, crash] = lines.filter((line) => line.startsWith('strike: '))
  expect(transfer).toMatch(/^strike: leadership is transferred to [ab]$/)
  // The line ends with the one-letter name of the new leader.
  const newLeader = transfer?.at(-1)
  expect(crash).toBe(`strike: crash of ${newLeader}, for 10 ms`)
})

/** Returns how many of a strike's requests succeed within its first 500 ms, from 2000 to 2500 ms. */
function successfulRequests(steps: readonly Step[]): number {
  let count = 0
  const observer = {
    ended(_request: unknown, response: string): void {
      if (response === 'ok') count++
    },
  }

  const run = beginRun(raft, planWithStrike(raft, steps), {}, observer)
  run.advance(2500)
  return count
}

/** Three client requests to the leader, one millisecond apart. */
const requests: Step = { type: 'requests', target: 'leader', count: 3, every: 1 }

test('held messages arrive when they are released', () => {
  // All messages to the leader are held back, for longer than the run lasts. No copy of them arrives on time.
  const hold: Step = { type: 'hold', group: ['leader'], direction: 'in', window: 9000, copies: false, for: 9000 }

  expect(successfulRequests([hold, requests])).toBe(0)
  expect(successfulRequests([hold, requests, { after: 300, type: 'release' }])).toBe(3)
})

// Members drop such reports when a peer reconnects, and a repair relies on that.
test.each([raft, multiPaxos])("$name: a held repair report does not reach the member's next process", (subject) => {
  const plan = planWithStrike(subject, [
    // c loses records, and asks for reports, which are held.
    { type: 'hold', group: ['frail'], direction: 'in', window: 3000, copies: false, for: 3000 },
    { type: 'truncation', syncs: 2, for: 10 },
    // An election makes the reports outdated.
    { after: 1200, type: 'transfer', target: 'follower' },
    // c restarts. Its new requests are held, so the only reports on their way are those for its last process.
    { after: 300, type: 'crash', target: 'frail', for: 10 },
    { type: 'hold', group: ['frail'], direction: 'out', window: 3000, copies: false, for: 3000 },
    { after: 300, type: 'release' },
  ])

  const { outcome } = runWithLog(subject, plan)

  expect(outcome.violation).toBeUndefined()
  expect(outcome.checks?.get('a forgotten vote elects nobody')).toBe(true)
})

test('a blocked state machine applies commands only once it continues', () => {
  const stall = { type: 'stalledApply', target: 'leader' } as const

  expect(successfulRequests([{ ...stall, for: 9000 }, requests])).toBeLessThan(3)
  expect(successfulRequests([{ ...stall, for: 300 }, requests])).toBe(3)
})

test('a `reads` step sends reads to the members when a write is acknowledged', () => {
  const writes = [{ at: 2100, client: 'client1', node: 'a', operation: { type: 'put', key: 'k', value: '1' } }]
  const plan = { ...planWithStrike(raft, [{ type: 'reads', for: 1000 }]), operations: writes }

  const { outcome } = runWithLog(raft, plan)

  // `checks` says which checks had something to verify. This one has only if reads were served.
  expect(outcome.checks?.get(checkNames.readQuorum)).toBe(true)
})

test('a reverted member that has worked with other peers halts when it meets its only witness', () => {
  const plan = planWithStrike(raft, [
    // c talks only to `follower` while its disk is copied, and for a while after. So `follower` is the only "witness"
    // of what c has written since the copy. The revert then restarts c on the copy.
    { type: 'partition', group: ['frail'], direction: 'both', except: 'follower', resets: false, for: 800 },
    { type: 'copy', for: 1 },
    { after: 800, type: 'revert', for: 1 },
    // After the revert, c works with the other peer, and cannot reach the witness for a second.
    { type: 'partition', group: ['frail'], direction: 'both', only: 'follower', resets: false, for: 1000 },
    { type: 'requests', target: 'leader', count: 10, every: 20 },
  ])

  const { outcome, lines } = runWithLog(raft, plan)

  expect(outcome.violation).toBeUndefined()
  expect(outcome.checks?.get(checkNames.reverts)).toBe(true)
  expect(lines).toContainEqual(expect.stringMatching(/^c: halted: the data directory is an older copy/))
})

test('an admin operation that waits for a strike is submitted only by its step', () => {
  const operation = { type: 'demote', of: ['c'] }
  const errands = [{ at: 1000, nodes: ['a'], awaitsStrike: true, type: 'demote', newcomers: [], operation }]
  const run = (steps: readonly Step[]) => runWithLog(raft, { ...planWithStrike(raft, steps), errands }).outcome

  const withStep = run([
    { after: 1000, type: 'admin', target: 'leader' },
    { on: 'changeLogged', type: 'heal' },
  ])
  const withoutStep = run([{ type: 'heal' }])

  expect(Object.fromEntries(withStep.fired)).toMatchObject({ demote: 1, 'strike: changeLogged': 1 })
  expect(withoutStep.fired.has('demote')).toBe(false)
})

test.each([
  { fill: 'minority', elections: 1 },
  { fill: 'majority', elections: undefined },
] as const)('a leader that is cut off with a $fill is replaced only if that is no quorum', ({ fill, elections }) => {
  const plan = planWithStrike(raft, [
    { type: 'partition', group: ['leader'], fill, direction: 'both', resets: true, for: 3500 },
    { on: 'elected', type: 'heal' },
  ])

  const { outcome } = runWithLog(raft, plan)

  expect(outcome.fired.get('strike: elected')).toBe(elections)
})
