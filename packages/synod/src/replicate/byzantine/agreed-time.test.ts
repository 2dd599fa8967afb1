import { expect, test } from 'vitest'
import { FilteredLog, openSession, votersWith } from '../../../test/fixtures/replicate/filtered-log.ts'
import { bytesAt, commandWith } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { assert, present } from '../../core/index.ts'
import { clockMax, MachineCode, type CommandContext, type Operation } from '../../machine/index.ts'
import type { CommandKey } from '../../machine/system/keys.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { featuresOf } from '../upgrade/features.ts'

// Goal: from level 3, a Byzantine member cannot set the cluster's time. Method: append entries to a machine behind the
// filter. Of the voters a to d, d is faulty. Each entry begins with its proposer's clock, which is its _report_.

/** Its state lists the times that its commands have seen. */
const machine = versioned({
  version: 1,
  initial: (): number[] => [],
  apply: (times: number[], _: unknown, { now }: CommandContext) => [...times, now],
})
const code = new MachineCode(machine)
const features = featuresOf(code, { versions: [1], runtime: 'Node.js', keyRetention: 1, consentedLevel: 3 })
const hour = 3_600_000

class TimedLog extends FilteredLog {
  private sequence = 0

  /** Starts a new cluster at this level, in which d has session 1. d proposes its first version with `startTime`. */
  constructor(level: number, startTime = 0) {
    super(machine)
    this.membership = votersWith({ a: features, b: features, c: features, d: features })
    this.append('a', bytesAt(0, { type: 'raise', level: 2 }))
    this.append('a', bytesAt(2, { type: 'raise', level }))

    const kind = present(code.kinds.get(1), 'version 1 has a kind')
    this.append('d', bytesAt(level, { type: 'upgrade', version: 1, time: startTime, kind }), openSession('d'))
  }

  get time(): number {
    return this.machine.state.clock
  }

  /** Appends one entry for each of these members, with its clock and the operations. */
  report(clocks: Readonly<Record<string, number>>, ...operations: Operation[]): void {
    for (const [member, time] of Object.entries(clocks)) {
      const entry: Operation[] = [{ type: 'inputs', time, seed: '' }, ...operations]
      const bytes = entry.map((operation) => bytesAt(this.machine.state.level, operation))
      const verdict = this.append(member, ...bytes)
      assert(verdict === 'admitted', 'the filter admits the entry')
    }
  }

  /** Lets d propose a command, and give this time wherever it can. */
  commandAt(time: number, key?: Omit<CommandKey, 'time'>): void {
    const fields = { text: '0', sequence: ++this.sequence, isStrict: true, time, key: key && { ...key, time } }
    this.report({ d: time }, commandWith(fields))
  }

  setVoters(...voters: string[]): void {
    this.membership = { ...present(this.membership, 'the log has a membership'), voters }
  }

  /** Returns another member's log, which has this one's state from a snapshot. */
  copy(source = this.machine.snapshot()): TimedLog {
    const copy = new TimedLog(2)
    const sink = copy.machine.install()
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
    sink.finish()
    return copy
  }
}

test('a command gets the second highest report of four voters, whatever its proposer claims', () => {
  const log = new TimedLog(3)
  log.report({ a: 100, b: 110, c: 120 })

  log.commandAt(0)
  log.commandAt(clockMax)

  expect(log.state).toEqual([110, 120])
})

test('the first version does not set the time', () => {
  expect(new TimedLog(3, clockMax).time).toBe(0)
})

test('with seven voters, two cannot advance the time', () => {
  const log = new TimedLog(3)
  log.setVoters(...'abcdefg'.split(''))

  log.report({ a: 100, f: clockMax, g: clockMax })

  expect(log.time).toBe(100)
})

test('the time pauses while the clocks have stepped back', () => {
  const log = new TimedLog(3)
  log.report({ a: 100, b: 100 })

  log.report({ a: 50, b: 50, c: 50 })
  expect(log.time).toBe(100)

  log.report({ a: 101, b: 101 })
  expect(log.time).toBe(101)
})

test('a clock that was corrected no longer counts as ahead', () => {
  const log = new TimedLog(3)
  log.report({ a: clockMax })
  log.report({ a: 100 })

  log.report({ d: clockMax })

  expect(log.time).toBe(100)
})

test('the reports of a learner and of a removed voter do not count', () => {
  const log = new TimedLog(3)
  log.report({ a: 100, b: 100, d: clockMax, e: clockMax })
  expect(log.time).toBe(100)

  log.setVoters('a', 'b', 'c', 'e')
  log.report({ e: clockMax })

  expect(log.time).toBe(100)
})

test('a false time does not expire an idempotency key', () => {
  const log = new TimedLog(3)
  const key = { name: 'key', fingerprint: 1, retention: hour }
  log.report({ a: 100, b: 100 }, { type: 'retainKeys', retention: hour, time: 100 })

  log.commandAt(100, key)
  log.commandAt(clockMax, key)

  expect(log.state).toEqual([100])
})

test('a snapshot keeps the time and the reports, and a backup has neither', () => {
  const log = new TimedLog(3)
  log.report({ a: 100, b: 200 })

  const copy = log.copy()
  const restored = log.copy(log.machine.backup())
  expect([copy.time, restored.time]).toEqual([100, 0])

  for (const other of [copy, restored]) other.report({ c: 300 })
  expect([copy.time, restored.time]).toEqual([200, 0])
})

test('below level 3, a command has its proposer’s time, and a snapshot has no reports', () => {
  const log = new TimedLog(2)
  log.report({ a: 100, b: 100, c: 100 })

  log.commandAt(clockMax)

  expect(log.state).toEqual([clockMax])
  expect(log.machine.state.headWith([], [])).not.toHaveProperty('agreedTime')
})

test.each([
  { inherited: 'far ahead is set back', before: clockMax, after: hour },
  { inherited: 'slightly ahead is kept', before: hour + 5000, after: hour + 5000 },
  { inherited: 'behind advances', before: 100, after: hour },
])('after the raise to level 3, a time that is $inherited', ({ before, after }) => {
  const original = new TimedLog(2)
  original.commandAt(before)
  original.report({ a: hour }, { type: 'raise', level: 3 })
  const log = original.copy()

  // The second highest of these two reports is d's, and must not set the time back.
  log.report({ a: hour, d: 0 })
  expect(log.time).toBe(before)

  log.report({ b: hour })
  expect(log.time).toBe(after)

  // The time is set back only once.
  log.report({ a: 0, b: 0, c: 0 })
  expect(log.time).toBe(after)
})
