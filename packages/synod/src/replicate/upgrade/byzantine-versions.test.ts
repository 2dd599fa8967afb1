import { expect, test } from 'vitest'
import {
  adder,
  command,
  encoded,
  FilteredLog,
  openSession,
  votersWith,
} from '../../../test/fixtures/replicate/filtered-log.ts'
import type { Membership } from '../../core/index.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { kindFeatures, versionsFeature } from './versions.ts'

// The `ByzantineFilter` keeps a faulty member from halting the others with a version of the user's machine that they
// lack. `log.append(proposer, ...operations)` passes one entry through the filter to a machine that sums its commands.

/**
 * Members advertise what their code can run through _features_, which are short texts in the membership. This returns
 * the features for these versions of the machine, each with a state of the kind 'plain' (rather than, say, 'sqlite').
 */
function featuresFor(versions: number[]): string[] {
  const kindByVersion = new Map(versions.map((version) => [version, 'plain']))
  return [versionsFeature(versions), ...kindFeatures(kindByVersion)]
}

function votersWithVersions({ a, b, c, d }: Record<'a' | 'b' | 'c' | 'd', number[]>): Membership {
  return votersWith({ a: featuresFor(a), b: featuresFor(b), c: featuresFor(c), d: featuresFor(d) })
}

/** Switches the cluster to a version of the machine. `kind` says how that version stores its state. */
function switchTo(version: number, { kind = 'plain' } = {}): Uint8Array {
  return encoded({ type: 'upgrade', version, time: 0, kind })
}

test('a Byzantine member cannot switch the version, or send a time, before all voters support it', () => {
  // This member's code has the versions 0 (`previous`) and 1. The cluster starts at version 0, and b is the faulty one.
  const log = new FilteredLog(versioned({ ...adder, version: 1, previous: adder }))
  log.membership = votersWithVersions({ a: [0, 1], b: [0, 1, 9], c: [0, 1], d: [0] })
  log.append('b', openSession('b'), command({ sequence: 1, text: '1' }))
  // A command that carries a time is accepted only after the switch.
  const commandWithTime = command({ sequence: 2, text: '1', time: 5 })

  // Member d lacks version 1, and only b has version 9.
  expect(log.append('b', switchTo(1))).toBe('skipped')
  expect(log.append('b', switchTo(9))).toBe('skipped')
  expect(log.append('b', commandWithTime)).toBe('skipped')

  // Now all have version 1, but only of the plain kind.
  log.membership = votersWithVersions({ a: [0, 1], b: [0, 1, 9], c: [0, 1], d: [0, 1] })
  expect(log.append('b', switchTo(1, { kind: 'sqlite' }))).toBe('skipped')
  expect(log.append('b', switchTo(9))).toBe('skipped')
  expect(log.append('b', switchTo(1))).toBe('admitted')
  expect(log.append('b', commandWithTime)).toBe('admitted')

  expect(log.machine.state.version).toBe(1)
  // Two commands have each added 1. The skipped copy has added nothing.
  expect(log.state).toBe(2)
})

test('a Byzantine member cannot halt a new cluster with a command before its first version', () => {
  // A new cluster's state has version 0, but this member's code has only version 1, so a command would halt it. Only b
  // claims to run version 0, and b may be lying.
  const log = new FilteredLog(versioned({ ...adder, version: 1 }))
  log.membership = votersWithVersions({ a: [1], b: [0], c: [1], d: [1] })

  log.append('b', openSession('b'))
  expect(log.append('b', command())).toBe('skipped')

  // If correct voters run version 0, the commands are real, and this member must halt instead of skipping them.
  log.membership = votersWithVersions({ a: [1], b: [0], c: [0], d: [0] })
  expect(() => log.append('b', command())).toThrow('supports only version 1')
})
