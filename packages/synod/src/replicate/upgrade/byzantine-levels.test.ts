import { expect, test } from 'vitest'
import { adder, encoded, FilteredLog, votersWith } from '../../../test/fixtures/replicate/filtered-log.ts'
import { bytesAt } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { MachineCode, newestLevel, reservedVersion } from '../../machine/index.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { featuresOf } from './features.ts'
import { kindFeature, versionsFeature } from './versions.ts'

// The cluster's _level_ says which of Synod's formats and rules are in force. Raising it finalizes an upgrade of Synod,
// and needs the support of all voters and the consent of most. The `ByzantineFilter` skips any other raise.
//
// A `FilteredLog` is a state machine behind that filter. `log.append(member, bytes)` applies an entry that this member
// has proposed, and returns 'admitted' or 'skipped'. `encoded` encodes an operation in the format of level 1, and
// `bytesAt` in that of the given level. Each voter publishes its support and consent as strings, called _features_.

const machineCode = new MachineCode(adder)
/** Settings that `featuresOf` requires, but that are the same for all voters here. */
const otherSettings = { versions: [0], runtime: 'Node.js', keyRetention: 1 }

// The features that five kinds of voter publish:

/** Consents to every level. Releases up to 0.5.0 also published the kind for level 1, as old logs show. */
const upgraded = [
  ...featuresOf(machineCode, { ...otherSettings, consentedLevel: newestLevel }),
  kindFeature("newer Synod release's", [reservedVersion]),
]
/** Its operator withholds consent. */
const holding = featuresOf(machineCode, { ...otherSettings, consentedLevel: 0 })
/** Its operator withholds consent, but the cluster has yet to reach level 3. */
const holdingAboveLevel3 = featuresOf(machineCode, { ...otherSettings, consentedLevel: 3 })
/** Runs an earlier release, which supports only level 0. */
const supportsLevel0 = ['strict', versionsFeature([0])]
/** Runs the early build that supports level 1, and does not name its level among its features. */
const supportsLevel1 = upgraded.filter((feature) => !feature.startsWith('level:'))

/** Returns the level after a raise from level 0. The voters a to d are `upgraded`, except for those in `others`. */
function levelAfterRaiseTo(level: number, others: Record<string, string[]>): number {
  const log = new FilteredLog()
  log.membership = votersWith({ a: upgraded, b: upgraded, c: upgraded, d: upgraded, ...others })

  log.append('a', encoded({ type: 'raise', level }))
  return log.machine.state.level
}

test.each([1, 2])('a Byzantine member cannot finalize level %i while two of four voters hold it', (level) => {
  expect(levelAfterRaiseTo(level, { c: holding, d: holding })).toBe(0)
  expect(levelAfterRaiseTo(level, { d: holding })).toBe(level)
})

test.each([1, 2])('a Byzantine member cannot finalize level %i after a voter’s rollback to level 0', (level) => {
  expect(levelAfterRaiseTo(level, { d: supportsLevel0 })).toBe(0)
})

test('a Byzantine member cannot raise the level beyond what a voter supports', () => {
  expect(levelAfterRaiseTo(1, { d: supportsLevel1 })).toBe(1)
  expect(levelAfterRaiseTo(2, { d: supportsLevel1 })).toBe(0)
})

test('a Byzantine member cannot use the consent to level 3 for a higher level', () => {
  const log = new FilteredLog()
  log.membership = votersWith({ a: holdingAboveLevel3, b: holdingAboveLevel3, c: holdingAboveLevel3, d: upgraded })
  log.append('d', encoded({ type: 'raise', level: 2 }))

  expect(log.append('d', bytesAt(2, { type: 'raise', level: newestLevel }))).toBe('skipped')
  expect(log.append('d', bytesAt(2, { type: 'raise', level: 3 }))).toBe('admitted')
})

test('a Byzantine member cannot halt the others with a level that none of them knows', () => {
  const log = new FilteredLog()
  log.membership = votersWith({ a: upgraded, b: upgraded, c: upgraded, d: ['level:99', ...upgraded] })

  // Only the encoding of level 2 can express a higher level, so the cluster must get there first.
  log.append('d', encoded({ type: 'raise', level: 2 }))

  expect(log.append('d', bytesAt(2, { type: 'raise', level: 99 }))).toBe('skipped')
})

test('a Byzantine member cannot make the others skip all commands, by having them run on the leader', () => {
  const machine = versioned({ version: 1, initial: () => 0, apply: (count: number) => count + 1 })
  const features = featuresOf(new MachineCode(machine), { ...otherSettings, versions: [1], consentedLevel: 3 })
  const log = new FilteredLog(machine)
  log.membership = votersWith({ a: features, b: features, c: features, d: features })
  log.append('d', encoded({ type: 'raise', level: 2 }))
  log.append('d', bytesAt(2, { type: 'raise', level: 3 }))
  expect(log.machine.state.level).toBe(3)

  const upgrade = { type: 'upgrade', version: 1, time: 0, kind: 'plain' } as const
  expect(log.append('d', bytesAt(3, { type: 'setExecution', execution: 'leader', version: 0 }))).toBe('skipped')
  expect(log.append('d', bytesAt(3, { ...upgrade, execution: 'leader' }))).toBe('skipped')
  expect(log.append('d', bytesAt(3, upgrade))).toBe('admitted')
})
