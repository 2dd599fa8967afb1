import { describe, expect, it } from 'vitest'
import { AssertionFailed } from '../../src/core/index.ts'
import { segmentFileName } from '../../src/journal/segments.ts'
import { tinyMemberOptions } from '../../src/testing/member-world.ts'
import { someCrashPoints } from '../fixtures/member/crash-points.ts'
import { playPowerCut } from '../fixtures/member/power-cut.ts'

// Goal: whenever the power fails, no acknowledged write is lost, no member votes twice, and every member restarts.
// Method: a script of 40 puts and two elections is run many times, with a power cut right after one of the operations
// that change a disk, on each member in turn.
//
// `playPowerCut` does one such run, and returns the violations that it finds. Its `cut` names the member, and the
// number of that member's disk operations `after` which the power fails. With `all`, the others lose power too.

describe('power cuts', () => {
  const script = { seed: 1, puts: 40, member: tinyMemberOptions }
  // A run without a power cut counts each member's disk operations.
  const uncut = playPowerCut({ ...script, cut: undefined })

  it('the script without a cut acknowledges 40 puts through two elections, over several segments and snapshots', () => {
    const synced: string[] = []
    // The hook only observes: returning false lets the sync take effect.
    const recordSync = (name: string): boolean => {
      synced.push(name)
      return false
    }
    const disk = { ignoresSync: recordSync }

    const expected = { violations: [], acknowledged: 40, unknown: 0, elections: 2, operations: uncut.operations }
    expect(playPowerCut({ ...script, cut: undefined, disk })).toMatchObject(expected)

    expect(synced).toContain(segmentFileName(3))
    expect(synced.filter((name) => name.startsWith('snapshot')).length).toBeGreaterThan(3)
  })

  for (const [node, operationCount] of Object.entries(uncut.operations)) {
    it(`pitfalls A1, A2, A4, A7, A12: ${node} survives a power cut after any of its disk operations`, () => {
      const broken: unknown[] = []
      for (const after of someCrashPoints(1, operationCount)) {
        const outcome = playPowerCut({ ...script, cut: { node, after } })
        // `happened` says that the script got as far as the cut.
        if (outcome.violations.length > 0 || !outcome.happened) broken.push({ after, ...outcome })
      }

      expect(broken).toEqual([])
    })
  }

  it('the checks find a violation if journal syncs do nothing', () => {
    // This matches the journal's segments, such as `journal-0000000001`.
    const disk = { ignoresSync: (name: string) => name.startsWith('journal-0') }
    const losesWrites = (node: string, after: number): boolean => {
      try {
        const { violations } = playPowerCut({ ...script, cut: { node, after, all: true }, disk })
        return violations.some((violation) => violation.includes('lost'))
      } catch (error) {
        // Raft's own assertions may notice first.
        if (error instanceof AssertionFailed) return true
        throw error
      }
    }

    // Two members that remember would outvote one that forgets, so all of them lose power.
    const cuts = Object.keys(uncut.operations).flatMap((node) => [40, 60, 80, 100].map((after) => ({ node, after })))
    const found = cuts.some(({ node, after }) => losesWrites(node, after))

    expect(found).toBe(true)
  })

  it('all machines may lose power at once', () => {
    const broken: unknown[] = []
    for (const after of someCrashPoints(1, uncut.operations['a'] ?? 0)) {
      const outcome = playPowerCut({ ...script, cut: { node: 'a', after, all: true } })
      if (outcome.violations.length > 0) broken.push({ after, ...outcome })
    }

    expect(broken).toEqual([])
  })

  it('the checks find a violation if all syncs do nothing', () => {
    const disk = { ignoresSync: () => true }
    const isViolated = (after: number): boolean =>
      playPowerCut({ ...script, puts: 20, cut: { node: 'a', after }, disk }).violations.length > 0
    const cuts = Array.from({ length: 40 }, (_, after) => after)

    expect(cuts.some(isViolated)).toBe(true)
  })
})
